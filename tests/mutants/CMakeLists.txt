# Programs with a planted bug (see ../mutants.md). They are built only for the tests that run them.

# pl_mutant_program(NAME ORIGINAL SOURCE...): the program ORIGINAL, linked again with more sources or objects. The linker
# prefers these to the libraries' own.
function(pl_mutant_program name original)
  add_executable(${name} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${original}> ${ARGN})
  target_include_directories(${name} PRIVATE $<TARGET_PROPERTY:${original},INCLUDE_DIRECTORIES>)
  target_link_libraries(${name} PRIVATE $<TARGET_PROPERTY:${original},LINK_LIBRARIES>)
  target_link_options(${name} PRIVATE $<TARGET_PROPERTY:${original},LINK_OPTIONS>)
endfunction()

# pl_wrapping_program(NAME ORIGINAL SOURCE FLAG FUNCTION...): ORIGINAL, with the wrappers that FLAG selects in SOURCE.
function(pl_wrapping_program name original source flag)
  pl_mutant_program(${name} ${original} ${source})
  target_compile_definitions(${name} PRIVATE ${flag})
  list(TRANSFORM ARGN PREPEND -Wl,--wrap=)
  target_link_options(${name} PRIVATE ${ARGN})
endfunction()

# pl_must_fail(NAME PROGRAM ...): the test mutant/NAME, which passes if PROGRAM fails as `expected-failures` says.
function(pl_must_fail name program)
  pl_test(mutant/${name} tests/mutants/must-fail ${name} $<TARGET_FILE:${program}> ${ARGN})
endfunction()

# The C test must fail with NAME.patch.
function(pl_mutant name test)
  pl_mutant_program(${name} ${test} $<TARGET_OBJECTS:planted_${name}>)
  pl_must_fail(${name} ${name})
endfunction()

# NAME.patch becomes the object library planted_NAME: the source that it names, with the bug.
file(GLOB patches CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} *.patch)
foreach(patch ${patches})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${patch})
  file(STRINGS ${CMAKE_SOURCE_DIR}/${patch} for_campaign REGEX "^# must fail: ")
  if(for_campaign)
    continue()
  endif()
  get_filename_component(name ${patch} NAME_WE)
  file(STRINGS ${CMAKE_SOURCE_DIR}/${patch} source LIMIT_COUNT 1)
  string(REPLACE "--- " "" source "${source}")
  if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${source})
    message(FATAL_ERROR "${patch}: error: there is no ${source}")
  endif()
  set(planted ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
  add_custom_command(OUTPUT ${planted}
                     COMMAND awk -v out=${planted} -f tests/mutants/plant.awk ${patch} ${source}
                     DEPENDS plant.awk ${CMAKE_SOURCE_DIR}/${patch} ${CMAKE_SOURCE_DIR}/${source}
                     WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} VERBATIM)
  add_library(planted_${name} OBJECT EXCLUDE_FROM_ALL ${planted})
  target_link_libraries(planted_${name} PRIVATE pl_node_embed pl_protocol_http pl_protocol_net)
endforeach()
