gf_add_test(chaos_checker BUILDS debug LIMIT 120
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checker_test.py)
gf_add_test(chaos BUILDS release LIMIT 600 LABELS soak
            COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/chaos.py
                    --server $<TARGET_FILE:gofish> --seeds 1 --seconds 180)
set_tests_properties(chaos PROPERTIES SKIP_RETURN_CODE 77)
