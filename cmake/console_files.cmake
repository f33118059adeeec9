# Puts the console into the program: the files of console/, and Debian's CodeMirror and Chart.js with their licences.
# The assembler includes the bytes, so editing a file does not configure the build again.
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
  set(text "#include \"daemon/http/console.h\"\n\n")
  set(rows "")
  foreach(path source IN ZIP_LISTS paths sources)
    if(NOT EXISTS ${source})
      message(FATAL_ERROR "${source} is missing: install libjs-codemirror and libjs-chart.js, set PL_JAVASCRIPT_DIR and "
                          "PL_JAVASCRIPT_DOC_DIR, or build without the console with -DPL_CONSOLE=OFF")
    endif()
    string(MAKE_C_IDENTIFIER pl_console_${path} name)
    string(APPEND text "extern const char ${name}[] __attribute__((visibility(\"hidden\")));\n"
      "extern const char ${name}_end[] __attribute__((visibility(\"hidden\")));\n"
      "__asm__(\".pushsection .rodata\\n${name}: .incbin \\\"${source}\\\"\\n${name}_end: .popsection\");\n")
    string(APPEND rows "    { \"${path}\", ${name}, ${name}_end },\n")
  endforeach()
  file(CONFIGURE OUTPUT ${output} CONTENT "${text}\nconst struct pl_console_file pl_console_files[] = {\n${rows}    { 0 },\n};\n" @ONLY)
  # Link-time optimisation could put the table into another object than the assembler's labels.
  set_source_files_properties(${output} PROPERTIES OBJECT_DEPENDS "${sources}" COMPILE_OPTIONS -fno-lto)
endfunction()
