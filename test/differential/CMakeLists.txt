# The same commands and bytes to redis-server and to the server under test. So many of them, always the
# same; `tools/soak differential` plays others. By hand:
#   test/differential/differential.py --server build/release/gofish --cores 2 --streams 100000
# The first seeds are as good as any; behind them come those that have found something.
set(GF_DIFFERENTIAL_STREAMS 100)
set(GF_SCRIPT_STREAMS 40)
set(GF_TOGETHER_SCHEDULES 100)
set(GF_WIRE_CONVERSATIONS 800)
set(GF_RESTART_STREAMS 25) # five are a generation
set(GF_SPREAD_STREAMS 30)
if(GF_SYSTEM_ALLOC) # sanitizers are slow
  set(GF_DIFFERENTIAL_STREAMS 20)
  set(GF_TOGETHER_SCHEDULES 25)
  set(GF_RESTART_STREAMS 10)
  set(GF_SPREAD_STREAMS 10)
  set(GF_SCRIPT_STREAMS 15)
  set(GF_WIRE_CONVERSATIONS 500)
endif()

set(here ${CMAKE_CURRENT_SOURCE_DIR})

# One core runs in the release build, two cores in the asan build. The tests that are about the work
# between cores run on two cores in these builds as well.
set(also_differential         release)
set(also_differential_scripts tsan)
set(also_restart_scripts      quick)
set(also_together_valkey      quick)
set(also_together             tsan)
set(also_differential_spread  release)

# seeded_test(<name> <limit> <program> <cores> <streams of each seed> <seeds> <arguments...>)
function(seeded_test name limit program cores streams seeds)
  set(builds release)
  if(cores GREATER 1)
    set(builds asan ${also_${name}})
  endif()
  if(name MATCHES "_copies|_cold")
    set(builds release)
  endif()
  if(program STREQUAL "followed.py") # the source has chances of its own, so a seed does not repeat
    set(builds full)
  endif()
  if(program MATCHES "restart|wire")
    set(waits WAITS)
  endif()
  gf_add_test(${name}_${cores} BUILDS ${builds} LIMIT ${limit} LABELS differential soak ${waits}
              COMMAND ${GF_PYTHON} ${here}/${program} --server $<TARGET_FILE:gofish> --cores ${cores}
                      --streams ${streams} --seeds ${seeds} ${ARGN})
  set_tests_properties(${name}_${cores} PROPERTIES SKIP_RETURN_CODE 77)
endfunction()

foreach(cores 1 2)
  seeded_test(differential 480 differential.py ${cores} ${GF_DIFFERENTIAL_STREAMS}
              ${cores}01..${cores}04,49316815)
  seeded_test(differential_password 180 differential.py ${cores} ${GF_DIFFERENTIAL_STREAMS}
              ${cores}11..${cores}12 --password)
  # Every command that can pause does, wherever it can.
  seeded_test(differential_sliced 180 differential.py ${cores} ${GF_DIFFERENTIAL_STREAMS}
              ${cores}21..${cores}22 --option=--command-slice-elements=1
              --families generic,sets,hashes,lists,zsets,streams,sort,geo,bitmaps)
  seeded_test(differential_scripts 180 differential.py ${cores} ${GF_SCRIPT_STREAMS}
              ${cores}71..${cores}72 --scripts)
  seeded_test(differential_scripts_sliced 180 differential.py ${cores} ${GF_SCRIPT_STREAMS}
              ${cores}73 --scripts --option=--command-slice-elements=1)
  seeded_test(restart_scripts 240 restart.py ${cores} 10 ${cores}65 --scripts)
  seeded_test(restart 240 restart.py ${cores} ${GF_RESTART_STREAMS} ${cores}61..${cores}64)
  seeded_test(wire 180 wire.py ${cores} ${GF_WIRE_CONVERSATIONS} ${cores}31..${cores}34)
  seeded_test(together 180 together.py ${cores} ${GF_TOGETHER_SCHEDULES} ${cores}41..${cores}44)
  seeded_test(together_valkey 180 together.py ${cores} ${GF_TOGETHER_SCHEDULES}
              ${cores}51..${cores}53 --reference valkey-server)
