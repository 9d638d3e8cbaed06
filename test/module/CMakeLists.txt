# The example under the tree's own warnings; test/e2e/plugins.py builds it as others would.
add_library(tally MODULE tally.c)
set_target_properties(tally PROPERTIES PREFIX "")
target_include_directories(tally PRIVATE ${CMAKE_BINARY_DIR}/include/gofish)

add_library(recent MODULE recent.c)
target_include_directories(recent PRIVATE ${CMAKE_BINARY_DIR}/include/gofish)

add_library(alias MODULE alias.c)
target_include_directories(alias PRIVATE ${CMAKE_BINARY_DIR}/include/gofish)

add_library(fault MODULE fault.c)
set_target_properties(fault PROPERTIES PREFIX "")
target_include_directories(fault PRIVATE ${CMAKE_BINARY_DIR}/include/gofish)

add_library(slow_disk MODULE slow_disk.c)
set_target_properties(slow_disk PROPERTIES PREFIX "")

add_library(large_pages MODULE large_pages.c)
set_target_properties(large_pages PROPERTIES PREFIX "")
