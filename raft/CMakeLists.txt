gf_library(raft
  batch.c copy.c draft.c group.c journal.c journal_end.c large.c members.c mend.c reader.c recover.c segment.c
  segments.c step.c
  scan.c survey.c tail.c wal.c

  consensus.c election.c entry_memory.c feed.c flow.c history.c history_restore.c lane.c membership.c play.c replica.c
  replicas.c serve.c standing.c rpc.c
  carry.c need.c poll.c quiet.c recovery.c refresh.c reread.c seating.c spread.c vitals.c wish.c
)

# The static library without the part that does its own input and output, which would need libuv: an
# archive gives only what is asked for.
find_path(RAFT_INCLUDE raft.h REQUIRED)
find_library(RAFT_LIBRARY libraft.a REQUIRED)
file(STRINGS ${RAFT_INCLUDE}/raft.h RAFT_VERSION_MINOR REGEX "^#define RAFT_VERSION_MINOR ")
string(REGEX MATCH "[0-9]+" RAFT_VERSION_MINOR "${RAFT_VERSION_MINOR}")
if(NOT RAFT_VERSION_MINOR GREATER_EQUAL 22)
  message(FATAL_ERROR "libraft-dev is older than 0.22 and loses data (README.md, what it stands on): "
                      "run tools/setup, which installs a newer one")
endif()
target_include_directories(gf_raft SYSTEM PRIVATE ${RAFT_INCLUDE})
target_link_libraries(gf_raft PRIVATE ${RAFT_LIBRARY})
