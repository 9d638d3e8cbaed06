/* Cuts a lane's bytes into messages, and keeps its account of credit. See lane.h. */
#include "raft/lane.h"

#include <string.h>

#include "core/alloc.h"
#include "raft/election.h"
#include "raft/feed.h"
#include "raft/lane_state.h"
#include "raft/replica.h"
#include "raft/scan.h"
#include "raft/seating.h"
#include "raft/serve.h"
#include "raft/wal.h"

#define WINDOW_PART 16u /* of the tail may be in flight on a lane: 4 MiB without maxmemory */
#define WINDOW_MIN 16384u
#define PIECE_SIZE (1u << 20) /* of a large entry */

size_t gf_lane_window(const struct gf_replicas *set)
{
    return WINDOW_MIN + set->course.tail_size / WINDOW_PART;
}

static uint64_t cost_of(const struct gf_rpc *message)
{
    return message->type == GF_RPC_ENTRY ? GF_RPC_HEADER_MAX + message->size : 0;
}

/* ---- sending --------------------------------------------------------------------------------- */

static struct gf_chain *owner_out(const struct gf_lane *lane)
{
    if (gf_chain_empty(&lane->owner->out))
        lane->owner->wake(lane->owner);
    return &lane->owner->out;
}

/* Returns where its payload belongs. */
static struct gf_chain *header_send(struct gf_lane *lane, const struct gf_rpc *message)
{
    struct gf_chain *out = lane->large ? &lane->behind : owner_out(lane);

    gf_chain_commit(out, gf_rpc_format(message, gf_chain_reserve(out, GF_RPC_HEADER_MAX)));
    lane->sent += cost_of(message);
    return out;
}

void gf_lane_send(struct gf_lane *lane, const struct gf_rpc *message, const char *payload)
{
    struct gf_chain *out = header_send(lane, message);

    if (message->size > 0)
        gf_chain_append(out, (struct gf_bytes){.data = payload, .size = message->size});
}

/* An entry is large if it fills the window. So no other entry has to be copied behind it. */
void gf_lane_send_kept(struct gf_lane *lane, const struct gf_rpc *message, struct gf_kept *entry)
{
    if (entry->size <= PIECE_SIZE || entry->size < gf_lane_window(lane->set) || lane->large) {
        gf_lane_send(lane, message, entry->data);
        return;
    }
    (void)header_send(lane, message);
    entry->references++;
    lane->large = entry;
    lane->large_sent = 0;
    gf_lane_refill(lane);
}

void gf_lane_refill(struct gf_lane *lane)
{
    size_t left = lane->large ? lane->large->size - lane->large_sent : 0;
    size_t size = left < PIECE_SIZE ? left : PIECE_SIZE;

    if (left == 0)
        return;
    gf_chain_append(owner_out(lane),
                    (struct gf_bytes){.data = lane->large->data + lane->large_sent, .size = size});
    lane->large_sent += size;
    lane->starved_ticks = 0; /* the peer reads, though it gives credit only at the end */
    if (size < left)
        return;
    gf_chain_splice(&lane->owner->out, &lane->behind);
    gf_kept_release(lane->large);
    lane->large = NULL;
}

bool gf_lane_has_room(struct gf_lane *lane)
{
    uint64_t size = lane->sent - lane->credit;
    bool has_room = size < gf_lane_window(lane->set) && size < gf_vitals_window(lane);

    lane->is_starved |= !has_room;
    return has_room;
}

static void credit_send(struct gf_lane *lane)
{
    gf_lane_send(lane, &(struct gf_rpc){.type = GF_RPC_CREDIT, .index = lane->credited}, NULL);
}

void gf_lane_give_credit(struct gf_lane *lane)
{
    struct gf_replicas *set = lane->set;
    int64_t allowance = gf_flow_allowance(&set->flow);
    int64_t size = (int64_t)(lane->received - lane->credited);

    if (size > allowance)
        size = allowance;
    if (size <= 0 || gf_wal_waiting(set->wal) > gf_lane_window(set))
        return;
    gf_flow_add(&set->flow, (uint64_t)size);
    lane->credited += (uint64_t)size;
    credit_send(lane);
}

