# The programs of bench/scale: `flood` sends prepared pipelines over TCP, `feed` without sockets.
add_library(bench_flood STATIC options.c pipelines.c ../load/key.c)
target_include_directories(bench_flood PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(bench_flood PUBLIC gf_core m)

add_executable(flood flood.c)
target_link_libraries(flood PRIVATE bench_flood)
gf_add_test(bench_flood BUILDS debug LIMIT 120
            COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/bench/flood_test.py $<TARGET_FILE:flood>)

add_executable(feed feed.c feeder.c)
target_link_libraries(feed PRIVATE bench_flood gf_shards ${CMAKE_DL_LIBS})
