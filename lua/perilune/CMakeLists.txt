# require "perilune": one shared object that shows the world luaopen_perilune and nothing else.
add_library(perilune_binding OBJECT database.c dead_letters.c injected.c live_read.c load.c module.c pipeline.c request.c tables.c tail.c transaction.c)
target_link_libraries(perilune_binding PUBLIC pl_node_embed)

add_library(perilune_lua MODULE)
target_link_libraries(perilune_lua PRIVATE perilune_binding)
target_link_options(perilune_lua PRIVATE -Wl,--exclude-libs,ALL)
set_target_properties(perilune_lua PROPERTIES PREFIX "" OUTPUT_NAME perilune LINKER_LANGUAGE C
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
