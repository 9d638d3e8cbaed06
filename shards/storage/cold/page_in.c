/* Fetches and loads a command's values, one window of keys at a time. See page_in.h. */
#include "shards/storage/cold/page_in.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/reserve.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/uses.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WINDOW_KEYS 128u /* as many reads as a core has under way */
#define WINDOW_SIZE (1u << 20)

/* Or NULL. */
static struct gf_object *stub_of(const struct gf_page_in *in, const struct gf_page_in_key *key)
{
    const struct gf_partition *partition = in->worker->partitions[key->partition];
    const struct gf_keyspace *keyspace = partition->databases[key->keyed.db];

    gf_core_assert_here(partition->owner);
    return keyspace ? gf_stub_find(keyspace, key->keyed.hash) : NULL;
}

static bool has_key(const struct gf_page_in *in, uint32_t db, uint64_t hash)
{
    return in->top && ((in->first.keyed.hash == hash && in->first.keyed.db == db) ||
                       gf_key_table_find(&in->others, db, hash, GF_BYTES("")));
}

void gf_page_in_add(struct gf_page_in *in, uint32_t db, uint16_t partition, uint64_t hash)
{
    struct gf_page_in_key key = {.keyed = {.hash = hash, .db = db, .key = GF_BYTES("")},
                                 .below = in->top,
                                 .partition = partition,
                                 .is_use = !in->no_touch};
    const struct gf_object *stub = stub_of(in, &key);

    GF_ASSERT(in->fetching_count == 0);
    if (!stub || has_key(in, db, hash))
        return;
    key.size = gf_object_cold_size(stub);
    in->size += key.size;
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

bool gf_page_in_fits(const struct gf_page_in *in, uint64_t other_size)
{
    /* Under a cap: the records and their values, and room for a reply. */
    return !in->top ||
           (gf_fetch_fits(in->worker, &(struct gf_fetch){.size = in->size + other_size}) &&
            (in->size <= 2 * WINDOW_SIZE || gf_reserve_promise(2 * in->size, in->size)));
}

static void key_pop(struct gf_page_in *in)
{
    struct gf_page_in_key *key = in->top;

    in->top = key->below;
    in->size -= key->size;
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
    if (key->is_use)
        idle_ms = gf_object_unused_ms(&partition->context, stub, gf_core_now_ms(in->worker->core));
    (void)gf_stub_load(partition->databases[key->keyed.db], key->keyed.hash, stub, idle_ms);
}

static void window_load(struct gf_page_in *in)
{
    gf_fetch_hand_over(&in->fetch);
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

bool gf_page_in_step(struct gf_page_in *in)
{
    do {
        window_load(in);
        if (!in->top)
            return true;
        window_fill(in);
    } while (gf_fetch_start(in->worker, &in->fetch));
    return false;
}
