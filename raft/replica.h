/* The state of replication on one core. Private to raft/; the server uses replicas.h. */
#pragma once

#include "core/core.h"
#include "raft/flow.h"
#include "raft/follower.h"
#include "raft/history.h"
#include "raft/lane.h"
#include "raft/quiet.h"
#include "raft/rpc.h"
#include "raft/spread.h"
#include "raft/ticks.h"
#include "raft/vitals.h"

struct gf_journal_options;

#define GF_GROUP_SEATS GF_NO_SEAT /* seating.h */

/* One group. */
struct gf_replica {
    struct gf_replicas *set;
    struct raft *raft; /* owned */
    bool leads;
    bool serves;            /* the owner appends to it; otherwise it is played */
    bool holds;             /* some follower has a held message */
    bool is_wiped;          /* the owner has yet to be told to forget the partition */
    bool is_loading;        /* it has not caught up since then */
    bool is_ahead;          /* the owner's data has changes that may never be committed */
    bool is_unsound;        /* the owner's data waits for a fresh copy (refresh.h) */
    bool lacks_quorum;      /* it leads, but no majority has answered for an election timeout */
    uint32_t answered;      /* a bit for each seat that has answered since the leader checked */
    uint32_t leader;        /* seat; or GF_NO_SEAT */
    uint32_t silence;       /* ticks since the leader was heard; of a leader: since it checked */
    uint32_t patience;      /* ticks until it stands for election */
    uint64_t leader_commit; /* as last heard; of a leader: the first entry of its term */
    uint64_t heard_commit;  /* as last heard, also after it has begun to lead */
    uint64_t awaited;       /* index of its entry in the batch in flight; 0: none */
    uint64_t played;        /* index */
    uint64_t loading_goal;  /* index at which this pass ends */
    uint32_t loading_passes;
    uint64_t lag_goal;     /* a commit index that is being timed ... */
    uint64_t lag_since;    /* ... from this tick on */
    uint64_t lag_ticks;    /* that the last one took to be played, or this one so far */
    uint64_t log_goal;     /* a commit index of the leader that this log is to reach ... */
    uint64_t log_since;    /* ... heard at this tick */
    uint64_t current_end;  /* tick until which the last goal that it reached makes it current */
    uint64_t led_term;     /* the last one in which it knew a leader */
    uint64_t invited_tick; /* of the last TAKE_OVER */
    uint64_t invited_term;
    uint64_t seated_index; /* history.members_index when they last got seats */
    struct gf_quiet_group quiet;
    struct gf_link playable_link;
    struct gf_link served_link;
    struct gf_group_history history;
    struct gf_follower followers[GF_GROUP_SEATS];

    /* In a spread cluster. */
    struct gf_group_wish wish;
    bool is_changing;      /* it leads, and its members are not the wanted ones */
    uint64_t followed;     /* id of the last leader that it has answered in its term; or 0 */
    uint64_t asked_base;   /* a member wants a later base than this one */
    uint64_t rewrite_tick; /* no rewrite begins before it (gf_feed_delays_rewrite) */
    uint64_t stale_base;   /* a new member waits for a later base than this one (wish.c); or 0 */
    uint64_t stale_tick;   /* ... since this tick */
    uint64_t still_index;  /* history.last_index, as carry.c has seen it ... */
    uint64_t still_tick;   /* ... since this tick */
    uint64_t change_index; /* the first entry that is later than wish.change */
    uint64_t backing_end;  /* tick until which its last vote makes it refuse pre-votes */
    uint64_t plea_index;   /* at which the wanted leader's log ends, behind this one ... */
    uint32_t pleas;        /* ... in so many of its pre-votes, while another node has led */
};

/* What replication tells its journal. */
struct gf_replicas_owner {
    void (*committed)(struct gf_replicas_owner *owner);             /* the batch in flight */
    void (*unreadable)(struct gf_replicas_owner *owner, int error); /* a scan has failed */
};

struct gf_replicas {
    struct gf_core *core;
    struct gf_wal *wal; /* borrowed */
    struct gf_replicas_owner *owner;
    struct gf_replicas_options options;
    struct gf_course course;
    uint32_t seat;
    struct gf_replica *groups; /* owned; ascending */
    uint32_t groups_count;
    struct gf_replica **by_id; /* owned; NULL where a group lives elsewhere */
    uint32_t by_id_count;
    struct gf_list lanes;
    struct gf_quiet quiet;

    bool runs; /* from gf_replicas_start to gf_replicas_leave */
    bool is_stale;
    bool may_recover; /* recovery.h */
    bool rewrite_asked;
    bool needs_room;
    uint64_t complaint_end_ns; /* the latest of any follower */
    uint64_t tenure;
    uint64_t tick;
    uint64_t tick_ns;    /* when it was */
    uint64_t woken_tick; /* the first one after this core last stood still; or 0 */
    uint64_t seed;
    uint32_t jitter; /* ticks; drawn at each tick, so that all groups campaign together */
    size_t kept_size;
    struct gf_timer ticker;
    struct gf_timer teller; /* until followers are told of commits that no entry has carried */
    struct gf_op flush;
    struct gf_own_vitals vitals;
    uint64_t scan_tick;      /* no scan begins before it: one lacked memory or a file */
    uint64_t scan_said_tick; /* when that was last logged; or 0 */

    /* In a spread cluster. */
    struct gf_carry *carry;   /* owned; or NULL */
    struct gf_op *need_heard; /* borrowed; or NULL */
    uint64_t needs_count;     /* that it has told */

