add_library(sim_spread_world OBJECT verbs.c order.c users.c pushes.c quiet.c health.c copies.c staging.c
            blank_founders.c
            course.c episodes.c losses.c trials.c successions.c deals.c limits.c outdated.c
            census.c damage.c deadlines.c update.c stragglers.c founders.c placement.c voters.c)
target_link_libraries(sim_spread_world PUBLIC sim_world)
gf_always_optimise(order.c)

add_executable(sim_spread)
target_link_libraries(sim_spread PRIVATE sim_spread_world sim_nodes sim_world)
set_target_properties(sim_spread PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

sim_plants(sim_spread sim_spread_world)
