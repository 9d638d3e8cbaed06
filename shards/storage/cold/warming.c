/* Reads the wanted values in batches. See warming.h.
 *
 *     while keys are wanted, and this tick may read more:
 *         await free memory; take a batch; await fetch; fill its stubs
 */
#include "shards/storage/cold/warming.h"

#include <string.h>

#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define LIST_PART 256u /* of maxmemory, for the lists of all cores */
#define LIST_SIZE_MIN (64u << 10)
#define TICK_SIZE (8 << 20) /* bytes; each key counts as one block more */
#define BATCH_SIZE (128u << 10)

/* NULL: it has none, or may not be touched now. */
static struct gf_object *stub_find(const struct gf_worker *worker, struct gf_warm_key key,
                                   struct gf_keyspace **ret_keyspace)
{
    for (uint32_t form = 0; form < GF_COLD_FORMS; form++) {
        struct gf_keyspace *const *databases = gf_cold_databases(worker, key.partition, form);
        struct gf_keyspace *keyspace = databases ? databases[key.db] : NULL;
        struct gf_object *stub = keyspace ? gf_stub_find(keyspace, key.hash) : NULL;

        if (stub && gf_cold_key_is_free(worker, key.partition, key.hash)) {
            *ret_keyspace = keyspace;
            return stub;
        }
    }
    return NULL;
}

void gf_warming_add(struct gf_worker *worker, struct gf_warm_key key)
{
    struct gf_buf *wanted = &worker->cold->warming.wanted;

    if (wanted->size < LIST_SIZE_MIN ||
        wanted->size < worker->settings.maxmemory / LIST_PART / worker->core->count)
        gf_buf_add(wanted, (struct gf_bytes){.data = (const char *)&key, .size = sizeof(key)});
}

void gf_warming_add_stub(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                         const struct gf_object *stub)
{
    struct gf_cold *cold = gf_container(store, struct gf_cold, file.store);
    struct gf_cold_key key = gf_cold_key_of(cold->worker, gf_object_key(stub));
    uint32_t db = gf_cold_database_of(cold->worker, key.partition, keyspace);

    if (db == UINT32_MAX || cold->is_leaving)
        return;
    gf_warming_add(cold->worker,
                   (struct gf_warm_key){.hash = key.hash, .db = db, .partition = key.partition});
    gf_cold_poke(cold);
}

static void batch_fetched(struct gf_fetch *fetch)
{
    gf_cold_poke(gf_container(fetch, struct gf_cold, warming.fetch));
}

static void batch_begin(struct gf_cold *cold)
{
    struct gf_warming *warming = &cold->warming;

    GF_ASSERT(warming->batch_count == 0);
    warming->fetch = (struct gf_fetch){.done = batch_fetched, .is_background = true};
    while (warming->wanted.size > 0 && warming->batch_count < GF_COUNT(warming->batch) &&
           warming->fetch.size < BATCH_SIZE) {
        struct gf_warm_key *key = &warming->batch[warming->batch_count++];
        struct gf_keyspace *keyspace;

        warming->wanted.size -= sizeof(*key);
        memcpy(key, warming->wanted.data + warming->wanted.size, sizeof(*key));
        gf_fetch_add(cold->worker, &warming->fetch, stub_find(cold->worker, *key, &keyspace));
    }
    warming->spent_size += warming->fetch.size + (uint64_t)warming->batch_count * GF_FILE_BLOCK;
    if (gf_fetch_start(cold->worker, &warming->fetch))
        gf_cold_poke(cold);
}

static void batch_end(struct gf_cold *cold)
{
    struct gf_warming *warming = &cold->warming;
    struct gf_stub_store *store = &cold->file.store;
    struct gf_worker *worker = cold->worker;

    while (warming->batch_count > 0) {
        struct gf_warm_key key = warming->batch[--warming->batch_count];
        struct gf_keyspace *keyspace;
        struct gf_object *stub = stub_find(worker, key, &keyspace);
        struct gf_value value;

        if (!gf_locks_let_tidy(&worker->locks, key.partition) || gf_fetch_is_needed(worker, stub))
            gf_warming_add(worker, key);
        else if (stub && store->copy(store, keyspace, stub, &value))
            (void)gf_stub_fill(keyspace, key.hash, stub, &value);
    }
    gf_fetch_end(&warming->fetch);
    gf_maxmemory_check(worker);
}

void gf_warming_step(struct gf_cold *cold)
{
    struct gf_warming *warming = &cold->warming;

    if (warming->fetch.missing_count > 0)
        return;
    if (warming->batch_count > 0)
        batch_end(cold);
    if (warming->wanted.size == 0)
        gf_buf_deinit(&warming->wanted);
    else if (warming->spent_size < TICK_SIZE && !cold->worker->memory_is_over &&
             !cold->worker->headroom.is_exhausted)
        batch_begin(cold);
}

void gf_warming_deinit(struct gf_warming *warming)
{
    gf_fetch_end(&warming->fetch);
    gf_buf_deinit(&warming->wanted);
}