/* Heartbeats may be queued behind a large entry. So its bytes count as heartbeats of all groups. */
static void lane_vouch(struct gf_lane *lane)
{
    lane->beat_tick = lane->set->tick;
    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(lane->set, replica));) {
        uint32_t seat = replica->leader;

        if (seat == GF_NO_SEAT || replica->followers[seat].lane != lane ||
            replica->silence <= GF_HEARTBEAT_TICKS)
            continue;
        gf_election_set_leader(replica, seat);
        gf_replica_send(replica, seat,
                        (struct gf_rpc){.type = GF_RPC_ACK, .term = replica->history.term});
    }
}

void gf_lane_excuse(struct gf_lane *lane)
{
    for (struct gf_replica *replica = NULL; (replica = gf_awake_next(lane->set, replica));) {
        uint32_t seat = gf_seating_of(replica, lane);

        if (replica->leads && seat != GF_NO_SEAT)
            gf_election_answered(replica, seat);
    }
    lane_vouch(lane);
}

void gf_lane_tick(struct gf_lane *lane)
{
    if (lane->has_data)
        lane_vouch(lane);
    lane->has_data = false;
    gf_flow_tick(&lane->flow, gf_feed_is_behind(lane), gf_lane_window(lane->set));
    if (lane->vitals.flags & GF_VITALS_SIDELINED)
        gf_flow_release(&lane->flow);
    gf_lane_give_credit(lane);
    /* The heartbeat of quiet groups, and the only sign of life between two followers. */
    if (lane->set->tick % (lane->quiet_count > 0 ? GF_HEARTBEAT_TICKS : 2 * GF_HEARTBEAT_TICKS) ==
        0)
        credit_send(lane);
    /* A scan keeps files. It must not wait for a peer while the disk fills. */
    lane->starved_ticks += lane->is_starved;
    if (gf_lane_is_stuck(lane)) {
        gf_scan_close(lane->scan);
        lane->scan = NULL;
    }
}

/* ---- receiving ------------------------------------------------------------------------------- */

static const char *credit_receive(struct gf_lane *lane, uint64_t credit)
{
    if (credit < lane->credit || credit > lane->sent)
        return "it gives credit for bytes that were not sent";
    if (credit > lane->credit && lane->is_starved) {
        lane->is_starved = false;
        lane->starved_ticks = 0;
        gf_replicas_defer(lane->set, &lane->catch_up);
    }
    gf_flow_take(&lane->flow, credit - lane->credit, gf_lane_window(lane->set));
    lane->credit = credit;
    lane->beat_tick = lane->set->tick;
    return NULL;
}

static const char *poll_receive(struct gf_lane *lane, const struct gf_rpc *message)
{
    if (!lane->set->options.is_spread ||
        (message->type == GF_RPC_POLLED && message->index > lane->poll_sent))
        return "it polls, or answers a poll, out of turn";
    if (lane->set->is_stale)
        return NULL;
    if (message->type == GF_RPC_POLL) {
        gf_lane_send(lane, &(struct gf_rpc){.type = GF_RPC_POLLED, .index = message->index}, NULL);
    } else {
        lane->poll_answered = message->index;
        gf_serve_polled(lane->set);
    }
    return NULL;
}

static const char *message_deliver(struct gf_lane *lane)
{
    const struct gf_rpc *message = &lane->message;
    struct gf_replica *replica = gf_replica_find(lane->set, message->group);

    if (message->type == GF_RPC_CREDIT)
        return credit_receive(lane, message->index);
    if (message->type == GF_RPC_POLL || message->type == GF_RPC_POLLED)
        return poll_receive(lane, message);
    if (message->type == GF_RPC_VITALS) {
        gf_vitals_receive(lane, message);
        return NULL;
    }
    if (message->type == GF_RPC_NEED && lane->set->options.is_spread) {
        gf_need_receive(lane, (struct gf_need){.amount = message->index, .flags = message->kind});
        return NULL;
    }
    if (message->type == GF_RPC_NEED || !replica || !lane->carries[message->group])
        return "it speaks of a partition that does not belong on this connection";
    lane->received += cost_of(message);
    return lane->set->is_stale ? NULL : gf_replica_receive(replica, lane, message, lane->payload);
}

