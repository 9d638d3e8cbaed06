/* Counts commits and confirmations until a batch is settled. See serve.h. */
#include "raft/serve.h"

#include "raft/play.h"
#include "raft/poll.h"
#include "raft/seating.h"

#define COPY_SIZE_MAX (2u << 20) /* the journal reuses the memory of smaller entries */

static void settle_done(struct gf_op *op, int result)
{
    struct gf_replicas *set = gf_container(op, struct gf_replicas, settle);

    (void)result; /* always GF_OK */
    set->owner->committed(set->owner);
}

void gf_serve_take(struct gf_replica *replica)
{
    GF_ASSERT(replica->set->serves && !replica->serves);
    gf_quiet_wake(replica);
    replica->serves = true;
    replica->is_loading = false;
    gf_list_push_back(&replica->set->served, &replica->served_link);
}

void gf_serve_release(struct gf_replica *replica)
{
    gf_quiet_wake(replica);
    replica->serves = false;
    gf_list_remove(&replica->served_link);
    gf_play_offer(replica);
}

void gf_serve_begin(struct gf_replicas *set)
{
    set->serves = true;
    set->served_tenure = set->tenure;
    set->settle.done = settle_done;
    if (set->options.is_spread)
        return;
    gf_play_stop(set);
    for (uint32_t i = 0; i < set->groups_count; i++)
        gf_serve_take(&set->groups[i]);
}

static void entry_lose(struct gf_replica *replica, struct gf_bytes entry)
{
    replica->is_ahead = replica->is_ahead || replica->set->options.changes_data(entry);
}

/* An entry that was committed after another group had stopped leading may have left memory. */
void gf_serve_give_up(struct gf_replica *replica)
{
    const struct gf_kept *entry = gf_history_find(&replica->history, replica->awaited);

    if (entry)
        entry_lose(replica, gf_kept_payload(entry));
    else
        replica->is_ahead |= replica->awaited != 0;
    replica->awaited = 0;
}

void gf_serve_cancel(struct gf_replicas *set)
{
    for (uint32_t i = 0; i < set->groups_count; i++)
        gf_serve_give_up(&set->groups[i]);
    set->served_tenure = UINT64_MAX;
    set->awaited_count = 0;
    set->confirmed = 0;
    set->is_polling = false;
    gf_core_defer_cancel(set->core, &set->settle);
}

void gf_serve_end(struct gf_replicas *set)
{
    GF_ASSERT(set->awaited_count == 0);
    set->serves = false;
    for (uint32_t i = 0; i < set->groups_count; i++) {
        if (!set->groups[i].serves)
            continue;
        gf_serve_release(&set->groups[i]);
        if (set->groups[i].is_ahead)
            gf_play_wipe(&set->groups[i]);
    }
}

/* ---- entries --------------------------------------------------------------------------------- */

void gf_serve_add(struct gf_replica *replica, uint8_t flags, struct gf_buf *payload,
                  uint64_t position)
{
    struct gf_bytes bytes = {.data = payload->data, .size = payload->size};
    uint8_t kind = GF_ENTRY_COMMAND | flags;
    struct gf_kept *entry;

    GF_ASSERT(replica->serves);
    if (!gf_serve_is_in_office(replica->set)) {
        entry_lose(replica, bytes);
        return;
    }
    entry = bytes.size > COPY_SIZE_MAX ? gf_kept_take(kind, replica->history.term, payload)
                                       : gf_kept_copy(kind, replica->history.term, bytes);
    entry->position = position;
    gf_replica_submit(replica, entry);
    replica->awaited = replica->history.last_index;
    replica->set->awaited_count++;
}

void gf_serve_committed(struct gf_replica *replica)
{
    struct gf_replicas *set = replica->set;

    if (!gf_serve_is_in_office(set))
        return;
    replica->played = replica->history.commit_index; /* they ran before they were appended */
    if (replica->awaited == 0 || replica->history.commit_index < replica->awaited)
        return;
    replica->awaited = 0;
    if (--set->awaited_count == 0)
        gf_replicas_defer(set, &set->settle);
}

