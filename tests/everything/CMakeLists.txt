add_library(cuts MODULE cuts.c)
target_compile_options(cuts PRIVATE -fno-sanitize=all)
target_link_options(cuts PRIVATE -fno-sanitize=all)
set_target_properties(cuts PROPERTIES PREFIX "")

add_custom_target(everything_programs)
add_dependencies(everything_programs perilune surroundings cuts)