/* Moves bytes from the front of `rest` to `data`. Returns whether that has all `size` now. */
static bool bytes_collect(struct gf_bytes *rest, char *data, size_t *had, size_t size)
{
    size_t count = size - *had < rest->size ? size - *had : rest->size;

    memcpy(data + *had, rest->data, count);
    rest->data += count;
    rest->size -= count;
    *had += count;
    if (*had < size)
        return false;
    *had = 0;
    return true;
}

static const char *payload_receive(struct gf_lane *lane, struct gf_bytes *rest)
{
    const char *wrong;

    lane->has_data = true;
    if (!bytes_collect(rest, lane->payload->data, &lane->payload_size, lane->payload->size))
        return NULL;
    wrong = message_deliver(lane);
    gf_kept_release(lane->payload);
    lane->payload = NULL;
    return wrong;
}

static const char *header_receive(struct gf_lane *lane, struct gf_bytes *rest)
{
    struct gf_rpc *message = &lane->message;
    size_t size = gf_rpc_header_size((uint8_t)(lane->header_size ? lane->header : rest->data)[0]);

    if (size == 0)
        return "it has sent a message of an unknown type";
    if (!bytes_collect(rest, lane->header, &lane->header_size, size))
        return NULL;
    if (!gf_rpc_parse(lane->header, message))
        return "it has sent a message that cannot be";
    if (message->type != GF_RPC_ENTRY && message->type != GF_RPC_RESET)
        return message_deliver(lane);
    if (message->size <= lane->set->options.entry_size_max)
        lane->payload = gf_kept_create(message->kind, message->entry_term, message->size);
    return lane->payload ? payload_receive(lane, rest) : "its entry does not fit into memory";
}

const char *gf_lane_receive(struct gf_lane *lane, struct gf_bytes bytes)
{
    const char *wrong = NULL;

    lane->has_data |= bytes.size == 0;
    lane->heard_tick = lane->set->tick;
    while (bytes.size > 0 && !wrong)
        wrong = lane->payload ? payload_receive(lane, &bytes) : header_receive(lane, &bytes);
    if (!wrong && lane->received - lane->credited > gf_lane_window(lane->set) / 4)
        gf_lane_give_credit(lane);
    return wrong;
}

/* ---- open and close -------------------------------------------------------------------------- */

struct gf_lane *gf_lane_open(struct gf_replicas *replicas, struct gf_lane_owner *owner,
                             uint64_t peer, const uint16_t *groups, uint32_t groups_count)
{
    struct gf_lane *lane = gf_alloc(GF_MEMORY_LOG, sizeof(*lane));

    *lane = (struct gf_lane){.set = replicas,
                             .owner = owner,
                             .peer = peer,
                             .carries =
                                 gf_alloc_zero(GF_MEMORY_LOG, replicas->by_id_count * sizeof(bool)),
                             .catch_up.done = gf_feed_catch_up};
    GF_ASSERT(replicas->runs && peer != replicas->options.id);
    GF_ASSERT(gf_replicas_have_wishes(&replicas->options) || gf_seat_of(peer) != GF_NO_SEAT);
    gf_list_push_back(&replicas->lanes, &lane->link);
    for (uint32_t i = 0; i < groups_count; i++) {
        lane->carries[groups[i]] = true;
        gf_seating_connect(gf_replica_find(replicas, groups[i]), lane);
    }
    return lane;
}

void gf_lane_close(struct gf_lane *lane)
{
    for (uint32_t i = 0; i < lane->set->groups_count; i++) {
        struct gf_replica *replica = &lane->set->groups[i];
        uint32_t seat = gf_seating_of(replica, lane);

        if (seat == GF_NO_SEAT)
            continue;
        gf_quiet_wake_by(replica, lane);
        replica->followers[seat].lane = NULL;
        if (replica->leader == seat)
            gf_election_suspect(replica);
    }
    gf_scan_close(lane->scan);
    gf_core_defer_cancel(lane->set->core, &lane->catch_up);
    gf_kept_release(lane->payload);
    gf_kept_release(lane->large);
    gf_chain_clear(&lane->behind);
    gf_list_remove(&lane->link);
    gf_free(GF_MEMORY_LOG, lane->carries);
    gf_free(GF_MEMORY_LOG, lane);
}
