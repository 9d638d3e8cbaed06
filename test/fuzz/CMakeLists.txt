# One program per target; libFuzzer drives it in the fuzz preset, main.c otherwise (see fuzz.h).
option(GF_FUZZER "link the fuzz targets with libFuzzer (clang only)" OFF)

# gf_fuzz(<file> <library> <rounds>) - the target in <file>, for the code of <library>; so many rounds
# are a test.
function(gf_fuzz file library rounds)
  get_filename_component(target ${file} NAME_WE)
  add_executable(${target} ${file})
  target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/test)
  target_link_libraries(${target} PRIVATE ${library})
  if(GF_FUZZER)
    target_sources(${target} PRIVATE mutate.c)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  else()
    target_sources(${target} PRIVATE main.c)
    gf_add_test(${target} BUILDS quick asan LIMIT 300 LABELS fuzz soak
                COMMAND ${target} --seeds 1..${rounds})
  endif()
endfunction()

gf_fuzz(parser_fuzz.c gf_protocol 20000)
gf_fuzz(settings_fuzz.c gf_shards 20000)
gf_fuzz(peer_fuzz.c gf_shards 20000)
gf_fuzz(tunnel_fuzz.c gf_shards 20000)
gf_fuzz(dump_fuzz.c gf_modules 3000)
target_sources(dump_fuzz PRIVATE ../support/exec_fixture.c ../support/exec_reload.c
                                 ../support/exec_words.c)
gf_fuzz(command_fuzz.c gf_modules 3000)
target_sources(command_fuzz PRIVATE ../sim/reply.c ../support/exec_fixture.c
                                    ../support/exec_words.c)
gf_fuzz(rdb_fuzz.c gf_modules 20000)
target_sources(rdb_fuzz PRIVATE ../support/exec_fixture.c ../support/exec_reload.c
                                ../support/exec_words.c)
gf_fuzz(lua_pattern_fuzz.c gf_modules 2000)
target_sources(lua_pattern_fuzz PRIVATE ../support/lualibs_fixture.c)
gf_fuzz(lua_readers_fuzz.c gf_modules 2000)
target_sources(lua_readers_fuzz PRIVATE ../support/lualibs_fixture.c)
gf_fuzz(lua_proof_fuzz.c gf_modules 300)
target_sources(lua_proof_fuzz PRIVATE ../support/fake_host.c)
gf_fuzz(lua_script_fuzz.c gf_modules 1000)
target_sources(lua_script_fuzz PRIVATE ../support/fake_host.c)
gf_fuzz(segment_fuzz.c gf_raft 3000)
target_sources(segment_fuzz PRIVATE ${GF_WAL_FIXTURE})
gf_fuzz(lane_fuzz.c gf_raft 10000)
target_sources(lane_fuzz PRIVATE ../raft/journal/wal_memory.c ../raft/journal/replica_fixture.c)
gf_fuzz(inspect_fuzz.c gf_shards 300)
set(inspect log_check.c log_line.c log_records.c log_table.c print.c)
list(TRANSFORM inspect PREPEND ../../tools/)
target_sources(inspect_fuzz PRIVATE ${GF_WAL_FIXTURE} ${inspect})
target_include_directories(inspect_fuzz PRIVATE ${CMAKE_SOURCE_DIR})
if(TARGET sim_world) # not with ThreadSanitizer
  set(rounds 3000)
  if(GF_SYSTEM_ALLOC)
    set(rounds 300) # tens of times slower
  endif()
  gf_fuzz(node_fuzz.c sim_world ${rounds})
  gf_fuzz(entry_fuzz.c sim_world 300)
  target_sources(entry_fuzz PRIVATE ../support/follower_fixture.c)
endif()
