add_library(sim_cold_world OBJECT episodes.c owners.c ../outside/load.c
            ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_cold_world PUBLIC sim_world)

add_executable(sim_cold)
target_link_libraries(sim_cold PRIVATE sim_cold_world sim_nodes sim_world)
set_target_properties(sim_cold PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_cold sim_cold_world)
