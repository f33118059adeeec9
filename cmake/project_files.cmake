# Compiles the files that `perilune new` writes into the program. They are those of packaging/project, where "dot-" stands
# for a leading dot, and the editor's types. Editing one of them configures the build again.
function(pl_write_project_files output)
  set(names README.md perilune.conf dot-busted dot-editorconfig dot-gitignore dot-luarc.json
            tables/projects.lua tables/tasks.lua spec/tasks_spec.lua types/perilune.lua)
  set(text "#include \"cli/project.h\"\n\nconst struct pl_project_file pl_project_files[] = {\n")
  foreach(name IN LISTS names)
    set(source ${PROJECT_SOURCE_DIR}/packaging/project/${name})
    if(name STREQUAL "types/perilune.lua")
      set(source ${PROJECT_SOURCE_DIR}/lua/perilune/meta.lua)
    endif()
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    file(READ ${source} bytes HEX)
    string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
    string(REGEX REPLACE "^dot-" "." name ${name})
    string(APPEND text "    { \"${name}\", \"${bytes}\" },\n")
  endforeach()
  file(CONFIGURE OUTPUT ${output} CONTENT "${text}    { 0 },\n};\n" @ONLY)
endfunction()
