cmake_minimum_required(VERSION 3.25)
project(gofish VERSION 0.4.0 LANGUAGES C)

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# Without a build type, build as the preset `release` does.
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE Release)
  set(CMAKE_C_FLAGS_RELEASE "-O3 -g1")
  if(NOT DEFINED CMAKE_INTERPROCEDURAL_OPTIMIZATION)
    include(CheckIPOSupported)
    check_ipo_supported(RESULT CMAKE_INTERPROCEDURAL_OPTIMIZATION)
  endif()
endif()

option(GF_VERIFY "checks that walk whole structures (GF_VERIFY)" OFF)
option(GF_SYSTEM_ALLOC "the system's malloc instead of mimalloc, for sanitizers" OFF)
option(GF_TESTS "build tests and benches" ON)
option(GF_OWN_RUNNER "unit tests without Criterion's runner, for sanitizers" OFF)

# Warnings are errors with the compiler and flags of CI. A warning that only a newer one gives, or a
# package's hardening, stops no user.
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_LESS 13
   AND NOT CMAKE_C_FLAGS MATCHES _FORTIFY_SOURCE)
  set(werror -Werror)
endif()
add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wswitch-enum
                    -Wvla ${werror} -fno-strict-aliasing -fno-omit-frame-pointer)
# A fused multiply-add rounds once, and only some processors have it: replicas would differ.
add_compile_options(-ffp-contract=off)
# gcc clears and copies structs of 100 to 500 bytes with `rep stos` and `rep movs`, which take longer to
# start than all the stores they stand for.
include(CheckCCompilerFlag)
set(GF_STRINGOP_FLAGS -mmemset-strategy=vector_loop:512:noalign,libcall:-1:noalign
                      -mmemcpy-strategy=vector_loop:512:noalign,libcall:-1:noalign)
check_c_compiler_flag("${GF_STRINGOP_FLAGS}" GF_HAS_STRINGOP_FLAGS)
if(GF_HAS_STRINGOP_FLAGS)
  add_compile_options(${GF_STRINGOP_FLAGS})
endif()
add_compile_definitions(_GNU_SOURCE GOFISH_VERSION="${PROJECT_VERSION}")
if(GF_VERIFY)
  add_compile_definitions(GF_VERIFY_ENABLED)
endif()

# A program for arm64 must load with pages of 4, 16 and 64 KiB.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
  add_link_options(-Wl,-z,max-page-size=65536)
endif()

# The tests are over a hundred programs, and mold links them in a fraction of the time.
find_program(GF_MOLD mold)
if(GF_MOLD AND CMAKE_BUILD_TYPE STREQUAL Debug AND NOT CMAKE_C_FLAGS_DEBUG MATCHES "thread|fuzzer")
  add_link_options(-fuse-ld=mold)
endif()

# UndefinedBehaviorSanitizer's tables are megabytes of pointers, which each start would relocate.
if(CMAKE_BUILD_TYPE STREQUAL Debug AND CMAKE_C_FLAGS_DEBUG MATCHES "sanitize=address,undefined")
  string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
endif()

# gf_link_plainly(<program>...) - without link-time optimisation, which takes minutes for each program
# that holds most of the server. gcc's objects carry plain code as well for that.
if(CMAKE_INTERPROCEDURAL_OPTIMIZATION AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  add_compile_options(-ffat-lto-objects)
  set(GF_PLAIN_LINK -fno-lto)
endif()
function(gf_link_plainly)
  set_property(TARGET ${ARGN} APPEND PROPERTY LINK_OPTIONS ${GF_PLAIN_LINK})
endfunction()

# gf_always_optimise(<source>...) - also in the debug build, whose tests spend much time there.
function(gf_always_optimise)
  if(GF_VERIFY AND NOT GF_SYSTEM_ALLOC)
    set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS -O2)
  endif()
endfunction()

