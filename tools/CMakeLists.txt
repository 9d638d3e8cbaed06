# Programs for users come first: they are all there is here in a build without tests.
add_library(tools_client STATIC client.c progress.c)
target_include_directories(tools_client PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(tools_client PUBLIC gf_protocol)
add_executable(rdb_import rdb_import.c)
add_executable(rdb_export rdb_export.c rdb_file.c)
foreach(direction import export)
  set_target_properties(rdb_${direction} PROPERTIES OUTPUT_NAME rdb-${direction})
  target_link_libraries(rdb_${direction} PRIVATE tools_client)
endforeach()
add_executable(inspect inspect.c log_check.c log_line.c log_records.c log_table.c look.c print.c)
target_include_directories(inspect PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(inspect PRIVATE gf_shards ${CMAKE_DL_LIBS})
if(NOT GF_TESTS)
  return()
endif()

# The house rules as tests. They look at the source, not at a build: label `once`.
set(GF_PYTHON /usr/bin/python3) # Debian's, which has the modules the tests need

add_test(NAME tidy COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/tools/tidy)
add_test(NAME tidy_finds_mistakes COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/tidy_test.py)
set_tests_properties(tidy tidy_finds_mistakes PROPERTIES LABELS once TIMEOUT 120)

add_custom_target(tidy COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/tools/tidy USES_TERMINAL)

# The reference pages in docs/, printed from the tables of the server.
add_executable(pages pages.c)
target_link_libraries(pages PRIVATE gf_shards)
add_test(NAME docs_are_fresh COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/tools/docs --check
                                     --program $<TARGET_FILE:pages>)
add_test(NAME docs_finds_stale_pages COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/docs_test.py
                                             $<TARGET_FILE:pages>)
set_tests_properties(docs_are_fresh docs_finds_stale_pages PROPERTIES LABELS once TIMEOUT 60)

# A soak of what is quick, whose seeds are always the same; and its own tests.
add_test(NAME soak COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/tools/soak --build ${CMAKE_BINARY_DIR}
                           --minutes 0 --first 100001 "^parser_fuzz" "^settings_fuzz")
add_test(NAME soak_tells_failures COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/soak_test.py
                                          ${CMAKE_BINARY_DIR})
set_tests_properties(soak soak_tells_failures PROPERTIES LABELS once TIMEOUT 120)

add_test(NAME build_and_install COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/build_test.py
                                        ${CMAKE_BINARY_DIR})
set_tests_properties(build_and_install PROPERTIES LABELS once TIMEOUT 120)
