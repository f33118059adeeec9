# Where libxxhash can choose the widest instructions that the processor has, all that is stored is verified with those.
include(CheckSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::XXHASH)
check_symbol_exists(XXH3_64bits_dispatch xxh_x86dispatch.h PL_XXHASH_DISPATCHES)
unset(CMAKE_REQUIRED_LIBRARIES)

add_subdirectory(disk)
add_subdirectory(journal)
add_subdirectory(store)
add_subdirectory(raft)
add_subdirectory(ring)
