# One test program per folder; a new file needs no registration.
find_path(CRITERION_INCLUDE criterion/criterion.h REQUIRED)
find_library(CRITERION_LIBRARY criterion REQUIRED)

# With several jobs Criterion itself leaks, and LeakSanitizer counts that.
set(GF_TEST_JOBS 2)
if(GF_SYSTEM_ALLOC)
  set(GF_TEST_JOBS 1)
endif()

# gf_test(<folder>) - test_<folder> links only the library under test and what that may use: a hidden
# upward call fails at link. Further arguments are the fixtures it uses (test/support). A folder in a
# folder, raft/journal, is a program of its own, test_raft_journal.
function(gf_test path)
  file(GLOB sources CONFIGURE_DEPENDS ${path}/*_test.c)
  if(path IN_LIST GF_FOLDERS_WITH_ROOMS)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${path}/*_test.c)
  endif()
  string(REPLACE / _ name ${path})
  string(REGEX REPLACE /.* "" folder ${path})
  if(NOT sources)
    return()
  endif()
  add_executable(test_${name} ${sources} ${ARGN} ${GF_TEST_MAIN})
  target_include_directories(test_${name} PRIVATE ${CRITERION_INCLUDE} ${CMAKE_SOURCE_DIR}/test)
  target_link_libraries(test_${name} PRIVATE gf_${folder} ${CRITERION_LIBRARY})
  add_test(NAME unit_${name} COMMAND test_${name} --jobs ${GF_TEST_JOBS})
  # A leak is reported when a test's process ends, too late for Criterion to count it.
  set_tests_properties(unit_${name} PROPERTIES FAIL_REGULAR_EXPRESSION "LeakSanitizer")
  if(GF_SYSTEM_ALLOC)
    set_tests_properties(unit_${name} PROPERTIES TIMEOUT 1500)
  endif()
endfunction()

# A log on the simulator's disk, with nothing else of the simulator.
set(GF_WAL_FIXTURE support/wal_fixture.c support/wal_look.c sim/world.c sim/clock.c sim/network.c sim/disk.c
                   sim/driver_sim.c sim/driver_sim_file.c)
list(TRANSFORM GF_WAL_FIXTURE PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)

gf_test(core)
gf_test(protocol)
gf_test(protocol/rdb)
gf_test(raft ${GF_WAL_FIXTURE})
# Over a log in memory that completes when it is told to, in the place of raft/wal.c.
gf_test(raft/journal raft/journal/wal_memory.c)
gf_test(modules support/exec_fixture.c support/exec_reload.c support/exec_words.c)
gf_test(shards support/node_fixture.c support/pair_fixture.c)

add_subdirectory(module)
add_subdirectory(e2e)
add_subdirectory(differential)
add_subdirectory(sim)
add_subdirectory(fuzz)
