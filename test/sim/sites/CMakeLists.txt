add_library(sim_sites_parts OBJECT episodes.c upsets.c)
target_include_directories(sim_sites_parts PUBLIC ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(sim_sites_parts PUBLIC module_fixtures)

add_executable(sim_sites main.c)
target_link_libraries(sim_sites PRIVATE sim_sites_parts)
set_target_properties(sim_sites PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_sites sim_sites_parts NO_SERVER) # its main.c is a copy with a fault
