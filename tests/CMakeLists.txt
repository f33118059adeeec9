include(schedule.cmake)

add_subdirectory(mutants)

# Most test code runs once, so optimising it would take longer than it saves. The simulators and models do compute much.
if(PL_SANITIZE)
  add_compile_options(-O0)
endif()

# The specs start the program thousands of times, and static sanitizer libraries save 40 % of each start.
if(PL_SANITIZE MATCHES address AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  target_link_options(perilune PRIVATE -no-pie -static-libasan -static-libubsan)
endif()

# The qemu-user of Debian 12 keeps a record for each mapped page, so a store's usual map of 1 TiB would take gigabytes of memory.
if(CMAKE_CROSSCOMPILING_EMULATOR)
  target_compile_definitions(pl_storage_store PRIVATE MAP_BYTES_DEFAULT=1073741824)
endif()

add_subdirectory(lua)
add_subdirectory(formats)
add_subdirectory(crash)
add_subdirectory(consistency)
add_subdirectory(cluster)
add_subdirectory(everything)
add_subdirectory(simulator)

add_compile_options(-O0)
# For tests that block on a socket while they open and close event loops.
add_library(uninterrupted OBJECT unit/support/uninterrupted.c)
target_link_libraries(uninterrupted PUBLIC PkgConfig::UV Threads::Threads)
target_link_options(uninterrupted INTERFACE -Wl,--wrap=uv_loop_init)

add_subdirectory(unit)
add_subdirectory(protocol)
add_subdirectory(fault)
add_subdirectory(fuzz)

foreach(checker bash black clang-format clang-tidy eslint flake8 lua-language-server luacheck mypy prettier shellcheck tsc)
  pl_test(lint/${checker} tests/lint ${checker})
endforeach()
pl_test(lint/clang-tidy-changed tests/lint --changed clang-tidy)
pl_test(lint/clang-tidy-submitted tests/lint --submitted clang-tidy)

file(GLOB specs CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} lua/*/*_spec.lua)
foreach(spec ${specs})
  string(REPLACE ".lua" "" name ${spec})
  pl_test(${name} tests/lua/run tests/${spec} SOURCE ${spec} NEEDS spec_programs)
endforeach()
# Other specs may use the shell of a faster build.
set_property(TEST lua/cli/shell_spec@${PL_TEST_BUILD} APPEND PROPERTY ENVIRONMENT PL_SHELL=$<TARGET_FILE:perilune>)
foreach(name lua/data/model_spec lua/data/recovery_model_spec)
  pl_test_with_runs(${name} 4096 tests/lua/run tests/${name}.lua SOURCE ${name}.lua NEEDS spec_programs)
endforeach()
foreach(name lua/server/clients_spec lua/server/tls_spec)
  pl_test(${name}_without_uring tests/lua/run tests/${name}.lua SOURCE ${name}.lua NEEDS spec_programs ENV PERILUNE_IO_URING=off)
endforeach()

file(GLOB sdk_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} dynamo/*/*.test.js)
foreach(file ${sdk_tests})
  string(REPLACE ".test.js" "" name ${file})
  pl_test(${name} tests/dynamo/run tests/${file} SOURCE ${file} NEEDS perilune surroundings)
endforeach()

foreach(name lua/scripts/task_spec lua/server/webhooks_spec lua/server/webhook_connections_spec)
  pl_test(${name}_with_newest_libcurl tests/with-newest-libcurl tests/lua/run tests/${name}.lua NEEDS spec_programs)
endforeach()
foreach(name dynamo/copy/client dynamo/copy/copy dynamo/copy/evidence)
  pl_test(${name}_with_newest_libcurl tests/with-newest-libcurl tests/dynamo/run tests/${name}.test.js NEEDS perilune surroundings)
endforeach()

foreach(part server cluster)
  pl_test(compatibility/${part} tests/compatibility/run --${part} NEEDS spec_programs)
endforeach()
pl_test(disturbed tests/disturbed/run NEEDS perilune surroundings)
pl_test(everything tests/everything/run 40 NEEDS everything_programs)

get_directory_property(spec_helpers DIRECTORY lua BUILDSYSTEM_TARGETS)
get_directory_property(lua_modules DIRECTORY ${CMAKE_SOURCE_DIR}/lua/perilune BUILDSYSTEM_TARGETS)
get_directory_property(packaged DIRECTORY ${CMAKE_SOURCE_DIR}/packaging BUILDSYSTEM_TARGETS)
add_custom_target(spec_programs)
add_dependencies(spec_programs perilune load powerloss recorder preload surroundings cuts ${spec_helpers} ${lua_modules} ${packaged})
