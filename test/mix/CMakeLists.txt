gf_add_test(mix_checks BUILDS quick LIMIT 60
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checks_test.py)

set(redis $ENV{GF_NEWEST}) # see test/README.md
list(FILTER redis INCLUDE REGEX "redis-server$")
list(TRANSFORM redis PREPEND --redis=)
# These plans have all types, pieces, keys at the edge, and with a log a second site.
set(layouts single leader spread cache)
set(seeds   790    347    61     2722)
foreach(layout seed IN ZIP_LISTS layouts seeds)
  gf_add_test(mix_${layout} BUILDS release LIMIT 600 LABELS e2e soak
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/mix.py --server $<TARGET_FILE:gofish>
                      ${layout} --seeds ${seed} --seconds 6 ${redis})
  gf_add_test(mix_${layout}_cold BUILDS full LIMIT 600 LABELS e2e soak
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/mix.py --server $<TARGET_FILE:gofish>
                      ${layout} --cold --seeds ${seed} --seconds 6 ${redis})
  # Each can keep both CPUs busy.
  set_tests_properties(mix_${layout} mix_${layout}_cold PROPERTIES RESOURCE_LOCK mix)
endforeach()
# In this plan, cores borrow partitions while their owners queue writes and change settings.
gf_add_test(mix_under_tsan BUILDS tsan LIMIT 600 LABELS e2e
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/mix.py --server $<TARGET_FILE:gofish>
                    single --seeds 7101 --seconds 20 ${redis})

# These plans stay full. A test asserts no times, so only a run by hand holds a write to 2 s.
foreach(layout IN LISTS layouts)
  gf_add_test(full_${layout} BUILDS release LIMIT 600 LABELS e2e
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/full.py --server $<TARGET_FILE:gofish>
                      ${layout} --seeds 1 --seconds 10 answer_s=60 policy=allkeys-hits feed= site=0
                      cold_mb=0 disk_mb=0 memory_mb=64 largest=3000000)
  gf_add_test(full_${layout}_any BUILDS full LIMIT 600 LABELS e2e soak
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/full.py --server $<TARGET_FILE:gofish>
                      ${layout} --seeds 102 --seconds 2 answer_s=60)
  set_tests_properties(full_${layout} full_${layout}_any PROPERTIES RESOURCE_LOCK mix)
endforeach()

# Here, storms of writes begin when readers have taken the node beyond its limit.
gf_add_test(full_after_reads BUILDS release LIMIT 600 LABELS e2e
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/full.py --server $<TARGET_FILE:gofish>
                    single --seeds 510 --seconds 15 answer_s=60)
set_tests_properties(full_after_reads PROPERTIES RESOURCE_LOCK mix)
