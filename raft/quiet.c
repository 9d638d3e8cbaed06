/* When a group falls quiet, and how it wakes. See quiet.h. */
#include "raft/quiet.h"

#include "core/alloc.h"
#include "raft/election.h"
#include "raft/lane_state.h"
#include "raft/seating.h"
#include "raft/wish.h"

/* Without work, before a group falls quiet. A leader checks its majority once in that time. */
#define IDLE_TICKS (GF_ELECTION_TICKS + 1)
/* Without a heartbeat, before quiet groups wake. No timer of an election runs out that soon. */
#define SILENT_TICKS (3 * GF_HEARTBEAT_TICKS)

/* ---- which groups are awake ------------------------------------------------------------------ */

static struct gf_quiet_block *block_of(const struct gf_replica *replica)
{
    return &replica->set->quiet.blocks[replica->history.group / GF_QUIET_BLOCK_GROUPS];
}

static uint64_t bit_of(const struct gf_replica *replica)
{
    return UINT64_C(1) << replica->history.group % GF_QUIET_BLOCK_GROUPS;
}

static void awake_add(const struct gf_replica *replica)
{
    struct gf_quiet_block *block = block_of(replica);

    block->awake |= bit_of(replica);
    block->unseen |= bit_of(replica);
    block->has_standing = false;
}

static uint32_t group_next(const struct gf_quiet *quiet, uint32_t group, bool wants_unseen)
{
    uint64_t mask = UINT64_MAX << group % GF_QUIET_BLOCK_GROUPS;

    for (uint32_t i = group / GF_QUIET_BLOCK_GROUPS; i < quiet->blocks_count; i++) {
        uint64_t bits = mask & (wants_unseen ? quiet->blocks[i].unseen : quiet->blocks[i].awake);

        if (bits != 0)
            return i * GF_QUIET_BLOCK_GROUPS + (uint32_t)__builtin_ctzll(bits);
        mask = UINT64_MAX;
    }
    return GF_NO_GROUP;
}

uint32_t gf_quiet_next_awake(const struct gf_replicas *replicas, uint32_t group)
{
    return group_next(&replicas->quiet, group, false);
}

uint32_t gf_quiet_next_unseen(const struct gf_replicas *replicas, uint32_t group)
{
    return group_next(&replicas->quiet, group, true);
}

struct gf_replica *gf_awake_next(const struct gf_replicas *set, const struct gf_replica *replica)
{
    uint32_t group = gf_quiet_next_awake(set, replica ? replica->history.group + 1u : 0);

    return group != GF_NO_GROUP ? set->by_id[group] : NULL;
}

uint32_t gf_quiet_awake_count(const struct gf_replicas *replicas)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < replicas->quiet.blocks_count; i++)
        count += (uint32_t)__builtin_popcountll(replicas->quiet.blocks[i].awake);
    return count;
}

void gf_quiet_set_seen(struct gf_replicas *replicas, uint16_t group, bool is_seen)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);

    if (is_seen && replica->quiet.is_quiet)
        block_of(replica)->unseen &= ~bit_of(replica);
    else
        block_of(replica)->unseen |= bit_of(replica);
}

/* ---- whether a group is idle ----------------------------------------------------------------- */

static bool log_is_idle(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    uint64_t last = history->last_index;

    return history->commit_index == last && history->persisted_index == last &&
           history->noted_index == last && replica->played == last && history->bases_passed == 0 &&
           gf_replica_known_commit(replica) == last && replica->lag_ticks == 0 &&
           !replica->is_wiped && !replica->is_unsound && !replica->holds;
}

/* The other members that have a lane. */
static uint32_t connected_seats(const struct gf_replica *replica)
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (follower->lane && gf_members_has(&replica->history.members, follower->id))
            seats |= 1u << seat;
    }
    return seats;
}

/* A member that is down keeps no group awake, as long as the others are a majority. */
static bool followers_are_idle(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;
    uint32_t count = gf_members_votes(&history->members, replica->set->options.id);

    for (uint32_t seats = connected_seats(replica); seats != 0; seats &= seats - 1) {
        const struct gf_follower *follower = &replica->followers[__builtin_ctz(seats)];

        if (follower->next <= history->last_index || follower->match < history->last_index ||
            follower->told < history->last_index ||
            (!replica->quiet.is_quiet && replica->set->tick >= follower->heard_tick + SILENT_TICKS))
            return false;
        count += gf_members_votes(&history->members, follower->id);
    }
    return count > history->members.voters_count / 2u;
}

