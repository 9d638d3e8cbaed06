add_library(sim_outside_world OBJECT episodes.c load.c follow.c disguise.c backup.c capture.c
            restore.c archive.c chain.c tool_client.c
            ../cluster/scenes/probe.c ../cluster/scenes/stage.c)
target_link_libraries(sim_outside_world PUBLIC sim_world tools_backup)

add_executable(sim_outside)
target_link_libraries(sim_outside PRIVATE sim_outside_world sim_nodes sim_world)
set_target_properties(sim_outside PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

foreach(layout node leader spread)
  gf_add_test(sim_outside_archive_${layout} BUILDS debug LIMIT 900 LABELS sim soak
              COMMAND sim_outside --seeds 1..2 --episode archive-${layout})
endforeach()
sim_plants(sim_outside sim_outside_world)
