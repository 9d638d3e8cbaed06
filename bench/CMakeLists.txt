# Micro benches, one program per file; `--short` runs them at toy size as tests. Further arguments
# are sources that all of a folder's need.
function(gf_bench folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*_bench.c)
  if(folder IN_LIST GF_FOLDERS_WITH_ROOMS)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*_bench.c)
  endif()
  if(NOT sources)
    return()
  endif()
  string(REGEX REPLACE /.* "" library ${folder})
  set(builds quick asan)
  if(folder STREQUAL core) # only these start threads
    list(APPEND builds tsan)
  endif()
  foreach(source IN LISTS sources)
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source} ${ARGN})
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/test)
    target_link_libraries(${name} PRIVATE gf_${library})
    gf_add_test(${name} BUILDS ${builds} LIMIT 120 COMMAND ${name} --short)
  endforeach()
endfunction()

gf_bench(core)
gf_bench(protocol)
gf_bench(raft)
gf_bench(raft/journal ${CMAKE_SOURCE_DIR}/test/raft/journal/wal_memory.c)
gf_bench(modules)

target_include_directories(vectors_bench PRIVATE ${CMAKE_SOURCE_DIR})
option(GF_HNSWLIB "vectors_bench also runs hnswlib; needs a C++ compiler and libhnswlib-dev" OFF)
if(GF_HNSWLIB)
  enable_language(CXX)
  add_library(hnswlib_peer STATIC modules/vectors/peer.cpp)
  set_target_properties(hnswlib_peer PROPERTIES COMPILE_OPTIONS "-O3;-march=native;-fno-lto")
  target_compile_definitions(hnswlib_peer INTERFACE GF_HNSWLIB)
  target_link_libraries(vectors_bench PRIVATE hnswlib_peer)
endif()

# Whole servers. bench/compare needs gofish, redis-server and valkey-server; at toy size it is a test.
add_subdirectory(load)
add_subdirectory(flood)

# gf_server_bench(<name> <limit> <script> <argument>...)
function(gf_server_bench name limit script)
  gf_add_test(${name} BUILDS release LIMIT ${limit}
              COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} --short --gofish $<TARGET_FILE:gofish> ${ARGN})
endfunction()

gf_server_bench(bench_compare      240 compare --load $<TARGET_FILE:load>)
gf_server_bench(bench_compare_load 240 compare --load $<TARGET_FILE:load> --client load
                --beside mset_hot)
gf_server_bench(bench_everyday     120 compare --load $<TARGET_FILE:load> --everyday)
gf_server_bench(bench_figures      240 figures --load $<TARGET_FILE:load> --flood $<TARGET_FILE:flood>)
gf_server_bench(bench_beside       120 beside --load $<TARGET_FILE:load>)
gf_server_bench(bench_cluster      240 cluster --load $<TARGET_FILE:load>)
gf_server_bench(bench_spread       240 spread --load $<TARGET_FILE:load>)
gf_server_bench(bench_arrays       120 arrays)
gf_server_bench(bench_big_key      120 big_key)
gf_server_bench(bench_backup       120 backup --load $<TARGET_FILE:load> --tool $<TARGET_FILE:backup>)
gf_server_bench(bench_tls          120 tls)
gf_server_bench(bench_scripts      120 scripts)
gf_server_bench(bench_documents    120 documents)
gf_server_bench(bench_embeddings   120 embeddings --only single)
gf_server_bench(bench_vector_sets  120 vector_sets)
gf_server_bench(bench_cold         180 cold)
gf_server_bench(bench_idle         120 idle)
gf_server_bench(bench_hints        120 hints)
gf_server_bench(bench_structures   120 structures)
gf_server_bench(bench_passages     120 passages)
gf_server_bench(bench_series       120 series)
gf_server_bench(bench_jobs         120 jobs)
gf_server_bench(bench_delkeys      120 delkeys --load $<TARGET_FILE:load>)
gf_server_bench(bench_hit_ratio_1  600 hit_ratio --cores 1)
gf_server_bench(bench_hit_ratio_2  600 hit_ratio --cores 2)

gf_add_test(bench_figures_rules BUILDS debug LIMIT 60
            COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/bench/figures_test.py)

# Not in the release build, where `feed` would be one more link of the whole server.
gf_add_test(bench_scale BUILDS debug LIMIT 240
            COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/scale --short --gofish $<TARGET_FILE:gofish>
                    --flood $<TARGET_FILE:flood> --feed $<TARGET_FILE:feed>)
