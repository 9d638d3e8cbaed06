# What sim_spread has, too.
add_library(sim_nodes OBJECT cluster.c groups.c faults.c main.c troubles.c writers.c
            ../../module/tally.c)
target_include_directories(sim_nodes SYSTEM PRIVATE ${RAFT_INCLUDE})
set_source_files_properties(../../module/tally.c PROPERTIES
                            INCLUDE_DIRECTORIES ${CMAKE_BINARY_DIR}/include/gofish)
target_link_libraries(sim_nodes PUBLIC sim_world)

add_library(sim_cluster_world OBJECT health.c episodes.c users.c
            registers.c appends.c transfers.c queues.c lifetimes.c churn.c
            scenes/probe.c scenes/stage.c scenes/joints.c scenes/leaders.c scenes/followers.c
            scenes/lag.c scenes/forwarding.c scenes/update.c scenes/pauses.c)
target_include_directories(sim_cluster_world SYSTEM PRIVATE ${RAFT_INCLUDE})
target_link_libraries(sim_cluster_world PUBLIC sim_world)

add_subdirectory(plants)

add_executable(sim_cluster)
target_link_libraries(sim_cluster PRIVATE sim_cluster_world sim_nodes sim_world)
set_target_properties(sim_cluster PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
