add_library(sim_types_world OBJECT episodes.c trial.c samples.c
            ../outside/capture.c ../outside/load.c ../outside/restore.c
            ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_types_world PUBLIC sim_world tools_backup)

add_executable(sim_types)
target_link_libraries(sim_types PRIVATE sim_types_world sim_nodes sim_world)
set_target_properties(sim_types PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

gf_add_test(sim_types BUILDS debug LIMIT 900 LABELS sim soak COMMAND sim_types --seeds 1..9)
gf_add_test(sim_types_defrag BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim_types --seeds 4..4 --defrag)
sim_plants(sim_types sim_types_world)
