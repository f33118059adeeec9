# What `cmake --install` puts under the prefix, and the Debian package, which is the same under /usr.
include(GNUInstallDirs)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/lua/ DESTINATION ${CMAKE_INSTALL_DATADIR}/lua/5.4 FILES_MATCHING PATTERN *.lua)
install(TARGETS perilune_lua LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}/lua/5.4)
if(NOT PL_SERVER)
  return()
endif()

install(TARGETS perilune RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(PROGRAMS nightly-backup DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/perilune)
install(FILES perilune-backup.timer perilune-archive-verify.timer DESTINATION lib/systemd/system)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/docs ${CMAKE_SOURCE_DIR}/examples DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/perilune)
install(FILES ${CMAKE_SOURCE_DIR}/README.md ${CMAKE_SOURCE_DIR}/CHANGELOG.md ${CMAKE_SOURCE_DIR}/CONTRIBUTING.md
              ${CMAKE_SOURCE_DIR}/SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${CMAKE_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright)
if(PL_LUA_SOURCE)
  install(FILES ${CMAKE_BINARY_DIR}/copyright.lua DESTINATION ${CMAKE_INSTALL_DOCDIR})
endif()
if(PL_CONSOLE)
  foreach(library codemirror chart.js) # they are in the program
    install(FILES ${PL_JAVASCRIPT_DOC_DIR}/libjs-${library}/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright.${library})
  endforeach()
endif()
install(FILES completions/perilune.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME perilune)
install(FILES completions/perilune.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)

# The manual is made from what the program says of itself.
add_custom_command(OUTPUT perilune.1 DEPENDS perilune manual
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual $<TARGET_FILE:perilune> > perilune.1.part
                   COMMAND ${CMAKE_COMMAND} -E rename perilune.1.part perilune.1 VERBATIM)
add_custom_target(perilune_manual ALL DEPENDS perilune.1)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/perilune.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)

# The rest depends on the prefix, which is known only when it is installed.
install(CODE "set(templates ${CMAKE_CURRENT_SOURCE_DIR})\nset(made ${CMAKE_CURRENT_BINARY_DIR})\nset(version ${PROJECT_VERSION})")
foreach(name BINDIR LIBDIR LIBEXECDIR DATADIR SYSCONFDIR)
  install(CODE "set(${name} \"${CMAKE_INSTALL_${name}}\")")
endforeach()
install(SCRIPT install.cmake)

set(CPACK_GENERATOR DEB)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "The Perilune developers <perilune@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Database server with DynamoDB's data model, scripted in Lua")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
# Debian 13 has old names of zones, such as Asia/Calcutta, in tzdata-legacy. Debian 12, with its older libc6, has them in tzdata.
set(zone_data "tzdata, tzdata-legacy | libc6 (<< 2.37)")
set(CPACK_DEBIAN_PACKAGE_DEPENDS "passwd, ${zone_data}, libssl3t64 | libssl3") # see server/protocol/net/openssl.h
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "libcurl4t64 | libcurl4, ca-certificates") # see server/node/task/http_client.h
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
    ${CMAKE_CURRENT_SOURCE_DIR}/debian/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst
    ${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm ${CMAKE_CURRENT_SOURCE_DIR}/debian/postrm)
include(CPack)
