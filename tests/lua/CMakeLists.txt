# The specs' interpreter; ./run hands it to busted. Its own symbols must be visible to the C modules it loads.
add_executable(interpreter support/interpreter.c)
target_link_libraries(interpreter PRIVATE PkgConfig::LUA)
set_target_properties(interpreter PROPERTIES ENABLE_EXPORTS ON)

# fork() for the programs that specs start.
add_library(process MODULE support/process.c)
target_include_directories(process PRIVATE ${LUA_INCLUDE_DIRS})
set_target_properties(process PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# Sockets for specs, found where perilune.so is.
add_library(wire MODULE support/wire.c)
target_include_directories(wire PRIVATE ${LUA_INCLUDE_DIRS})
set_target_properties(wire PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# Preloaded into programs of any build, sanitized or not, so they have no sanitizer themselves.
foreach(library instructions crashes)
  add_library(${library} MODULE support/${library}.c)
  target_include_directories(${library} PRIVATE ${LUA_INCLUDE_DIRS})
  target_compile_options(${library} PRIVATE -fno-sanitize=all)
  target_link_options(${library} PRIVATE -fno-sanitize=all)
  set_target_properties(${library} PROPERTIES PREFIX "")
  add_dependencies(wire ${library})
endforeach()

# Runs a program under a seccomp filter.
add_executable(filtered support/filtered.c)
target_link_libraries(filtered PRIVATE pl_protocol_net)
