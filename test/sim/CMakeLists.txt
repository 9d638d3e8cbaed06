# The simulator runs on its own stacks, which ThreadSanitizer does not follow; and it has one thread.
if(CMAKE_C_FLAGS_DEBUG MATCHES "sanitize=thread")
  return()
endif()

set(sim_script ${CMAKE_CURRENT_SOURCE_DIR}/seeds.py)

add_library(sim_world OBJECT world.c clock.c kind.c network.c disk.c driver_sim.c
            driver_sim_file.c driver_sim_host.c fill.c node.c reply.c client.c
            history.c snapshots.c watch.c listen.c roster.c model.c model_apply.c model_volatile.c model_evict.c
            model_scan.c workload.c workload_shared.c workload_deals.c
            workload_ledgers.c workload_pairs.c workload_victims.c workload_recover.c
            kept.c outage.c rewrite.c script.c twins.c
            driver_sim_input.c driver_sim_task.c tls.c rights.c cold_disk.c stubs.c)
target_include_directories(sim_world PUBLIC ${CMAKE_SOURCE_DIR}/test)
target_link_libraries(sim_world PUBLIC gf_shards OpenSSL::SSL)
gf_always_optimise(world.c)

add_library(sim_main OBJECT main.c)
target_link_libraries(sim_main PUBLIC sim_world)

add_executable(sim)
target_link_libraries(sim PRIVATE sim_main sim_world)
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# sim_test(<name> <seeds> <seeds with sanitizers> <argument>...) - sanitizers are tens of times slower.
function(sim_test name seeds few_seeds)
  if(GF_SYSTEM_ALLOC)
    set(seeds ${few_seeds})
  endif()
  gf_add_test(${name} BUILDS quick asan LIMIT 900 LABELS sim soak
              COMMAND ${sim_program} --seeds ${seeds} ${ARGN})
endfunction()

if(NOT GF_SYSTEM_ALLOC)
  set(twice --twice)
endif()
set(sim_program sim)
sim_test(sim_fixed         1..20    1..6     ${twice})
sim_test(sim_seeds         27,101..150,368,2828,202033 101..108)
sim_test(sim_waits         101..120,203342 101..106 --kind waits)
sim_test(sim_counts        1..20    2..2     --kind counts)
sim_test(sim_notifies      1..30    2..3     --kind notifies)
sim_test(sim_splits        1..30    2..3     --kind splits)
sim_test(sim_splits_late   31..50   4..4     --kind splits --kind crashes)
sim_test(sim_pairs         1..40    2..4     --kind pairs)
sim_test(sim_pairs_late    41..70   42..42   --kind pairs --kind crashes)
sim_test(sim_jams          1..30    2..3     --kind jams)
sim_test(sim_jams_late     31..45   32..32   --kind jams --kind crashes)
sim_test(sim_victims       1..20    1..2     --kind victims)
sim_test(sim_lags          1..40    2..4     --kind lags)
sim_test(sim_pushes        1..12    1..2     --kind pushes)
sim_test(sim_pushes_sync   13..18   4..4     --kind pushes --kind keeps)
sim_test(sim_pushes_crash  1..12    1..1     --kind pushes --kind crashes)
sim_test(sim_crashes       101..125 101..108 --kind crashes)
sim_test(sim_crashes_late  101..130,161 101..106 --kind crashes --kind late)
sim_test(sim_fills         101..125 101..106 --kind fills --kind crashes)
sim_test(sim_rewrites      101..115 101..103 --kind rewrites)
sim_test(sim_rewrites_late 116..130 104..106 --kind rewrites --kind late)
sim_test(sim_pieces        101..110 101..102 --kind pieces)
sim_test(sim_pieces_twice  102..103 102..102 --kind pieces ${twice})
sim_test(sim_defrag        101..104 101..101 --kind pieces --kind defrag)
sim_test(sim_scripts       109..113,115,116 109..110 --kind scripts)
gf_add_test(sim_scripts_crowd BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seed 203857 --kind splits --kind scripts)
gf_add_test(sim_scripts_long_queue BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seed 603704 --kind scripts --kind crashes --kind slices)
gf_add_test(sim_pubsub_first BUILDS debug LIMIT 900 LABELS sim soak COMMAND sim --seed 600437)
gf_add_test(sim_scripts_queue BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seeds 201951,204476,204676 --kind scripts)
sim_test(sim_scripts_crash 113..120,182 104..105 --kind scripts --kind crashes --kind slices)
sim_test(sim_scripts_late  121..128 106..107 --kind scripts --kind crashes --kind late)
sim_test(sim_tls           5..9     5..5     --kind tls --kind operates ${twice})
sim_test(sim_users         22..31   27..27   --kind users)
gf_add_test(sim_tls_users_crashes BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seeds 3..6 --kind tls --kind users --kind crashes)
gf_add_test(sim_users_crashes BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seeds 23..23 --kind users --kind crashes)

