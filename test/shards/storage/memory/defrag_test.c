/* A round beside commands that hold a key or a partition. */
#include "shards/storage/memory/defrag.h"

#include <criterion/criterion.h>

#include "core/core.h"
#include "modules/builtin/defrag.h"
#include "modules/keyspace/keyspace.h"
#include "modules/shapes/dict.h"
#include "support/pair_fixture.h"

#define FIELDS 2000u
#define LIMIT (UINT64_C(256) << 20)

enum { FREE, HELD, AWAY, HASHES }; /* each in the partition of that number */

static struct gf_worker *worker;
static struct gf_object *objects[HASHES];
static uint64_t hashes[HASHES];
static uintptr_t addresses;

static uint64_t resident_over_limit(struct gf_driver *driver)
{
    (void)driver;
    return 2 * LIMIT;
}

static void *address_add(struct gf_defrag_walk *walk, const void *block, size_t size)
{
    (void)walk;
    addresses = addresses * 31 + (uintptr_t)block + size;
    return NULL;
}

static uintptr_t addresses_of(const struct gf_object *object)
{
    struct gf_defrag_walk walk = {.visit = address_add, .budget = INT64_MAX};

    addresses = 0;
    cr_assert(gf_object_defrag(object, &walk));
    return addresses;
}

/* They share all their pages. */
static void hashes_make(void)
{
    static const char text[2000];
    const struct gf_dict_draft draft = {.value = {text, sizeof(text)}};

    for (uint32_t i = 0; i < HASHES; i++) {
        struct gf_dict *dict = gf_alloc(GF_MEMORY_DATA, sizeof(*dict));
        struct gf_value value = {.type = GF_TYPE_HASH, .pointer = dict};
        struct gf_bytes name = {text, i + 1};

        hashes[i] = gf_keyspace_hash(node.server.hash_seed, name);
        gf_dict_init(dict, GF_DICT_BYTES, 1);
        objects[i] = gf_keyspace_put(gf_partition_keyspace(worker->partitions[i], 0), hashes[i],
                                     name, &value, 0, 1);
    }
    for (uint32_t i = 0; i < HASHES * FIELDS; i++)
        (void)gf_dict_put(gf_object_pointer(objects[i % HASHES]),
                          (struct gf_bytes){(const char *)&i, sizeof(i)}, &draft, NULL);
}

Test(defrag, leaves_locked_values_where_they_are, .timeout = 60)
{
    static const uint16_t held = HELD, away = AWAY;
    static struct gf_driver_ops ops;
    struct gf_claim key = {.partitions = &held, .hashes = &hashes[HELD], .count = 1, .holds = true};
    struct gf_claim whole = {.partitions = &away, .count = 1, .holds = true};
    struct gf_census *census = gf_census_create(0, false);
    uintptr_t before[HASHES];

    if (!census)
        return; /* a sanitizer's allocator has no pages */
    gf_census_destroy(census);
    node_start(&node, 1, NULL);
    worker = node_enter(&node, 0);
    hashes_make();
    for (uint32_t i = 0; i < HASHES; i++)
        before[i] = addresses_of(objects[i]);
    cr_assert(gf_locks_claim(&worker->locks, &key) && gf_locks_claim(&worker->locks, &whole));
    ops = *worker->core->driver->ops;
    ops.resident_size = resident_over_limit;
    worker->core->driver->ops = &ops;
    worker->settings.maxmemory = LIMIT;
    gf_maxmemory_check(worker);
    cr_assert(gf_defrag_brings_room(worker));
    while (gf_defrag_brings_room(worker) || worker->heap->moved_count == 0) {
        node_turn_all(&node, 1);
        worker = node_enter(&node, 0);
    }
    for (uint32_t i = 0; i < HASHES; i++)
        cr_expect_eq(addresses_of(objects[i]) != before[i], i == FREE);
    gf_locks_release(&worker->locks, &key);
    gf_locks_release(&worker->locks, &whole);
    node_end(&node);
}
