/* A core's part in backups: cuts, and the readers of its log (raft/tail.h).
 *
 * A reader goes from cut to cut (cut.h). The tool of release 0.2 knows only cuts *under locks*: the
 * end of each partition's log at a moment when one transaction has all keys.
 *
 * A reader keeps old files of the log. So it is dropped when it has been silent for its time, or
 * when the disk needs the room. The backup chooses its id.
 *
 * Places and fragments are as in archive_format.h. Those of other cores are ignored.
 */
#pragma once

#include "core/buf.h"
#include "raft/tail.h"

struct gf_cut;
struct gf_worker;

#define GF_ARCHIVE_READERS_MAX 16u
#define GF_ARCHIVE_SILENCE_S_MAX 3600

/* gf_archive_note_ends - the command for a cut under locks runs on one core of a node. So each core
 * notes its ends when it lends all its partitions. */
void gf_archive_note_ends(struct gf_worker *worker);

/* gf_archive_cut - from that command: the places of the served partitions. */
void gf_archive_cut(struct gf_worker *worker, struct gf_chain *places);

/* gf_archive_open - replaces a reader with this id. false: there are too many. */
bool gf_archive_open(struct gf_worker *worker, uint64_t id, uint64_t silence_s,
                     struct gf_bytes places);

/* gf_archive_read - the next fragments. Without `goals`, the last ones stay. An id that has no
 * reader gives GF_TAIL_BROKEN. */
enum gf_tail_state gf_archive_read(struct gf_worker *worker, uint64_t id, struct gf_bytes goals,
                                   struct gf_chain *fragments);

/* gf_archive_cut_of - the reader's next cut; NULL: the id has no reader. */
struct gf_cut *gf_archive_cut_of(const struct gf_worker *worker, uint64_t id);

void gf_archive_close(struct gf_worker *worker, uint64_t id);

void gf_archive_tick(struct gf_worker *worker);

/* gf_archive_leave - the log will be closed: drops all readers. */
void gf_archive_leave(const struct gf_worker *worker);
