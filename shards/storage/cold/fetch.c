/* The reads of single records, and the table in which loads find them. See fetch.h. */
#include "shards/storage/cold/fetch.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/random.h"
#include "modules/keyspace/cursor.h"
#include "shards/server.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define READING_MAX 128u /* background reads begin only below half of these two */
#define READING_SIZE_MAX (2u << 20)
#define READING_PART 64u /* of maxmemory, for the reads of all cores */
#define AHEAD_KEYS 64u
#define AHEAD_SIZE (1u << 20)

/* ---- one record ------------------------------------------------------------------------------ */

/* A read is queued and counted where it runs, which may not be the core of its file. */
static struct gf_cold *cold_here(void)
{
    return gf_worker_of(gf_core_here())->cold;
}

static struct gf_cold_read *read_create(struct gf_cold *cold, uint64_t place)
{
    struct gf_cold_read *read = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*read));

    *read = (struct gf_cold_read){.cold = cold, .place = place, .references = 1};
    gf_cold_file_pin(&cold->file, place);
    return read;
}

void gf_cold_read_release(struct gf_cold_read *read)
{
    struct gf_cold_file *file = &read->cold->file;
    bool is_last;

    gf_cold_file_lock(file);
    GF_ASSERT(read->references > 0);
    is_last = --read->references == 0;
    gf_cold_file_unlock(file);
    if (!is_last)
        return;
    gf_cold_file_unpin(file, read->place);
    gf_free(GF_MEMORY_BUFFERS, read->data);
    gf_free(GF_MEMORY_BUFFERS, read);
}

static void read_check(struct gf_cold_read *read)
{
    if (!gf_cold_file_parse(&read->cold->file, read->place, read->data, &read->record))
        read->error = GF_ECORRUPT;
}

/* false: the disk has it. */
static bool read_from_buffer(struct gf_cold_read *read)
{
    const struct gf_cold_file *file = &read->cold->file;
    char *data;

    if (!gf_cold_file_buffered(file, read->place, NULL))
        return false;
    data = gf_alloc(GF_MEMORY_BUFFERS, gf_stub_place_size(read->place));
    if (!gf_cold_file_buffered(file, read->place, data)) { /* the owner has just written it */
        gf_free(GF_MEMORY_BUFFERS, data);
        return false;
    }
    read->data = data;
    read_check(read);
    return true;
}

static void read_prepare(struct gf_cold_read *read)
{
    GF_ASSERT(!read->data);
    gf_cold_file_prepare(&read->op, gf_cold_place_offset(read->place),
                         gf_stub_place_size(read->place));
}

/* Cuts the record out of its blocks, which may be many times as large. */
static void read_finish(struct gf_cold_read *read, int result, bool has_blocked)
{
    struct gf_cold *cold = cold_here();
    uint32_t size = gf_stub_place_size(read->place);

    read->data = gf_alloc(GF_MEMORY_BUFFERS, size);
    read->error = result == GF_OK && read->op.read < read->op.size ? GF_EIO : result;
    if (read->error == GF_OK) {
        memcpy(read->data, read->op.data + gf_cold_place_offset(read->place) % GF_FILE_BLOCK, size);
        read_check(read);
    }
    gf_free(GF_MEMORY_BUFFERS, read->op.data);
    read->op.data = NULL;
    gf_cold_file_lock(&cold->file);
    cold->counts.reads++;
    cold->counts.blocking_reads += has_blocked;
    gf_cold_file_unlock(&cold->file);
}

/* ---- the table of fetched records ------------------------------------------------------------ */

/* No two places have the same hash, because each step of the mixer can be undone. */
static uint64_t place_hash(uint64_t place)
{
    return gf_random_next(&place);
}

static void fetched_add(struct gf_cold_read *read)
{
    gf_cold_file_lock(&read->cold->file);
    gf_name_table_add(&read->cold->fetched, &read->named, place_hash(read->place));
    gf_cold_file_unlock(&read->cold->file);
}

static void fetched_remove(struct gf_cold_read *read)
{
    gf_cold_file_lock(&read->cold->file);
    gf_name_table_remove(&read->cold->fetched, &read->named);
    gf_cold_file_unlock(&read->cold->file);
}

/* Or NULL. */
static struct gf_cold_read *fetched_find(const struct gf_cold *cold, uint64_t place, bool acquires)
{
    struct gf_cold_read *read;

    gf_cold_file_lock(&cold->file);
    read = (struct gf_cold_read *)gf_name_table_find(&cold->fetched, place_hash(place));
    if (read)
        read->references += acquires;
    gf_cold_file_unlock(&cold->file);
    return read;
}

struct gf_cold_read *gf_cold_read_acquire(struct gf_cold *cold, uint64_t place)
{
    struct gf_driver *driver = gf_core_here()->driver;
    struct gf_cold_read *read = fetched_find(cold, place, true);

    if (read)
        return read;
    read = read_create(cold, place);
    if (!read_from_buffer(read)) {
        read_prepare(read);
        read_finish(read, driver->ops->file_read_now(driver, cold->file.handle, &read->op), true);
    }
    return read;
}

