gf_library(shards
  engine.c
  modules.c
  server.c
  shutdown.c
  spreading.c
  tick.c
  worker.c

  services/search/commands.c
  services/search/cores.c
  services/search/cursor.c
  services/search/cursor_command.c
  services/search/cursor_table.c
  services/search/drop_engine.c
  services/search/host.c
  services/search/info_engine.c
  services/search/layout.c
  services/search/nodes.c
  services/search/origin.c
  services/search/rounds.c
  services/search/runner.c
  services/search/search.c

  services/to_redis/audit.c
  services/to_redis/catch_up.c
  services/to_redis/counts.c
  services/to_redis/fetch.c
  services/to_redis/key_queue.c
  services/to_redis/outflow.c
  services/to_redis/query.c
  services/to_redis/resend.c
  services/to_redis/roster.c
  services/to_redis/rounds.c
  services/to_redis/snapshot.c
  services/to_redis/sources.c
  services/to_redis/sync_command.c
  services/to_redis/tap.c
  admin/http/batch.c
  admin/http/client.c
  admin/http/cluster_action.c
  admin/http/cluster_state.c
  admin/http/console.c
  admin/http/events.c
  admin/http/guard.c
  admin/http/login.c
  admin/http/request.c
  admin/http/response.c
  admin/http/rest.c
  admin/http/result.c
  admin/http/routes.c
  admin/http/socket.c
  admin/http/status.c

  admin/commands/acl_change.c
  admin/commands/acl_command.c
  admin/commands/acl_edits.c
  admin/commands/acl_log.c
  admin/commands/acl_review.c
  admin/commands/archive_command.c
  admin/commands/archive_source.c
  admin/commands/auth_command.c
  admin/commands/client_command.c
  admin/commands/client_filter.c
  admin/commands/client_kill.c
  admin/commands/client_list.c
  admin/commands/client_pause.c
  admin/commands/cluster_command.c
  admin/commands/cluster_health.c
  admin/commands/cluster_kind.c
  admin/commands/cluster_scan.c
  admin/commands/cluster_slot.c
  admin/commands/config_apply.c
  admin/commands/config_command.c
  admin/commands/config_log.c
  admin/commands/search_config_command.c
  admin/commands/conversion_record.c
  admin/commands/connection_command.c
  admin/commands/debug_command.c
  admin/commands/delkeys_command.c
  admin/commands/disk_command.c
  admin/commands/each_command.c
  admin/commands/figures_command.c
  admin/commands/function_command.c
  admin/commands/function_list.c
  admin/commands/hotkeys_command.c
  admin/commands/hotkeys_get.c
  admin/commands/index_command.c
  admin/commands/destination_edit.c
  admin/commands/feed_command.c
  admin/commands/site_command.c
  admin/commands/info_command.c
  admin/commands/info_hints.c
  admin/commands/info_memory.c
  admin/commands/info_node.c
  admin/commands/info_stats.c
  admin/commands/key_walk.c
  admin/commands/latency_command.c
  admin/commands/memory_command.c
  admin/commands/memory_sample.c
  admin/commands/migrate_command.c
  admin/commands/module_command.c
  admin/commands/office_command.c
  admin/commands/pubsub_info.c
  admin/commands/renaming.c
  admin/commands/replicaof_command.c
  admin/commands/report.c
  admin/commands/role_command.c
  admin/commands/script_command.c
  admin/commands/sentinel_command.c
  admin/commands/server_command.c
  admin/commands/shared_state.c
  admin/commands/slowlog_command.c
  admin/commands/slot_stats.c
  admin/commands/spread_partitions.c
  admin/commands/spread_status.c
  admin/commands/topology.c
  admin/commands/tracking_command.c
  admin/commands/transaction_command.c
  admin/commands/wait_copies.c
  admin/commands/wait_nodes.c

  admin/console/metric_table.c
  admin/console/metrics.c

  services/from_redis/applier.c
  services/from_redis/attempt.c
  services/from_redis/bloom_defaults.c
  services/from_redis/catalog.c
  services/from_redis/copy.c
  services/from_redis/coverage.c
  services/from_redis/dialog.c
  services/from_redis/failover.c
  services/from_redis/group.c
  services/from_redis/link.c
  services/from_redis/primaries.c
  services/from_redis/sentinels.c
  services/from_redis/sink.c
  services/from_redis/snapshot.c
  services/from_redis/source.c
  services/from_redis/spool.c
  services/from_redis/translate.c
  services/from_redis/triples.c
  services/from_redis/writer.c

  services/indexes/allowance.c
  services/indexes/backlog.c
  services/indexes/coverage.c
  services/indexes/edit.c
  services/indexes/indexes.c
  services/indexes/instance.c
  services/indexes/linker.c
  services/indexes/lookout.c
  services/indexes/marks.c
  services/indexes/pass.c
  services/indexes/readiness.c
  services/indexes/synonyms_line.c
  services/indexes/task.c

  services/courier/courier.c
  services/courier/couriers.c
  services/courier/feed_courier.c
  services/courier/hints_command.c
  services/courier/pickup.c
  services/courier/site_comparison.c
  services/courier/site_courier.c
  services/courier/site_dialog.c
  services/courier/site_dropper.c
  services/courier/site_epoch.c
  services/courier/site_link.c
  services/courier/site_scan.c
  services/courier/site_steps.c
  services/courier/sweeper.c

  services/outbound/bridge.c
  services/outbound/migration.c
  services/outbound/outbound.c
  services/outbound/routine.c
  services/outbound/self_client.c
  cluster/routing/admin_request.c
  cluster/routing/announcement.c
  cluster/routing/blocked.c
  cluster/routing/calls.c
  cluster/routing/coordinator.c
  cluster/routing/copies.c
  cluster/routing/doubt.c
  cluster/routing/events.c
  cluster/routing/exec.c
  cluster/routing/forward.c
  cluster/routing/health_call.c
  cluster/routing/job.c
  cluster/routing/linger.c
  cluster/routing/listeners.c
  cluster/routing/locks.c
  cluster/routing/logged.c
  cluster/routing/missed_events.c
  cluster/routing/participant.c
  cluster/routing/pause_call.c
  cluster/routing/quiescence.c
  cluster/routing/read_batch.c
  cluster/routing/read_locks.c
  cluster/routing/read_round.c
  cluster/routing/reads.c
  cluster/routing/round.c
  cluster/routing/route.c
  cluster/routing/script_search.c
  cluster/routing/sequence.c
  cluster/routing/session_calls.c
  cluster/routing/spread.c
  cluster/routing/state.c
  cluster/routing/steps.c
  cluster/routing/stream_read.c
  cluster/routing/testimony.c
  cluster/routing/time.c
  cluster/routing/undo.c
  cluster/routing/walk.c
  cluster/routing/watches.c
  cluster/routing/where.c
  cluster/routing/writes.c

  cluster/ownership/adoption.c
  cluster/ownership/balancing.c
  cluster/ownership/beat.c
  cluster/ownership/copies.c
  cluster/ownership/heartbeat.c
  cluster/ownership/holdings.c
  cluster/ownership/inheritance.c
  cluster/ownership/inquiry.c
  cluster/ownership/invitations.c
  cluster/ownership/joining.c
  cluster/ownership/legacy.c
  cluster/ownership/lines.c
  cluster/ownership/map_group.c
  cluster/ownership/map_margin.c
  cluster/ownership/map_rebuild.c
  cluster/ownership/map_recovery.c
  cluster/ownership/map_relocation.c
  cluster/ownership/map_state.c
  cluster/ownership/move_in.c
  cluster/ownership/move_keys.c
  cluster/ownership/move_notes.c
  cluster/ownership/move_out.c
  cluster/ownership/move_records.c
  cluster/ownership/nodes.c
  cluster/ownership/ownership.c
  cluster/ownership/pacing.c
  cluster/ownership/parcel.c
  cluster/ownership/preview.c
  cluster/ownership/probation.c
  cluster/ownership/reach.c
  cluster/ownership/registrar.c
  cluster/ownership/registrar_requests.c
  cluster/ownership/releases.c
  cluster/ownership/room.c
  cluster/ownership/strays.c
  cluster/ownership/survivors.c
  cluster/ownership/voters.c
  cluster/ownership/wave.c
  cluster/ownership/metering.c
  cluster/ownership/weighing.c

  cluster/transport/circuit.c
  cluster/transport/frames.c
  cluster/transport/relay.c
  cluster/transport/resp.c
  cluster/transport/seat_query.c
  cluster/transport/served.c

  cluster/one_leader/admit.c
  cluster/one_leader/conversion.c
  cluster/one_leader/gate.c
  cluster/one_leader/moved.c
  cluster/one_leader/node.c
  cluster/one_leader/office.c
  cluster/one_leader/outlook.c
  cluster/one_leader/pass.c
  cluster/one_leader/place.c
  cluster/one_leader/blame.c
  cluster/one_leader/policy.c
  cluster/one_leader/rebuild.c
  cluster/one_leader/round.c
  cluster/one_leader/sentinel_events.c
  cluster/one_leader/state.c
  cluster/one_leader/supervisor.c
  cluster/one_leader/tunnel_request.c
  cluster/one_leader/upstream.c

  cluster/tenure/health.c
  cluster/tenure/slow_disk.c
  cluster/tenure/tenure.c

  cluster/peers/call.c
  cluster/peers/card.c
  cluster/peers/carrier.c
  cluster/peers/door.c
  cluster/peers/duplicate.c
  cluster/peers/forming.c
  cluster/peers/frame.c
  cluster/peers/greeting.c
  cluster/peers/host.c
  cluster/peers/identity.c
  cluster/peers/line.c
  cluster/peers/links.c
  cluster/peers/location.c
  cluster/peers/membership.c
  cluster/peers/module_list.c
  cluster/peers/opening.c
  cluster/peers/peer_list.c
  cluster/peers/peers.c
  cluster/peers/proof.c
  cluster/peers/probe.c
  cluster/peers/recall.c
  cluster/peers/relocation.c
  cluster/peers/seats.c
  cluster/peers/socket.c
  cluster/peers/twins.c
  cluster/peers/version.c
  cluster/peers/welcome.c
  cluster/peers/wire.c

  execution/scripts/batch.c
  execution/scripts/call.c
  execution/scripts/call_reply.c
  execution/scripts/changes.c
  execution/scripts/cold_keys.c
  execution/scripts/command_job.c
  execution/scripts/compound.c
  execution/scripts/eval.c
  execution/scripts/eval_command.c
  execution/scripts/eval_exec.c
  execution/scripts/eval_run.c
  execution/scripts/hold.c
  execution/scripts/hold_keys.c
  execution/scripts/hold_cycle.c
  execution/scripts/hold_wait.c
  execution/scripts/hold_whole.c
  execution/scripts/job.c
  execution/scripts/job_queue.c
  execution/scripts/kill_command.c
  execution/scripts/late_keys.c
  execution/scripts/sort_job.c
  execution/scripts/touched.c

  execution/script_store/catalog.c
  execution/script_store/change.c
  execution/script_store/library.c
  execution/script_store/library_change.c
  execution/script_store/library_load.c
  execution/script_store/library_record.c
  execution/script_store/library_set.c
  execution/script_store/program.c
  execution/script_store/script_cache.c
  execution/script_store/script_change.c
  execution/script_store/script_file.c
  execution/script_store/script_record.c
  execution/script_store/script_text.c

  execution/pubsub/barrier.c
  execution/pubsub/monitor.c
  execution/pubsub/notify.c
  execution/pubsub/publish.c
  execution/pubsub/publish_deliver.c
  execution/pubsub/publish_held.c
  execution/pubsub/publish_order.c
  execution/pubsub/pubsub.c
  execution/pubsub/pubsub_command.c
  execution/pubsub/push.c
  execution/pubsub/tracking.c
  execution/pubsub/tracking_conn.c

  execution/dispatch/admission.c
  execution/dispatch/dispatch.c
  execution/dispatch/fanout_command.c
  execution/dispatch/handover.c
  execution/dispatch/hints_mode.c
  execution/dispatch/receive.c
  execution/dispatch/route.c
  execution/dispatch/script_mode.c
  execution/dispatch/sentinel_mode.c
  execution/dispatch/session.c
  execution/dispatch/source_check.c
  execution/dispatch/subscriber_mode.c
  execution/dispatch/transaction_start.c

  execution/batches/balance.c
  execution/batches/batch_answer.c
  execution/batches/batch_exec.c
  execution/batches/batch_intents.c
  execution/batches/batch_riders.c
  execution/batches/batch_run.c
  execution/batches/batch_split.c
  execution/batches/batching.c
  execution/batches/borrow.c
  execution/batches/loan.c
  execution/batches/merge.c
  execution/batches/order.c

  execution/transactions/partition_task.c
  execution/transactions/transaction.c
  execution/transactions/transaction_job.c
  execution/transactions/transaction_run.c
  execution/transactions/watch.c

  execution/blocking/wait_confirm.c
  execution/blocking/wait_line.c
  execution/blocking/wait_run.c
  execution/blocking/wait_step.c
  execution/blocking/waiter.c
  execution/blocking/waiters.c

  execution/jobs/draft_send.c
  execution/jobs/exec_rows.c
  execution/jobs/found_values.c
  execution/jobs/job_fiber.c
  execution/jobs/request_run.c
  execution/jobs/row_job.c
  execution/batches/scan_relay.c

  execution/run/execute.c
  execution/run/prefetch.c
  execution/run/readers.c
  execution/run/slice_pace.c
  execution/run/slice_worth.c
  execution/run/source_mode.c

  execution/requests/answer.c
  execution/requests/calling.c
  execution/requests/pipeline.c
  execution/requests/plan.c
  execution/requests/request_pool.c
  execution/requests/waves.c

  storage/hints/capture.c
  storage/hints/departure.c
  storage/hints/expiry_share.c
  storage/hints/feed_hint.c
  storage/hints/feed_record.c
  storage/hints/feed_stream.c
  storage/hints/feed_words.c
  storage/hints/gaps.c
  storage/hints/hints.c
  storage/hints/key_edit.c
  storage/hints/linked_key.c
  storage/hints/survey.c

  storage/log/apply.c
  storage/log/compact.c
  storage/log/compact_keys.c
  storage/log/compact_reserve.c
  storage/log/compact_resume.c
  storage/log/compact_room.c
  storage/log/compress.c
  storage/log/datadir.c
  storage/log/dispute.c
  storage/log/draft.c
  storage/log/durable.c
  storage/log/effects.c
  storage/log/embargo.c
  storage/log/entry.c
  storage/log/epoch.c
  storage/log/fanout.c
  storage/log/heat.c
  storage/log/joint_commit.c
  storage/log/loading.c
  storage/log/move.c
  storage/log/move_copy.c
  storage/log/open_joints.c
  storage/log/progress.c
  storage/log/promise.c
  storage/log/ahead.c
  storage/log/archive.c
  storage/log/archive_format.c
  storage/log/cut.c
  storage/log/quarantine.c
  storage/log/read_ahead.c
  storage/log/record.c
  storage/log/record_epoch.c
  storage/log/record_rewrite.c
  storage/log/record_upkeep.c
  storage/log/repair.c
  storage/log/replay.c
  storage/log/replay_cold.c
  storage/log/replay_command.c
  storage/log/replay_fault.c
  storage/log/replay_flat.c
  storage/log/replay_joint.c
  storage/log/replay_pieces.c
  storage/log/replay_steps.c
  storage/log/disk_room.c
  storage/log/partial.c
  storage/log/restored.c
  storage/log/retrieval.c
  storage/log/salvage.c
  storage/log/salvage_folder.c
  storage/log/scrub.c
  storage/log/serving.c
  storage/log/small_files.c
  storage/log/supply.c
  storage/log/upkeep.c
  storage/log/verdicts.c

  execution/txn/participant.c
  execution/txn/participant_locks.c
  execution/txn/stamps.c
  execution/txn/txn.c
  execution/txn/txn_commit.c
  execution/txn/txn_lock.c

  execution/clients/access.c
  execution/clients/access_file.c
  execution/clients/auth.c
  execution/clients/baseline_file.c
  execution/clients/bulk.c
  execution/clients/client_memory.c
  execution/clients/cluster.c
  execution/clients/conn.c
  execution/clients/conn_close.c
  execution/clients/conn_info.c
  execution/clients/conn_log.c
  execution/clients/conn_send.c
  execution/clients/conn_timeout.c
  execution/clients/encryption.c
  execution/clients/envelope.c
  execution/clients/file_budget.c
  execution/clients/intake.c
  execution/clients/listener.c
  execution/clients/lobby.c
  execution/clients/pause.c
  execution/clients/permit.c
  execution/clients/ports.c
  execution/clients/session_record.c
  execution/clients/slow_event.c
  execution/clients/throttle.c
  execution/clients/tunnel.c

  storage/cold/cleaner.c
  storage/cold/cold.c
  storage/cold/command.c
  storage/cold/extent_cache.c
  storage/cold/extents.c
  storage/cold/fetch.c
  storage/cold/file.c
  storage/cold/large_keys.c
  storage/cold/load.c
  storage/cold/long_values.c
  storage/cold/offer.c
  storage/cold/page_in.c
  storage/cold/spill.c
  storage/cold/stall.c
  storage/cold/warming.c

  storage/memory/activity.c
  storage/memory/background.c
  storage/memory/defrag.c
  storage/memory/eviction.c
  storage/memory/expiry.c
  storage/memory/footprint.c
  storage/memory/headroom.c
  storage/memory/ledger.c
  storage/memory/maxmemory.c
  storage/memory/maxmemory_sizes.c
  storage/memory/overflow.c
  storage/memory/passing.c
  storage/memory/pressure.c
  storage/memory/reclaim.c
  storage/memory/shortage.c
  storage/memory/usage.c

  base/stats/clock_watch.c
  base/stats/error_codes.c
  base/stats/incident.c
  base/stats/key_survey.c
  base/stats/latency.c
  base/stats/obstacle.c
  base/stats/slowlog.c
  base/stats/stats.c
  base/stats/timing.c
  base/stats/top_keys.c
  base/stats/usage.c

  base/users/baseline.c
  base/users/denials.c
  base/users/edit.c
  base/users/history.c
  base/users/rights.c
  base/users/selector.c
  base/users/table.c
  base/users/user.c

  base/placement/cluster_map.c
  base/placement/cuts.c
  base/placement/flaps.c
  base/placement/directory.c
  base/placement/local_map.c
  base/placement/losses.c
  base/placement/majority.c
  base/placement/map_voters.c
  base/placement/planner.c
  base/placement/planner_copies.c
  base/placement/planner_loads.c
  base/placement/planner_pins.c
  base/placement/planner_shares.c
  base/placement/planner_traffic.c
  base/placement/map_drains.c
  base/placement/map_shares.c
  base/placement/waits.c
  base/placement/planner_teams.c
  base/placement/planner_owners.c
  base/placement/shared.c
  base/placement/shared_list.c

  base/partitions/events.c
  base/partitions/moment.c
  base/partitions/hidden.c
  base/partitions/idle_mark.c
  base/partitions/key_table.c
  base/partitions/keys.c
  base/partitions/lifecycle.c
  base/partitions/intent.c
  base/partitions/lock.c
  base/partitions/lock_check.c
  base/partitions/lock_key.c
  base/partitions/lock_refuse.c
  base/partitions/lock_wait.c
  base/partitions/message.c
  base/partitions/name_table.c
  base/partitions/partition.c
  base/partitions/plugin.c
  base/partitions/prefix_set.c
  base/partitions/release.c
  base/partitions/router.c
  base/partitions/scan_space.c
  base/partitions/slot.c
  base/partitions/source_clock.c
  base/partitions/untouched.c

  base/settings/cache.c
  base/settings/command_names.c
  base/settings/slot_metrics.c
  base/settings/user_line.c
  base/settings/directive.c
  base/settings/definition.c
  base/settings/destinations.c
  base/settings/foreign.c
  base/settings/help.c
  base/settings/list_option.c
  base/settings/loader.c
  base/settings/notify_flags.c
  base/settings/old_line.c
  base/settings/output_limit.c
  base/settings/password.c
  base/settings/replicaof.c
  base/settings/rope.c
  base/settings/rope_diff.c
  base/settings/scope.c
  base/settings/secret.c
  base/settings/settings.c
  base/settings/settings_load.c
  base/settings/settings_text.c
  base/settings/splice.c
  base/settings/word_list.c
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

file(GLOB page_files CONFIGURE_DEPENDS admin/console/page/*.html admin/console/page/*.css admin/console/page/*.js
     admin/console/page/*.svg)
add_custom_command(OUTPUT page.c DEPENDS admin/console/embed.cmake ${page_files} VERBATIM
                   COMMAND ${CMAKE_COMMAND} "-DFILES=${page_files}" -DOUTPUT=page.c
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/admin/console/embed.cmake)
target_sources(gf_shards PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/page.c)
gf_precompile_worker(gf_shards)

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
