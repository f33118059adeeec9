return {
  table = "Orders", partition_key = "Id:S", stream = "new_image",
  triggers = { mail = { lambda = "http://127.0.0.1/", paused = true, wait_for_handler = true } },
}
