add_library(pl_cli_cluster STATIC
  admin.c
  nodes.c
  region_list.c
  regions.c
  ring.c
  ring_drawing.c)
target_link_libraries(pl_cli_cluster PUBLIC pl_cli_shell)