add_subdirectory(cluster)
set(sim_program sim_cluster)
sim_test(sim_cluster_fixed   1..15    1..3     ${twice})
sim_test(sim_cluster_seeds   101..200,3240 101..108)
sim_test(sim_cluster_leaders 201..220 201..202 --episode topple)
sim_test(sim_cluster_batches 221..240 221..222 --episode topple --batches)
sim_test(sim_cluster_votes   1..40    1..2     --episode slow-votes)
sim_test(sim_cluster_update  1..6     1..1     --episode update)
sim_test(sim_cluster_witness 1..20    1..2     --episode witness)
gf_add_test(sim_cluster_compare BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..12 --compare)
gf_add_test(sim_cluster_compare_repairs BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..3 --compare --episode diverge)
gf_add_test(sim_cluster_outvote BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..8 --episode outvote)
gf_add_test(sim_cluster_outvote_witness BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..3 --witness --episode outvote)
gf_add_test(sim_cluster_tls BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..4 --tls --twice)
gf_add_test(sim_cluster_tls_narrow BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..10 --tls --episode large-entry)
gf_add_test(sim_cluster_troubles BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..24,1001..1012 --episode troubles)
gf_add_test(sim_cluster_witness_troubles BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1001..1012 --witness --episode troubles)
gf_add_test(sim_cluster_go_between BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_cluster --seeds 1..15 --witness --episode full-leader)

# Only this simulator plays enough seeds to pay for being compiled in the release build.
add_subdirectory(spread)
gf_link_plainly(sim_cluster sim_spread)
set(sim_program sim_spread)
sim_test(sim_spread_fixed 1..5     1..1     ${twice})
sim_test(sim_spread_seeds 101..140,1262,1988,3161 101..104)
sim_test(sim_spread_anew  1..3     1..1     --episode lose-founders)
gf_add_test(sim_spread_anew_more BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 4..25 --episode lose-founders)
sim_test(sim_spread_mget  1..10    1..1     --episode reads)
sim_test(sim_spread_mset  1..6     1..1     --episode groups)
sim_test(sim_spread_mset_lost 1..6 1..1     --episode lost-groups)
gf_add_test(sim_spread_copies_mset BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..4 --episode lost-groups --copies)
sim_test(sim_spread_late  1..4     1..1     --episode stragglers)
sim_test(sim_spread_move  1..4     1..1     --episode move)
gf_add_test(sim_spread_copies_move BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..4 --episode move --copies)
gf_add_test(sim_spread_load BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..2 --episode load)
gf_add_test(sim_spread_copies_load BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seed 2 --episode load --copies)
sim_test(sim_spread_cuts  1..8     1..1     --episode cut-off)
sim_test(sim_spread_empty 1..8     1..1     --episode empty-founders)
gf_add_test(sim_spread_outlive BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..3 --episode outlive)
gf_add_test(sim_spread_copies_outlive BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 2..3 --episode outlive --copies)
sim_test(sim_spread_interrupt 1..6 3..3     --episode interrupt)
gf_add_test(sim_spread_rebuild BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..2 --episode rebuild)
gf_add_test(sim_spread_copies_rebuild BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..3 --episode rebuild --copies)
gf_add_test(sim_spread_blank_founders BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..3 --episode blank-founders)
gf_add_test(sim_spread_old_seats BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..2 --episode old-seats)
gf_add_test(sim_spread_staging BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..2 --episode staging)
gf_add_test(sim_spread_copies_staging BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..2 --episode staging --copies)
gf_add_test(sim_spread_lost BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 61..70 --episode lose-node)
gf_add_test(sim_spread_parting BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..15 --episode parting)
gf_add_test(sim_spread_strand BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..5 --episode strand)
gf_add_test(sim_spread_strand_heir BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..8 --episode strand-heir)
gf_add_test(sim_spread_two BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..5 --episode lose-two)
gf_add_test(sim_spread_copies_cuts BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 3..5 --episode cut-off --copies)
gf_add_test(sim_spread_inherited BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 14,39 --episode suspend)
gf_add_test(sim_spread_aborts BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 7..12 --episode overtake)
sim_test(sim_spread_copies_fixed 2..5 4..5 --copies ${twice})
gf_add_test(sim_spread_copies BUILDS release LIMIT 900 LABELS sim soak
            COMMAND sim_spread --seeds 101..200,5341,5782 --copies)
