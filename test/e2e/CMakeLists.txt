# End-to-end tests: Python programs that start the server themselves.
#   ctest -L e2e            real clients, operations, bad input
#   ctest -L differential   against redis-server
# By hand: test/e2e/redis_cli.py --server build/release/gofish [--cores 2] [names of tests]
find_program(PYTHON /usr/bin/python3 REQUIRED NO_DEFAULT_PATH PATHS /usr/bin NAMES python3)

# e2e_test(<name> <limit in seconds> <program> <arguments...>)
function(e2e_test name limit program)
  add_test(NAME ${name}
           COMMAND ${PYTHON} ${CMAKE_SOURCE_DIR}/test/${program} --server $<TARGET_FILE:gofish>
                   ${ARGN})
  set(environment PYTHONDONTWRITEBYTECODE=1)
  # Sanitizers are slow; every limit inside the programs is multiplied by GF_PATIENCE.
  if(GF_SYSTEM_ALLOC)
    set(limit 900)
    list(APPEND environment GF_PATIENCE=4 GF_SANITIZED=1)
  endif()
  list(APPEND environment GF_TIMEOUT_S=${limit})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${limit} LABELS e2e ENVIRONMENT "${environment}")
endfunction()

foreach(cores 1 2)
  e2e_test(redis_cli_${cores} 180 e2e/redis_cli.py --cores ${cores})
  e2e_test(redis_benchmark_${cores} 180 e2e/redis_benchmark.py --cores ${cores})
  e2e_test(redis_py_${cores} 120 e2e/redis_py.py --cores ${cores})
  e2e_test(job_queue_${cores} 120 e2e/job_queue.py --cores ${cores})
  e2e_test(work_queue_${cores} 120 e2e/work_queue.py --cores ${cores})
  e2e_test(leaderboard_${cores} 120 e2e/leaderboard.py --cores ${cores})
  e2e_test(node_clients_${cores} 300 e2e/node_clients.py --cores ${cores})
  e2e_test(node_apps_${cores} 300 e2e/node_apps.py --cores ${cores})
  e2e_test(blocking_${cores} 120 e2e/blocking.py --cores ${cores})
  e2e_test(connection_${cores} 120 e2e/connection.py --cores ${cores})
  e2e_test(pubsub_${cores} 120 e2e/pubsub.py --cores ${cores})
  e2e_test(tracking_${cores} 120 e2e/tracking.py --cores ${cores})
  e2e_test(server_commands_${cores} 120 e2e/server_commands.py --cores ${cores})
  e2e_test(rdb_files_${cores} 180 e2e/rdb_files.py --cores ${cores}
           --tools $<TARGET_FILE_DIR:rdb_import>)
  e2e_test(plugins_${cores} 120 e2e/plugins.py --cores ${cores})
  e2e_test(durability_${cores} 180 e2e/durability.py --cores ${cores})
  e2e_test(loading_${cores} 180 e2e/loading.py --cores ${cores})
  e2e_test(data_directory_${cores} 120 e2e/data_directory.py --cores ${cores}
           --tools $<TARGET_FILE_DIR:inspect>)
  e2e_test(crash_${cores} 300 e2e/crash.py --cores ${cores})
  e2e_test(bad_input_${cores} 240 e2e/bad_input.py --cores ${cores})
  e2e_test(operations_${cores} 240 e2e/operations.py --cores ${cores})
  set_tests_properties(operations_${cores} PROPERTIES RUN_SERIAL ON) # they measure idleness
endforeach()
set_tests_properties(node_clients_1 node_clients_2 node_apps_1 node_apps_2
                     PROPERTIES RESOURCE_LOCK node_clients) # one of them fetches the clients
e2e_test(cluster_mode 120 e2e/cluster_mode.py --cores 2)
e2e_test(info 180 e2e/info.py --cores 2)
e2e_test(configuration 180 e2e/configuration.py --cores 2)
e2e_test(server_log 180 e2e/server_log.py --cores 2)
e2e_test(dump_restore 180 e2e/dump_restore.py --cores 2)
e2e_test(atomicity 180 e2e/atomicity.py)
e2e_test(stored_data 180 e2e/stored_data.py)
set_tests_properties(stored_data PROPERTIES LABELS "e2e;once")

# Other builds free every key at the end, and sanitizers allow no preloaded clock.
if(NOT GF_VERIFY AND NOT GF_SYSTEM_ALLOC)
  e2e_test(machine 180 e2e/machine.py)
endif()

# Sanitizers bring their own allocator, whose resident memory follows other rules, and keep what is
# freed: gigabytes in the tests of large values.
if(NOT GF_SYSTEM_ALLOC)
  foreach(cores 1 2)
    e2e_test(memory_${cores} 300 e2e/memory.py --cores ${cores})
    e2e_test(large_values_${cores} 240 e2e/large_values.py --cores ${cores})
  endforeach()
  e2e_test(start_memory 240 e2e/start_memory.py --cores 2)
  e2e_test(cache 300 e2e/cache.py --cores 2)
endif()
