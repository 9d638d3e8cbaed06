add_library(sim_search_world OBJECT episodes.c documents.c ../outside/load.c
            ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_search_world PUBLIC sim_world)

add_executable(sim_search)
target_link_libraries(sim_search PRIVATE sim_search_world sim_nodes sim_world)
set_target_properties(sim_search PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_search sim_search_world)
