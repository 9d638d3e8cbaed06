/* Getting keys in the ways that cannot deadlock: without waiting, or in order. See hold.h. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/scripts/hold_leg.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KEYS_FIRST 64u
#define WIDE_AFTER 2u        /* round trips for single keys; one costs more than a wide loan */
#define BACK_OFF_NS 1000000u /* the stuck script looks twice in this time */

struct gf_hold_key gf_hold_key_of(const struct gf_worker *worker, struct gf_bytes key)
{
    return (struct gf_hold_key){
        .hash = gf_keyspace_hash(worker->server->hash_seed, key),
        .partition = (uint16_t)gf_router_partition(&worker->server->router, key),
    };
}

static void leg_resize(struct gf_hold_leg *leg, uint32_t capacity)
{
    leg->keys_capacity = capacity;
    leg->hashes = gf_realloc_reserved(GF_MEMORY_OTHER, leg->hashes, capacity * sizeof(uint64_t));
    leg->key_partitions =
        gf_realloc_reserved(GF_MEMORY_OTHER, leg->key_partitions, capacity * sizeof(uint16_t));
    GF_ASSERT(leg->hashes != NULL);
    GF_ASSERT(leg->key_partitions != NULL);
}

/* Returns whether any key is new. Those in open partitions are had at once. */
static bool keys_add(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    const uint16_t *owners = hold->worker->server->router.owners;
    bool any = false;

    for (uint32_t i = 0; i < count; i++) {
        struct gf_hold_leg *leg = &hold->legs[owners[keys[i].partition]];

        if (gf_touched_find(&hold->touched, keys[i].hash))
            continue;
        if (leg->keys_count == leg->keys_capacity)
            leg_resize(leg, leg->keys_capacity > 0 ? 2 * leg->keys_capacity : KEYS_FIRST);
        leg->keys_had +=
            leg->keys_had == leg->keys_count && hold->partitions[keys[i].partition].open;
        leg->hashes[leg->keys_count] = keys[i].hash;
        leg->key_partitions[leg->keys_count++] = keys[i].partition;
        any = true;
    }
    return any;
}

/* Keys that the legs have got become known to the hold; the others are not wanted any more. */
static void keys_settle(struct gf_hold *hold)
{
    uint64_t now_ms = gf_core_now_ms(hold->worker->core);

    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        struct gf_hold_leg *leg = &hold->legs[i];

        for (; leg->keys_known < leg->keys_had; leg->keys_known++) {
            gf_touched_add(&hold->touched, leg->hashes[leg->keys_known], now_ms);
            hold->last_key_ms = now_ms;
        }
        leg->keys_count = leg->keys_had;
    }
}

void gf_hold_forget_keys(struct gf_hold *hold)
{
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        struct gf_hold_leg *leg = &hold->legs[i];

        GF_ASSERT(leg->partitions_count == 0);
        leg->keys_count = 0;
        leg->keys_known = 0;
        if (leg->keys_capacity > KEYS_FIRST)
            leg_resize(leg, KEYS_FIRST);
    }
    gf_touched_clear(&hold->touched);
    hold->all_since_ms = 0;
    hold->round_trips = 0;
    hold->borrows = false;
    hold->wide = false;
}

/* All cores are asked at once. */
static bool legs_try(struct gf_hold *hold, bool everywhere)
{
    struct gf_core *core = hold->worker->core;
    bool travels = false;

    if (!gf_hold_leg_try(hold->worker, &hold->legs[core->id]))
        return false;
    for (uint32_t i = 0; i < core->count; i++) {
        struct gf_hold_leg *leg = &hold->legs[i];

        if (i != core->id && (everywhere || leg->keys_had < leg->keys_count)) {
            leg->next = GF_LEG_TRY;
            travels = true;
        }
    }
    if (travels) {
        hold->wide |= hold->round_trips++ >= WIDE_AFTER;
        gf_hold_await(hold, gf_hold_send);
    }
    for (uint32_t i = 0; i < core->count && travels; i++) {
        if (hold->legs[i].keys_had < hold->legs[i].keys_count)
            return false;
    }
    keys_settle(hold);
    return true;
}

bool gf_hold_ask(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    return hold->all_since_ms != 0 || !keys_add(hold, keys, count) || legs_try(hold, false);
}

bool gf_hold_try(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    if (gf_hold_ask(hold, keys, count))
        return true;
    keys_settle(hold);
    return false;
}

void gf_hold_resume(struct gf_hold *hold)
{
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        if (hold->legs[i].partitions_count > 0 && !hold->legs[i].taken)
            (void)gf_hold_step(&hold->legs[i], GF_LEG_TAKE); /* never refused */
    }
    keys_settle(hold);
}

void gf_hold_yield(struct gf_hold *hold, uint64_t delay_ns)
{
    if (hold->has_token)
        atomic_store(&hold->worker->server->holds.token_busy, hold->busy);
    gf_hold_step_all(hold, GF_LEG_PAUSE);
    gf_hold_sleep(hold, delay_ns);
    gf_hold_resume(hold);
}

static enum gf_hold_verdict legs_lock(struct gf_hold *hold)
{
    enum gf_hold_verdict verdict = GF_HOLD_GO;
    bool holds = false;

    for (uint32_t i = 0; i < hold->worker->core->count && verdict == GF_HOLD_GO; i++) {
        if (hold->legs[i].keys_count == 0)
            continue;
        hold->legs[i].holds_elsewhere = holds;
        verdict = gf_hold_step(&hold->legs[i], GF_LEG_LOCK);
        holds = true;
    }
    if (verdict != GF_HOLD_GO)
        gf_hold_step_all(hold, GF_LEG_RELEASE);
    return verdict;
}

enum gf_hold_verdict gf_hold_lock(struct gf_hold *hold, const struct gf_hold_key *keys,
                                  uint32_t count, bool everywhere)
{
    enum gf_hold_verdict verdict;

    GF_ASSERT(hold->touched.count == 0);
    (void)keys_add(hold, keys, count);
    if (legs_try(hold, everywhere))
        return GF_HOLD_GO;
    gf_hold_step_all(hold, GF_LEG_RELEASE);
    while ((verdict = legs_lock(hold)) == GF_HOLD_RESTART)
        gf_hold_sleep(hold, BACK_OFF_NS);
    gf_hold_resume(hold);
    return verdict;
}
