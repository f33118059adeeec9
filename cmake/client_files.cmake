# Puts the JavaScript client into the program, for the gateway to serve. A browser never loads node.js.
include(${CMAKE_CURRENT_LIST_DIR}/embed.cmake)

function(pl_write_client_files output)
  set(folder ${PROJECT_SOURCE_DIR}/clients/javascript/src)
  file(GLOB names CONFIGURE_DEPENDS RELATIVE ${folder} ${folder}/*.js)
  list(REMOVE_ITEM names node.js)
  set(rows "")
  foreach(name IN LISTS names)
    pl_embed(${folder}/${name} array)
    string(APPEND rows "    { \"/perilune/${name}\", ${array} },\n")
  endforeach()
  pl_write_embedded(${output} daemon/gateway/files.h "const struct pl_client_source pl_client_sources[] = {\n${rows}    { 0 },\n};")
endfunction()