gf_add_test(sim_spread_compare BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..6 --copies --compare)
gf_add_test(sim_spread_tls BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seed 2 --copies --tls --twice)
gf_add_test(sim_spread_users BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 5..6 --episode users)
gf_add_test(sim_spread_copies_quiet BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..12 --episode quiet)
gf_add_test(sim_spread_copies_users BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1,5 --copies --episode users)
gf_add_test(sim_spread_troubles BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..24,1001..1012 --episode troubles)
gf_add_test(sim_spread_copies_troubles BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seeds 1..25,33,1001..1013 --copies --episode troubles)
gf_add_test(sim_spread_census BUILDS full LIMIT 900 LABELS sim
            COMMAND sim_spread --seed 1 --copies --episode census)
foreach(episode newcomer skew outvote pin fill lag wait convert deadlines update turns reads stragglers remind)
  gf_add_test(sim_spread_${episode} BUILDS release LIMIT 900 LABELS sim
              COMMAND sim_spread --seeds 1..4 --copies --episode ${episode})
endforeach()
gf_add_test(sim_spread_crowd BUILDS release LIMIT 900 LABELS sim
            COMMAND sim_spread --seed 1 --copies --episode crowd)
sim_test(sim_spread_copies_anew 2..4 3..3 --copies --episode lose-founders)

add_subdirectory(outside)
gf_add_test(sim_outside_deposed BUILDS debug LIMIT 900 LABELS sim
            COMMAND sim_outside --seed 113 --episode follow)
foreach(episode follow backup)
  gf_add_test(sim_outside_${episode} BUILDS debug LIMIT 900 LABELS sim
              COMMAND sim_outside --seeds 1..6 --episode ${episode})
endforeach()

add_subdirectory(types)
add_subdirectory(search)
gf_add_test(sim_search BUILDS debug LIMIT 900 LABELS sim soak COMMAND sim_search --seeds 1..3)

add_subdirectory(revisions)
set(sim_program sim_revisions)
sim_test(sim_revisions        1..6     3..3)
sim_test(sim_revisions_epochs 101..108 101..102 --episode single-async ${twice})
sim_test(sim_revisions_cold   6004..6004 6004..6004 --cold)
gf_add_test(sim_revisions_seeds BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim_revisions --seeds 7..36)
gf_add_test(sim_revisions_unfenced BUILDS quick LIMIT 900 LABELS sim
            COMMAND ${sim_script} finds $<TARGET_FILE:sim_revisions> 30 "an update is lost"
                    --episode unfenced)

add_subdirectory(sites)
set(sim_program sim_sites)
sim_test(sim_sites 1..120 1..12)
string(JOIN , found 442 463 849 1124 1139 1296 1416 1648 1915 2679 3241 3340 3346 3385 5016 5575
       5711 8934 9288 9423 9565 20850 31789 36903 51466 100582 105702 123510 168786 186792 200369
       252586 253795)
sim_test(sim_sites_found ${found} 3346,5575)

add_subdirectory(feed)
set(sim_program sim_feed)
sim_test(sim_feed 1..8 1..1)
gf_add_test(sim_feed_cold BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim_feed --seeds 9..16 --cold)

