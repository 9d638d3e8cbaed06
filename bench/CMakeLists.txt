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
  foreach(source IN LISTS sources)
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source} ${ARGN})
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/test)
    target_link_libraries(${name} PRIVATE gf_${library})
    add_test(NAME ${name} COMMAND ${name} --short)
  endforeach()
endfunction()

gf_bench(core)
gf_bench(protocol)
gf_bench(raft)
gf_bench(raft/journal ${CMAKE_SOURCE_DIR}/test/raft/journal/wal_memory.c)
gf_bench(modules)

# Whole servers. bench/compare needs gofish, redis-server and valkey-server; at toy size it is a test.
add_subdirectory(load)
if(TARGET gofish)
  add_test(NAME bench_compare COMMAND ${CMAKE_SOURCE_DIR}/bench/compare --short
                                      --gofish $<TARGET_FILE:gofish>
                                      --load $<TARGET_FILE:load>)
  add_test(NAME bench_compare_load COMMAND ${CMAKE_SOURCE_DIR}/bench/compare --short --client load
                                           --gofish $<TARGET_FILE:gofish>
                                           --load $<TARGET_FILE:load>)
  set_tests_properties(bench_compare bench_compare_load PROPERTIES LABELS once TIMEOUT 120)
  add_test(NAME bench_beside COMMAND ${CMAKE_SOURCE_DIR}/bench/beside --short
                                     --gofish $<TARGET_FILE:gofish> --load $<TARGET_FILE:load>)
  set_tests_properties(bench_beside PROPERTIES LABELS once TIMEOUT 120)
  foreach(cores 1 2)
    add_test(NAME bench_hit_ratio_${cores}
             COMMAND ${CMAKE_SOURCE_DIR}/bench/hit_ratio --short --cores ${cores}
                     --gofish $<TARGET_FILE:gofish>)
    set_tests_properties(bench_hit_ratio_${cores} PROPERTIES LABELS once TIMEOUT 300)
  endforeach()
endif()
