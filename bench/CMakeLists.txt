# The load generator, and the servers that do nothing. No part of Perilune is linked in.
add_executable(load load/load.c load/histogram.c load/request.c load/reply.c load/grpc.c load/connection.c load/auth.c
  load/template.c load/timeline.c load/zipf.c load/mix.c load/mix_wire.c)
target_include_directories(load PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(load PRIVATE PkgConfig::NETTLE PkgConfig::TLS PkgConfig::XXHASH m)
add_executable(nothing http/nothing.c)
add_executable(floor floor/floor.c floor/sockets.c)
target_link_libraries(floor PRIVATE PkgConfig::URING)
add_executable(quorum floor/quorum.c floor/sockets.c)
add_executable(delay replicated/delay.c floor/sockets.c)
target_include_directories(delay PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
add_library(slow_clock SHARED capacity/slow_clock.c)

if(PL_TESTS)
  add_executable(load_test load/load_test.c load/histogram.c load/request.c load/reply.c load/grpc.c load/template.c
    load/timeline.c load/zipf.c)
  target_link_libraries(load_test PRIVATE m)
  target_include_directories(load_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/unit/support)
  pl_test(bench/load_test load_test)
  add_executable(load_mix_test load/mix_test.c load/mix.c load/mix_wire.c load/zipf.c)
  target_link_libraries(load_mix_test PRIVATE m)
  target_include_directories(load_mix_test PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/tests/unit/support)
  pl_test(bench/load_mix_test load_mix_test)
endif()
