# Builds the server of a released commit from the git history:
#   cmake -DSOURCE=<clone> -DCOMMIT=<commit> -DFOLDER=<new folder> -P release.cmake
function(run)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${FOLDER} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

file(MAKE_DIRECTORY ${FOLDER})
run(git -C ${SOURCE} archive --prefix=source/ --output ${FOLDER}/source.tar ${COMMIT})
run(tar -xf source.tar)
# Its speed does not matter, and that of its build does.
run(cmake -S source -B . -G Ninja -DGF_TESTS=OFF -DCMAKE_BUILD_TYPE=Debug
    "-DCMAKE_C_FLAGS_DEBUG=-Og -DXXH_NO_INLINE_HINTS")
run(ninja --quiet gofish)
