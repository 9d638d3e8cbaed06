# One test program per folder; a new file needs no registration.

# gf_test(<folder> <fixture>...) - the program test_<folder>. It links only the library under
# test and what that may use, so a hidden upward call fails at link. A folder in a folder, such as
# raft/journal, is a program of its own: test_raft_journal.
function(gf_test path)
  file(GLOB sources CONFIGURE_DEPENDS ${path}/*_test.c)
  if(path IN_LIST GF_FOLDERS_WITH_ROOMS)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${path}/*_test.c)
  endif()
  string(REPLACE / _ name ${path})
  string(REGEX REPLACE /.* "" folder ${path})
  gf_unit_program(test_${name} gf_${folder} ${sources} ${ARGN})
endfunction()

# A log on the simulator's disk, with nothing else of the simulator.
set(GF_WAL_FIXTURE support/wal_fixture.c support/wal_look.c sim/world.c sim/clock.c sim/network.c sim/disk.c
                   sim/cold_disk.c sim/driver_sim.c sim/driver_sim_file.c sim/driver_sim_host.c
                   sim/driver_sim_input.c
                   sim/driver_sim_task.c)
list(TRANSFORM GF_WAL_FIXTURE PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

gf_test(core)
gf_test(protocol)
gf_test(protocol/rdb)
gf_test(raft ${GF_WAL_FIXTURE})
# Over a log in memory that completes when it is told to, in the place of raft/wal.c.
gf_test(raft/journal raft/journal/wal_memory.c raft/journal/replica_fixture.c)
gf_test(modules support/aggregate_fixture.c support/exec_fixture.c support/exec_reload.c
        support/exec_words.c support/fake_host.c support/lualibs_fixture.c support/query_fixture.c
        support/site_fixture.c)
gf_test(shards support/follower_fixture.c support/node_fixture.c support/pair_fixture.c
        support/relay_fixture.c)

add_subdirectory(module)
foreach(kib 16 64)
  gf_add_test(large_pages_${kib} BUILDS quick LIMIT 300 COVERS core test/module/large_pages.c
              COMMAND env GF_PAGE_KIB=${kib} LD_PRELOAD=$<TARGET_FILE:large_pages>
                      $<TARGET_FILE:test_core> --jobs 1 --filter "@(alloc|extent|fiber|pages|slab)/*")
endforeach()
add_subdirectory(e2e)
add_subdirectory(chaos)
add_subdirectory(mix)
add_subdirectory(differential)
add_subdirectory(sim)
add_subdirectory(model)
add_subdirectory(fuzz)
