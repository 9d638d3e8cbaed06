/* The reads of single records, and the table in which loads find them. See fetch.h. */
#include "shards/storage/cold/fetch.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/extent.h"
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
static struct gf_cold_read *read_create(struct gf_cold *cold, const uint64_t *place)
{
    struct gf_cold_read *read = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*read));

    *read = (struct gf_cold_read){.cold = cold, .references = 1};
    read->place = gf_cold_file_pin(&cold->file, place);
    return read;
}

static struct gf_cold_read *stub_read_create(struct gf_cold *cold, uint64_t place)
{
    struct gf_cold_read *read;

    if (!gf_place_is_long(place))
        return read_create(cold, &place);
    read = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*read));
    *read = (struct gf_cold_read){
        .cold = cold, .place = place, .references = 1, .value = gf_long_value_of(place)};
    read->value->references++;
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
    if (read->value)
        gf_long_value_release(read->value);
    else
        gf_cold_file_unpin(file, read->place);
    if (!read->is_taken)
        gf_free(read->value ? GF_MEMORY_DATA : GF_MEMORY_BUFFERS, read->data);
    gf_free(GF_MEMORY_BUFFERS, read);
}

/* An extent of a long string goes straight into that. */
static void read_fill(struct gf_cold_read *read, const char *record)
{
    struct gf_cold_read *whole = read->whole;

    if (!whole && record != read->data)
        record = memcpy(read->data, record, gf_stub_place_size(read->place));
    if (!gf_cold_file_parse(&read->cold->file, read->place, record, &read->record)) {
        read->error = GF_ECORRUPT;
    } else if (whole) {
        gf_extent_populate(whole->data + read->whole_offset, read->record.payload.size);
        memcpy(whole->data + read->whole_offset, read->record.payload.data,
               read->record.payload.size);
    }
}

/* A long string gets its block here. false: the disk has it. */
static bool read_from_memory(struct gf_cold_read *read)
{
    const struct gf_cold_file *file = &read->cold->file;
    char *data;

    if (read->value) {
        read->data = gf_alloc(GF_MEMORY_DATA, read->value->size);
        return gf_long_value_copy_waiting(read->value, 0, read->value->size, read->data);
    }
    if (!gf_cold_file_buffered(file, read->place, NULL))
        return false;
    data = gf_alloc(GF_MEMORY_BUFFERS, gf_stub_place_size(read->place));
    if (!gf_cold_file_buffered(file, read->place, data)) { /* the owner has just written it */
        gf_free(GF_MEMORY_BUFFERS, data);
        return false;
    }
    read->data = data;
    read_fill(read, data);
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
    struct gf_cold *cold = gf_cold_here();

    if (!read->whole)
        read->data = gf_alloc(GF_MEMORY_BUFFERS, gf_stub_place_size(read->place));
    read->error = result == GF_OK && read->op.read < read->op.size ? GF_EIO : result;
    if (read->error == GF_OK)
        read_fill(read, read->op.data + gf_cold_place_offset(read->place) % GF_FILE_BLOCK);
    gf_free(GF_MEMORY_BUFFERS, read->op.data);
    read->op.data = NULL;
    gf_cold_file_lock(&cold->file);
    cold->counts.reads++;
    cold->counts.blocking_reads += has_blocked;
    gf_cold_file_unlock(&cold->file);
}

static struct gf_cold_read *read_now(struct gf_cold_read *read)
{
    struct gf_driver *driver = gf_core_here()->driver;

    if (!read_from_memory(read)) {
        read_prepare(read);
        read_finish(read, driver->ops->file_read_now(driver, read->cold->file.handle, &read->op),
                    true);
    }
    return read;
}

struct gf_cold_read *gf_cold_read_now(struct gf_cold *cold, const uint64_t *place)
{
    return read_now(read_create(cold, place));
}

/* ---- a long string --------------------------------------------------------------------------- */

/* Whether no further extent is to be read. */
static bool has_begun_all(const struct gf_cold_read *whole)
{
    return whole->begun_count == whole->value->count || whole->error != GF_OK;
}

static struct gf_cold_read *part_create(struct gf_cold_read *whole)
{
    uint32_t index = whole->begun_count++;
    struct gf_cold_read *part = read_create(whole->cold, &whole->value->extents[index]->place);

    part->whole = whole;
    part->whole_offset = index * (uint32_t)whole->cold->extents.store.size;
    whole->reading_count++;
    return part;
}

static void part_destroy(struct gf_cold_read *part)
{
    part->whole->error = part->whole->error ?: part->error;
    part->whole->reading_count--;
    gf_cold_read_release(part);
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
    read->is_listed = true;
    gf_cold_file_unlock(&read->cold->file);
}

/* A core that has borrowed the key may take a long string while its fetch ends. */
static void fetched_remove(struct gf_cold_read *read)
{
    gf_cold_file_lock(&read->cold->file);
    if (read->is_listed)
        gf_name_table_remove(&read->cold->fetched, &read->named);
    read->is_listed = false;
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
    struct gf_cold_read *read = fetched_find(cold, place, true);

    if (read)
        return read;
    read = stub_read_create(cold, place);
    if (!read->value)
        return read_now(read);
    if (!read_from_memory(read)) {
        while (!has_begun_all(read))
            part_destroy(read_now(part_create(read)));
    }
    return read;
}

char *gf_cold_read_take(struct gf_cold_read *read)
{
    char *data = read->data;

    GF_ASSERT(read->value && data && !read->is_taken);
    fetched_remove(read);
    read->is_taken = true;
    return data;
}

/* ---- the queues ------------------------------------------------------------------------------ */

static void reads_start(struct gf_cold *cold);

