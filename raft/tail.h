/* Reads the committed entries of some groups from the disk, up to a goal that moves on.
 *
 *     open;  follow each group;  for (;;) { aim each group;  next ... until GF_TAIL_REACHED; }
 *
 * A tail pins the files that it has yet to read, however often the log is rewritten meanwhile. Its
 * owner limits that. In a cluster it goes on after the node has stopped leading a group.
 */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"
#include "raft/place.h"

struct gf_journal;
struct gf_tail;

/* Some bytes of an entry. An entry of Raft's own is one fragment without bytes. */
struct gf_fragment {
    uint16_t group;
    struct gf_log_place place; /* of its first byte, with the entry's term */
    struct gf_bytes bytes;
    bool ends_entry;
};

/* The later, the worse. These are numbers on the wire. */
enum gf_tail_state {
    GF_TAIL_REACHED, /* all groups are at their goals */
    GF_TAIL_WAITING, /* for a commit, or for the disk */
    GF_TAIL_READING,
    GF_TAIL_MISSED, /* the log has gone another way than to a goal: aim again */
    GF_TAIL_BROKEN, /* a new tail may be able to go on, perhaps on another node */
    GF_TAIL_GONE,   /* the log does not have the next entries any more */
};

struct gf_tail_sink {
    void (*take)(struct gf_tail_sink *sink, const struct gf_fragment *fragment);
};

/* gf_tail_end_of - behind all that the owner has appended to a group, committed or not. No place
 * if this node does not serve the group. */
struct gf_log_place gf_tail_end_of(const struct gf_journal *journal, uint16_t id);

/* gf_fragment_end - the place behind it. */
struct gf_log_place gf_fragment_end(const struct gf_fragment *fragment);

/* The journal is open. All tails are closed before gf_journal_leave. */
struct gf_tail *gf_tail_open(struct gf_journal *journal);
void gf_tail_close(struct gf_tail *tail);

/* gf_tail_follow - right after gf_tail_open, for a group that this node serves.
 *
 * from       no place: its latest complete rewrite, or else its second entry
 */
void gf_tail_follow(struct gf_tail *tail, uint16_t group, struct gf_log_place from);

/* gf_tail_aim - `goal` is a gf_tail_end_of from after gf_tail_follow, on any node. A group that is
 * not followed is ignored. */
void gf_tail_aim(struct gf_tail *tail, uint16_t group, struct gf_log_place goal);

/* gf_tail_read - works on about `size` bytes of the log. It never waits. */
enum gf_tail_state gf_tail_read(struct gf_tail *tail, size_t size, struct gf_tail_sink *sink);

/* gf_tail_keeps_files - that the log itself needs no more. */
bool gf_tail_keeps_files(const struct gf_tail *tail);
