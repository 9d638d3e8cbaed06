gf_library(shards
  inbox.c
  modules.c
  server.c
  shutdown.c
  tick.c
  worker.c

  search/commands.c
  search/config_command.c
  search/cores.c
  search/cursor.c
  search/drop_engine.c
  search/host.c
  search/info_engine.c
  search/layout.c
  search/nodes.c
  search/origin.c
  search/rounds.c
  search/runner.c
  search/search.c

  export/audit.c
  export/catch_up.c
  export/counts.c
  export/feed.c
  export/fetch.c
  export/key_queue.c
  export/query.c
  export/resend.c
  export/roster.c
  export/rounds.c
  export/snapshot.c
  export/sources.c
  export/sync_command.c
  export/tap.c
  http/batch.c
  http/client.c
  http/cluster_action.c
  http/cluster_state.c
  http/console.c
  http/events.c
  http/guard.c
  http/login.c
  http/request.c
  http/response.c
  http/rest.c
  http/result.c
  http/routes.c
  http/socket.c
  http/status.c

  commands/acl_change.c
  commands/acl_command.c
  commands/acl_edits.c
  commands/acl_log.c
  commands/acl_review.c
  commands/archive_command.c
  commands/archive_source.c
  commands/auth_command.c
  commands/client_command.c
  commands/client_filter.c
  commands/client_kill.c
  commands/client_list.c
  commands/client_pause.c
  commands/cluster_command.c
  commands/cluster_scan.c
  commands/cluster_slot.c
  commands/compare_command.c
  commands/config_apply.c
  commands/config_command.c
  commands/config_log.c
  commands/conversion_record.c
  commands/connection_command.c
  commands/debug_command.c
  commands/disk_command.c
  commands/function_command.c
  commands/function_list.c
  commands/hotkeys_command.c
  commands/hotkeys_get.c
  commands/index_command.c
  commands/info_command.c
  commands/info_memory.c
  commands/info_node.c
  commands/info_stats.c
  commands/key_walk.c
  commands/latency_command.c
  commands/memory_command.c
  commands/migrate_command.c
  commands/module_command.c
  commands/office_command.c
  commands/pubsub_info.c
  commands/renaming.c
  commands/replicaof_command.c
  commands/report.c
  commands/role_command.c
  commands/script_command.c
  commands/sentinel_command.c
  commands/server_command.c
  commands/slowlog_command.c
  commands/slot_stats.c
  commands/spread_status.c
  commands/topology.c
  commands/tracking_command.c
  commands/transaction_command.c
  commands/wait_copies.c
  commands/wait_nodes.c

  console/metric_table.c
  console/metrics.c

  source/applier.c
  source/attempt.c
  source/bloom_defaults.c
  source/copy.c
  source/dialog.c
  source/failover.c
  source/group.c
  source/link.c
  source/primaries.c
  source/routine.c
  source/sentinels.c
  source/sink.c
  source/snapshot.c
  source/source.c
  source/spool.c
  source/translate.c
  source/triples.c
  source/writer.c

  indexes/allowance.c
  indexes/backlog.c
  indexes/definition.c
  indexes/edit.c
  indexes/indexes.c
  indexes/instance.c
  indexes/marks.c
  indexes/pass.c
  indexes/task.c

  caller/bridge.c
  caller/migration.c
  caller/outbound.c
  spread/announcement.c
  spread/blocked.c
  spread/calls.c
  spread/coordinator.c
  spread/copies.c
  spread/doubt.c
  spread/events.c
  spread/forward.c
  spread/job.c
  spread/linger.c
  spread/listeners.c
  spread/locks.c
  spread/logged.c
  spread/missed_events.c
  spread/participant.c
  spread/pause_call.c
  spread/quiescence.c
  spread/read_batch.c
  spread/read_locks.c
  spread/read_round.c
  spread/reads.c
  spread/round.c
  spread/route.c
  spread/script_search.c
  spread/sequence.c
  spread/session_calls.c
  spread/spread.c
  spread/state.c
  spread/steps.c
  spread/stream_read.c
  spread/testimony.c
  spread/time.c
  spread/undo.c
  spread/walk.c
  spread/watches.c
  spread/where.c
  spread/wishes.c
  spread/writes.c

  nodes/adoption.c
  nodes/beat.c
  nodes/copies.c
  nodes/heartbeat.c
  nodes/holdings.c
  nodes/inheritance.c
  nodes/inquiry.c
  nodes/joining.c
  nodes/lanes.c
  nodes/legacy.c
  nodes/lines.c
  nodes/map_group.c
  nodes/map_recovery.c
  nodes/map_state.c
  nodes/move_in.c
  nodes/move_keys.c
  nodes/move_notes.c
  nodes/move_out.c
  nodes/move_records.c
  nodes/nodes.c
  nodes/ownership.c
  nodes/parcel.c
  nodes/reach.c
  nodes/registrar.c
  nodes/releases.c
  nodes/room.c
  nodes/strays.c
  nodes/wave.c
  nodes/weighing.c

  relay/circuit.c
  relay/frames.c
  relay/relay.c
  relay/resp.c
  relay/served.c

  forward/admit.c
  forward/gate.c
  forward/moved.c
  forward/pass.c
  forward/place.c
  forward/state.c
  forward/tunnel_request.c
  forward/upstream.c

  peers/call.c
  peers/card.c
  peers/carrier.c
  peers/dial.c
  peers/door.c
  peers/forming.c
  peers/frame.c
  peers/greeting.c
  peers/host.c
  peers/identity.c
  peers/line.c
  peers/links.c
  peers/membership.c
  peers/module_list.c
  peers/opening.c
  peers/peer_list.c
  peers/peers.c
  peers/proof.c
  peers/recall.c
  peers/socket.c
  peers/version.c
  peers/welcome.c
  peers/wire.c
  cluster/conversion.c
  cluster/health.c
  cluster/node.c
  cluster/office.c
  cluster/outlook.c
  cluster/policy.c
  cluster/round.c
  cluster/sentinel_events.c
  cluster/supervisor.c
  cluster/rebuild.c

  scripts/batch.c
  scripts/call.c
  scripts/call_reply.c
  scripts/changes.c
  scripts/compound.c
  scripts/eval.c
  scripts/eval_command.c
  scripts/eval_exec.c
  scripts/eval_run.c
  scripts/hold.c
  scripts/hold_keys.c
  scripts/hold_cycle.c
  scripts/hold_wait.c
  scripts/hot_job.c
  scripts/job.c
  scripts/kill_command.c
  scripts/late_keys.c
  scripts/touched.c

  catalog/catalog.c
  catalog/change.c
  catalog/library.c
  catalog/library_change.c
  catalog/library_load.c
  catalog/library_record.c
  catalog/library_set.c
  catalog/program.c
  catalog/script_cache.c
  catalog/script_change.c
  catalog/script_file.c
  catalog/script_record.c
  catalog/script_text.c

  messages/barrier.c
  messages/monitor.c
  messages/notify.c
  messages/publish.c
  messages/publish_deliver.c
  messages/publish_held.c
  messages/pubsub.c
  messages/pubsub_command.c
  messages/push.c
  messages/tracking.c
  messages/tracking_conn.c

  requests/admission.c
  requests/answer.c
  requests/balance.c
  requests/batch_answer.c
  requests/batch_merge.c
  requests/batch_run.c
  requests/batch_split.c
  requests/batching.c
  requests/borrow.c
  requests/dispatch.c
  requests/draft_send.c
  requests/execute.c
  requests/fanout_command.c
  requests/handover.c
  requests/hot_keys.c
  requests/latch.c
  requests/loan.c
  requests/merge.c
  requests/multi.c
  requests/multi_commit.c
  requests/multi_part.c
  requests/multi_route.c
  requests/multi_start.c
  requests/order.c
  requests/partition_task.c
  requests/pipeline.c
  requests/plan.c
  requests/prefetch.c
  requests/readers.c
  requests/receive.c
  requests/request.c
  requests/request_pool.c
  requests/route.c
  requests/scan_relay.c
  requests/script_mode.c
  requests/sentinel_mode.c
  requests/session.c
  requests/slice.c
  requests/slice_pace.c
  requests/source_mode.c
  requests/subscriber_mode.c
  requests/transaction.c
  requests/transaction_run.c
  requests/transaction_start.c
  requests/wait_line.c
  requests/wait_run.c
  requests/wait_step.c
  requests/waiter.c
  requests/waiters.c
  requests/watch.c

  log/apply.c
  log/compact.c
  log/compact_keys.c
  log/compact_reserve.c
  log/compact_resume.c
  log/compact_room.c
  log/compress.c
  log/datadir.c
  log/draft.c
  log/durable.c
  log/effects.c
  log/embargo.c
  log/entry.c
  log/epoch.c
  log/fanout.c
  log/heat.c
  log/joint_commit.c
  log/loading.c
  log/move.c
  log/move_copy.c
  log/open_joints.c
  log/progress.c
  log/promise.c
  log/ahead.c
  log/archive.c
  log/archive_format.c
  log/read_ahead.c
  log/record.c
  log/record_epoch.c
  log/record_rewrite.c
  log/repair.c
  log/replay.c
  log/replay_command.c
  log/replay_fault.c
  log/replay_flat.c
  log/replay_joint.c
  log/replay_pieces.c
  log/replay_steps.c
  log/retrieval.c
  log/salvage.c
  log/salvage_folder.c
  log/scrub.c
  log/serving.c
  log/upkeep.c
  log/verdicts.c

  txn/participant.c
  txn/participant_locks.c
  txn/stamps.c
  txn/txn.c
  txn/txn_commit.c

  clients/access.c
  clients/access_file.c
  clients/auth.c
  clients/baseline_file.c
  clients/client_memory.c
  clients/cluster.c
  clients/conn.c
  clients/conn_close.c
  clients/conn_info.c
  clients/conn_log.c
  clients/conn_send.c
  clients/conn_timeout.c
  clients/encryption.c
  clients/envelope.c
  clients/file_budget.c
  clients/listener.c
  clients/lobby.c
  clients/pause.c
  clients/permit.c
  clients/ports.c
  clients/session_record.c
  clients/slow_event.c
  clients/throttle.c
  clients/tunnel.c

  memory/background.c
  memory/eviction.c
  memory/expiry.c
  memory/footprint.c
  memory/headroom.c
  memory/maxmemory.c
  memory/pressure.c
  memory/reclaim.c
  memory/shortage.c

  figures/clock_watch.c
  figures/error_codes.c
  figures/incident.c
  figures/key_survey.c
  figures/latency.c
  figures/obstacle.c
  figures/slowlog.c
  figures/stats.c
  figures/timing.c
  figures/top_keys.c
  figures/usage.c

  users/baseline.c
  users/denials.c
  users/edit.c
  users/history.c
  users/rights.c
  users/selector.c
  users/table.c
  users/user.c

  placement/cluster_map.c
  placement/cuts.c
  placement/directory.c
  placement/losses.c
  placement/majority.c
  placement/planner.c
  placement/planner_copies.c
  placement/planner_loads.c
  placement/planner_teams.c
  placement/planner_owners.c
  placement/shared.c

  map/detached.c
  map/events.c
  map/key_table.c
  map/keys.c
  map/lifecycle.c
  map/lock.c
  map/lock_check.c
  map/lock_key.c
  map/lock_refuse.c
  map/lock_suspend.c
  map/lock_wait.c
  map/name_table.c
  map/outbox.c
  map/partition.c
  map/plugin.c
  map/prefix_set.c
  map/release.c
  map/router.c
  map/scan_space.c
  map/slot.c
  map/source_clock.c

  settings/command_names.c
  settings/slot_metrics.c
  settings/user_line.c
  settings/directive.c
  settings/foreign.c
  settings/help.c
  settings/loader.c
  settings/notify_flags.c
  settings/old_line.c
  settings/output_limit.c
  settings/password.c
  settings/replicaof.c
  settings/scope.c
  settings/secret.c
  settings/settings.c
  settings/settings_load.c
  settings/settings_text.c
  settings/splice.c
  settings/word_list.c
)

