/* Getting keys in the ways that cannot deadlock, and giving them back. See hold.h. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/server.h"
#include "shards/storage/cold/offer.h"
#include "shards/worker.h"

#define KEYS_FIRST 64u
#define WIDE_AFTER 2u        /* round trips for single keys; one costs more than a wide loan */
#define BACK_OFF_NS 1000000u /* the stuck script looks twice in this time */
#define PATIENCE_NS 1000000u /* of a closed hold, for intents to be withdrawn ... */
#define PATIENCE_TURNS 32u   /* ... or so many turns */

struct gf_hold_key gf_hold_key_of(const struct gf_worker *worker, struct gf_bytes key)
{
    return (struct gf_hold_key){
        .hash = gf_keyspace_hash(worker->server->hash_seed, key),
        .partition = (uint16_t)gf_router_partition(&worker->server->router, key),
    };
}

static void participant_resize(struct gf_participant *p, uint32_t capacity)
{
    p->keys_capacity = capacity;
    p->hashes = gf_realloc_reserved(GF_MEMORY_OTHER, p->hashes, capacity * sizeof(uint64_t));
    p->key_partitions =
        gf_realloc_reserved(GF_MEMORY_OTHER, p->key_partitions, capacity * sizeof(uint16_t));
    GF_ASSERT(p->hashes != NULL);
    GF_ASSERT(p->key_partitions != NULL);
}

/* One that is had at once goes before the wanted ones. If it were wanted too, as a command may name
 * a key twice, the hold would wait for its own lock. */
static void key_add(struct gf_participant *p, struct gf_hold_key key, bool is_had)
{
    uint32_t at = is_had ? p->keys_had++ : p->keys_count;

    if (p->keys_count == p->keys_capacity)
        participant_resize(p, p->keys_capacity > 0 ? 2 * p->keys_capacity : KEYS_FIRST);
    if (at < p->keys_count) {
        p->hashes[p->keys_count] = p->hashes[at];
        p->key_partitions[p->keys_count] = p->key_partitions[at];
    }
    p->hashes[at] = key.hash;
    p->key_partitions[at] = key.partition;
    p->keys_count++;
}

/* Returns whether any key is new. One in an open partition is had at once, unless a set has been
 * numbered since its core has looked. */
static bool keys_add(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    const uint16_t *owners = hold->worker->server->router.owners;
    bool any = false;

    for (uint32_t i = 0; i < count; i++) {
        struct gf_participant *p = &hold->txn.participants[owners[keys[i].partition]];

        if (gf_touched_find(&hold->touched, keys[i].hash))
            continue;
        if (!hold->txn.terms.is_closed)
            gf_txn_announce(&hold->txn, keys[i].hash);
        key_add(p, keys[i],
                hold->uses[keys[i].partition].is_open &&
                    gf_multicast_is_latest(hold->worker->core, p->open_position));
        any = true;
    }
    return any;
}

/* Keys that it has got become known to the hold; the others are not wanted any more. */
static void keys_settle(struct gf_hold *hold)
{
    uint64_t now_ms = gf_hold_now_us(hold) / 1000;

    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        struct gf_participant *p = &hold->txn.participants[i];

        for (; p->keys_known < p->keys_had; p->keys_known++) {
            gf_touched_add(&hold->touched, p->hashes[p->keys_known], now_ms);
            hold->last_key_ms = now_ms;
        }
        p->keys_count = p->keys_had;
    }
}

static void keys_forget(struct gf_hold *hold)
{
    if (hold->txn.terms.is_whole)
        gf_hold_forget_whole(hold);
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        struct gf_participant *p = &hold->txn.participants[i];

        GF_ASSERT(p->partitions_count == 0);
        p->keys_count = 0;
        p->keys_known = 0;
        if (p->keys_capacity > KEYS_FIRST)
            participant_resize(p, KEYS_FIRST);
    }
    gf_touched_clear(&hold->touched);
    if (hold->all_since_ms != 0)
        atomic_fetch_sub(&hold->worker->server->holds.all_wanted, 1);
    hold->all_since_ms = 0;
    hold->round_trips = 0;
    hold->txn.placed_us = 0;
    hold->txn.terms.moment = (struct gf_moment){0};
    (void)gf_moment_keep(hold->worker, hold->txn.terms.moment);
    hold->txn.terms.is_placed = false;
    hold->wide = false;
    hold->txn.terms.reads = false;
    hold->stuck_ns_max = 0;
}

static bool keys_try(struct gf_hold *hold)
{
    GF_ASSERT(!hold->txn.terms.is_closed);
    if (!gf_txn_try_here(&hold->txn) && gf_multicast_has_caught_up(hold->worker->core))
        return false;
    if (gf_txn_wants(&hold->txn)) {
        hold->wide |= hold->round_trips++ >= WIDE_AFTER;
        (void)gf_hold_call(hold, gf_txn_try);
        if (gf_txn_wants(&hold->txn))
            return false;
    }
    keys_settle(hold);
    return true;
}

bool gf_hold_ask(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    return hold->all_since_ms != 0 || !keys_add(hold, keys, count) || keys_try(hold);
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
    (void)gf_hold_call(hold, gf_txn_resume);
    keys_settle(hold);
}

/* A try also fails at a partition that is on loan for a moment. PICK waits for that. */
void gf_hold_try_each(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    if (gf_hold_ask(hold, keys, count))
        return;
    (void)gf_hold_call(hold, gf_txn_pause);
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        if (gf_participant_wants(&hold->txn.participants[i]))
            hold->txn.participants[i].next = GF_STEP_PICK;
    }
    (void)gf_hold_call(hold, gf_txn_round);
    gf_hold_resume(hold);
}

