/* Times the log's writes, sends vitals, and counts those of the peers. See vitals.h. */
#include "raft/vitals.h"

#include <string.h>

#include "raft/lane_state.h"
#include "raft/wal.h"

#define USUAL_COUNT 4u
#define HUNG_TICKS (4 * GF_ELECTION_TICKS)
#define FLAGS_BITS 4u
#define WINDOW_UNIT ((size_t)8192) /* on the wire, a window is this times 2 to its order */
#define WINDOW_ORDER_MAX 15u
#define WINDOW_UNTOLD (128u << 10)
#define WINDOW_LANES 4u /* so many full windows are about a core's tail */

/* ---- the own disk ---------------------------------------------------------------------------- */

void gf_vitals_tick(struct gf_replicas *set)
{
    if (gf_wal_is_full(set->wal) || gf_wal_waiting(set->wal) == 0)
        set->vitals.waited_ticks = 0;
    else if (gf_wal_busy(set->wal))
        set->vitals.waited_ticks++;
}

void gf_vitals_durable(struct gf_replicas *set)
{
    struct gf_own_vitals *own = &set->vitals;

    memmove(own->sync_ticks + 1, own->sync_ticks, sizeof(own->sync_ticks) - sizeof(uint32_t));
    own->sync_ticks[0] = own->waited_ticks;
    own->waited_ticks = 0;
}

/* The shortest write may meet one tick. */
static uint64_t ms_of(const struct gf_replicas *set, uint64_t ticks)
{
    return ticks > 0 ? (ticks - 1) * set->options.election_timeout_ms / GF_ELECTION_TICKS : 0;
}

struct gf_sync_times gf_vitals_sync_times(const struct gf_replicas *replicas)
{
    const struct gf_own_vitals *own = &replicas->vitals;
    uint32_t least = UINT32_MAX, usual = UINT32_MAX, worst = own->waited_ticks;

    for (uint32_t i = 0; i < GF_SYNCS_KEPT; i++) {
        uint32_t ticks = own->sync_ticks[i];

        worst = ticks > worst ? ticks : worst;
        if (i >= USUAL_COUNT || ticks >= usual)
            continue;
        usual = ticks > least ? ticks : least;
        least = ticks < least ? ticks : least;
    }
    if (own->waited_ticks >= HUNG_TICKS && own->waited_ticks > usual)
        usual = own->waited_ticks;
    return (struct gf_sync_times){ms_of(replicas, usual), ms_of(replicas, worst)};
}

void gf_vitals_probe(struct gf_replicas *replicas)
{
    if (!replicas->runs || replicas->is_stale || gf_wal_waiting(replicas->wal) > 0 ||
        gf_wal_is_full(replicas->wal) ||
        replicas->tick < replicas->vitals.probed_tick + GF_ELECTION_TICKS)
        return;
    replicas->vitals.probed_tick = replicas->tick;
    gf_history_note_commit(&replicas->groups[0].history);
    gf_replicas_flush(replicas);
}

/* ---- telling and hearing --------------------------------------------------------------------- */

static bool are_equal(const struct gf_vitals *a, const struct gf_vitals *b)
{
    return a->sync_ms == b->sync_ms && a->memory_limit == b->memory_limit &&
           a->memory_free == b->memory_free && a->data_size == b->data_size && a->flags == b->flags;
}

/* It is at least the core's own window, so equal nodes do not slow each other. */
static uint8_t window_order_of(const struct gf_replicas *set)
{
    uint8_t order = 1;

    while (order < WINDOW_ORDER_MAX &&
           (WINDOW_UNIT << order < gf_lane_window(set) ||
            WINDOW_UNIT << order < set->course.tail_size / WINDOW_LANES))
        order++;
    return order;
}

/* A node that has just started is far behind, and entries may reach it before its first look. If
 * this core tells its vitals, the cluster has the version in which the peer will. */
size_t gf_vitals_window(const struct gf_lane *lane)
{
    if (!lane->has_vitals && lane->set->vitals.told_count > 0)
        return WINDOW_UNTOLD;
    return lane->window_order > 0 ? WINDOW_UNIT << lane->window_order : SIZE_MAX;
}

void gf_vitals_tell(struct gf_replicas *replicas, const struct gf_vitals *vitals)
{
    struct gf_own_vitals *own = &replicas->vitals;
    uint8_t order = window_order_of(replicas);
    const struct gf_rpc message = {.type = GF_RPC_VITALS,
                                   .kind = (uint8_t)(vitals->flags | order << FLAGS_BITS),
                                   .term = vitals->sync_ms,
                                   .index = vitals->memory_limit,
                                   .index_term = vitals->memory_free,
                                   .commit = vitals->data_size};

    own->told_count += own->told_window_order != order || !are_equal(&own->told, vitals);
    own->told_window_order = order;
    own->told = *vitals;
    for (struct gf_link *link = gf_list_peek_front(&replicas->lanes); link;
         link = gf_list_next(&replicas->lanes, link)) {
        struct gf_lane *lane = gf_container(link, struct gf_lane, link);

        if (lane->vitals_told != own->told_count)
            gf_lane_send(lane, &message, NULL);
        lane->vitals_told = own->told_count;
    }
}

void gf_vitals_receive(struct gf_lane *lane, const struct gf_rpc *message)
{
    GF_ASSERT(message->type == GF_RPC_VITALS);
    lane->has_vitals = true;
    lane->window_order = message->kind >> FLAGS_BITS;
    lane->vitals = (struct gf_vitals){.flags = message->kind & ((1u << FLAGS_BITS) - 1),
                                      .sync_ms = message->term,
                                      .memory_limit = message->index,
                                      .memory_free = message->index_term,
                                      .data_size = message->commit};
}

/* NULL: the seat has no voter that has told them, and is still there. */
static const struct gf_vitals *voter_vitals(const struct gf_replica *replica, uint32_t seat)
{
    const struct gf_lane *lane = replica->followers[seat].lane;

    if (!lane || !lane->has_vitals || replica->set->tick >= lane->heard_tick + GF_ELECTION_TICKS ||
        !gf_members_votes(&replica->history.members, lane->peer))
        return NULL;
    return &lane->vitals;
}

/* Each log begins with the founders as its members, also on a node that has dropped the group. */
static bool is_member(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    return history->last_index > 1 && gf_members_has(&history->members, replica->set->options.id);
}

struct gf_vitals_tally gf_vitals_count(const struct gf_replicas *replicas,
                                       bool (*matches)(const struct gf_vitals *peer,
                                                       const struct gf_vitals *own),
                                       const struct gf_vitals *own)
{
    struct gf_vitals_tally tally = {0};

    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        const struct gf_replica *replica = &replicas->groups[i];
        const struct gf_members *members = &replica->history.members;
        uint32_t count = 0;

        if (!is_member(replica))
            continue;
        for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
            const struct gf_vitals *peer = voter_vitals(replica, seat);

            tally.has_peer |= peer != NULL;
            if (!peer || !matches(peer, own))
                continue;
            count++;
            tally.data_size = peer->data_size > tally.data_size ? peer->data_size : tally.data_size;
        }
        tally.groups_count++;
        tally.learning_count += !gf_members_votes(members, replicas->options.id);
        tally.won_count += count > members->voters_count / 2u;
        tally.has_match |= count > 0;
    }
    return tally;
}
