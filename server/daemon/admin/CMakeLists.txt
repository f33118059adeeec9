add_library(pl_daemon_admin STATIC
  pages.c
  port.c)
target_link_libraries(pl_daemon_admin PUBLIC pl_daemon_gateway pl_daemon_cache pl_daemon_membership)
