# How a test is registered with ctest. tools/test reads the properties that are set here.
set(GF_PYTHON /usr/bin/python3) # Debian's, which has the modules that the tests need
set(GF_LAST_RELEASE aec233b9)
find_path(CRITERION_INCLUDE criterion/criterion.h REQUIRED)
find_library(CRITERION_LIBRARY criterion REQUIRED)

# gf_add_test(<name> BUILDS <preset>... LIMIT <seconds> [LABELS <label>...] [NEEDS <target>...]
#             [COVERS <path>...] [WAITS] COMMAND <word>...)
#
# BUILDS   where the test runs (test/README.md says how to choose). They become labels. `quick` is
#          the debug build of a plain `tools/test`; the others belong to `tools/test --thorough`.
#          `full` leaves the test to `tools/soak --full`.
# LIMIT    the time limit without sanitizers.
# LABELS   `sim`, `fuzz` and `lint` run at idle priority, and their limit is of CPU time.
# NEEDS    what to build first, besides the program and each $<TARGET_FILE:...> in the command.
#          The server brings GF_TOOLS and GF_TEST_MODULES with it, since tests find them by its path.
# COVERS   files and folders whose change makes the gate prefer the test. The command's are added.
# WAITS    the test mostly waits, so it takes one slot of tools/test instead of three.
function(gf_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test WAITS LIMIT "BUILDS;LABELS;NEEDS;COVERS;COMMAND")
  add_test(NAME ${name} COMMAND ${test_COMMAND})

  list(GET test_COMMAND 0 program)
  if(TARGET ${program})
    list(APPEND test_NEEDS ${program})
  endif()
  string(REGEX MATCHALL "\\$<TARGET_FILE:[^>]+>" files "${test_COMMAND}")
  if("$<TARGET_FILE:gofish>" IN_LIST files)
    list(APPEND test_NEEDS ${GF_TOOLS} ${GF_TEST_MODULES})
  endif()
  foreach(target IN LISTS test_NEEDS)
    list(APPEND files $<TARGET_FILE:${target}>)
  endforeach()

  foreach(word IN LISTS test_COMMAND)
    cmake_path(IS_PREFIX CMAKE_SOURCE_DIR "${word}" is_in_tree)
    if(is_in_tree)
      file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${word})
      list(APPEND test_COVERS ${path})
    endif()
  endforeach()
  list(TRANSFORM test_COVERS PREPEND covers:)

  set(limit ${test_LIMIT})
  set(environment PYTHONDONTWRITEBYTECODE=1)
  # Sanitizers are slow. The Python programs multiply their own limits by GF_PATIENCE.
  if(GF_SYSTEM_ALLOC)
    set(limit 900)
    list(APPEND environment GF_PATIENCE=4 GF_SANITIZED=1)
  endif()
  set(slots 3)
  if(test_WAITS)
    set(slots 1)
  endif()
  list(APPEND test_LABELS ${test_BUILDS} ${test_COVERS})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${limit} PROCESSORS ${slots}
                       LABELS "${test_LABELS}" REQUIRED_FILES "${files}"
                       ENVIRONMENT "${environment};GF_TIMEOUT_S=${limit}")
endfunction()

# gf_unit_builds(<variable> <source>) - where the unit tests in <source> run. A file that may start
# threads also runs in the tsan build.
function(gf_unit_builds variable source)
  file(READ ${source} text)
  set(builds quick asan)
  if(source MATCHES "planner_copies") # minutes under asan, where the simulator runs it, too
    set(builds debug)
  endif()
  # A test with real files has threads too: the epoll driver does file I/O on them, unless the test
  # takes that over.
  if(source MATCHES "/test/core/[^/]+$" OR
     (text MATCHES "pthread_create|/thread\\.h|/folder\\.h|mk[ds]temp"
      AND NOT text MATCHES "\\.file_read_at = "))
    list(APPEND builds tsan)
  endif()
  set(${variable} ${builds} PARENT_SCOPE)
endfunction()

# gf_unit_suites(<program> <source> <builds>) - one test for each Criterion suite in <source>. The suite
# `ring` in test/core/ is the test unit_core_ring.
function(gf_unit_suites program source builds)
  file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR}/test ${source})
  get_filename_component(folder ${path} DIRECTORY)
  file(READ ${source} text)
  string(REGEX MATCHALL "(Test|TEST_ON_DRIVERS)\\([a-z0-9_]+" suites "${text}")
  list(TRANSFORM suites REPLACE ".*\\(" "")
  list(REMOVE_DUPLICATES suites)
  foreach(suite IN LISTS suites)
    string(REPLACE / _ name unit/${folder}/${suite})
    if(TEST ${name}) # the suite began in another file
      set_property(TEST ${name} APPEND PROPERTY LABELS ${builds})
      continue()
    endif()
    gf_add_test(${name} BUILDS ${builds} LIMIT 300 COVERS test/${path} ${folder}
                COMMAND ${program} --jobs 1 --filter ${suite}/*)
    # Criterion's runner counts neither a leak, which is reported too late, nor a crash in a teardown.
    set_tests_properties(${name} PROPERTIES FAIL_REGULAR_EXPRESSION
                         "LeakSanitizer;crashed during its setup or teardown")
  endforeach()
endfunction()

# gf_unit_program(<program> <library> <source>...) - a program of Criterion tests, and its suites.
function(gf_unit_program program library)
  add_executable(${program} ${ARGN} ${GF_TEST_MAIN})
  target_include_directories(${program} PRIVATE ${CRITERION_INCLUDE} ${CMAKE_SOURCE_DIR}/test)
  target_link_libraries(${program} PRIVATE ${library} ${CRITERION_LIBRARY})
  set_property(GLOBAL APPEND PROPERTY GF_UNIT_PROGRAMS $<TARGET_FILE:${program}>)
  list(FILTER ARGN INCLUDE REGEX "_test\\.c$")
  foreach(source IN LISTS ARGN)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    gf_unit_builds(builds ${source})
    if(GF_SYSTEM_ALLOC) # under a sanitizer, optimising a test takes longer than running it
      set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -O0 -Wno-format-truncation)
    endif()
    if(CMAKE_C_FLAGS_DEBUG MATCHES "sanitize=thread" AND NOT tsan IN_LIST builds)
      set_source_files_properties(${source} PROPERTIES HEADER_FILE_ONLY ON) # one thread has no race
    else()
      gf_unit_suites(${program} ${source} "${builds}")
    endif()
  endforeach()
endfunction()
