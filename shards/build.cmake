# Writes OUTPUT, the definition of gf_build (build.h), for the tree at SOURCE built with TOOLCHAIN.
# It runs at every build, and leaves the file alone when nothing has changed.
set(commit 00000000)
set(dirty false)
if(EXISTS ${SOURCE}/.git)
  execute_process(COMMAND git -C ${SOURCE} rev-parse HEAD
                  OUTPUT_VARIABLE head RESULT_VARIABLE status ERROR_QUIET)
  if(status EQUAL 0)
    string(SUBSTRING ${head} 0 8 commit)
    execute_process(COMMAND git -C ${SOURCE} --no-optional-locks status --short --untracked-files=no
                    OUTPUT_VARIABLE changes ERROR_QUIET)
    if(changes)
      set(dirty true)
    endif()
  endif()
endif()
string(SHA1 id "${commit} ${dirty} ${TOOLCHAIN}")
string(SUBSTRING ${id} 0 16 id)
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "shards/base/stats/build.h"

const struct gf_build gf_build = {.commit = "@commit@", .is_dirty = @dirty@, .id = "@id@"};
]])
