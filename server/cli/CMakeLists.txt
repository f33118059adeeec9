add_subdirectory(format)
add_subdirectory(client)
add_subdirectory(shell)
add_subdirectory(cluster)
add_subdirectory(top)
add_subdirectory(transfer)
add_subdirectory(aws)
add_subdirectory(repository)
add_subdirectory(archive)
add_subdirectory(copy)
add_subdirectory(local)

include(${PROJECT_SOURCE_DIR}/cmake/project_files.cmake)
pl_write_project_files(${CMAKE_CURRENT_BINARY_DIR}/project_files.c)
add_library(pl_cli STATIC
  check.c
  check_scripts.c
  help_text.c
  key.c
  openapi.c
  project.c
  scripts_command.c
  upgrade.c
  version.c
  ${CMAKE_CURRENT_BINARY_DIR}/project_files.c)
target_link_libraries(pl_cli PUBLIC pl_cli_archive pl_cli_cluster pl_cli_copy pl_cli_local pl_cli_top pl_cli_transfer)

add_executable(perilune main.c)
target_link_libraries(perilune PRIVATE pl_cli)
set_target_properties(perilune PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
