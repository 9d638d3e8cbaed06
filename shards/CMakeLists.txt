gf_library(shards
  acl_command.c
  ask.c
  auth.c
  background.c
  call.c
  client.c
  client_kill.c
  client_list.c
  client_pause.c
  cluster.c
  clock_watch.c
  cluster_command.c
  cluster_slot.c
  compact.c
  compact_room.c
  compress.c
  config_command.c
  conn.c
  conn_log.c
  conn_send.c
  connection.c
  datadir.c
  debug_command.c
  deeds.c
  disk_command.c
  dispatch.c
  durable.c
  entry.c
  epoch.c
  events.c
  eviction.c
  expiry.c
  footprint.c
  handover.c
  incident.c
  info_command.c
  info_memory.c
  info_node.c
  info_stats.c
  joint.c
  keyed.c
  latency.c
  latency_command.c
  listener.c
  loading.c
  lock.c
  lock_check.c
  lock_key.c
  lock_wait.c
  maxmemory.c
  memory_command.c
  merge.c
  module_command.c
  modules.c
  monitor.c
  multi.c
  multi_start.c
  names.c
  notice.c
  notify.c
  output_limit.c
  parcel.c
  part.c
  partition.c
  pause.c
  plan.c
  plugin.c
  ports.c
  prefetch.c
  pressure.c
  progress.c
  publish.c
  publish_deliver.c
  pubsub.c
  pubsub_command.c
  push.c
  pubsub_info.c
  report.c
  reclaim.c
  record.c
  replay.c
  request.c
  router.c
  scout.c
  server.c
  server_command.c
  session.c
  settings.c
  settings_load.c
  settings_text.c
  shutdown.c
  slice.c
  slot.c
  slowlog.c
  slowlog_command.c
  stats.c
  stay.c
  timing.c
  transaction.c
  transaction_command.c
  tracking.c
  tracking_command.c
  tracking_conn.c
  trip.c
  visit.c
  wait_line.c
  wait_run.c
  wait_step.c
  waiter.c
  waiters.c
  watch.c
  worker.c
)

find_path(LZ4_INCLUDE lz4.h REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
target_include_directories(gf_shards SYSTEM PRIVATE ${LZ4_INCLUDE})
target_link_libraries(gf_shards PRIVATE ${LZ4_LIBRARY})

set(build_source ${CMAKE_CURRENT_BINARY_DIR}/build.c)
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
string(JOIN " " toolchain ${PROJECT_VERSION} ${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}
            ${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${build_type}})
add_custom_target(build_id BYPRODUCTS ${build_source} COMMENT "Reading the commit" VERBATIM
                  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${build_source}
                          -DTOOLCHAIN=${toolchain} -P ${CMAKE_CURRENT_SOURCE_DIR}/build.cmake)

add_executable(gofish main.c ${build_source})
add_dependencies(gofish build_id)
target_link_libraries(gofish PRIVATE gf_shards ${CMAKE_DL_LIBS})
# Modules from outside the tree call the same functions as those inside.
set_target_properties(gofish PROPERTIES ENABLE_EXPORTS ON)
set_target_properties(gofish PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
