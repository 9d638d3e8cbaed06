add_executable(sim_search episodes.c documents.c ../outside/load.c
               ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_search PRIVATE sim_nodes sim_world)
set_target_properties(sim_search PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