add_subdirectory(cold)
set(sim_program sim_cold)
sim_test(sim_cold 1..6 5..6)
gf_add_test(sim_crashes_cold BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim --seeds 41..42 --cold --kind crashes)
gf_add_test(sim_cluster_cold BUILDS debug LIMIT 900 LABELS sim soak
            COMMAND sim_cluster --seeds 1..2 --cold)
gf_add_test(sim_spread_cold BUILDS release LIMIT 900 LABELS sim soak
            COMMAND sim_spread --seeds 1..2 --cold)
gf_add_test(sim_spread_copies_cold BUILDS release LIMIT 900 LABELS sim soak
            COMMAND sim_spread --seeds 2..3 --cold --copies)

# The planted faults say something about the checker, not about a build; this one is quick to link.
if(NOT GF_VERIFY OR GF_SYSTEM_ALLOC)
  return()
endif()

# sim_plant(<file> <seeds> <reason> [ARG ...]) - a simulator whose server has the fault in <file>,
# which takes the place of the file of the same symbols in gf_shards; so many seeds must find it, and
# say so. <seeds> may also be FIRST..LAST. ARGs are the simulator's.
function(sim_plant file seeds reason)
  get_filename_component(fault ${file} NAME_WE)
  add_executable(sim_${fault} ${file})
  target_link_libraries(sim_${fault} PRIVATE sim_main sim_world)
  file(STRINGS ${file} originals REGEX "^#include \".*\\.c\"")
  list(TRANSFORM originals REPLACE ".*\"(.*)\".*" "\\1")
  gf_add_test(sim_finds_${fault} BUILDS debug LIMIT 900 LABELS sim plant
              COVERS ${originals} test/sim/${file} test/sim
              COMMAND ${sim_script} finds $<TARGET_FILE:sim_${fault}> ${seeds} ${reason} ${ARGN})
endfunction()

sim_plant(plants/no_locks.c 30
          "here->id|space->core|torn|which cannot be|an odd member|has crashed|panic.*modules/")
sim_plant(plants/open_keys.c 31..90 "torn|which cannot be|an odd member|has crashed|panic.*modules/"
          --kind slices)
sim_plant(plants/rash_borrower.c 100
          "torn|half a deal|EXEC did not|which cannot be|linearizable|exactly one token|race|panic"
          --kind scripts)
sim_plant(plants/blind_batch.c 200 "no snapshot|torn|exactly one token|which cannot be")
sim_plant(plants/unsorted_parts.c 200 "no snapshot|but client . waits|does not come to an end"
          --kind counts)
sim_plant(plants/passing_row.c 100 "which cannot be|a pair is torn" --kind pairs)
sim_plant(plants/row_out_of_turn.c 100 "which cannot be|is torn|not kept its order" --kind pairs)
sim_plant(plants/late_row.c 100 "a pair is torn" --kind pairs)
sim_plant(plants/hasty_dispatch.c 100 "which cannot be|not kept its order|panic" --kind pairs)
sim_plant(plants/passed_rider.c 100 "which cannot be|not kept its order" --kind pairs)
sim_plant(plants/loose_events.c 60 "a subscriber heard" --kind notifies)
sim_plant(plants/no_watermark.c 60 "a subscriber heard" --kind notifies)
sim_plant(plants/late_job.c 60 "a subscriber heard" --kind notifies)
sim_plant(plants/lone_commit.c 200 "a push is seen before" --kind pushes --kind crashes)
sim_plant(plants/row_without_epoch.c 400 "after a crash|a pair is torn|not kept its order"
          --kind pairs --kind crashes)
sim_plant(plants/pushy_flush.c 100 "a pair is torn" --kind jams)
sim_plant(plants/passed_flush.c 200 "a pair is torn" --kind jams)
sim_plant(plants/hasty_listing.c 400 "a pair is torn in KEYS" --kind jams)
sim_plant(plants/hasty_expiry.c 200 "a pair is torn" --kind jams)
sim_plant(plants/endless_window.c 60 "too much under way" --kind jams)
sim_plant(plants/hasty_eviction.c 60 "evicted within an EXEC" --kind victims)
sim_plant(plants/stale_dispatch.c 400 "no snapshot" --kind lags)
set(out_of_order "a pair is torn|not kept its order|does not come to an end")
sim_plant(plants/blind_set.c 200 ${out_of_order} --kind pairs)
sim_plant(plants/silent_script.c 200 ${out_of_order} --kind pairs)
sim_plant(plants/pushy_script.c 200 ${out_of_order} --kind pairs)
sim_plant(plants/early_push.c 60 "a push is seen before" --kind pushes --kind crashes --kind late)
sim_plant(plants/stowaway.c 60 "here->id|space->core|torn|which cannot be")
sim_plant(plants/out_of_order.c 30
          "which cannot be|no reply|odd answer|an odd member|twice|exactly one token")