/* A log that ends at `index` has all that was appended up to this position of the journal. */
static bool reaches(const struct gf_group_history *history, uint64_t index, uint64_t position)
{
    const struct gf_kept *lacked = gf_history_find(history, index + 1);

    return index == history->last_index || (lacked && lacked->position > position);
}

uint32_t gf_replicas_copies(const struct gf_replicas *replicas, uint64_t position)
{
    uint32_t seats = gf_serve_is_in_office(replicas) ? (1u << GF_SEATS_MAX) - 1 : 0;

    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        const struct gf_replica *replica = &replicas->groups[i];

        for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
            const struct gf_follower *follower = &replica->followers[seat];

            if (!follower->lane || !reaches(&replica->history, follower->match, position))
                seats &= ~(1u << seat);
        }
    }
    return position <= replicas->position ? seats : 0;
}

struct gf_group_disks gf_group_disks(const struct gf_replicas *replicas, uint16_t group,
                                     uint64_t position)
{
    const struct gf_replica *replica = gf_replica_find(replicas, group);
    const struct gf_group_history *history = &replica->history;
    struct gf_group_disks disks = {0};

    if (!replica->leads || position > replicas->position)
        return disks;
    disks.is_stored = reaches(history, history->persisted_index, position);
    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        const struct gf_follower *follower = &replica->followers[seat];

        disks.followers_count += follower->lane &&
                                 gf_members_votes(&history->members, follower->id) &&
                                 reaches(history, follower->match, position);
    }
    return disks;
}

bool gf_replicas_has_stored(const struct gf_replicas *replicas, uint64_t position)
{
    for (uint32_t i = 0; i < replicas->groups_count; i++) {
        const struct gf_group_history *history = &replicas->groups[i].history;

        if (!reaches(history, history->persisted_index, position))
            return false;
    }
    return gf_serve_is_in_office(replicas) && position <= replicas->position;
}

/* ---- questions ------------------------------------------------------------------------------- */

static void question_send(struct gf_replicas *set)
{
    struct gf_replica *replica = &set->groups[0];
    const struct gf_rpc question = {
        .type = GF_RPC_QUESTION, .term = replica->history.term, .index = set->position};

    for (uint32_t seat = 0; seat < GF_GROUP_SEATS; seat++) {
        if (!(set->confirmed & (1u << seat)))
            gf_replica_send(replica, seat, question);
    }
}

void gf_serve_confirmed(struct gf_replica *replica, uint64_t peer, uint64_t question)
{
    struct gf_replicas *set = replica->set;
    const struct gf_members *members = &replica->history.members;

    if (!gf_serve_is_in_office(set) || set->confirmed == 0 || question != set->position ||
        replica != &set->groups[0] || !gf_members_votes(members, peer))
        return;
    set->confirmed |= 1u << (peer == set->options.id ? set->seat : gf_seating_find(replica, peer));
    if ((uint32_t)__builtin_popcount(set->confirmed) <= members->voters_count / 2)
        return;
    set->confirmed = 0;
    gf_replicas_defer(set, &set->settle);
}

void gf_serve_polled(struct gf_replicas *set)
{
    if (!set->is_polling || !gf_serve_is_in_office(set) || !gf_poll_is_won(set))
        return;
    set->is_polling = false;
    if (--set->awaited_count == 0)
        gf_replicas_defer(set, &set->settle);
}

void gf_serve_send(struct gf_replicas *set, uint64_t position, bool is_asked)
{
    if (!gf_serve_is_in_office(set))
        return;
    set->position = position;
    if (set->options.is_spread && is_asked) {
        set->is_polling = true;
        set->awaited_count++;
    } else if (set->awaited_count == 0) {
        set->confirmed = 1u << set->seat;
    } else {
        return;
    }
    gf_serve_tick(set);
}

/* A question is repeated, because it may have been lost with its lane. */
void gf_serve_tick(struct gf_replicas *set)
{
    gf_serve_polled(set);
    if (gf_serve_is_in_office(set) && set->is_polling)
        gf_poll_send(set);
    gf_serve_confirmed(&set->groups[0], set->options.id, set->position);
    if (gf_serve_is_in_office(set) && set->confirmed != 0)
        question_send(set);
}
