# One library a folder, linked only to those that it may see (see docs/architecture.md).
add_subdirectory(base)
add_subdirectory(model)

# The engine: everything but sockets. The server and the Lua module are made of it.
add_subdirectory(script)
add_subdirectory(store)
add_subdirectory(replica)
add_subdirectory(ring)
add_subdirectory(partition)
add_subdirectory(catalog)
add_subdirectory(maintenance)
add_subdirectory(rebalance)
add_subdirectory(outbox)
add_subdirectory(transaction)
add_subdirectory(shard)
add_subdirectory(multiraft)
add_subdirectory(route)
add_subdirectory(procedure)
add_subdirectory(task)
add_subdirectory(stream)
add_subdirectory(node)
add_subdirectory(embed)

if(NOT PL_SERVER)
  return()
endif()

# The wire.
add_subdirectory(net)
add_subdirectory(peers)
add_subdirectory(cluster)
add_subdirectory(codec)
add_subdirectory(cache)
add_subdirectory(region)
add_subdirectory(front)
add_subdirectory(proxy)
add_subdirectory(admin)
add_subdirectory(shell)

# Data on its way to and from files.
add_subdirectory(format)
add_subdirectory(transfer)

# The program joins both.
include(${PROJECT_SOURCE_DIR}/cmake/project_files.cmake)
pl_write_project_files(${CMAKE_CURRENT_BINARY_DIR}/project_files.c)
add_executable(perilune banner.c cache_server.c check.c config.c frontend.c main.c project.c regions.c server.c
  ${CMAKE_CURRENT_BINARY_DIR}/project_files.c)
target_link_libraries(perilune PRIVATE pl_admin pl_front pl_cluster pl_proxy pl_shell pl_transfer)
set_target_properties(perilune PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