/* ---- the queues ------------------------------------------------------------------------------ */

static void reads_start(struct gf_cold *cold);

static void read_done(struct gf_op *op, int result)
{
    struct gf_cold_read *read = gf_container(op, struct gf_cold_read, op.op);
    struct gf_fetch *fetch = read->fetch;
    struct gf_cold *cold = cold_here();

    GF_ASSERT(cold->reading_count > 0);
    cold->reading_count--;
    cold->reading_size -= read->op.size;
    read_finish(read, result, false);
    reads_start(cold);
    if (!fetch) {
        gf_cold_read_release(read);
        return;
    }
    if (read->cold == cold)
        fetched_add(read);
    else
        read->is_abroad = true;
    if (--fetch->missing_count == 0)
        fetch->done(fetch);
}

static uint64_t reading_size_limit(const struct gf_worker *worker)
{
    uint64_t share = worker->settings.maxmemory / READING_PART / worker->server->cores_count;

    return share != 0 && share < READING_SIZE_MAX ? share : READING_SIZE_MAX;
}

static void reads_start(struct gf_cold *cold)
{
    uint64_t size_limit = reading_size_limit(cold->worker);
    struct gf_driver *driver = cold->worker->core->driver;

    for (uint32_t rank = 0; rank < GF_COUNT(cold->queues); rank++) {
        while (!gf_list_empty(&cold->queues[rank]) && cold->reading_count < READING_MAX >> rank &&
               cold->reading_size <= size_limit >> rank) {
            struct gf_cold_read *read =
                gf_container(gf_list_pop_front(&cold->queues[rank]), struct gf_cold_read, link);

            read_prepare(read);
            cold->reading_count++;
            cold->reading_size += read->op.size;
            read->op.op.done = read_done;
            driver->ops->file_read_at(driver, read->cold->file.handle, &read->op);
        }
    }
}

/* ---- fetches --------------------------------------------------------------------------------- */

bool gf_fetch_is_needed(const struct gf_worker *worker, const struct gf_object *object)
{
    return object && gf_object_is_stub(object) &&
           !fetched_find(worker->cold, gf_stub_place(object), false) &&
           !gf_cold_file_buffered(&worker->cold->file, gf_stub_place(object), NULL);
}

void gf_fetch_add(struct gf_worker *worker, struct gf_fetch *fetch, const struct gf_object *object)
{
    struct gf_cold_read *read;

    if (!object || !gf_object_is_stub(object))
        return;
    GF_ASSERT(fetch->missing_count == 0);
    read = read_create(worker->cold, gf_stub_place(object));
    read->fetch = fetch;
    read->next_in_fetch = fetch->reads;
    fetch->reads = read;
    fetch->size += gf_object_cold_size(object);
}

struct ahead {
    struct gf_worker *worker;
    struct gf_fetch *fetch;
};

static bool ahead_visit(void *context, struct gf_object *object)
{
    const struct ahead *ahead = context;

    gf_fetch_add(ahead->worker, ahead->fetch, object);
    return ahead->fetch->size < AHEAD_SIZE;
}

uint64_t gf_fetch_add_ahead(struct gf_worker *worker, struct gf_fetch *fetch,
                            struct gf_keyspace *keyspace, uint64_t cursor)
{
    struct ahead ahead = {.worker = worker, .fetch = fetch};

    return gf_keyspace_scan_while(keyspace, cursor, AHEAD_KEYS, 0, ahead_visit, &ahead);
}

bool gf_fetch_start(struct gf_worker *worker, struct gf_fetch *fetch)
{
    GF_ASSERT(fetch->missing_count == 0);
    for (struct gf_cold_read *read = fetch->reads; read && !read->data;
         read = read->next_in_fetch) {
        if (read_from_buffer(read)) {
            fetched_add(read);
        } else {
            gf_list_push_back(&worker->cold->queues[fetch->is_background], &read->link);
            fetch->missing_count++;
        }
    }
    if (fetch->missing_count == 0)
        return true;
    reads_start(worker->cold);
    return false;
}

void gf_fetch_hand_over(struct gf_fetch *fetch)
{
    GF_ASSERT(fetch->missing_count == 0);
    for (struct gf_cold_read *read = fetch->reads; read; read = read->next_in_fetch) {
        if (read->is_abroad)
            fetched_add(read);
        read->is_abroad = false;
    }
}

void gf_fetch_end(struct gf_fetch *fetch)
{
    if (fetch->reads && fetch->reads->cold->worker->core == gf_core_here())
        gf_cold_poke(fetch->reads->cold); /* a core that borrowed the keys may have left guests */
    for (struct gf_cold_read *read; (read = fetch->reads);) {
        fetch->reads = read->next_in_fetch;
        read->fetch = NULL;
        if (read->op.data)
            continue; /* in flight */
        if (read->data)
            fetched_remove(read);
        else if (!gf_link_is_free(&read->link))
            gf_list_remove(&read->link);
        gf_cold_read_release(read);
    }
    fetch->missing_count = 0;
    fetch->size = 0;
}
