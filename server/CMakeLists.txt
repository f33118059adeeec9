# One library a folder, linked only to those that it may see (see docs/internals/architecture.md).
add_subdirectory(base)
add_subdirectory(model)
add_subdirectory(storage)
add_subdirectory(engine)
add_subdirectory(node)

# The Lua module needs only the parts above.
if(PL_SERVER)
  add_subdirectory(protocol)
  add_subdirectory(daemon)
  add_subdirectory(cli)
endif()
