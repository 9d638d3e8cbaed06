/* Sends entries from memory and from the disk. See feed.h. */
#include "raft/feed.h"

#include "core/reserve.h"
#include "raft/election.h"
#include "raft/lane_state.h"
#include "raft/scan.h"
#include "raft/seating.h"

#define CLOSE_TICKS 4u
#define ABSENCE_TICKS (10 * GF_ELECTION_TICKS) /* a node that is away for less may have paused */
#define RESPITE_TICKS (2 * GF_ELECTION_TICKS)  /* to catch up with what follows a rewrite */
#define TURN_SIZE (256u << 10)                 /* bytes that a scan looks at in one turn */

static bool is_fed(const struct gf_replica *replica, const struct gf_follower *follower)
{
    return replica->leads && follower->lane && follower->next > 0;
}

/* A message that follows the entry at `index`. */
static struct gf_rpc message_behind(const struct gf_replica *replica, struct gf_follower *follower,
                                    enum gf_rpc_type type, uint64_t index)
{
    const struct gf_group_history *history = &replica->history;

    follower->told = history->commit_index;
    return (struct gf_rpc){
        .type = type,
        .group = history->group,
        .term = history->term,
        .index = index,
        .index_term = gf_history_term_of(history, index),
        .commit = history->commit_index,
        .match = follower->match,
    };
}

/* The message for the follower's next entry, which then counts as sent. */
static struct gf_rpc entry_announce(const struct gf_replica *replica, struct gf_follower *follower,
                                    uint8_t kind, size_t size)
{
    struct gf_rpc message = message_behind(replica, follower, GF_RPC_ENTRY, follower->next - 1);

    message.kind = kind;
    message.entry_term = gf_history_term_of(&replica->history, follower->next++);
    message.size = size;
    return message;
}

static void kept_send(const struct gf_replica *replica, struct gf_follower *follower,
                      struct gf_kept *entry)
{
    struct gf_rpc message = entry_announce(replica, follower, entry->kind, entry->size);

    gf_lane_send_kept(follower->lane, &message, entry);
}

static void reset_send(const struct gf_replica *replica, struct gf_follower *follower)
{
    const struct gf_base *base = &replica->history.base;
    struct gf_rpc message = message_behind(replica, follower, GF_RPC_RESET, base->index);
    char members[GF_MEMBERS_SIZE_MAX];

    message.size = gf_members_format(&base->members, members).size;
    gf_lane_send(follower->lane, &message, members);
    follower->next = base->index + 1;
}

/* Returns whether its next entry has to come from the disk. */
static bool follower_send(const struct gf_replica *replica, struct gf_follower *follower)
{
    const struct gf_group_history *history = &replica->history;

    if (!is_fed(replica, follower))
        return false;
    while (follower->next <= history->last_index && gf_lane_has_room(follower->lane)) {
        struct gf_kept *entry = gf_history_find(history, follower->next);

        if (entry)
            kept_send(replica, follower, entry);
        else if (follower->next <= history->base.index)
            reset_send(replica, follower);
        else
            return true;
    }
    return false;
}

void gf_feed_send(struct gf_replica *replica)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        struct gf_follower *follower = &replica->followers[seat];

        if (follower_send(replica, follower) && !follower->lane->scan)
            gf_replicas_defer(replica->set, &follower->lane->catch_up);
    }
}

/* ---- from the disk --------------------------------------------------------------------------- */

static struct gf_follower *follower_on(struct gf_replica *replica, const struct gf_lane *lane)
{
    uint32_t seat = replica && replica->leads ? gf_seating_of(replica, lane) : GF_NO_SEAT;

    return seat != GF_NO_SEAT ? &replica->followers[seat] : NULL;
}

/* Sends what is in memory. Returns where a scan finds the rest, and adds its groups to
 * `groups`; UINT64_MAX: there is none. */