endforeach()

set(newest $ENV{GF_NEWEST}) # see test/README.md
seeded_test(differential_valkey 180 differential.py 1 100 401 --reference valkey-server)
# Without their reference these tests skip, so that the gate chooses alike on every machine.
foreach(name redis-server valkey-server)
  set(reference ${newest})
  list(FILTER reference INCLUDE REGEX "${name}$")
  foreach(cores 1 2)
    seeded_test(differential_newest_${name} 180 differential.py ${cores} ${GF_DIFFERENTIAL_STREAMS}
                411 --reference=${reference})
  endforeach()
endforeach()
set(reference ${newest})
list(FILTER reference INCLUDE REGEX "redis-server$")
seeded_test(differential_arrays 180 differential.py 2 ${GF_DIFFERENTIAL_STREAMS} 421
            --reference=${reference} --families arrays --option=--command-slice-elements=1)
gf_add_test(command_list BUILDS release LIMIT 60 LABELS differential
            COMMAND ${GF_PYTHON} ${here}/command_list.py --server $<TARGET_FILE:gofish>
                    redis-server valkey-server ${newest})

seeded_test(rules 180 rules.py 2 150 1)
seeded_test(differential_follower 180 differential.py 2 12 281 --first 0 --scripts --through follower)
seeded_test(differential_spread 180 differential.py 2 ${GF_SPREAD_STREAMS} 301
            --sessions --scripts --through spread)
seeded_test(differential_moving 180 differential.py 2 20 311 --first 0 --sessions --scripts
            --through moving)
seeded_test(differential_copies 180 differential.py 2 12 321 --first 0 --sessions --scripts
            --through spread)
set_property(TEST differential_copies_2 APPEND PROPERTY ENVIRONMENT GF_COPIES=3)
seeded_test(followed 240 followed.py 1 25 1)
seeded_test(followed_valkey 240 followed.py 1 25 2 --reference valkey-server)
seeded_test(restart_newer 240 restart.py 2 10 341 --newer)
seeded_test(restart_copies 240 restart.py 2 10 331 --scripts --copies)
seeded_test(together_follower 180 together.py 2 30 291 --first 0 --through follower)
seeded_test(differential_cold 240 differential.py 2 12 501 --first 0 --scripts)
seeded_test(together_cold 240 together.py 2 15 511 --first 0)
seeded_test(restart_cold 240 restart.py 2 5 521 --newer)
set_property(TEST differential_cold_2 together_cold_2 restart_cold_2
             APPEND PROPERTY ENVIRONMENT GF_COLD=1)

gf_add_test(differential_is_documented BUILDS quick LIMIT 60
            COMMAND ${GF_PYTHON} ${here}/accepted.py ${CMAKE_SOURCE_DIR}/test/README.md)

# self_test(<name> <program> <argument>...) - a test of the comparison itself, on redis-server alone.
# It must find every planted fault, and no difference between two equal servers.
function(self_test name program)
  gf_add_test(${name} BUILDS release LIMIT 300 LABELS differential
              COMMAND ${GF_PYTHON} ${here}/${program} --server redis-server ${ARGN})
endfunction()

self_test(differential_finds_faults differential.py --plant all --seeds 1 --streams 300
          --families strings,generic,server) # where the faults are
self_test(differential_accepts_redis differential.py --seeds 1..2 --streams 50)
self_test(restart_accepts_redis restart.py --seeds 1..2 --streams 25)
self_test(restart_finds_loss restart.py --seeds 1 --streams 5 --option=--appendonly --option=no)
set_tests_properties(restart_finds_loss PROPERTIES PASS_REGULAR_EXPRESSION "after:  None")