    /* Serving (serve.c). */
    bool serves;
    uint64_t served_tenure;
    struct gf_list served;  /* gf_replica.served_link */
    uint32_t awaited_count; /* uncommitted entries of the batch in flight, and its poll */
    bool is_polling;
    uint64_t position;  /* of that batch; it also numbers its question */
    uint32_t confirmed; /* a bit for each seat that has answered it; 0: none is open */
    struct gf_op settle;

    /* Playing (play.c). */
    struct gf_list playable; /* gf_replica.playable_link */
    struct gf_kept *lent;    /* to the owner; a reference, or NULL */
    struct gf_scan *scan;    /* owned; or NULL */
    bool is_halted;
    bool needs_scan;
    bool scan_is_idle;
    bool scan_is_stale;   /* a group has gone back */
    struct gf_flow flow;  /* of the credit that this node gives, and its playing */
    uint64_t commits;     /* the sum of the commit indexes that its groups know of ... */
    uint64_t commit_tick; /* ... and when that last grew */
};

static inline struct gf_replica *gf_replica_find(const struct gf_replicas *set, uint16_t id)
{
    return id < set->by_id_count ? set->by_id[id] : NULL;
}

static inline void gf_replicas_defer(const struct gf_replicas *set, struct gf_op *op)
{
    if (!gf_op_is_deferred(op))
        gf_core_defer(set->core, GF_PHASE_WORK, op);
}

/* gf_replicas_scan_failed - a lack of memory or files may pass, so scans begin again a little
 * later. Any other error ends the journal. The caller has closed its scan. */
void gf_replicas_scan_failed(struct gf_replicas *set, int error);

/* gf_replicas_flush - the records of this turn are written at its end. */
static inline void gf_replicas_flush(struct gf_replicas *set)
{
    if (!gf_op_is_deferred(&set->flush))
        gf_core_defer(set->core, GF_PHASE_SEND, &set->flush);
}

/* gf_replica_is_established - it leads, and knows all that is committed (Raft, section 5.4.2). */
static inline bool gf_replica_is_established(const struct gf_replica *replica)
{
    return replica->leads && !replica->lacks_quorum &&
           replica->history.commit_index >= replica->leader_commit;
}

/* gf_replica_is_current - it votes, hears a leader, and has played nearly all. */
static inline bool gf_replica_is_current(const struct gf_replica *replica)
{
    return replica->leader != GF_NO_SEAT && !replica->is_loading && !replica->history.lacks_end &&
           replica->lag_ticks <= 1 && !replica->is_unsound &&
           gf_members_votes(&replica->history.members, replica->set->options.id);
}

/* gf_replica_known_commit - the last index that it knows to be committed, here or at its leader. */
static inline uint64_t gf_replica_known_commit(const struct gf_replica *replica)
{
    uint64_t own = replica->history.commit_index;

    return replica->heard_commit > own ? replica->heard_commit : own;
}

/* gf_replica_lag_ms - how long the oldest committed entry has waited to arrive and be played. */
static inline uint64_t gf_replica_lag_ms(const struct gf_replica *replica)
{
    if (replica->played >= gf_replica_known_commit(replica))
        return 0;
    return replica->lag_ticks * replica->set->options.election_timeout_ms / GF_ELECTION_TICKS;
}

/* ---- replicas.c, for the journal ------------------------------------------------------------- */

struct gf_replicas *gf_replicas_create(struct gf_core *core, struct gf_wal *wal,
                                       const struct gf_journal_options *options,
                                       struct gf_replicas_owner *owner);
/* gf_replicas_prepare - all records are restored; it appends some. gf_replicas_start - those are
 * durable, or wait for room. */
void gf_replicas_prepare(struct gf_replicas *set);
void gf_replicas_start(struct gf_replicas *set);
void gf_replicas_durable(struct gf_replicas *set);
/* gf_replicas_first_base - the entry with which all logs begin. */
struct gf_base gf_replicas_first_base(const struct gf_replicas *set);
/* gf_replicas_release_files - those that no group needs go with the next write. */
void gf_replicas_release_files(struct gf_replicas *set);
/* gf_replicas_played - so many bytes of entries were given to the owner. */
void gf_replicas_played(struct gf_replicas *set, size_t size);
/* gf_replicas_leave - all lanes are closed, and no entry is being applied. */
void gf_replicas_leave(struct gf_replicas *set);
void gf_replicas_destroy(struct gf_replicas *set);

/* ---- replica.c ------------------------------------------------------------------------------- */

/* gf_replica_send - a message without payload; lost if there is no lane. */
void gf_replica_send(struct gf_replica *replica, uint32_t seat, struct gf_rpc message);
/* gf_replica_is_mute - its term or vote is not durable yet. */
bool gf_replica_is_mute(const struct gf_replica *replica);
/* gf_replica_receive - Returns NULL, or what the peer has done wrong. */
const char *gf_replica_receive(struct gf_replica *replica, struct gf_lane *lane,
                               const struct gf_rpc *message, struct gf_kept *payload);

/* On a leader. gf_replica_submit takes the caller's reference; gf_replica_append copies. */
void gf_replica_submit(struct gf_replica *replica, struct gf_kept *entry);
void gf_replica_append(struct gf_replica *replica, uint8_t kind, struct gf_bytes payload);

/* gf_replica_want_rewrite - a member needs a later base than this one. */
void gf_replica_want_rewrite(struct gf_replica *replica, uint64_t base_index);

/* gf_replica_update - draws the consequences of the library's last steps. */
void gf_replica_update(struct gf_replica *replica);
/* gf_replica_durable - the write-ahead log has written a batch. */
void gf_replica_durable(struct gf_replica *replica);
/* gf_replica_tidy - gives back the memory and the disk space that nobody needs. */
void gf_replica_tidy(struct gf_replica *replica);
