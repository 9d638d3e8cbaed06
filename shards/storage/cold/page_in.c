/* Fetches and loads a command's values, one window of keys at a time. See page_in.h. */
#include "shards/storage/cold/page_in.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/reserve.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/uses.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/worker.h"

#define WINDOW_KEYS 128u /* as many reads as a core has under way */
#define WINDOW_SIZE (1u << 20)
#define SMALL_SIZE (2u << 20) /* always fits */
#define COMMAND_PART 4u       /* of maxmemory: a record, its value and the reply are three copies */

/* Or NULL. */
static struct gf_object *stub_of(const struct gf_page_in *in, const struct gf_page_in_key *key)
{
    const struct gf_partition *partition = in->worker->partitions[key->partition];
    const struct gf_keyspace *keyspace = partition->databases[key->keyed.db];

    gf_core_assert_here(partition->owner);
    return keyspace ? gf_stub_find(keyspace, key->keyed.named.hash) : NULL;
}

static bool has_key(const struct gf_page_in *in, uint32_t db, uint64_t hash)
{
    return in->top && ((in->first.keyed.named.hash == hash && in->first.keyed.db == db) ||
                       gf_key_table_find(&in->others, db, hash, GF_BYTES("")));
}

void gf_page_in_add(struct gf_page_in *in, uint32_t db, uint16_t partition, uint64_t hash)
{
    struct gf_page_in_key key = {.keyed = {.named.hash = hash, .db = db, .key = GF_BYTES("")},
                                 .below = in->top,
                                 .partition = partition,
                                 .is_use = !in->no_touch};
    const struct gf_object *stub = stub_of(in, &key);

    GF_ASSERT(in->fetching_count == 0);
    if (!stub || has_key(in, db, hash))
        return;
    key.size = gf_object_cold_size(stub);
    key.is_long = gf_object_is_long_stub(stub);
    in->size += key.size;
    in->long_size += key.is_long ? key.size : 0;
    in->top = key.below ? gf_alloc(GF_MEMORY_BUFFERS, sizeof(key)) : &in->first;
    *in->top = key;
    if (key.below)
        gf_key_table_add(&in->others, &in->top->keyed);
}

void gf_page_in_add_key(struct gf_page_in *in, uint32_t db, struct gf_bytes key)
{
    const struct gf_server *server = in->worker->server;

    gf_page_in_add(in, db, (uint16_t)gf_router_partition(&server->router, key),
                   gf_keyspace_hash(server->hash_seed, key));
}

uint64_t gf_page_in_limit(const struct gf_worker *worker, bool must_run)
{
    uint64_t limit = worker->settings.maxmemory / (must_run ? 1 : COMMAND_PART);

    if (worker->settings.maxmemory == 0)
        return UINT64_MAX;
    return limit > SMALL_SIZE ? limit : SMALL_SIZE;
}

/* Under a cap, it needs memory for the records and their values, and room for a reply. One long
 * string has no such copies, and was in memory when it was stored. */
bool gf_page_in_fits(const struct gf_page_in *in, uint64_t other_size)
{
    bool is_one_long = in->top == &in->first && in->first.is_long && other_size == 0;

    return !in->top ||
           (in->size + other_size <= gf_page_in_limit(in->worker, in->must_run || is_one_long) &&
            (in->size <= SMALL_SIZE || gf_reserve_promise(2 * in->size, in->size)));
}

static void key_pop(struct gf_page_in *in)
{
    struct gf_page_in_key *key = in->top;

    in->top = key->below;
    in->size -= key->size;
    in->long_size -= key->is_long ? key->size : 0;
    if (key == &in->first)
        return;
    gf_key_table_remove(&in->others, &key->keyed);
    gf_free(GF_MEMORY_BUFFERS, key);
}

bool gf_page_in_trim(struct gf_page_in *in, uint64_t size)
{
    bool had_more = in->size > size;

    GF_ASSERT(in->fetching_count == 0);
    while (in->size > size)
        key_pop(in);
    return had_more;
}

