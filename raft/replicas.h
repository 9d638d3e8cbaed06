/* The groups of one core in a cluster, as the server sees them. They belong to its journal.
 *
 * This is the cluster with one leader; spread.h says what differs in a spread one.
 *
 * Each group elects its own leader. The server says which node should lead (gf_replicas_steer).
 * The core is in one of two modes:
 *
 *   playing   The owner pulls committed entries and applies them. Its data is behind the log.
 *   serving   All groups lead. The owner runs commands first, and appends them through the journal.
 *             Its data is ahead of the log. A batch is settled when a majority has all of it.
 *
 * While the core serves, a group that hears no majority keeps its term: the batch in flight can
 * still be committed, and the owner decides how long to wait (gf_standing.lacks_quorum).
 *
 * If a group stops leading while the core serves, no batch is settled any more. The owner gives up
 * (gf_journal_abandon). When it resigns, the groups whose data is ahead of their committed entries
 * are played again from the start. The others go on from where they are.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "raft/seat.h"

struct gf_members;
struct gf_op;
struct gf_replicas;

struct gf_replicas_options {
    uint64_t id;                     /* of this node */
    uint64_t founders[GF_SEATS_MAX]; /* the members of an empty log, by seat; 0: none */
    uint32_t election_timeout_ms;
    uint64_t entry_size_max; /* bytes; a peer that announces more is cut off */
    /* This node becomes the only member, and all of its log counts. For a node that grows into a
     * cluster, or that has lost the majority for good. */
    bool alone;
    bool is_spread; /* spread.h; of gf_course, only tail_size and is_cut_off count then */
    /* Without that: one group, whose members and heir come from its wish (gf_group_wish), and whose
     * ids tell no seat. Its messages are those of a cluster with one leader. */
    bool has_wish;
    /* Whether the owner had changed its data when it appended this entry. */
    bool (*changes_data)(struct gf_bytes entry);
    /* The owner's; they are deferred (GF_PHASE_WORK) when ... */
    struct gf_op *playable; /* ... gf_replicas_next has something again */
    struct gf_op *changed;  /* ... a group has another leader; or NULL  */
};

/* ---- playing --------------------------------------------------------------------------------- */

enum gf_play_kind {
    GF_PLAY_ENTRY,
    GF_PLAY_EMPTY, /* forget the partition: its entries follow from the very first          */
    GF_PLAY_CUT,   /* forget it: they follow from the one in which a complete rewrite begins */
};

struct gf_play {
    enum gf_play_kind kind;
    uint16_t group;
    struct gf_bytes entry; /* valid until the next gf_replicas_next, however many turns later */
    uint64_t index;        /* of that entry */
};

/* gf_replicas_next - the last thing has been applied: the next one, in the order of its group.
 * false: there is nothing now. */
bool gf_replicas_next(struct gf_replicas *replicas, struct gf_play *ret_play);

/* gf_replicas_halt - while this holds, no entry is played. A group skips to each complete rewrite,
 * so CUT and EMPTY still come. The log is stored as ever. */
void gf_replicas_halt(struct gf_replicas *replicas, bool is_halted);

/* gf_replicas_rewind - all groups are played again, beginning with EMPTY or CUT. */
void gf_replicas_rewind(struct gf_replicas *replicas);
void gf_replicas_rewind_group(struct gf_replicas *replicas, uint16_t group);

/* gf_replicas_confirm - appends an empty entry to all groups, which lead. A leader that is cut off
 * takes a while to notice; one that gets this committed still led at the time of the call. */
void gf_replicas_confirm(struct gf_replicas *replicas);

/* gf_replicas_propose - append an entry to a group that leads. It comes back through
 * gf_replicas_next if it is committed. */
void gf_replicas_propose(struct gf_replicas *replicas, uint16_t group, struct gf_bytes entry);

/* ---- who leads, and who is a member
 * ------------------------------------------------------------ */

