# Run by `cmake --install`, with `templates`, `made`, `version` and the GNU directories set: what depends on the prefix.
get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
foreach(name BINDIR LIBDIR LIBEXECDIR DATADIR SYSCONFDIR)
  cmake_path(ABSOLUTE_PATH ${name} BASE_DIRECTORY ${prefix})
  cmake_path(RELATIVE_PATH ${name} BASE_DIRECTORY ${prefix} OUTPUT_VARIABLE RELATIVE_${name})
endforeach()
cmake_path(RELATIVE_PATH prefix BASE_DIRECTORY ${LIBDIR}/pkgconfig OUTPUT_VARIABLE prefix_from_pkgconfig)
string(REGEX REPLACE "^/usr/etc$" /etc etc ${SYSCONFDIR})
set(zsh site-functions)
if(prefix STREQUAL "/usr")
  set(zsh vendor-completions) # where Debian's zsh looks; site-functions is for /usr/local
endif()
file(INSTALL ${templates}/completions/_perilune DESTINATION ${DATADIR}/zsh/${zsh})

# Two installations from one build may run at the same time.
string(MD5 destination "$ENV{DESTDIR}${prefix}")
set(made ${made}/for-${destination})
set(units ${prefix}/lib/systemd/system) # systemd does not look in lib64
foreach(file IN ITEMS ${units}/perilune.service ${units}/perilune-backup.service ${units}/perilune-cache.service
                      ${units}/perilune-archive.service ${units}/perilune-archive-verify.service ${LIBDIR}/pkgconfig/perilune.pc)
  get_filename_component(folder ${file} DIRECTORY)
  get_filename_component(name ${file} NAME)
  configure_file(${templates}/${name}.in ${made}/${name} @ONLY)
  file(INSTALL ${made}/${name} DESTINATION ${folder})
endforeach()
file(REMOVE_RECURSE ${made})

# The configuration may have been edited, so a new version leaves it alone, and it is not in the manifest.
foreach(name IN ITEMS perilune.conf cache.conf)
  if(NOT EXISTS "$ENV{DESTDIR}${etc}/perilune/${name}")
    configure_file(${templates}/${name}.in "$ENV{DESTDIR}${etc}/perilune/${name}" NO_SOURCE_PERMISSIONS @ONLY)
    message(STATUS "Installing: $ENV{DESTDIR}${etc}/perilune/${name}")
  endif()
endforeach()
file(MAKE_DIRECTORY "$ENV{DESTDIR}${etc}/perilune/tables")