/* A command that shares its lock with other readers may find the value loaded. */
static void key_load(const struct gf_page_in *in, const struct gf_page_in_key *key)
{
    const struct gf_partition *partition = in->worker->partitions[key->partition];
    struct gf_object *stub = stub_of(in, key);
    uint64_t idle_ms = GF_STUB_NOT_USED;

    if (!stub)
        return;
    if (key->is_long ? in->writes : in->is_large)
        idle_ms = GF_STUB_NO_GUEST;
    else if (key->is_use)
        idle_ms = gf_object_unused_ms(&partition->context, stub, gf_core_now_ms(in->worker->core));
    (void)gf_stub_load(partition->databases[key->keyed.db], key->keyed.named.hash, stub, idle_ms);
}

static void window_load(struct gf_page_in *in)
{
    gf_fetch_hand_over(&in->fetch);
    in->loaded_size += in->fetch.size;
    for (; in->fetching_count > 0; in->fetching_count--) {
        key_load(in, in->top);
        key_pop(in);
    }
    gf_fetch_end(&in->fetch);
}

static void window_fill(struct gf_page_in *in)
{
    struct gf_server *server = in->worker->server;

    for (const struct gf_page_in_key *key = in->top;
         key && in->fetching_count < WINDOW_KEYS && in->fetch.size < WINDOW_SIZE;
         key = key->below) {
        gf_fetch_add(&server->workers[server->router.owners[key->partition]], &in->fetch,
                     stub_of(in, key));
        in->fetching_count++;
    }
}

static void rest_fired(struct gf_timer *timer)
{
    struct gf_page_in *in = gf_container(timer, struct gf_page_in, rest);

    if (gf_cold_is_short(in->worker) && gf_cold_room_is_coming(in->worker))
        gf_timer_start(in->worker->core, timer, GF_COLD_LOOK_NS);
    else
        in->fetch.done(&in->fetch);
}

/* Returns whether it waits. */
static bool rest_begin(struct gf_page_in *in)
{
    if (in->loaded_size < WINDOW_SIZE)
        return false;
    in->loaded_size = 0;
    if (!gf_cold_is_short(in->worker))
        return false;
    in->rest.fired = rest_fired;
    gf_timer_start(in->worker->core, &in->rest, 0);
    return true;
}

bool gf_page_in_is_waiting(const struct gf_page_in *in)
{
    return in->fetch.missing_count > 0 || !gf_timer_is_idle(&in->rest) ||
           gf_reservation_is_waiting(&in->share->reservation);
}

static void reservation_done(struct gf_reservation *reservation)
{
    struct gf_page_in *in =
        gf_container(reservation, struct gf_page_in_share, reservation)->waiting;

    in->is_refused = reservation->is_refused;
    in->fetch.done(&in->fetch);
}

/* Returns whether it waits. A value is in memory beside its record. */
static bool reservation_begin(struct gf_page_in *in)
{
    struct gf_reservation *reservation = &in->share->reservation;

    if (in->is_reserved || !in->top)
        return false;
    in->is_reserved = true;
    in->share->waiting = in;
    reservation->done = reservation_done;
    reservation->must_run = in->must_run;
    return !gf_passing_reserve(in->worker, reservation, (int64_t)(2 * in->size - in->long_size));
}

bool gf_page_in_step(struct gf_page_in *in)
{
    GF_ASSERT(!gf_page_in_is_waiting(in));
    if (reservation_begin(in))
        return false;
    if (in->is_refused)
        (void)gf_page_in_trim(in, 0);
    in->is_large |= in->size > gf_page_in_limit(in->worker, false);
    do {
        window_load(in);
        if (!in->top)
            return true;
        if (rest_begin(in))
            return false;
        window_fill(in);
    } while (gf_fetch_start(in->worker, &in->fetch));
    return false;
}
