/* See pickup.h. */
#include "shards/services/courier/pickup.h"

#include "core/alloc.h"
#include "core/text.h"
#include "modules/keyspace/cursor.h"
#include "shards/server.h"
#include "shards/worker.h"

#define STEP_KEYS 256u
#define ROUND_SIZE_MAX (4u << 20)
#define MAXMEMORY_PART 128u /* for the rounds of all cores; each has a few copies of its bytes */
#define TIGHT_PART 6u       /* of that */

bool gf_pickup_has_room(const struct gf_pickup *pickup)
{
    const struct gf_worker *worker = pickup->courier->worker;
    uint64_t share = worker->settings.maxmemory / MAXMEMORY_PART / worker->server->cores_count;

    if (pickup->passes_over)
        share /= gf_couriers_lanes_count(worker->couriers);
    /* Over the limit, clients wait and couriers do not. With spread copies, the rounds of all
     * nodes meet at the copies of a feed's stream. */
    if (worker->maxmemory.is_overfull ||
        (worker->layout.mixes_leaders && pickup->courier->index < GF_SITE_INDEX))
        share /= TIGHT_PART;
    return pickup->keys_count < pickup->keys_max &&
           pickup->size < (pickup->size_limit ?: ROUND_SIZE_MAX) &&
           (share == 0 || pickup->size < share);
}

/* gf_pickup_fill doubles the limit first. */
void gf_pickup_shrink(struct gf_pickup *pickup, uint64_t divisor)
{
    GF_ASSERT(divisor > 1);
    pickup->size_limit = pickup->size / divisor / 2 + 1;
}

void gf_pickup_put(struct gf_buf *keys, const struct gf_picked *picked)
{
    gf_buf_add(keys, (struct gf_bytes){(const char *)picked, sizeof(*picked)});
    gf_buf_add(keys, picked->key);
}

static void hint_add(struct gf_pickup *pickup, const struct gf_object *hint)
{
    struct gf_picked picked = {.key = gf_object_key(hint), .partition = pickup->partition};
    size_t size = pickup->weigh(pickup, hint);

    if (size == 0)
        return;
    gf_pickup_put(&pickup->keys, &picked);
    pickup->keys_count++;
    pickup->size += size;
}

static bool hint_visit(void *context, struct gf_object *hint)
{
    struct gf_pickup *pickup = context;

    if (!pickup->first.data || !gf_bytes_equal(pickup->first, gf_object_key(hint)))
        hint_add(pickup, hint);
    return gf_pickup_has_room(pickup);
}

static void first_add(struct gf_pickup *pickup, const struct gf_keyspace *keyspace)
{
    uint64_t seed = pickup->courier->worker->server->hash_seed;
    const struct gf_object *hint;

    pickup->first = pickup->first_key(pickup);
    hint = gf_keyspace_peek(keyspace, gf_keyspace_hash(seed, pickup->first), pickup->first, 0);
    if (hint)
        hint_add(pickup, hint);
}

/* Returns whether it has left hints out. */
static bool partition_search(struct gf_pickup *pickup, uint64_t *cursor)
{
    struct gf_worker *worker = pickup->courier->worker;
    bool is_whole = *cursor == 0;

    for (uint32_t count = 0; count < pickup->partition_keys_max && gf_pickup_has_room(pickup);
         count += STEP_KEYS) {
        struct gf_keyspace *keyspace = gf_hints_keyspace(worker, pickup->partition, pickup->hidden);

        if (!keyspace)
            return false;
        if (count == 0 && pickup->first_key)
            first_add(pickup, keyspace);
        *cursor = gf_keyspace_scan_while(keyspace, *cursor, STEP_KEYS, 0, hint_visit, pickup);
        gf_pace_step(&worker->couriers->routines.pace, STEP_KEYS / 8);
        if (*cursor == 0)
            return !is_whole;
    }
    return true;
}

/* A round that could not reach the hints has tried nothing, so the last one's failure stands. */
static void failure_keep(struct gf_courier *courier)
{
    if (courier->number != 0 && courier->last_error[0] &&
        courier->worker->hints->figures[courier->index].keys_count > 0)
        (void)gf_courier_fail(courier, "%s", courier->last_error);
}

enum gf_courier_load gf_pickup_fill(struct gf_pickup *pickup)
{
    const struct gf_worker *worker = pickup->courier->worker;
    bool is_behind = false;
    bool is_any_away = false;

    if (!pickup->cursors)
        pickup->cursors = gf_alloc_zero(GF_MEMORY_OTHER, worker->owned_count * sizeof(uint64_t));
    gf_buf_deinit(&pickup->keys);
    pickup->size = pickup->keys_count = 0;
    pickup->size_limit = pickup->size_limit < ROUND_SIZE_MAX / 2 ? 2 * pickup->size_limit : 0;
    for (uint32_t i = 0; i < worker->owned_count && gf_pickup_has_room(pickup); i++) {
        pickup->place = pickup->place + 1 < worker->owned_count ? pickup->place + 1 : 0;
        pickup->partition = worker->owned[pickup->place];
        is_any_away |= gf_locks_is_away(&worker->locks, pickup->partition);
        if (!pickup->passes_over || !pickup->passes_over(pickup))
            is_behind |= partition_search(pickup, &pickup->cursors[pickup->place]);
    }
    if (pickup->keys_count == 0 && is_any_away)
        failure_keep(pickup->courier);
    if (pickup->keys_count == 0)
        return GF_COURIER_IDLE;
    return is_behind || !gf_pickup_has_room(pickup) ? GF_COURIER_BEHIND : GF_COURIER_BUSY;
}

bool gf_pickup_next(struct gf_bytes *rest, struct gf_picked *ret_picked)
{
    if (rest->size == 0)
        return false;
    memcpy(ret_picked, rest->data, sizeof(*ret_picked));
    ret_picked->key.data = rest->data + sizeof(*ret_picked);
    *rest = gf_text_skip(*rest, sizeof(*ret_picked) + ret_picked->key.size);
    return true;
}

void gf_pickup_deinit(struct gf_pickup *pickup)
{
    gf_free(GF_MEMORY_OTHER, pickup->cursors);
    gf_buf_deinit(&pickup->keys);
}
