add_library(pl_engine_region STATIC
  attachment.c
  call.c
  channel.c
  commands.c
  confirm.c
  flow.c
  identity.c
  lifecycle.c
  list.c
  membership.c
  message.c
  news.c
  notes.c
  pull.c
  quiet.c
  regions.c
  serve.c
  settings.c
  verify.c
  view.c
  wait.c
  window.c)
target_link_libraries(pl_engine_region PUBLIC pl_engine_catalog)
