# Puts the console into the program: the files of console/, and Debian's CodeMirror and Chart.js with their licences.
include(${CMAKE_CURRENT_LIST_DIR}/embed.cmake)

set(PL_JAVASCRIPT_DIR /usr/share/javascript CACHE PATH "Where the folders codemirror and chart.js are")
set(PL_JAVASCRIPT_DOC_DIR /usr/share/doc CACHE PATH "Where libjs-codemirror/copyright and libjs-chart.js/copyright are")

# Sets `paths` to the files' addresses below /console/, and `sources` to where they are.
function(pl_list_console_files)
  # A file that was left out of a list would fail only in the browser, so all are taken.
  set(page ${PROJECT_SOURCE_DIR}/console)
  file(GLOB_RECURSE paths CONFIGURE_DEPENDS RELATIVE ${page} ${page}/*.html ${page}/*.js ${page}/*.css ${page}/*.svg)
  list(TRANSFORM paths PREPEND ${page}/ OUTPUT_VARIABLE sources)
  foreach(path codemirror/lib/codemirror.js codemirror/lib/codemirror.css codemirror/mode/lua/lua.js
               codemirror/addon/hint/show-hint.js codemirror/addon/hint/show-hint.css
               codemirror/addon/edit/matchbrackets.js chart.js/chart.min.js)
    list(APPEND paths vendor/${path})
    list(APPEND sources ${PL_JAVASCRIPT_DIR}/${path})
  endforeach()
  foreach(library codemirror chart.js)
    list(APPEND paths vendor/${library}/copyright)
    list(APPEND sources ${PL_JAVASCRIPT_DOC_DIR}/libjs-${library}/copyright)
  endforeach()
  return(PROPAGATE paths sources)
endfunction()

function(pl_write_console_files output)
  set(paths "")
  set(sources "")
  if(PL_CONSOLE)
    pl_list_console_files()
  endif()
  set(rows "")
  foreach(path source IN ZIP_LISTS paths sources)
    if(NOT EXISTS ${source})
      message(FATAL_ERROR "${source} is missing: install libjs-codemirror and libjs-chart.js, set PL_JAVASCRIPT_DIR and "
                          "PL_JAVASCRIPT_DOC_DIR, or build without the console with -DPL_CONSOLE=OFF")
    endif()
    pl_embed(${source} array)
    string(APPEND rows "    { \"${path}\", ${array}, ${array} + sizeof ${array} - 1 },\n")
  endforeach()
  pl_write_embedded(${output} daemon/http/console.h "const struct pl_console_file pl_console_files[] = {\n${rows}    { 0 },\n};")
endfunction()
