# End-to-end tests: Python programs that start the server themselves.
#   ctest -L e2e            real clients, operations, bad input
#   ctest -L differential   against redis-server
# By hand: test/e2e/redis_cli.py --server build/release/gofish [--cores 2] [names of tests]

# These programs keep a CPU busy. The others mostly wait, so twice as many run at a time.
set(busy atomicity big_keys cache cluster_clients crash large_values loading memory memory_cap
         redis_benchmark script_keys start_memory)
# A plain `tools/test` runs these as well, in the debug build.
set(quick blocking_2 cluster_commands cluster_joints durability_2 pubsub_2 redis_cli_2 redis_py_2)
# Of these, CI runs one third under asan and another under tsan, and all without a sanitizer.
set(slow bad_input_2 cluster_busy cluster_commands cluster_followers cluster_forming cluster_guards
         cluster_witness configuration durability_2 monitoring operations_2 rdb_files_2
         server_commands_2 spread_blocking spread_commands spread_copies spread_messages
         spread_shared spread_undecided tls backup_stores)
set(third_asan 0)
set(third_tsan 1)

# e2e_test(<name> <program> <limit> <builds> <argument>...) - the arguments may end with NEEDS ...
function(e2e_test name program limit builds)
  if(NOT program IN_LIST busy)
    set(waits WAITS)
  endif()
  if(name IN_LIST quick)
    list(APPEND builds quick)
  endif()
  foreach(build asan tsan)
    if(name IN_LIST slow AND build IN_LIST builds)
      e2e_test(${name}_under_${build} ${program} ${limit} ${build} --third ${third_${build}} ${ARGN})
      list(REMOVE_ITEM builds ${build})
    endif()
  endforeach()
  if(NOT builds)
    set(builds release)
  endif()
  gf_add_test(${name} BUILDS ${builds} LIMIT ${limit} LABELS e2e ${waits}
              COMMAND ${GF_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${program}.py
                      --server $<TARGET_FILE:gofish> ${ARGN})
endfunction()

# e2e_once(<program> <limit> <builds> <argument>...)
function(e2e_once program limit builds)
  e2e_test(${program} ${program} ${limit} "${builds}" ${ARGN})
endfunction()

# e2e_pair(<program> <limit> <builds> <argument>...) - <program>_1 runs on one core in the release
# build, and <program>_2 on two cores in <builds>. CI leaves out the first where the second is slow
# and covers the same in that build.
function(e2e_pair program limit builds)
  set(build release)
  if(program MATCHES "^(bad_input|large_values|node_apps|operations|rdb_files|server_commands)$")
    set(build full)
  endif()
  e2e_test(${program}_1 ${program} ${limit} ${build} --cores 1 ${ARGN})
  e2e_test(${program}_2 ${program} ${limit} "${builds}" --cores 2 ${ARGN})
endfunction()

# e2e_part(<program> <limit> <build> <test>...) - some tests of a program that is too slow under a
# sanitizer. `tools/soak --full` runs all of it there.
function(e2e_part program limit build)
  e2e_test(${program}_under_${build} ${program} ${limit} ${build} --cores 2 ${ARGN})
endfunction()

# Programs about a client library or a file format leave tsan to `tools/soak --full`.
set(sanitizers asan tsan)
set(everywhere release asan tsan) # where full speed brings other orders of events, or more checks
set(tools --tools $<TARGET_FILE_DIR:inspect>)

e2e_pair(redis_cli       180 asan)
e2e_pair(redis_benchmark 180 "${everywhere}")
e2e_pair(redis_py        120 asan)
e2e_pair(job_queue       120 asan)
e2e_pair(work_queue      120 "${everywhere}")
e2e_pair(leaderboard     120 asan)
e2e_pair(search_vectors  120 asan)
e2e_pair(node_clients    300 asan)
e2e_pair(node_apps       300 release)
e2e_pair(blocking        120 "${everywhere}")
e2e_pair(script_keys     240 "${everywhere}")
e2e_pair(connection      120 "${sanitizers}")
e2e_pair(pubsub          120 "${everywhere}")
e2e_pair(tracking        120 "${everywhere}")
e2e_pair(server_commands 120 "${sanitizers}")
e2e_once(aggregate       120 asan --cores 2)
e2e_once(search_recorded 300 release)
e2e_once(stream_options  180 release --cores 2)
e2e_pair(rdb_files       180 asan ${tools} NEEDS rdb_import rdb_export)
e2e_once(replicas        400 release NEEDS tally)
e2e_part(replicas        400 asan Files Refusals.test_bad_requests_and_too_many_replicas Clusters.test_spread_as_a_cache)
e2e_part(replicas        400 tsan -k during_the_snapshot -k cut_over)
e2e_pair(plugins         120 "${sanitizers}" NEEDS tally)
e2e_pair(durability      180 asan)
e2e_part(durability      180 tsan Figures InSlices WhileItIsWrittenAnew RestartSync.test_after_kill)
e2e_pair(loading         180 "${sanitizers}")
e2e_pair(data_directory  120 asan ${tools} NEEDS inspect)
e2e_pair(crash           300 "${everywhere}")
e2e_pair(bad_input       240 "${everywhere}")
e2e_pair(waiting_replies 180 "${everywhere}")
e2e_pair(operations      240 "${everywhere}")
e2e_once(cluster_mode    120 "${everywhere}" --cores 2)
e2e_once(slot_commands   180 "${sanitizers}" --cores 2)
e2e_once(cluster_busy    300 "${everywhere}")
e2e_once(cluster_data    300 "${everywhere}" ${tools} NEEDS inspect rdb_import rdb_export)
e2e_once(cluster_clients 400 release)
e2e_once(cluster_commands 300 "${everywhere}" NEEDS cluster)
e2e_once(cluster_encryption 300 release)
e2e_test(cluster_encryption_lines cluster_encryption 300 "${sanitizers}" -k one_leader -k ends_the)
e2e_once(cluster_joints  300 "${everywhere}")
e2e_once(cluster_followers 600 "${everywhere}")
e2e_once(cluster_forming 300 "${everywhere}")
e2e_once(cluster_forward 300 "${everywhere}")
e2e_once(cluster_guards  300 "${everywhere}" NEEDS tally)
e2e_once(cluster_pauses  180 "${everywhere}" NEEDS cluster)
e2e_once(cluster_peers   180 "${everywhere}" NEEDS cluster)
e2e_once(cluster_ports   180 "${everywhere}")
e2e_once(cluster_witness 300 "${everywhere}" NEEDS cluster)
e2e_once(search_server   300 asan --cores 2)
e2e_part(search_server   300 tsan OneNode)
e2e_once(spread_operating 400 release NEEDS cluster)
e2e_once(spread_conversion 400 release NEEDS cluster)
e2e_once(spread_copies_operating 400 release NEEDS cluster inspect rdb_export)
e2e_once(spread_blocking 300 "release;asan")
e2e_part(spread_blocking 300 tsan -k keep_their_order -k served)
e2e_once(spread_messages 300 "release;asan")
e2e_once(spread_shared 300 "release;asan")
e2e_once(spread_faults   400 release)
e2e_part(spread_faults   400 asan -k crash_of -k never_return -k all_nodes_stop)
e2e_part(spread_faults   400 tsan -k crash_of -k target_that_stands)
e2e_once(spread_copies   400 "release;asan")
e2e_once(spread_room     400 release)
e2e_once(spread_undecided 400 "release;asan")
e2e_once(spread_moves    400 release)
e2e_part(spread_moves    400 asan -k all_types -k storm_of -k both_and)
e2e_once(full_disk       300 release)
e2e_once(info            180 "${everywhere}" --cores 2)
e2e_once(admin_commands  180 asan --cores 2 Filters LeastRecentlyModified CommandLog SingleNode)
e2e_test(admin_commands_clusters admin_commands 300 release Clusters)
e2e_once(configuration   180 "${everywhere}" --cores 2)
e2e_once(backup_stores   400 "release;asan" --cores 2 NEEDS backup)
e2e_once(tls             300 "release;asan" --cores 2 NEEDS cluster rdb_import rdb_export)
e2e_part(tls             300 tsan -k follow_their_keys -k killed_in -k stops_during -k new_files)
e2e_once(index_upkeep    300 full)
e2e_part(index_upkeep    300 asan Definitions Keys Memory Clusters.test_moves_in_a_cache)
e2e_part(index_upkeep    300 tsan Keys)
e2e_once(users           300 release --cores 2)
e2e_part(users           300 asan OneNode Certificates Stored.test_aclfile)
e2e_part(users           300 tsan OneNode)
e2e_once(server_log      180 "${everywhere}" --cores 2)
e2e_once(http_port       300 "release;asan" --cores 2)
e2e_once(rest            400 release --cores 2)
e2e_once(dump_restore    180 "release;asan" --cores 2)
e2e_once(module_values   180 asan --cores 2 NEEDS rdb_import rdb_export)
e2e_once(json_commands   300 "release;asan" --cores 2)
e2e_once(json_model      300 asan --cores 2)
e2e_once(bloom           180 asan --cores 2)
e2e_once(search_queries  180 asan --cores 2)
e2e_once(migrate         300 "release;asan" --cores 2)
e2e_once(migration_page  400 release --cores 2 NEEDS compare)
e2e_once(compare         180 asan --cores 2 NEEDS compare)
e2e_once(catalog         180 "${everywhere}" --cores 2)
e2e_once(script_apps     300 release --cores 2)
e2e_once(spread_commands 300 "release;asan" NEEDS tally)
# With GF_COPIES=3, these programs run against a spread cluster with copies.
e2e_test(copies_commands spread_commands 300 "release;asan" Scripts Interrupted)
e2e_test(copies_blocking spread_blocking 300 release -k keep_their_order -k served)
e2e_test(copies_messages spread_messages 300 release -k silent_node -k all_nodes -k comes_once)
set_property(TEST copies_commands copies_blocking copies_messages APPEND PROPERTY ENVIRONMENT GF_COPIES=3)
e2e_once(atomicity       300 "${everywhere}")
e2e_once(partitions      180 "${everywhere}" --cores 2)
e2e_once(memory_cap      180 release --cores 2) # a sanitizer needs its address space
e2e_once(client_memory   120 "${everywhere}" --cores 2)
e2e_once(import_mode     300 release --cores 2)
e2e_once(replicaof       600 release --cores 2 NEEDS compare)
e2e_part(replicaof       600 asan -k Mocked -k large_values -k waiting_cut NEEDS compare)
e2e_part(replicaof       600 tsan OneNode.test_clients_only_read)
e2e_once(stored_data     180 release)
e2e_once(backup_cuts     600 release NEEDS backup)
e2e_part(backup_cuts     300 asan -k slow_archive -k wrong_requests -k after_a_crash NEEDS backup)
e2e_part(backup_cuts     300 tsan SpreadOut.test_every_second NEEDS backup)
e2e_test(backup_cuts_long backup_cuts 3600 full -k every_second -k many_faults NEEDS backup)
set_property(TEST backup_cuts_long APPEND PROPERTY ENVIRONMENT GF_BACKUP_SECONDS=60)

add_executable(metrics_of metrics_of.c)
target_link_libraries(metrics_of PRIVATE gf_shards)
set_target_properties(metrics_of PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
e2e_once(monitoring 400 "release;asan" --cores 2 NEEDS metrics_of)
e2e_once(console    400 full --cores 2)

set_tests_properties(atomicity PROPERTIES PROCESSORS 4) # slow when its cores wait for a CPU
set_tests_properties(node_clients_1 node_clients_2 node_apps_1 node_apps_2 script_apps
                     cluster_clients rest tls tls_under_asan
                     PROPERTIES RESOURCE_LOCK node_clients) # one of them fetches the clients

# Other builds free every key at the end, and sanitizers allow no preloaded clock.
if(NOT GF_VERIFY AND NOT GF_SYSTEM_ALLOC)
  e2e_once(machine 180 release)
endif()

# Sanitizers bring their own allocator, whose resident memory follows other rules, and keep what is
# freed: gigabytes in the tests of large values.
if(NOT GF_SYSTEM_ALLOC)
  e2e_test(memory_1 memory 300 full --cores 1)
  e2e_test(memory_2 memory 300 release --cores 2)
  e2e_pair(large_values 240 release)
  e2e_once(big_keys     300 release --cores 2)
  e2e_once(start_memory 240 release --cores 2)
  e2e_once(cache        300 release --cores 2)
  set_tests_properties(large_values_1 large_values_2 PROPERTIES RESOURCE_LOCK gigabytes)
endif()
