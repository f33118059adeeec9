add_library(pl_shell STATIC admin.c client.c connector.c statement.c source.c pages.c grid.c pager.c json_member.c lookup.c syntax.c
    completion.c flag.c reply.c tail.c interrupt.c session.c nodes.c prompt.c region_list.c regions.c
    ring.c ring_drawing.c secret.c
    key.c shell.c tls_options.c verdict.c)
target_link_libraries(pl_shell PUBLIC pl_codec pl_net PkgConfig::EDIT)
