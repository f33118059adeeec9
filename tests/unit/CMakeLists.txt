# A unit test lies in the part of the source that it tests: server/model/key.c, tests/unit/model/key_test.c.
include_directories(support)

# pl_unit_test(NAME LIBRARY...): the program NAME.c, as the test unit/PART/NAME.
function(pl_unit_test name)
  cmake_path(GET CMAKE_CURRENT_SOURCE_DIR FILENAME part)
  add_executable(${name} ${name}.c)
  target_link_libraries(${name} PRIVATE ${ARGN})
  pl_test(unit/${part}/${name} ${name})
endfunction()

# Link options: see support/failing_allocation.h.
set(FAILING_ALLOCATION -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc)
set(FAILING_ARENA -Wl,--wrap=pl_arena_alloc,--wrap=pl_arena_zalloc,--wrap=pl_arena_copy)

add_library(fault_disk STATIC support/fault_disk.c)
target_link_libraries(fault_disk PUBLIC pl_storage_store)

add_subdirectory(base)
add_subdirectory(model)
add_subdirectory(storage)
add_subdirectory(engine)
add_subdirectory(node)
add_subdirectory(protocol)
add_subdirectory(daemon)
add_subdirectory(cli)
