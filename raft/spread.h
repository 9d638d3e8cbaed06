/* The groups of one core in a spread cluster. Each has its own members, leader and mode.
 *
 * A core has all its groups, also those of which this node is no member. Their logs hold only the
 * first entry, which names the founders. A group that the node has dropped goes back to that, and
 * keeps a *floor*: it neither votes nor stands until its log has reached that index again.
 *
 * The journal serves from the start (gf_journal_serve), and takes entries for the groups that the
 * owner has begun to serve. All others are played. If a served group stops leading, no batch is
 * settled any more, as in replicas.h.
 */
#pragma once

#include "raft/replicas.h"

/* gf_groups_spread - the groups have had one leader until now. They have no lanes, and the journal
 * does not serve. `founders` is as in gf_replicas_options. */
void gf_groups_spread(struct gf_replicas *set, const uint64_t founders[GF_SEATS_MAX]);

/* What the server wants of one group. Zeroed: nothing. */
struct gf_group_wish {
    uint64_t leader; /* it stands at once, and others only if it does not; or 0 */
    uint64_t heir;   /* is to lead next, and tells the leader when it could; or 0 */
    uint64_t members[GF_SEATS_MAX];
    uint32_t members_count;
    uint64_t change; /* numbers these members until the log is known to have them; then 0 */
    /* A committed entry up to which the log had exactly these members; 0: none is known. A node
     * that is not among them drops its log, unless that has a later entry. */
    uint64_t agreed_index;
    uint64_t agreed_term;
    uint64_t leaver; /* an unwanted voter that is known to run, although it may lack a lane; or 0 */
    uint64_t recoveries; /* this node is to seize the group (recovery.h); or 0 */
};

void gf_group_wish(struct gf_replicas *replicas, uint16_t group, const struct gf_group_wish *wish);

struct gf_group_standing {
    bool is_held;          /* its log has more than the first entry */
    bool is_current;       /* it votes, hears a leader, and has played nearly all */
    bool may_serve;        /* it leads, and has played all entries, which are committed */
    bool lacks_quorum;     /* it leads, but no majority answers it */
    bool has_heir;         /* the wish's heir could serve at once */
    bool agrees;           /* it leads, and has committed exactly the wanted members ... */
    uint64_t commit_index; /* ... by this entry */
    uint64_t commit_term;
    /* The wish has no change, but this leader has other members, or this unwanted node has entries
     * beyond the agreed one. Either the wish is old, or a leader has followed an old one. */
    bool is_contradicted;
    uint64_t term;
    uint64_t last_index;
    uint64_t entries_count; /* in its log ... */
    uint64_t entries_goal;  /* ... and with those that its leader has committed */
    uint64_t backlog;       /* as in struct gf_standing; 0 while it serves */
    uint64_t lag_ms;        /* the same */
};

struct gf_group_standing gf_group_standing(const struct gf_replicas *replicas, uint16_t group);

/* Whose disks have all that was appended to a served group, up to a position of the journal. */
struct gf_group_disks {
    uint32_t followers_count; /* that vote */
    bool is_stored;           /* on this node's own */
};

struct gf_group_disks gf_group_disks(const struct gf_replicas *replicas, uint16_t group,
                                     uint64_t position);

/* gf_group_serve - it may serve, and none of its entries is being applied.
 * gf_group_release - all that was appended to it is settled: it is played from there on. */
void gf_group_serve(struct gf_replicas *replicas, uint16_t group);
void gf_group_release(struct gf_replicas *replicas, uint16_t group);

/* gf_group_confirm - on a leader: appends an empty entry, and returns its index. Once that is
 * committed in the same term, this node still led at the time of the call. */
uint64_t gf_group_confirm(struct gf_replicas *replicas, uint16_t group);

/* gf_groups_are_steady - the journal serves, and no served group has stopped leading. */
bool gf_groups_are_steady(const struct gf_replicas *replicas);
/* gf_groups_are_stale - as gf_standing.is_stale. */
bool gf_groups_are_stale(const struct gf_replicas *replicas);

/* gf_groups_ask_rewrites - of the groups that keep the oldest `size` bytes of this core's log, from
 * their leaders. gf_group_is_asked - some member has asked since the group's last rewrite. Unless
 * the next is urgent, none is still catching up with that one. */
void gf_groups_ask_rewrites(struct gf_replicas *replicas, uint64_t size);
bool gf_group_is_asked(const struct gf_replicas *replicas, uint16_t group, bool is_urgent);

/* gf_groups_carry - while the log is too large: groups that nobody rewrites are copied to its end
 * (carry.h), into at most `room_size` bytes each. */
void gf_groups_carry(struct gf_replicas *replicas, uint64_t room_size);
