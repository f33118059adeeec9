add_library(pl_admin STATIC pages.c port.c)
target_link_libraries(pl_admin PUBLIC pl_front pl_cache)
