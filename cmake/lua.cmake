# Lua, as the target lua. If PL_LUA_SOURCE names a release of it, the programs contain that one. ./dev fetches it, and CMake downloads nothing.
# perilune.so always uses the Lua of its host, because two copies cannot share a state. It has the same objects as the programs,
# so all of them are compiled with the system's headers. The releases of 5.4 have one binary interface.
set(PL_LUA_SOURCE "" CACHE PATH "An unpacked release of Lua 5.4 to link into the programs. Empty: the system's library")

pkg_search_module(LUA REQUIRED IMPORTED_TARGET lua5.4 lua-5.4 lua54 lua)
if(NOT LUA_VERSION MATCHES "^5\\.4")
  message(FATAL_ERROR "Perilune needs Lua 5.4, but pkg-config has found Lua ${LUA_VERSION}")
endif()

add_library(lua INTERFACE)
if(NOT PL_LUA_SOURCE)
  target_link_libraries(lua INTERFACE PkgConfig::LUA)
  file(REMOVE ${CMAKE_BINARY_DIR}/copyright.lua)
  return()
endif()

# Lua has its licence at the end of this header.
file(READ ${PL_LUA_SOURCE}/src/lua.h lua_header)
if(NOT lua_header MATCHES "LUA_VERSION_NUM[ \t]+504" OR NOT lua_header MATCHES "\n\\* Copyright .*IN THE SOFTWARE\\.\n")
  message(FATAL_ERROR "PL_LUA_SOURCE must be a release of Lua 5.4, but it is ${PL_LUA_SOURCE}")
endif()
string(REGEX REPLACE "\n\\* ?" "\n" lua_licence "${CMAKE_MATCH_0}")
file(WRITE ${CMAKE_BINARY_DIR}/copyright.lua "The program perilune contains Lua, which has this licence.\n${lua_licence}")

file(GLOB lua_sources ${PL_LUA_SOURCE}/src/l*.c)
list(FILTER lua_sources EXCLUDE REGEX "/luac?\\.c$")
add_library(own_lua STATIC ${lua_sources})
# These are Debian's settings. Without the second, <= would stop using __lt.
target_compile_definitions(own_lua PRIVATE LUA_USE_LINUX LUA_COMPAT_5_3)
target_compile_options(own_lua PRIVATE -w)
target_link_libraries(own_lua PUBLIC m ${CMAKE_DL_LIBS})
# Its lookups take the address of a number, for which the strong protector would check a canary in every access to a table.
set_source_files_properties(${PL_LUA_SOURCE}/src/ltable.c PROPERTIES COMPILE_OPTIONS -fstack-protector)
if(PL_SANITIZE MATCHES undefined)
  # It shifts too far for an invalid sequence, and then discards the result.
  set_source_files_properties(${PL_LUA_SOURCE}/src/lutf8lib.c PROPERTIES COMPILE_OPTIONS -fno-sanitize=shift)
endif()

target_include_directories(lua SYSTEM INTERFACE ${LUA_INCLUDE_DIRS})
target_link_libraries(lua INTERFACE $<IF:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>,own_lua,PkgConfig::LUA>)
