add_library(pl_daemon_region STATIC
  region_driver.c
  region_links.c
  region_poll.c
  region_route.c
  region_settings.c)
target_link_libraries(pl_daemon_region PUBLIC pl_engine_region pl_daemon_forward)
