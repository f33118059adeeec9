# Writes C sources that contain other files. The compiler reads those, so editing one does not configure the build again.
include_guard()

# Adds the file `source` to the caller's `embedded`, and sets `out` to the name of its array of char. A NUL follows the file's bytes.
function(pl_embed source out)
  string(SHA1 hash ${source})
  set(${out} file_${hash})
  if(NOT embedded MATCHES ${hash})
    string(APPEND embedded "static const char file_${hash}[] = {\n#embed \"${source}\" suffix(,)\n0 };\n")
  endif()
  return(PROPAGATE ${out} embedded)
endfunction()

# Writes the source `output`: the caller's embedded files, and then `code`, which `header` declares.
function(pl_write_embedded output header code)
  # Debian's ccache does not know #embed, and would miss a change of those files. That macro's name makes it run the preprocessor.
  file(CONFIGURE OUTPUT ${output} CONTENT "/* __TIME__ */\n#include \"${header}\"\n\n${embedded}\n${code}\n" @ONLY)
endfunction()
