# The open-loop load generator, as a library so that its parts can be tested, and the program.
add_library(bench_load STATIC
  conn.c histogram.c key.c load.c mix.c options.c report.c scanner.c schedule.c
)
target_include_directories(bench_load PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(bench_load PUBLIC gf_core m)

add_executable(load main.c)
target_link_libraries(load PRIVATE bench_load)

gf_unit_program(test_load bench_load ${CMAKE_SOURCE_DIR}/test/bench/load_test.c)
gf_add_test(bench_load BUILDS release LIMIT 120
            COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/bench/load_test.py $<TARGET_FILE:load>)
