add_library(sim_revisions_world OBJECT episodes.c actors.c roles.c holders.c timeline.c leases.c
            ../outside/load.c ../cluster/health.c ../cluster/scenes/probe.c
            ../cluster/scenes/stage.c)
target_link_libraries(sim_revisions_world PUBLIC sim_world)

add_executable(sim_revisions)
target_link_libraries(sim_revisions PRIVATE sim_revisions_world sim_nodes sim_world)
set_target_properties(sim_revisions PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_revisions sim_revisions_world)
