# Compiles the files that `perilune new` writes into the program.
include(${CMAKE_CURRENT_LIST_DIR}/embed.cmake)

# Appends a row to `text` in the caller's scope. In a name, "dot-" stands for a leading dot.
macro(pl_add_project_file name source)
  pl_embed(${PROJECT_SOURCE_DIR}/${source} array)
  string(REGEX REPLACE "^dot-" "." dotted ${name})
  string(APPEND text "    { \"${dotted}\", ${array} },\n")
endmacro()

macro(pl_add_project_files folder)
  foreach(file ${ARGN})
    pl_add_project_file(${file} ${folder}/${file})
  endforeach()
endmacro()

function(pl_write_project_files output)
  set(text "const struct pl_project_file pl_project_files[] = {\n")
  pl_add_project_files(packaging/project README.md perilune.conf dot-busted dot-editorconfig dot-gitignore dot-luarc.json
                       tables/projects.lua tables/tasks.lua spec/tasks_spec.lua)
  pl_add_project_file(types/perilune.lua lua/perilune/meta.lua)
  string(APPEND text "    { 0 },\n};\n\nconst struct pl_project_file pl_web_project_files[] = {\n")
  pl_add_project_files(packaging/web-project README.md perilune.conf dot-gitignore)
  pl_add_project_files(packaging/project dot-editorconfig dot-luarc.json)
  pl_add_project_files(examples/chat-web package.json public/index.html public/chat.js tables/rooms.lua test/chat.test.js)
  pl_add_project_file(types/perilune.lua lua/perilune/meta.lua)
  pl_write_embedded(${output} cli/project.h "${text}    { 0 },\n};")
endfunction()