static uint64_t lane_send(struct gf_lane *lane, struct gf_group_filter *groups)
{
    const struct gf_replicas *set = lane->set;
    uint64_t first = UINT64_MAX;

    for (uint32_t i = 0; i < set->groups_count; i++) {
        /* Each time another group is the first to use the credit. */
        struct gf_replica *replica = &set->groups[(i + set->tick) % set->groups_count];
        struct gf_follower *follower = follower_on(replica, lane);

        if (follower && follower_send(replica, follower)) {
            uint64_t position = gf_history_position_of(&replica->history, follower->next);

            first = position < first ? position : first;
            gf_group_filter_add(groups, replica->history.group);
        }
    }
    return first;
}

static void record_send(struct gf_lane *lane, const struct gf_record *record)
{
    struct gf_replica *replica = gf_replica_find(lane->set, record->group);
    struct gf_follower *follower = follower_on(replica, lane);
    struct gf_rpc message;
    struct gf_kept *large;
    char *block;

    if (!follower || !is_fed(replica, follower) || follower->next <= replica->history.base.index ||
        !gf_history_is_entry(&replica->history, record, follower->next))
        return;
    message = entry_announce(replica, follower, record->kind, record->payload.size);
    lane->scan_is_idle = false;
    block = gf_scan_take(lane->scan);
    if (!block) {
        gf_lane_send(lane, &message, record->payload.data);
        return;
    }
    large = gf_kept_own(record->kind, message.entry_term, block, record->payload.size);
    gf_lane_send_kept(lane, &message, large);
    gf_kept_release(large);
}

static void scan_end(struct gf_lane *lane)
{
    gf_scan_close(lane->scan);
    lane->scan = NULL;
}

static void scan_fail(struct gf_lane *lane, int error)
{
    scan_end(lane);
    gf_replicas_scan_failed(lane->set, error);
}

void gf_feed_catch_up(struct gf_op *op, int result)
{
    struct gf_lane *lane = gf_container(op, struct gf_lane, catch_up);
    struct gf_group_filter groups = {0};
    uint64_t position = lane_send(lane, &groups);
    enum gf_scan_result found = GF_SCAN_RECORD;
    struct gf_record record;

    (void)result; /* always GF_OK */
    if (!gf_lane_has_room(lane))
        return;
    if (position == UINT64_MAX) {
        scan_end(lane);
        return;
    }
    if (!lane->scan && lane->set->tick < lane->set->scan_tick)
        return;
    if (!lane->scan) {
        lane->scan = gf_scan_open_groups(lane->set->wal, groups, position, op);
        lane->scan_is_idle = true;
    }
    for (size_t size = 0; size < TURN_SIZE && gf_lane_has_room(lane) &&
                          (found = gf_scan_next(lane->scan, &record)) == GF_SCAN_RECORD;
         size += GF_RPC_HEADER_MAX + record.payload.size) {
        if (!gf_reserve_promise(record.payload.size, 0)) { /* for its copy in the lane */
            scan_fail(lane, GF_ENOMEM);
            return;
        }
        record_send(lane, &record);
    }
    if (found == GF_SCAN_FAILED)
        scan_fail(lane, gf_scan_error(lane->scan));
    if (found == GF_SCAN_END)
        scan_end(lane);
    if (found == GF_SCAN_RECORD || (found == GF_SCAN_END && !lane->scan_is_idle))
        gf_replicas_defer(lane->set, op);
}

/* ---- heartbeats and answers ------------------------------------------------------------------ */

static void empty_send(struct gf_replica *replica, uint32_t seat, enum gf_rpc_type type)
{
    const struct gf_group_history *history = &replica->history;
    struct gf_follower *follower = &replica->followers[seat];
    uint64_t index =
        follower->next > history->base.index ? follower->next - 1 : history->last_index;

    gf_replica_send(replica, seat, message_behind(replica, follower, type, index));
}

void gf_feed_heartbeat(struct gf_replica *replica, uint32_t seat)
{
    const struct gf_follower *follower = &replica->followers[seat];

    if (follower->lane && gf_members_has(&replica->history.members, follower->id))
        empty_send(replica, seat, GF_RPC_HEARTBEAT);
}

void gf_feed_tell_commit(struct gf_replica *replica)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (is_fed(replica, follower) && follower->told < replica->history.commit_index &&
            follower->told + 1 < follower->next)
            empty_send(replica, seat, GF_RPC_COMMIT);
    }
}