# gf_precompile_worker(<target>) - parses shards/worker.h once for the files that include it anyway;
# tools/tidy still compiles each header alone. Not with a launcher: ccache would keep none of them.
set(CMAKE_PCH_PROLOGUE "") # as a system header, it would silence warnings in its macros
function(gf_precompile_worker target)
  if(NOT GF_TESTS OR CMAKE_C_COMPILER_LAUNCHER OR NOT CMAKE_C_COMPILER_ID STREQUAL GNU)
    return()
  endif()
  target_precompile_headers(${target} PRIVATE [["shards/worker.h"]])
  target_compile_options(${target} PRIVATE -Wno-error=invalid-pch)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    set(includes)
    if(NOT IS_ABSOLUTE ${source}) # the others are generated later
      file(STRINGS ${source} includes REGEX "^#include \"shards/(worker|server)\\.h")
    endif()
    if(NOT includes)
      set_property(SOURCE ${source} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
    endif()
  endforeach()
endfunction()

# The architecture, in one table: a folder may use these folders and no others.
set(GF_USES_core)
set(GF_USES_protocol core)
set(GF_USES_raft     core)
set(GF_USES_modules  core protocol)
set(GF_USES_shards   core protocol raft modules)
set(GF_FOLDERS_WITH_ROOMS modules shards)

# gf_library(<folder> <sources...>) - one static library per top-level folder.
# Its headers are reachable only through a private include root that contains
# that one folder, so an include GF_USES does not allow does not compile.
function(gf_library folder)
  set(root ${CMAKE_BINARY_DIR}/include/${folder})
  file(MAKE_DIRECTORY ${root})
  file(CREATE_LINK ${CMAKE_SOURCE_DIR}/${folder} ${root}/${folder} SYMBOLIC)
  add_library(gf_${folder} STATIC ${ARGN})
  target_include_directories(gf_${folder} PUBLIC ${root})
  foreach(used IN LISTS GF_USES_${folder})
    target_link_libraries(gf_${folder} PUBLIC gf_${used})
  endforeach()
endfunction()

add_subdirectory(core)
add_subdirectory(protocol)
add_subdirectory(raft)
add_subdirectory(modules)
add_subdirectory(shards)
set(GF_TOOLS backup cluster compare inspect rdb_import rdb_export) # installed beside the server
if(GF_TESTS)
  enable_testing()
  if(GF_OWN_RUNNER)
    set(GF_TEST_MAIN ${CMAKE_SOURCE_DIR}/test/support/fork_main.c)
  endif()
  set(GF_TEST_MODULES tally fault slow_disk)
  include(test/register.cmake)
  add_subdirectory(test)
  add_subdirectory(bench)
endif()
add_subdirectory(tools)

# The headers that a module from outside the tree is built against (modules/README.md), self-contained
# below include/gofish:  cmake --install build/release --component headers --prefix DIR
set(GF_MODULE_HEADERS
  core/alloc.h core/assert.h core/buf.h core/bytes.h core/error.h core/hash.h core/pace.h
  core/random.h
  protocol/args.h protocol/messages.def protocol/messages.h protocol/reply.h
  modules/exec.h modules/lookups.h modules/module.h modules/place.h modules/arguments/expire.h
  modules/keyspace/dump.h modules/keyspace/event_class.h modules/keyspace/keyspace.h
  modules/keyspace/eviction_policy.h
  modules/keyspace/object.h modules/keyspace/piece_type.h modules/keyspace/table.h
  modules/keyspace/observer.h modules/keyspace/type.h
  core/list.h modules/calls.h
)
# For C++, each installed header is put between these. g++ knows compound literals and flexible arrays,
# but warns of them, of named fields, and of those that are left zero.
set(cxx_begin [[
#ifdef __cplusplus
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wpragmas"
#pragma GCC diagnostic ignored "-Wc++20-extensions"
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
#pragma GCC diagnostic ignored "-Wpedantic"
extern "C" {
#endif
]])
set(cxx_end [[

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif
]])
# Installed paths name no room, so that a header can move without breaking anybody's module.
foreach(header IN LISTS GF_MODULE_HEADERS)
  string(REGEX REPLACE "/.*/" "/" installed ${header})
  file(READ ${header} text)
  string(REGEX REPLACE "modules/[a-z]+/" "modules/" text "${text}")
  if(header MATCHES "\\.h$")
    string(REPLACE "#pragma once\n" "#pragma once\n${cxx_begin}" text "${text}${cxx_end}")
  endif()
  file(CONFIGURE OUTPUT include/gofish/${installed} CONTENT "@text@" @ONLY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${header})
endforeach()
install(DIRECTORY ${CMAKE_BINARY_DIR}/include/gofish DESTINATION include COMPONENT headers)
install(FILES test/module/tally.c test/module/recent.c test/module/alias.c test/module/greet.cc
        DESTINATION share/doc/gofish/examples COMPONENT headers)
install(TARGETS gofish RUNTIME DESTINATION bin COMPONENT program)
foreach(tool IN LISTS GF_TOOLS)
  install(PROGRAMS $<TARGET_FILE:${tool}> DESTINATION bin RENAME gofish-$<TARGET_FILE_NAME:${tool}>
          COMPONENT program)
endforeach()
# Earlier releases installed these without the prefix.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/links)
foreach(name inspect rdb-import rdb-export)
  file(CREATE_LINK gofish-${name} ${CMAKE_BINARY_DIR}/links/${name} SYMBOLIC)
  install(FILES ${CMAKE_BINARY_DIR}/links/${name} DESTINATION bin COMPONENT program)
endforeach()
