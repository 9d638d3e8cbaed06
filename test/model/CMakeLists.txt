gf_add_test(model_joint BUILDS release LIMIT 120 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