static bool wish_is_idle(const struct gf_replica *replica, uint64_t leader)
{
    const struct gf_group_wish *wish = &replica->wish;

    return !replica->set->options.is_spread ||
           (wish->leader == leader && wish->heir == 0 && wish->change == 0);
}

/* The node has no log of the group, is to get none, and cannot stand for election. */
static bool is_outsider(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    return replica->set->options.is_spread && history->last_index == 1 &&
           gf_wish_rank(replica) == replica->wish.members_count &&
           (history->floor > 1 || !gf_members_has(&history->members, replica->set->options.id));
}

bool gf_quiet_is_idle(const struct gf_replica *replica)
{
    if (!log_is_idle(replica))
        return false;
    if (replica->leads)
        return replica->serves && gf_replica_is_established(replica) &&
               replica->asked_base != replica->history.next_base.index &&
               wish_is_idle(replica, replica->set->options.id) && followers_are_idle(replica);
    if (replica->leader == GF_NO_SEAT)
        return !replica->serves && is_outsider(replica);
    return !replica->serves && !replica->is_loading &&
           replica->log_goal == replica->history.last_index &&
           wish_is_idle(replica, replica->followers[replica->leader].id);
}

/* ---- falling quiet, and waking --------------------------------------------------------------- */

/* It does not wait until the term is durable, because it promises nothing. */
static void peer_tell(const struct gf_replica *replica, struct gf_lane *lane, enum gf_rpc_type type)
{
    const struct gf_group_history *history = &replica->history;
    const struct gf_rpc message = {
        .type = type, .group = history->group, .term = history->term, .index = history->last_index};

    gf_lane_send(lane, &message, NULL);
}

static void quiet_begin(struct gf_replica *replica, uint32_t seats)
{
    GF_ASSERT(!replica->quiet.is_quiet);
    replica->quiet = (struct gf_quiet_group){
        .is_quiet = true, .seats = seats, .commit_index = replica->history.commit_index};
    replica->set->quiet.commits += replica->quiet.commit_index;
    block_of(replica)->awake &= ~bit_of(replica);
    for (; seats != 0; seats &= seats - 1) {
        struct gf_lane *lane = replica->followers[__builtin_ctz(seats)].lane;

        lane->quiet_count++;
        if (replica->leads)
            peer_tell(replica, lane, GF_RPC_QUIET);
    }
}

static void quiet_end(struct gf_replica *replica, const struct gf_lane *cause)
{
    struct gf_replicas *set = replica->set;

    GF_ASSERT(replica->quiet.is_quiet);
    replica->quiet.is_quiet = false;
    set->quiet.commits -= replica->quiet.commit_index;
    awake_add(replica);
    for (uint32_t seats = replica->quiet.seats; seats != 0; seats &= seats - 1) {
        struct gf_follower *peer = &replica->followers[__builtin_ctz(seats)];

        GF_ASSERT(peer->lane && peer->lane->quiet_count > 0);
        peer->lane->quiet_count--;
        peer->heard_tick = peer->lane->beat_tick;
        if (peer->lane != cause)
            peer_tell(replica, peer->lane, GF_RPC_WAKE);
    }
    if (!replica->leads)
        replica->quiet.seats = 0;
    replica->lag_since = replica->log_since = set->tick;
    if (replica->leader == GF_NO_SEAT)
        return;
    replica->current_end = set->tick + GF_CURRENT_TICKS;
    gf_election_resume(replica);
}

static void sleeper_forget(struct gf_replica *replica, const struct gf_lane *lane)
{
    GF_ASSERT(!replica->quiet.is_quiet);
    if (lane && replica->quiet.seats != 0)
        replica->quiet.seats &= ~(1u << gf_seating_of(replica, lane));
}

bool gf_quiet_peer_sleeps(const struct gf_replica *replica, uint32_t seat)
{
    const struct gf_lane *lane = replica->followers[seat].lane;

    return (replica->quiet.seats >> seat & 1) && lane &&
           replica->set->tick < lane->beat_tick + SILENT_TICKS;
}

void gf_quiet_wake_by(struct gf_replica *replica, const struct gf_lane *lane)
{
    replica->quiet.stirred_tick = replica->set->tick;
    if (replica->quiet.is_quiet)
        quiet_end(replica, lane);
    sleeper_forget(replica, lane);
}

