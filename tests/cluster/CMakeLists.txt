# Three real nodes, killed and cut off under their clients' hands. tests/cluster/run starts these.
add_library(trio STATIC cables.c caller.c trio.c world.c)
target_include_directories(trio PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/unit)
target_link_libraries(trio PUBLIC served Threads::Threads)

add_executable(kills_test kills_test.c load.c)
target_link_libraries(kills_test PRIVATE trio ledger pl_base)

add_executable(order_test order_test.c)
target_link_libraries(order_test PRIVATE trio)

# Preloaded into servers of any build, sanitized or not, so it has no sanitizer itself.
add_library(surroundings MODULE surroundings.c)
target_compile_options(surroundings PRIVATE -fno-sanitize=all)
target_link_options(surroundings PRIVATE -fno-sanitize=all)
set_target_properties(surroundings PROPERTIES PREFIX "")
add_dependencies(trio surroundings)

add_executable(histories_test histories_test.c customers.c)
target_link_libraries(histories_test PRIVATE trio bank recorded)

# The server with a planted fault, which tests/cluster/run lets these tests find (see tests/mutants.md).
get_target_property(server_sources perilune SOURCES)
list(TRANSFORM server_sources PREPEND ${CMAKE_SOURCE_DIR}/server/)
foreach(name stored_is_committed consistent_ignored write_repeated last_sent_first own_write_unseen)
  add_executable(perilune_${name} ${server_sources} $<TARGET_OBJECTS:planted_${name}>)
  target_link_libraries(perilune_${name} PRIVATE $<TARGET_PROPERTY:perilune,LINK_LIBRARIES>)
endforeach()
