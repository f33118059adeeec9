add_library(pl_cli_local STATIC
  command_line.c
  document.c
  seed_files.c
  seed_items.c
  seed_plan.c
  seed_tables.c
  seed_templates.c
  template.c
  template_functions.c
  template_variables.c)
target_link_libraries(pl_cli_local PUBLIC pl_cli_format pl_cli_client pl_daemon PkgConfig::YAML)
