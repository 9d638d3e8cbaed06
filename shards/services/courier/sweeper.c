/* See sweeper.h. */
#include "shards/services/courier/sweeper.h"

#include "core/text.h"
#include "modules/keyspace/cursor.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/courier/pickup.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/gaps.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define ROUND_KEYS 4096u
#define LOOK_KEYS 64u /* more than all destinations have in GF_HIDDEN_STATE */

/* The hidden databases that may have orphans. */
static uint32_t suspects_of(const struct gf_worker *worker)
{
    uint32_t wanted = gf_hints_defined(worker);

    if (gf_hidden_is_unsure(worker))
        return 0;
    if (gf_hints_destination(worker, GF_SITE_INDEX))
        wanted |= 1u << GF_HIDDEN_STAMPS | 1u << GF_HIDDEN_ORDER | 1u << GF_HIDDEN_DRAFT |
                  1u << GF_HIDDEN_GAPS;
    return ((1u << GF_HIDDEN_COUNT) - 1) & ~wanted;
}

/* The invitation of another site expires by itself (site_steps.h). */
static bool state_is_wanted(const struct gf_worker *worker, const struct gf_object *state)
{
    struct gf_bytes key = gf_object_key(state);

    return gf_object_expire_ms(state) != 0 || gf_hints_site_of(worker, key) ||
           (worker->destinations && gf_destinations_find_feed(worker->destinations, key));
}

bool gf_sweeper_is_orphan(const struct gf_worker *worker, uint32_t hidden,
                          const struct gf_object *object)
{
    return (suspects_of(worker) >> hidden & 1) &&
           (hidden != GF_HIDDEN_STATE || !state_is_wanted(worker, object)) &&
           (hidden != GF_HIDDEN_GAPS || !gf_gaps_is_trace(object));
}

struct look {
    const struct gf_worker *worker;
    uint32_t hidden;
    bool has_found;
};

static bool look_visit(void *context, struct gf_object *object)
{
    struct look *look = context;

    look->has_found |= gf_sweeper_is_orphan(look->worker, look->hidden, object);
    return !look->has_found;
}

bool gf_sweeper_has_work(const struct gf_worker *worker)
{
    struct look look = {.worker = worker};

    for (uint32_t suspects = suspects_of(worker); suspects != 0;) {
        look.hidden = gf_destinations_pop(&suspects);
        for (uint32_t i = 0; i < worker->owned_count && !look.has_found; i++) {
            struct gf_keyspace *keyspace = gf_hints_keyspace(worker, worker->owned[i], look.hidden);

            if (keyspace && look.hidden != GF_HIDDEN_STATE && look.hidden != GF_HIDDEN_GAPS)
                return true;
            if (keyspace)
                (void)gf_keyspace_scan_while(keyspace, 0, LOOK_KEYS, 0, look_visit, &look);
        }
    }
    return look.has_found;
}

static size_t orphan_weigh(const struct gf_pickup *pickup, const struct gf_object *object)
{
    return gf_sweeper_is_orphan(pickup->courier->worker, pickup->hidden, object)
               ? gf_object_key(object).size + 1
               : 0;
}

static void orphans_add(struct gf_pickup *pickup)
{
    struct gf_bytes keys;

    (void)gf_pickup_fill(pickup);
    keys = gf_buf_bytes(&pickup->keys);
    for (struct gf_picked it; gf_pickup_next(&keys, &it); gf_courier_step(pickup->courier))
        gf_courier_add(pickup->courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("SWEEP"), it.key,
                                                 GF_WORD_OF(pickup->hidden)));
}

static void overdue_add(struct gf_courier *courier)
{
    struct gf_buf keys = gf_departure_take_overdue(courier->worker);

    for (struct gf_bytes rest = gf_buf_bytes(&keys), key; rest.size > 0;) {
        memcpy(&key.size, rest.data, sizeof(key.size));
        key.data = rest.data + sizeof(key.size);
        rest = gf_text_skip(rest, sizeof(key.size) + key.size);
        gf_courier_add(courier, GF_WORDS(GF_BYTES("HINTS"), GF_BYTES("EXPIRE"), key));
    }
    gf_buf_deinit(&keys);
}

void gf_sweeper_run(struct gf_courier *courier)
{
    struct gf_worker *worker = courier->worker;
    struct gf_pickup pickups[GF_HIDDEN_COUNT];

    for (uint32_t i = 0; i < GF_HIDDEN_COUNT; i++)
        pickups[i] = (struct gf_pickup){.courier = courier,
                                        .hidden = i,
                                        .keys_max = ROUND_KEYS,
                                        .partition_keys_max = ROUND_KEYS,
                                        .weigh = orphan_weigh};
    while (gf_courier_goes_on(courier) &&
           (worker->hints->overdue.size > 0 || gf_sweeper_has_work(worker))) {
        overdue_add(courier);
        for (uint32_t suspects = suspects_of(worker); suspects != 0;)
            orphans_add(&pickups[gf_destinations_pop(&suspects)]);
        for (struct gf_bytes replies = gf_courier_run(courier);
             gf_courier_next(courier, &replies).size > 0 && replies.size > 0;)
            gf_courier_step(courier);
        gf_background_poke(worker); /* its search for expired keys has stopped at those */
        gf_courier_end_round(courier, GF_COURIER_BUSY);
    }
    for (uint32_t i = 0; i < GF_HIDDEN_COUNT; i++)
        gf_pickup_deinit(&pickups[i]);
}