void gf_feed_begin(struct gf_replica *replica)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        replica->followers[seat].next = 0;
        replica->followers[seat].match = 0;
        gf_feed_heartbeat(replica, seat);
    }
}

static bool is_sending_rewrite(const struct gf_replica *replica)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (is_fed(replica, follower) && follower->next <= replica->history.end_index &&
            !gf_flow_crawls(&follower->lane->flow))
            return true;
    }
    return false;
}

bool gf_feed_delays_rewrite(const struct gf_replica *replica)
{
    return replica->set->tick < replica->rewrite_tick || is_sending_rewrite(replica);
}

/* Also between entries: a follower answers a heartbeat without waiting for its disk. */
void gf_feed_tick(struct gf_replica *replica)
{
    if (replica->set->tick % GF_HEARTBEAT_TICKS != 0)
        return;
    if (is_sending_rewrite(replica))
        replica->rewrite_tick = replica->set->tick + RESPITE_TICKS;
    gf_feed_send(replica);
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++)
        gf_feed_heartbeat(replica, seat);
}

void gf_feed_answered(struct gf_replica *replica, uint32_t seat, const struct gf_rpc *message)
{
    struct gf_follower *follower = &replica->followers[seat];

    if (message->type == GF_RPC_ACK && message->index > follower->match)
        follower->match = message->index;
    gf_election_answered(replica, seat);
    if (follower->next > 0 || message->index == 0)
        return;
    follower->next = message->index + 1;
    gf_feed_send(replica);
}

static bool is_waited_for(const struct gf_replica *replica, const struct gf_follower *follower)
{
    return is_fed(replica, follower) && !gf_lane_is_stuck(follower->lane);
}

/* Without its next entries, it would have to forget the partition. */
static bool is_expected_back(const struct gf_replica *replica, const struct gf_follower *follower)
{
    return !is_fed(replica, follower) && follower->heard_tick != 0 &&
           replica->set->tick < follower->heard_tick + ABSENCE_TICKS;
}

uint64_t gf_feed_sent(const struct gf_replica *replica)
{
    uint64_t sent = replica->history.last_index;

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS && replica->leads; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (is_expected_back(replica, follower))
            return 0;
        if (is_waited_for(replica, follower) && follower->next <= sent)
            sent = follower->next - 1;
    }
    return sent;
}

uint64_t gf_feed_acked(const struct gf_replica *replica)
{
    uint64_t acked = replica->history.last_index;

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS && replica->leads; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        if (is_waited_for(replica, follower) && follower->match < acked)
            acked = follower->match;
    }
    return acked;
}

bool gf_feed_is_behind(const struct gf_lane *lane)
{
    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(lane->set, replica));) {
        const struct gf_follower *follower = follower_on(replica, lane);

        if (follower && is_fed(replica, follower) &&
            follower->next <= replica->history.commit_index)
            return true;
    }
    return false;
}

void gf_feed_count(const struct gf_replica *replica, size_t size)
{
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        if (replica->followers[seat].lane)
            gf_flow_add(&replica->followers[seat].lane->flow, GF_RPC_HEADER_MAX + size);
    }
}

int64_t gf_feed_allowance(const struct gf_replicas *set, uint64_t open_size)
{
    int64_t least = INT64_MAX;

    for (struct gf_link *link = gf_list_peek_front(&set->lanes); link;
         link = gf_list_next(&set->lanes, link)) {
        int64_t allowance = gf_flow_allowance(&gf_container(link, struct gf_lane, link)->flow);

        least = allowance < least ? allowance : least;
    }
    return least < INT64_MAX ? least - (int64_t)open_size : least;
}

bool gf_feed_is_close(const struct gf_replica *replica, uint32_t seat)
{
    const struct gf_follower *follower = &replica->followers[seat];
    const struct gf_kept *lacked = gf_history_find(&replica->history, follower->match + 1);

    return is_fed(replica, follower) &&
           (follower->match >= replica->history.commit_index ||
            (lacked && lacked->tick + CLOSE_TICKS >= replica->set->tick));
}
