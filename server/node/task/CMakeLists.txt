pkg_check_modules(CURL REQUIRED libcurl)
add_library(pl_node_task STATIC
  authorities.c
  bind_http.c
  errands.c
  http_client.c
  job.c
  lambda.c
  password_limits.c
  providers.c
  task.c
  url.c
  wait_limit.c)
target_link_libraries(pl_node_task PUBLIC pl_node_procedure)
target_include_directories(pl_node_task PRIVATE ${CURL_INCLUDE_DIRS}) # loaded at the first request: see http_client.h
