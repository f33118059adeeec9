add_subdirectory(mutants)

# Most test code runs once, so optimising it would take longer than it saves.
if(PL_SANITIZE)
  add_compile_options(-O0)
endif()

# The specs start the program thousands of times, and static sanitizer libraries save 40 % of each start.
if(PL_SANITIZE MATCHES address AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  target_link_options(perilune PRIVATE -no-pie -static-libasan -static-libubsan)
endif()

add_subdirectory(unit)
add_subdirectory(lua)
add_subdirectory(formats)
add_subdirectory(crash)
add_subdirectory(protocol)
add_subdirectory(fault)
add_subdirectory(consistency)
add_subdirectory(cluster)
add_subdirectory(simulator)
set_property(DIRECTORY simulator PROPERTY LABELS simulator)

# pl_script_test(NAME SCRIPT ARGUMENT...): a test that runs in the repository's root, and finds this build in PL_BUILD.
function(pl_script_test name script)
  add_test(NAME ${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES ENVIRONMENT PL_BUILD=${CMAKE_BINARY_DIR})
endfunction()

# ctest starts the tests with the highest COST first: here lint, whose results are wanted early, and then the longest.
foreach(checker bash clang-format clang-tidy eslint lua-language-server luacheck shellcheck tsc)
  pl_script_test(lint/${checker} lint ${checker})
  set_tests_properties(lint/${checker} PROPERTIES COST 1000)
endforeach()

file(GLOB specs CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} lua/*/*_spec.lua)
foreach(spec ${specs})
  string(REPLACE ".lua" "" name ${spec})
  pl_script_test(${name} lua/run tests/${spec})
  file(STRINGS ${spec} uses_threads REGEX "#threads")
  if(uses_threads)
    set_tests_properties(${name} PROPERTIES LABELS threads)
  endif()
  if(name MATCHES "/(ring|regions)/|cluster_spec|backup|cold|docs|examples|export|import|install|rocks|shell")
    set_tests_properties(${name} PROPERTIES COST 100)
  endif()
endforeach()

file(GLOB sdk_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} dynamo/*/*.test.js)
foreach(file ${sdk_tests})
  string(REPLACE ".test.js" "" name ${file})
  pl_script_test(${name} dynamo/run tests/${file})
  file(STRINGS ${file} uses_threads REGEX "#threads")
  if(uses_threads)
    set_tests_properties(${name} PROPERTIES LABELS threads)
  endif()
endforeach()

get_directory_property(spec_helpers DIRECTORY lua BUILDSYSTEM_TARGETS)
get_directory_property(lua_modules DIRECTORY ${CMAKE_SOURCE_DIR}/lua/perilune BUILDSYSTEM_TARGETS)
get_directory_property(packaged DIRECTORY ${CMAKE_SOURCE_DIR}/packaging BUILDSYSTEM_TARGETS)
add_custom_target(spec_programs)
add_dependencies(spec_programs perilune load preload surroundings ${spec_helpers} ${lua_modules} ${packaged})