void gf_hold_yield(struct gf_hold *hold, uint64_t delay_ns)
{
    if (hold->has_token)
        atomic_store(&hold->worker->server->holds.token_busy, hold->txn.terms.busy);
    (void)gf_hold_call(hold, gf_txn_pause);
    gf_slice_sleep(&hold->slice, delay_ns);
    gf_hold_resume(hold);
}

void gf_hold_wait(struct gf_hold *hold)
{
    gf_hold_yield(hold, GF_SLICE_UNTIL_WOKEN);
}

struct offer {
    struct gf_cold_offer offer;
    const struct gf_touched *keys; /* they do not change while the fiber waits */
};

static bool offer_has_key(const struct gf_cold_offer *offer, uint64_t hash)
{
    return gf_touched_find(gf_container(offer, struct offer, offer)->keys, hash) != NULL;
}

void gf_hold_offer(struct gf_hold *hold)
{
    struct offer *offers = gf_alloc(GF_MEMORY_OTHER, hold->txn.count * sizeof(*offers));

    for (uint32_t i = 0; i < hold->txn.count; i++) {
        offers[i] = (struct offer){.offer.has_key = offer_has_key, .keys = &hold->touched};
        hold->txn.participants[i].offer = &offers[i].offer;
    }
    (void)gf_hold_call(hold, gf_txn_pause);
    (void)gf_hold_call(hold, gf_txn_offer);
    gf_hold_resume(hold);
    gf_free(GF_MEMORY_OTHER, offers);
}

void gf_hold_pause(struct gf_pace *pace)
{
    struct gf_slice *running = gf_worker_of(gf_core_here())->slicing.running;
    struct gf_hold *hold = gf_container(running, struct gf_hold, slice);

    if (gf_slice_is_over(&hold->slice))
        gf_hold_yield(hold, 0);
    gf_slice_wind(hold->worker, pace);
}

struct gf_pace *gf_hold_pace_init(struct gf_pace *pace, struct gf_hold *hold)
{
    *pace = (struct gf_pace){.pause = gf_hold_pause};
    gf_slice_wind(hold->worker, pace);
    return pace;
}

/* A closed hold that meets an intent cannot be placed. If it announced its own keys at once, the
 * commands on those would do the same, and so on for as long as the load lasts. */
static void intents_outwait(struct gf_hold *hold, uint32_t *turns_left)
{
    struct gf_worker *worker = hold->worker;
    uint64_t end_ns = worker->core->now_ns + PATIENCE_NS;

    while (*turns_left > 0 && gf_txn_meets_intents(&hold->txn)) {
        *turns_left =
            worker->core->now_ns < end_ns && !gf_slices_anywhere(worker) ? *turns_left - 1 : 0;
        gf_slice_sleep(&hold->slice, 0);
    }
    if (*turns_left == 0 || atomic_load(&worker->server->intents.starving_count) > 0)
        gf_txn_announce_keys(&hold->txn);
}

static bool wants_only_here(const struct gf_hold *hold)
{
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        const struct gf_participant *p = &hold->txn.participants[i];

        if (gf_participant_is_remote(p) && (hold->wide || gf_participant_wants(p)))
            return false;
    }
    return !hold->txn.terms.is_whole;
}

enum gf_txn_verdict gf_hold_lock(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count)
{
    struct gf_txn *txn = &hold->txn;
    enum gf_txn_verdict verdict;
    uint32_t turns_left = PATIENCE_TURNS;

    GF_ASSERT(hold->touched.count == 0);
    (void)keys_add(hold, keys, count);
    if (!txn->terms.is_closed && count == 0)
        gf_txn_announce(txn, 0); /* it may borrow partitions, and their cores must know its kind */
    txn->terms.is_placed = txn->terms.is_closed;
    for (;; turns_left /= 2) {
        if (txn->terms.is_placed)
            intents_outwait(hold, &turns_left);
        verdict = GF_TXN_GO;
        if (wants_only_here(hold) && gf_txn_try_here(txn))
            break;
        hold->round_trips = 1;
        verdict = gf_hold_call(hold, gf_txn_lock);
        if (verdict != GF_TXN_RESTART)
            break;
        gf_slice_sleep(&hold->slice, txn->terms.is_placed ? 0 : BACK_OFF_NS);
    }
    if (txn->terms.is_closed && txn->placed_us == 0)
        txn->placed_us = hold->worker->core->wall_us;
    if (txn->terms.is_closed && txn->terms.moment.step == 0)
        txn->terms.moment = gf_moment_next(hold->worker);
    (void)gf_moment_keep(hold->worker, txn->terms.moment);
    keys_settle(hold);
    return verdict;
}

uint64_t gf_hold_now_us(const struct gf_hold *hold)
{
    return hold->txn.placed_us != 0 ? hold->txn.placed_us : hold->worker->core->wall_us;
}

void gf_hold_prepare(struct gf_hold *hold)
{
    (void)gf_hold_call(hold, gf_txn_prepare);
    gf_hold_resume(hold);
}

void gf_hold_discard(struct gf_hold *hold)
{
    (void)gf_hold_call(hold, gf_txn_discard);
}

uint64_t gf_hold_commit(struct gf_hold *hold)
{
    atomic_store_explicit(&hold->txn.terms.busy, GF_TXN_GO, memory_order_relaxed);
    if (!hold->keeps_token)
        gf_hold_release_token(hold); /* it wants no more keys */
    (void)gf_hold_call(hold, gf_txn_commit);
    keys_forget(hold);
    gf_slice_set_long(&hold->slice, false);
    return hold->txn.position;
}
