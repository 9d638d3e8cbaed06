gf_add_test(model_joint BUILDS release LIMIT 120 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
gf_add_test(model_sites BUILDS release LIMIT 120 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sites.py)
gf_add_test(model_order BUILDS release LIMIT 120 LABELS soak COVERS test/model/order
            COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/order/check.py --seeds 1..2000)
