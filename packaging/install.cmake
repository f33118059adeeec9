# Run by `cmake --install`, with `templates`, `made` and `version` set: what depends on the prefix.
get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
set(etc ${prefix}/etc)
set(zsh site-functions)
if(prefix STREQUAL "/usr")
  set(etc /etc)
  set(zsh vendor-completions) # where Debian's zsh looks; site-functions is for /usr/local
endif()
file(INSTALL ${templates}/completions/_perilune DESTINATION ${prefix}/share/zsh/${zsh})

foreach(file IN ITEMS "lib/systemd/system/perilune.service" "lib/systemd/system/perilune-backup.service"
                      "lib/systemd/system/perilune-cache.service" "lib/systemd/system/perilune-archive.service"
                      "lib/systemd/system/perilune-archive-verify.service" "lib/pkgconfig/perilune.pc")
  get_filename_component(folder ${file} DIRECTORY)
  get_filename_component(name ${file} NAME)
  configure_file(${templates}/${name}.in ${made}/${name} @ONLY)
  file(INSTALL ${made}/${name} DESTINATION ${prefix}/${folder})
endforeach()

# The configuration may have been edited, so a new version leaves it alone, and it is not in the manifest.
foreach(name IN ITEMS perilune.conf cache.conf)
  if(NOT EXISTS "$ENV{DESTDIR}${etc}/perilune/${name}")
    configure_file(${templates}/${name}.in "$ENV{DESTDIR}${etc}/perilune/${name}" NO_SOURCE_PERMISSIONS @ONLY)
    message(STATUS "Installing: $ENV{DESTDIR}${etc}/perilune/${name}")
  endif()
endforeach()
file(MAKE_DIRECTORY "$ENV{DESTDIR}${etc}/perilune/tables")
