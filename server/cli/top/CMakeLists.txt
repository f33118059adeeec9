add_library(pl_cli_top STATIC
  command.c
  probe.c
  problems.c
  sections.c
  sheet.c
  terminal.c)
target_link_libraries(pl_cli_top PUBLIC pl_cli_shell)