sim_plant(plants/forgetful_handover.c 100
          "which cannot be|no reply|odd answer|waits|an odd member|twice")
sim_plant(plants/stammering_monitor.c 60 "a monitor saw")
sim_plant(plants/hasty_fanout.c 115..514 "CLIENT LIST misses|CLIENT KILL" --kind operates)
sim_plant(plants/forgetful_protocol.c 100 "this is no reply")
sim_plant(plants/idle_evictor.c 60 "evicting: it does not come to an end")
sim_plant(plants/runaway_clock.c 200 "which cannot be|a pause does not end" --kind sets-clock)
sim_plant(plants/short_scan.c 30 "SCAN .* which cannot be")
sim_plant(plants/half_refused.c 100 "is torn|which cannot be" --kind splits --kind operates)
sim_plant(plants/forgetful_publish.c 60 "a subscriber heard|a monitor saw" --kind listens)
sim_plant(plants/hasty_publish.c 60 "a subscriber heard" --kind listens)
sim_plant(plants/patient_shutdown.c 100 "stopping")
sim_plant(plants/deaf_watch.c 200 "EXEC did not see")
sim_plant(plants/sleepy_lines.c 40 "line_is_neglected" --kind waits)
sim_plant(plants/forgetful_waiter.c 200 "line_is_neglected" --kind waits)
sim_plant(plants/hasty_answers.c 60 "after a crash|had seen more|twice|linearizable|which cannot be"
          --kind crashes)
sim_plant(plants/hasty_batch.c 60 "after a crash|had seen more|twice|linearizable|which cannot be"
          --kind crashes)
sim_plant(plants/hasty_joint.c 60 "after a crash|torn" --kind crashes --kind late)
sim_plant(plants/hasty_epoch.c 100 "after a crash|torn" --kind crashes --kind late)
sim_plant(plants/loose_ends.c 100 "after a crash|torn" --kind crashes --kind late)
sim_plant(plants/silent_walk.c 60
          "after a crash|keys are not what they were|which cannot be|cannot be run"
          --kind crashes --kind slices)
sim_plant(plants/hasty_block.c 60
          "after a crash|keys are not what they were|which cannot be|had seen more|cannot be run"
          --kind crashes)
sim_plant(plants/shifted_inset.c 60 "after a crash|keys are not what they were|which cannot be"
          --kind crashes)
sim_plant(plants/trusting_reader.c 60
          "after a crash|the server has ended|keys are not what they were" --kind crashes)
sim_plant(plants/endless_rewrite.c 1500 "cannot be run" --kind rewrites)
sim_plant(plants/hasty_walk.c 100
          "after a crash|keys are not what they were|torn|which cannot be|cannot be run|panic"
          --kind rewrites)
sim_plant(plants/deaf_tap.c 60 "twins of type|keys are not what they were|cannot be run" --kind pieces)
sim_plant(plants/sulking_disk.c 60 "but the disk has room" --kind fills)
sim_plant(plants/early_unlock.c 7..36
          "torn|half a deal|exactly one token|linearizable|race|EXEC did not"
          --kind scripts)

# sim_fault(<fault> <reason>) - one of the simulator's own.
function(sim_fault fault reason)
  gf_add_test(sim_finds_${fault} BUILDS quick LIMIT 900 LABELS sim
              COMMAND ${sim_script} finds $<TARGET_FILE:sim> 30 ${reason} --plant ${fault})
endfunction()

sim_fault(lost-wakes "all is quiet, but client")
sim_fault(halves "is torn")
sim_fault(short-ends "the end came before")