void gf_quiet_wake(struct gf_replica *replica)
{
    gf_quiet_wake_by(replica, NULL);
}

/* The leader's QUIET may be stuck in a lane that is cut one way. That leader still hears the lane's
 * heartbeat, and would count this follower towards its majority. */
static void follower_tick(const struct gf_replica *replica)
{
    struct gf_lane *lane = replica->followers[replica->leader].lane;

    if (lane && replica->silence == SILENT_TICKS && replica->set->quiet.is_allowed)
        peer_tell(replica, lane, GF_RPC_WAKE);
}

void gf_quiet_tick(struct gf_replica *replica)
{
    const struct gf_replicas *set = replica->set;

    if (!replica->leads && replica->leader != GF_NO_SEAT) {
        follower_tick(replica);
        return;
    }
    /* QUIET leaves right behind a heartbeat. */
    if (set->quiet.is_allowed && set->tick % GF_HEARTBEAT_TICKS == 0 &&
        set->tick >= replica->quiet.stirred_tick + IDLE_TICKS && gf_quiet_is_idle(replica))
        quiet_begin(replica, replica->leads ? connected_seats(replica) : 0);
}

void gf_quiet_lane_tick(struct gf_lane *lane)
{
    const struct gf_replicas *set = lane->set;

    if (set->tick < lane->beat_tick + SILENT_TICKS)
        return;
    for (uint32_t i = 0; i < set->groups_count && lane->quiet_count > 0; i++) {
        struct gf_replica *replica = &set->groups[i];

        if (replica->quiet.is_quiet && (replica->quiet.seats >> gf_seating_of(replica, lane) & 1))
            gf_quiet_wake(replica);
    }
}

static bool is_at_end(const struct gf_replica *replica, const struct gf_rpc *message)
{
    return message->term == replica->history.term && message->index == replica->history.last_index;
}

static bool is_led_by(const struct gf_replica *replica, const struct gf_lane *lane)
{
    return !replica->leads && replica->leader != GF_NO_SEAT &&
           replica->followers[replica->leader].lane == lane;
}

static void quiet_receive(struct gf_replica *replica, struct gf_lane *lane,
                          const struct gf_rpc *message)
{
    lane->beat_tick = lane->set->tick;
    if (is_led_by(replica, lane) && lane->set->quiet.is_allowed && is_at_end(replica, message) &&
        gf_quiet_is_idle(replica))
        quiet_begin(replica, 1u << replica->leader);
    else
        peer_tell(replica, lane, GF_RPC_WAKE);
}

bool gf_quiet_receive(struct gf_replica *replica, struct gf_lane *lane,
                      const struct gf_rpc *message)
{
    /* The answers to the last heartbeats come when the leader is quiet already. */
    if (message->type == GF_RPC_ACK && is_at_end(replica, message))
        return replica->quiet.is_quiet;
    if (message->type == GF_RPC_WAKE && replica->quiet.is_quiet && is_led_by(replica, lane)) {
        gf_quiet_wake_by(replica, lane);
        gf_replica_send(replica, replica->leader,
                        (struct gf_rpc){.type = GF_RPC_ACK, .term = replica->history.term});
        return true;
    }
    /* The sender is told, too: a leader's QUIET may have crossed this message. */
    gf_quiet_wake(replica);
    sleeper_forget(replica, lane);
    if (message->type == GF_RPC_QUIET)
        quiet_receive(replica, lane, message);
    return message->type == GF_RPC_QUIET || message->type == GF_RPC_WAKE;
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_quiet_allow(struct gf_replicas *replicas, bool is_allowed)
{
    replicas->quiet.is_allowed = is_allowed;
}

void gf_quiet_init(struct gf_replicas *set)
{
    struct gf_quiet *quiet = &set->quiet;

    quiet->blocks_count = (set->by_id_count + GF_QUIET_BLOCK_GROUPS - 1) / GF_QUIET_BLOCK_GROUPS;
    quiet->blocks = gf_alloc_zero(GF_MEMORY_LOG, quiet->blocks_count * sizeof(*quiet->blocks));
    for (uint32_t i = 0; i < set->groups_count; i++)
        awake_add(&set->groups[i]);
}

void gf_quiet_deinit(struct gf_replicas *set)
{
    gf_free(GF_MEMORY_LOG, set->quiet.blocks);
}
