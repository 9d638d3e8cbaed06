/* Counts the users of keys, by their hashes. See hot_keys.h. */
#include "shards/execution/requests/hot_keys.h"

#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/plan.h"
#include "shards/worker.h"

static uint32_t keys_count_of(const struct gf_plan *plan)
{
    return plan->keys_count < GF_HOT_KEYS_MAX ? plan->keys_count : GF_HOT_KEYS_MAX;
}

static struct gf_hot_slot *slot_of(struct gf_worker *worker, uint64_t hash)
{
    return &worker->hot_keys.slots[hash % GF_HOT_SLOTS];
}

static bool is_split_read(const struct gf_plan *plan)
{
    return plan->command->merge != GF_MERGE_NONE && (plan->command->flags & GF_READ);
}

/* A caching client stays out: it must get its answer before a later job's invalidation. A read
 * that need not wait for the disk stays out, too. */
bool gf_hot_keys_meet(const struct gf_conn *conn, struct gf_plan *plan)
{
    const uint64_t *hashes = gf_plan_hashes(plan);

    if (conn->tracking || conn->session.no_touch || conn->session.imports ||
        (plan->command->flags & GF_BLOCKING) || (conn->session.hasty && is_split_read(plan)))
        return false;
    for (uint32_t i = 0; i < keys_count_of(plan); i++) {
        const struct gf_hot_slot *slot = slot_of(conn->worker, hashes[i]);

        if (slot->hash == hashes[i] && slot->users_count > 0)
            return true;
    }
    return false;
}

/* Split reads are in nobody's way: they keep no lock while a disk works. */
void gf_hot_keys_enter(struct gf_worker *worker, struct gf_hot_note *ret_note, struct gf_plan *plan)
{
    const uint64_t *hashes = gf_plan_hashes(plan);

    ret_note->count = is_split_read(plan) ? 0 : keys_count_of(plan);
    for (uint32_t i = 0; i < ret_note->count; i++) {
        struct gf_hot_slot *slot = slot_of(worker, hashes[i]);

        slot->users_count = slot->hash == hashes[i] ? slot->users_count + 1 : 1;
        slot->hash = ret_note->hashes[i] = hashes[i];
    }
    worker->multis_live++;
}

void gf_hot_keys_leave(struct gf_worker *worker, const struct gf_hot_note *note)
{
    for (uint32_t i = 0; i < note->count; i++) {
        struct gf_hot_slot *slot = slot_of(worker, note->hashes[i]);

        slot->users_count -= slot->hash == note->hashes[i] && slot->users_count > 0;
    }
    worker->multis_live--;
}
