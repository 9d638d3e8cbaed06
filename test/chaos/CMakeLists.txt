gf_add_test(chaos_checker BUILDS quick LIMIT 120
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checker_test.py)

set(chaos ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/chaos.py --server $<TARGET_FILE:gofish> --seeds 1)
gf_add_test(chaos_short BUILDS quick LIMIT 300
            COMMAND ${chaos} --seconds 0 --faults crash hand_over isolate)
gf_add_test(chaos BUILDS release LIMIT 600 LABELS soak COMMAND ${chaos} --seconds 60)
gf_add_test(chaos_spread BUILDS release LIMIT 300 WAITS
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/spread_cuts.py
                    --server $<TARGET_FILE:gofish>)
gf_add_test(chaos_copies BUILDS release LIMIT 400 WAITS
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/spread_transfers.py
                    --server $<TARGET_FILE:gofish> Resizing)
if(NOT GF_VERIFY)
  gf_add_test(chaos_large BUILDS full LIMIT 1800
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/spread_transfers.py
                      --server $<TARGET_FILE:gofish> Large)
  set_tests_properties(chaos_large PROPERTIES SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()
gf_add_test(chaos_witness BUILDS release LIMIT 180 WAITS
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/witness_cut.py
                    --server $<TARGET_FILE:gofish>)
gf_add_test(chaos_sites BUILDS full LIMIT 900 WAITS
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/sites_cut.py
                    --server $<TARGET_FILE:gofish>)
gf_add_test(chaos_sites_dead BUILDS full LIMIT 900
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/sites_dead.py --server $<TARGET_FILE:gofish>)
set_tests_properties(chaos_short chaos chaos_spread chaos_copies chaos_witness chaos_sites
                     PROPERTIES SKIP_RETURN_CODE 77)
