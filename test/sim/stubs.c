/* Reaches into the cores' files of cold values. See stubs.h. */
#include "sim/stubs.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/type.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define CORE_FILE_SIZE (1u << 20) /* the least */
#define SEGMENTS_MIN 5u
#define PIECES_MAX 4u   /* a value with more stays in memory for an episode that waits for pieces */
#define SPILL_ONE_IN 40 /* turns */
#define REFUSES_ONE_IN_MAX 400

static struct sim_node *node_of(const struct gf_worker *worker)
{
    return gf_container(worker->server, struct sim_node, server);
}

/* ---- the node -------------------------------------------------------------------------------- */

static void core_woken(void)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    if (!worker->cold || worker->cold->is_leaving ||
        !sim_one_in(node_of(worker)->world, SPILL_ONE_IN))
        return;
    (void)gf_cold_spill(worker, 0);
    gf_cold_file_flush(&worker->cold->file);
}

/* All keys have been freed, so any difference between the counts and the stubs is left over. */
static void file_closing(void)
{
    const struct gf_worker *worker = gf_worker_of(gf_core_here());
    const struct gf_cold_file *file = &worker->cold->file;
    struct sim_world *world = node_of(worker)->world;
    uint32_t free_count = 0;

    for (uint32_t i = 0; i < file->segments_count; i++) {
        const struct gf_cold_segment *it = &file->segments[i];

        if (it->live_size > 0)
            sim_fail(world, "a segment has %u live bytes without a stub", it->live_size);
        if (it->pins != (it == file->open || it == worker->cold->cleaner.segment))
            sim_fail(world, "a segment is left with %u pins", it->pins);
        free_count += it->pins == 0;
    }
    SIM_CHECK(world, file->free_count == free_count);
    SIM_CHECK(world, file->store.keys_count == 0);
    SIM_CHECK(world, gf_cold_live_size(worker) == 0);
}

void sim_stubs_configure(struct sim_node *node, struct gf_settings *settings)
{
    struct sim_cold_disk *cold = &node->machine.cold;
    struct sim_world *world = node->world;

    settings->cold_size = settings->cores * CORE_FILE_SIZE;
    settings->cold_dir = (char *)SIM_COLD_DIR;
    settings->cold_eager = !sim_one_in(world, world->kind.evicts ? 2 : 5);
    cold->refuses_one_in = sim_one_in(world, 3) ? (uint32_t)sim_size(world, REFUSES_ONE_IN_MAX) : 0;
}

void sim_stubs_begin(struct gf_worker *worker)
{
    struct gf_cold_file *file = worker->cold ? &worker->cold->file : NULL;
    struct sim_node *node = node_of(worker);
    uint64_t count, large_size = PIECES_MAX * worker->settings.log_piece_size;

    if (!file)
        return;
    count = SEGMENTS_MIN + sim_size(node->world, file->segments_count / 4);
    for (; file->segments_count > count; file->free_count--)
        gf_list_remove(&file->segments[--file->segments_count].link);
    file->store.size_min = 0;
    file->store.long_size_max = worker->cold->extents.store.size = 0;
    if (!node->world->kind.pieces && large_size < file->store.size_max)
        file->store.size_max = large_size;
    node->machine.cold.woken = core_woken;
    node->machine.cold.closing = file_closing;
}

bool sim_stubs_have_ended(const struct sim_node *node)
{
    return node->machine.cold.spoiled_count > 0 &&
           node->server.settings.durability != GF_DURABILITY_NONE &&
           strstr(node->said, "cold value cannot be read");
}

/* ---- checkers -------------------------------------------------------------------------------- */

static struct gf_cold_file *file_of(const struct gf_keyspace *keyspace)
{
    return gf_container(keyspace->heap->stubs, struct gf_cold_file, store);
}

/* gf_stub_store.copy */
static bool true_copy(struct gf_stub_store *store, const struct gf_keyspace *keyspace,
                      const struct gf_object *stub, struct gf_value *ret_value)
{
    const struct gf_cold_file *file = gf_container(store, struct gf_cold_file, store);
    struct sim_disk *disk = &node_of(file->worker)->machine.cold.disk;
    uint64_t place = gf_stub_place(stub);
    struct gf_file_op op = {.offset = gf_cold_place_offset(place),
                            .size = gf_stub_place_size(place)};
    struct gf_cold_record record;

    op.data = gf_alloc(GF_MEMORY_OTHER, op.size);
    if (!gf_cold_file_buffered(file, place, op.data))
        SIM_CHECK(disk->world, sim_disk_read(disk, file->handle, &op) == GF_OK);
    if (!gf_cold_file_parse(file, place, op.data, &record) || !gf_object_key_is(stub, record.key) ||
        !gf_payload_read(keyspace->context, record.payload, NULL, ret_value))
        sim_fail(disk->world, "a stub does not point to its record");
    gf_free(GF_MEMORY_OTHER, op.data);
    return true;
}

struct gf_object *sim_stub_open(struct gf_keyspace *keyspace, struct gf_object *object)
{
    struct gf_stub_store *store = keyspace->heap->stubs;
    struct gf_stub_store own;

    if (!gf_object_is_stub(object))
        return object;
    gf_core_enter(file_of(keyspace)->worker->core);
    own.copy = store->copy;
    store->copy = true_copy;
    object = gf_stub_open(keyspace, object);
    store->copy = own.copy;
    gf_core_enter(NULL);
    return object;
}

void sim_stub_close(struct gf_keyspace *keyspace, const struct gf_object *object,
                    struct gf_object *opened)
{
    if (opened == object)
        return;
    gf_core_enter(file_of(keyspace)->worker->core);
    gf_stub_close(keyspace, object, opened);
    gf_core_enter(NULL);
}

uint64_t sim_stub_digest(struct gf_keyspace *keyspace, struct gf_object *object)
{
    struct gf_object *opened;
    uint64_t digest;

    if (!object)
        return 0;
    opened = sim_stub_open(keyspace, object);
    digest = keyspace->context->types[gf_object_type(opened)]->digest(opened, 1);
    sim_stub_close(keyspace, object, opened);
    return digest;
}

struct scan {
    struct gf_keyspace *keyspace;
    void (*visit)(void *context, struct gf_object *object);
    void *context;
};

static void scan_visit(void *context, struct gf_object *object)
{
    const struct scan *scan = context;
    struct gf_object *opened = sim_stub_open(scan->keyspace, object);

    scan->visit(scan->context, opened);
    sim_stub_close(scan->keyspace, object, opened);
}

void sim_stubs_scan(struct gf_keyspace *keyspace,
                    void (*visit)(void *context, struct gf_object *object), void *context)
{
    struct scan scan = {.keyspace = keyspace, .visit = visit, .context = context};
    uint64_t cursor = 0;

    while (keyspace &&
           (cursor = gf_keyspace_scan_keys(keyspace, cursor, 1000, 0, scan_visit, &scan)) != 0)
        continue;
}