/* What the server wants. It holds until the next one. */
struct gf_course {
    uint32_t first_seat; /* group 0 is handed to this seat; or GF_NO_SEAT */
    uint32_t rest_seat;  /* the same for all other groups                 */
    uint32_t rank;       /* nodes stand for election in this order, from 0 */
    bool abstains;       /* ... but this one only against a candidate with a worse log */
    bool is_cut_off;     /* it stands only when its patience has run out (election.h) */
    /* The id that belongs in each seat. It becomes a voter, in place of any other. 0: no change. */
    uint64_t members[GF_SEATS_MAX];
    uint64_t forgotten; /* an id that is to be no member any more; or 0 */
    size_t tail_size;   /* bytes of entries that are kept in memory, at most */
};

void gf_replicas_steer(struct gf_replicas *replicas, const struct gf_course *course);

struct gf_standing {
    uint64_t tenure; /* changes whenever a group begins or stops leading */
    bool leads_any;
    bool leads_all;     /* ... each with a committed entry of its own term */
    bool lacks_quorum;  /* a group leads, but no majority answers it */
    bool has_played;    /* all that is committed; in groups that lead, all that there is */
    bool is_loading;    /* the log is being played from its start */
    bool is_incomplete; /* a log is empty, or begins with a rewrite whose end it lacks */
    bool is_current;    /* every group knows its leader, and lacks only its most recent commits */
    bool is_voter;      /* in every group */
    bool has_quorum;    /* every group has lanes to a majority of the voters that its log names */
    bool is_stale;      /* this disk lacks entries that it has acknowledged: it is an old copy */
    uint64_t lag_ms;    /* how long the oldest committed entry has waited to arrive and be played */
    uint64_t offset;    /* entries applied, in all groups */
    uint64_t unplayed;  /* entries that are committed here, and not applied */
    uint64_t backlog;   /* the same, with those that have yet to arrive */
    uint32_t loading_count; /* groups that are being played from their start */
    uint32_t voters;        /* a bit for each seat that has a voter in every group */
    uint32_t heirs;         /* ... whose node is close behind this one in every group that leads */
    /* Of group 0, if it lives here: */
    uint64_t first_term;
    uint32_t first_leader;            /* seat; or GF_NO_SEAT */
    uint64_t first_ids[GF_SEATS_MAX]; /* its voters */
};

struct gf_standing gf_replicas_standing(const struct gf_replicas *replicas);
/* gf_standing_add - that of further groups. The tenure and the fields of group 0 stay. */
void gf_standing_add(struct gf_standing *sum, const struct gf_standing *part);

/* With `has_wish`:
 *
 * gf_replicas_standing_among - its seats are those of the caller. ids: by seat; 0: not known.
 * gf_replicas_members - the last ones in the log, or the last committed ones (members.h). */
struct gf_standing gf_replicas_standing_among(const struct gf_replicas *replicas,
                                              const uint64_t ids[GF_SEATS_MAX]);
const struct gf_members *gf_replicas_members(const struct gf_replicas *replicas, bool committed);

/* gf_replicas_copies - while serving: a bit for each other seat whose disk has everything up to
 * this position of the journal. */
uint32_t gf_replicas_copies(const struct gf_replicas *replicas, uint64_t position);
/* gf_replicas_has_stored - the same for this node's disk. */
bool gf_replicas_has_stored(const struct gf_replicas *replicas, uint64_t position);

/* ---- rewrites
 * ---------------------------------------------------------------------------------- */

/* gf_replicas_ask_rewrite - this follower's log is too large. A peer with other cores does not
 * notice that by itself. gf_replicas_rewrite_asked - a follower has asked since the last call. */
void gf_replicas_ask_rewrite(struct gf_replicas *replicas);
bool gf_replicas_rewrite_asked(struct gf_replicas *replicas);
/* gf_replicas_ask_all_rewrites - of each group that this core follows. */
void gf_replicas_ask_all_rewrites(struct gf_replicas *replicas);

/* gf_replicas_rewrite_mark - where the group's last complete rewrite begins in the journal. */
uint64_t gf_replicas_rewrite_mark(const struct gf_replicas *replicas, uint16_t group);
/* gf_replicas_rewrite_size - bytes of its entries. */
uint64_t gf_replicas_rewrite_size(const struct gf_replicas *replicas, uint16_t group);

/* gf_replicas_need_room - while this holds, files from before a rewrite wait for no slow follower.
 * It begins again at that rewrite. */
void gf_replicas_need_room(struct gf_replicas *replicas, bool needs_room);
