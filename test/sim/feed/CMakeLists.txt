add_library(sim_feed_world OBJECT episodes.c writes.c reader.c ../outside/load.c
            ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_feed_world PUBLIC sim_world)

add_executable(sim_feed)
target_link_libraries(sim_feed PRIVATE sim_feed_world sim_nodes sim_world)
set_target_properties(sim_feed PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_feed sim_feed_world)
