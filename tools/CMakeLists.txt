# Programs for users come first: they are all there is here in a build without tests.
add_library(tools_client STATIC about.c client.c client_tls.c progress.c server_facts.c)
target_include_directories(tools_client PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(tools_client PUBLIC gf_protocol PRIVATE OpenSSL::SSL)
add_executable(rdb_import rdb_import.c rdb_mark.c)
add_executable(rdb_export rdb_export.c rdb_file.c rdb_losses.c old_dump.c)
target_link_libraries(rdb_export PRIVATE gf_modules)
foreach(direction import export)
  set_target_properties(rdb_${direction} PROPERTIES OUTPUT_NAME rdb-${direction})
  target_link_libraries(rdb_${direction} PRIVATE tools_client)
endforeach()
add_executable(cluster cluster.c cluster_ask.c cluster_map.c cluster_notes.c cluster_partitions.c cluster_spread.c)
target_link_libraries(cluster PRIVATE tools_client)
add_executable(compare compare.c compare_digest.c compare_side.c)
target_link_libraries(compare PRIVATE tools_client gf_shards)
add_library(tools_backup STATIC backup_capture.c backup_chunks.c backup_cut.c backup_joints.c
                                backup_nodes.c backup_restore.c)
target_link_libraries(tools_backup PUBLIC tools_client gf_shards ${CMAKE_DL_LIBS})
add_executable(inspect inspect.c about.c log_check.c log_line.c log_records.c log_table.c look.c
                       print.c)
target_include_directories(inspect PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(inspect PRIVATE gf_shards ${CMAKE_DL_LIBS})
find_package(CURL 7.88 REQUIRED)
add_executable(backup backup.c backup_archive.c backup_catalog.c backup_file.c backup_folder.c
                      backup_part.c backup_prune.c backup_read.c backup_s3.c backup_target.c
                      backup_text.c backup_write.c backup_xml.c
                      backup_http.c backup_keys.c backup_sign.c)
target_link_libraries(backup PRIVATE tools_backup CURL::libcurl OpenSSL::Crypto)
target_sources(backup PRIVATE backup_marks.c backup_replay.c backup_scratch.c backup_claim.c
                              backup_copy.c backup_link.c backup_load.c backup_room.c
                              backup_shared.c backup_spool.c)
add_dependencies(backup gofish) # verify and restore start it
gf_link_plainly(backup compare inspect rdb_export)
if(NOT GF_TESTS)
  return()
endif()

add_custom_target(tidy COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/tools/tidy USES_TERMINAL)

# The reference pages in docs/, printed from the tables of the server.
add_executable(pages pages.c)
target_link_libraries(pages PRIVATE gf_shards)

# tool_test(<name> <build> <script> <argument>...) - the arguments may end with NEEDS ...
function(tool_test name build script)
  gf_add_test(${name} BUILDS ${build} LIMIT 120
              COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/${script} ${ARGN})
endfunction()

tool_test(tidy debug tools/tidy LABELS lint)
tool_test(tidy_finds_mistakes debug test/tools/tidy_test.py)
tool_test(lint_finds_mistakes debug test/tools/lint_test.py)
tool_test(format_takes_changes debug test/tools/format_test.py)
tool_test(docs_are_fresh quick tools/docs --check --program $<TARGET_FILE:pages>)
tool_test(docs_finds_stale_pages debug test/tools/docs_test.py $<TARGET_FILE:pages>)
tool_test(soak debug tools/soak --build ${CMAKE_BINARY_DIR} --minutes 0 --first 100001
          ^parser_fuzz ^json_fuzz NEEDS parser_fuzz json_fuzz)
tool_test(soak_tells_failures debug test/tools/soak_test.py ${CMAKE_BINARY_DIR} NEEDS parser_fuzz)
tool_test(build_and_install release test/tools/build_test.py ${CMAKE_BINARY_DIR}
          NEEDS gofish ${GF_TOOLS})
# Its builds have idle priority, so it belongs in the background.
tool_test(runner debug test/tools/runner_test.py LABELS lint)
tool_test(gate quick test/tools/gate_test.py)
tool_test(setup quick test/tools/setup_test.py)
tool_test(shipping release test/tools/shipping_test.py)
if(NOT GF_VERIFY) # these need no build, and so run in one
  gf_add_test(linters BUILDS release LIMIT 1800 LABELS lint
              COMMAND sh -c "exec \"$0\" --since \${GF_CHANGED_SINCE:-${GF_LAST_RELEASE}}"
                      ${CMAKE_SOURCE_DIR}/tools/lint)
  gf_add_test(packages BUILDS full LIMIT 7200
              COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/package_test.py)
  gf_add_test(portable BUILDS full LIMIT 7200
              COMMAND ${GF_PYTHON} ${CMAKE_SOURCE_DIR}/test/tools/portable_test.py)
endif()
if(NOT GF_SYSTEM_ALLOC)
  get_property(programs GLOBAL PROPERTY GF_UNIT_PROGRAMS)
  tool_test(suites_are_registered quick test/tools/suites_test.py ${CMAKE_BINARY_DIR} ${programs})
endif()
