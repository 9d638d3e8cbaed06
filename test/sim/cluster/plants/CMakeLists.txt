# sim_plants(<program> <library> [NO_SERVER]) - <program>_planted has the faults of the caller's
# plants.toml.
function(sim_plants program library)
  # The planted faults test the simulator, so one build is enough.
  if(NOT CMAKE_BUILD_TYPE STREQUAL Debug OR GF_SYSTEM_ALLOC)
    return()
  endif()

  set(here ${CMAKE_CURRENT_FUNCTION_LIST_DIR})
  set(chooser planted.c)
  set(script ${here}/plants.py --table ${CMAKE_CURRENT_SOURCE_DIR}/plants.toml)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS plants.toml)

  file(STRINGS plants.toml paths REGEX "^@ ")
  list(TRANSFORM paths REPLACE "@ ([^ ]+) .*" "\\1")
  list(REMOVE_DUPLICATES paths)
  list(TRANSFORM paths PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
  list(TRANSFORM paths PREPEND ${CMAKE_CURRENT_BINARY_DIR}/ OUTPUT_VARIABLE copies)
  add_custom_command(OUTPUT ${copies} COMMAND ${script} copy ${CMAKE_CURRENT_BINARY_DIR}
                     DEPENDS ${here}/plants.py plants.toml ${originals} COMMENT "Planting faults")

  # The linker takes the copies, and so leaves their originals in the libraries.
  add_executable(${program}_planted ${here}/${chooser} ${copies})
  target_include_directories(${program}_planted SYSTEM PRIVATE ${RAFT_INCLUDE})
  target_link_libraries(${program}_planted PRIVATE ${library})
  if(NOT NO_SERVER IN_LIST ARGN)
    target_link_libraries(${program}_planted PRIVATE sim_nodes sim_world)
  endif()
  set_target_properties(${program}_planted PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
                        EXPORT_COMPILE_COMMANDS OFF)

  # A test ends at the first seed that finds its fault. It may play far more than it should need,
  # because any change to the server changes all runs.
  string(REPLACE sim_ test/sim/ simulator ${program})
  file(STRINGS plants.toml lines REGEX "^(\\[.*\\]|one_in = [0-9]+|@ .*)$")
  foreach(line IN LISTS lines)
    if(line MATCHES "^\\[([a-z_]+)")
      set(name ${CMAKE_MATCH_1})
    elseif(line MATCHES "^one_in = ([0-9]+)")
      math(EXPR seeds "100 + 30 * ${CMAKE_MATCH_1}")
      gf_add_test(${program}_finds_${name} BUILDS debug LIMIT 300 LABELS sim plant
                  COVERS test/sim test/sim/cluster test/sim/cluster/scenes ${simulator}
                  COMMAND ${script} find $<TARGET_FILE:${program}_planted> ${name}
                          --seeds 1..${seeds})
    elseif(line MATCHES "^@ ([^ ]+)")
      set_property(TEST ${program}_finds_${name} APPEND PROPERTY LABELS covers:${CMAKE_MATCH_1})
    endif()
  endforeach()
endfunction()

sim_plants(sim_cluster sim_cluster_world)