/* It has its record, or all of its string. */
static void read_complete(struct gf_cold_read *read)
{
    struct gf_fetch *fetch = read->fetch;

    if (!fetch) {
        gf_cold_read_release(read);
        return;
    }
    if (read->cold == gf_cold_here())
        fetched_add(read);
    else
        read->is_abroad = true;
    if (--fetch->missing_count == 0)
        fetch->done(fetch);
}

static void read_done(struct gf_op *op, int result)
{
    struct gf_cold_read *read = gf_container(op, struct gf_cold_read, op.op);
    struct gf_cold_read *whole = read->whole;
    struct gf_cold *cold = gf_cold_here();

    GF_ASSERT(cold->reading_count > 0);
    cold->reading_count--;
    cold->reading_size -= read->op.size;
    read_finish(read, result, false);
    if (whole) {
        part_destroy(read);
        if (has_begun_all(whole) && !gf_link_is_free(&whole->link))
            gf_list_remove(&whole->link);
        read = has_begun_all(whole) && whole->reading_count == 0 ? whole : NULL;
    }
    reads_start(cold);
    if (read)
        read_complete(read);
}

/* The next extent that the disk has. The string gets in line again, so that short reads pass it.
 * NULL: the others were in write buffers. */
static struct gf_cold_read *part_next(struct gf_cold_read *whole, struct gf_list *queue)
{
    struct gf_cold_read *part = NULL;

    while (!part && !has_begun_all(whole)) {
        part = part_create(whole);
        if (read_from_memory(part)) {
            part_destroy(part);
            part = NULL;
        }
    }
    if (!has_begun_all(whole))
        gf_list_push_back(queue, &whole->link);
    return part;
}

static uint64_t reading_size_limit(const struct gf_worker *worker)
{
    uint64_t share = worker->settings.maxmemory / READING_PART / worker->server->cores_count;

    return share != 0 && share < READING_SIZE_MAX ? share : READING_SIZE_MAX;
}

static void completions_run(struct gf_op *op, int result)
{
    struct gf_cold *cold = gf_container(op, struct gf_cold, completing);
    struct gf_link *link;

    (void)result; /* always GF_OK */
    while ((link = gf_list_pop_front(&cold->complete)))
        read_complete(gf_container(link, struct gf_cold_read, link));
}

static void read_start(struct gf_cold *cold, struct gf_list *queue)
{
    struct gf_cold_read *first = gf_container(gf_list_pop_front(queue), struct gf_cold_read, link);
    struct gf_cold_read *read = first->value ? part_next(first, queue) : first;
    struct gf_driver *driver = cold->worker->core->driver;

    if (read) {
        read_prepare(read);
        cold->reading_count++;
        cold->reading_size += read->op.size;
        read->op.op.done = read_done;
        driver->ops->file_read_at(driver, read->cold->file.handle, &read->op);
    } else if (first->reading_count == 0) { /* no `done` may come within a call */
        gf_list_push_back(&cold->complete, &first->link);
        cold->completing.done = completions_run;
        gf_core_defer_once(cold->worker->core, GF_PHASE_WORK, &cold->completing);
    }
}

static void reads_start(struct gf_cold *cold)
{
    uint64_t size_limit = reading_size_limit(cold->worker);

    for (uint32_t rank = 0; rank < GF_COUNT(cold->queues); rank++) {
        while (!gf_list_empty(&cold->queues[rank]) && cold->reading_count < READING_MAX >> rank &&
               cold->reading_size <= size_limit >> rank)
            read_start(cold, &cold->queues[rank]);
    }
}

/* ---- fetches --------------------------------------------------------------------------------- */

bool gf_fetch_is_needed(const struct gf_worker *worker, const struct gf_object *object)
{
    uint64_t place;

    if (!object || !gf_object_is_stub(object))
        return false;
    place = gf_stub_place(object);
    return !fetched_find(worker->cold, place, false) &&
           (gf_place_is_long(place) || !gf_cold_file_buffered(&worker->cold->file, place, NULL));
}

static void fetch_push(struct gf_fetch *fetch, struct gf_cold_read *read)
{
    GF_ASSERT(fetch->missing_count == 0);
    read->fetch = fetch;
    read->next_in_fetch = fetch->reads;
    fetch->reads = read;
}

void gf_fetch_add(struct gf_worker *worker, struct gf_fetch *fetch, const struct gf_object *object)
{
    if (!object || !gf_object_is_stub(object))
        return;
    fetch_push(fetch, stub_read_create(worker->cold, gf_stub_place(object)));
    fetch->size += gf_object_cold_size(object);
}

void gf_fetch_add_place(struct gf_cold *cold, struct gf_fetch *fetch, const uint64_t *place)
{
    fetch_push(fetch, read_create(cold, place));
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
        if (read_from_memory(read)) {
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

/* Its fetch has ended. One that is in flight ends by itself. */
static void read_leave(struct gf_cold_read *read)
{
    bool is_queued = (read->value || !read->data) && !gf_link_is_free(&read->link);

    if (is_queued)
        gf_list_remove(&read->link);
    if (read->reading_count > 0)
        read->error = GF_ECANCELED;
    if (read->op.data || read->reading_count > 0)
        return;
    fetched_remove(read);
    gf_cold_read_release(read);
}

void gf_fetch_end(struct gf_fetch *fetch)
{
    if (fetch->reads && fetch->reads->cold->worker->core == gf_core_here())
        gf_cold_poke(fetch->reads->cold); /* a core that borrowed the keys may have left guests */
    for (struct gf_cold_read *read; (read = fetch->reads);) {
        fetch->reads = read->next_in_fetch;
        read->fetch = NULL;
        read_leave(read);
    }
    fetch->missing_count = 0;
    fetch->size = 0;
}
