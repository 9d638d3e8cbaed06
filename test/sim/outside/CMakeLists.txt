add_executable(sim_outside episodes.c load.c follow.c disguise.c backup.c capture.c restore.c
               ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_outside PRIVATE sim_nodes sim_world tools_backup)
set_target_properties(sim_outside PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
