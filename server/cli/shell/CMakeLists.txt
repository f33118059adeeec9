add_library(pl_cli_shell STATIC
  completion.c
  grid.c
  hint.c
  interrupt.c
  lookup.c
  pager.c
  pages.c
  prompt.c
  reply.c
  session.c
  shell.c
  source.c
  statement.c
  syntax.c
  tail.c)
target_link_libraries(pl_cli_shell PUBLIC pl_protocol_line pl_cli_client PkgConfig::EDIT)