find_path(LZ4_INCLUDE lz4.h REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
target_include_directories(gf_shards SYSTEM PRIVATE ${LZ4_INCLUDE})
target_link_libraries(gf_shards PRIVATE ${LZ4_LIBRARY} ${MD_LIBRARY})

# Debian 13 has llhttp as a library. Debian 12 has only its C sources, in the package node-llhttp.
find_library(LLHTTP_LIBRARY llhttp)
find_path(LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp REQUIRED)
target_include_directories(gf_shards SYSTEM PRIVATE ${LLHTTP_INCLUDE})
if(LLHTTP_LIBRARY)
  target_link_libraries(gf_shards PRIVATE ${LLHTTP_LIBRARY})
else()
  find_path(LLHTTP_SOURCE llhttp.c PATHS /usr/share/llhttp REQUIRED)
  add_library(llhttp STATIC ${LLHTTP_SOURCE}/api.c ${LLHTTP_SOURCE}/http.c ${LLHTTP_SOURCE}/llhttp.c)
  target_include_directories(llhttp PRIVATE ${LLHTTP_INCLUDE})
  target_compile_options(llhttp PRIVATE -w)
  set_target_properties(llhttp PROPERTIES EXPORT_COMPILE_COMMANDS OFF C_VISIBILITY_PRESET hidden)
  target_link_libraries(gf_shards PRIVATE llhttp)
endif()

file(GLOB page_files CONFIGURE_DEPENDS console/page/*.html console/page/*.css console/page/*.js
     console/page/*.svg)
add_custom_command(OUTPUT page.c DEPENDS console/embed.cmake ${page_files} VERBATIM
                   COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=page.c
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/console/embed.cmake)
target_sources(gf_shards PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page.c)

set(build_source ${CMAKE_CURRENT_BINARY_DIR}/build.c)
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
string(JOIN " " toolchain ${PROJECT_VERSION} ${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}
            ${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${build_type}})
add_custom_target(build_id BYPRODUCTS ${build_source} COMMENT "Reading the commit" VERBATIM
                  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${build_source}
                          -DTOOLCHAIN=${toolchain} -P ${CMAKE_CURRENT_SOURCE_DIR}/build.cmake)

add_executable(gofish main.c probe.c ${build_source})
add_dependencies(gofish build_id)
target_link_libraries(gofish PRIVATE gf_shards ${CMAKE_DL_LIBS})
# Modules from outside the tree call the same functions as those inside.
set_target_properties(gofish PROPERTIES ENABLE_EXPORTS ON)
set_target_properties(gofish PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
