/* Passes the keys of a partition to the indexes that cover them. See lookout.h. */
#include "shards/services/indexes/lookout.h"

#include <stdlib.h>

#include "modules/keyspace/cursor.h"
#include "shards/cluster/ownership/preview.h"
#include "shards/server.h"
#include "shards/services/indexes/coverage.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/marks.h"
#include "shards/worker.h"

#define PENDING_MAX 1024u /* keys that the walks of others bring to the marks of one partition */
#define COVERED_MAX 256u  /* a stretch ends early when many indexes cover the same keys */

static int ids_compare(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

struct gf_lookout *gf_lookout_of(const struct gf_server *server, uint16_t id)
{
    const struct gf_worker *owner = &server->workers[server->router.owners[id]];
    const uint16_t *found = bsearch(&id, owner->owned, owner->owned_count, sizeof(id), ids_compare);

    GF_ASSERT(found != NULL);
    return &owner->indexes->lookouts[found - owner->owned];
}

static struct gf_partition *partition_of(const struct gf_lookout *lookout)
{
    return lookout->worker->partitions[lookout->worker->owned[lookout->place]];
}

static struct gf_keyspace *preview_of(const struct gf_lookout *lookout)
{
    return gf_preview_keys(lookout->worker, lookout->worker->owned[lookout->place]).keyspace;
}

static struct gf_coverage_walk covering(const struct gf_lookout *lookout,
                                        const struct gf_object *object)
{
    return (struct gf_coverage_walk){.coverage = lookout->coverage,
                                     .key = gf_object_key(object),
                                     .types = 1u << gf_object_type(object)};
}

/* ---- observing ------------------------------------------------------------------------------- */

static bool object_changed(void *state, const struct gf_object *object)
{
    const struct gf_lookout *lookout = state;
    struct gf_coverage_walk walk = covering(lookout, object);
    bool is_covered = false;

    for (struct gf_instance *it; (it = gf_coverage_next(&walk)); is_covered = true)
        gf_marks_add_changed(&it->marks[lookout->place], walk.key);
    return is_covered;
}

static void keyspace_ended(void *state)
{
    struct gf_lookout *lookout = state;

    gf_core_assert_here(lookout->worker->core->id);
    lookout->keyspace = NULL;
}

void gf_lookout_deinit(struct gf_lookout *lookout)
{
    if (lookout->keyspace)
        gf_observer_detach(&lookout->observer, lookout->keyspace);
    gf_coverage_release(lookout->coverage);
    lookout->keyspace = NULL;
    lookout->coverage = NULL;
}

bool gf_lookout_is_current(const struct gf_lookout *lookout)
{
    return lookout->keyspace &&
           lookout->keyspace == (preview_of(lookout) ?: partition_of(lookout)->databases[0]);
}

bool gf_lookout_is_ahead(const struct gf_lookout *lookout)
{
    return lookout->keyspace != partition_of(lookout)->databases[0];
}

static uint32_t keyspace_observe(struct gf_lookout *lookout)
{
    const struct gf_indexes *indexes = lookout->worker->indexes;
    uint32_t count = 0;

    if (!gf_lookout_is_current(lookout)) {
        lookout->serial = lookout->cursor = 0;
        lookout->walk++;
    } else if (lookout->coverage == indexes->coverage) {
        return 0;
    }
    gf_lookout_deinit(lookout);
    if (!indexes->coverage)
        return 0;
    lookout->coverage = gf_coverage_acquire(indexes->coverage);
    lookout->keyspace = preview_of(lookout) ?: gf_partition_keyspace(partition_of(lookout), 0);
    lookout->observer = lookout->coverage->observer;
    lookout->observer.ended = keyspace_ended;
    gf_observer_attach_sieve(&lookout->observer, lookout->keyspace, lookout, object_changed);
    for (struct gf_instance *it = NULL;
         (it = gf_indexes_next(indexes, it)) && it->serial > lookout->serial; count++)
        gf_marks_begin(&it->marks[lookout->place]);
    lookout->serial = indexes->serial;
    return count;
}

void gf_lookout_swap(struct gf_lookout *lookout, const struct gf_keyspace *keyspace)
{
    const struct gf_worker *here = gf_worker_of(gf_core_here());
    struct gf_instance *any;

    lookout->swapped = NULL;
    if (here->bulk.client != 0 &&
        gf_bulk_join(here->server, here->bulk.client, &lookout->swap_slots))
        lookout->swapped = keyspace;
    if (lookout->swap_slots != 0 && !lookout->is_swapping) {
        lookout->is_swapping = true;
        atomic_fetch_add(&here->server->index_swaps_count, 1);
    }
    if (here == lookout->worker && (any = gf_indexes_next(here->indexes, NULL)))
        gf_instance_look_soon(any); /* its pass makes all others begin, too */
}

void gf_lookout_hear(struct gf_lookout *lookout, struct gf_bytes key)
{
    struct gf_coverage_walk walk = {.coverage = lookout->coverage, .key = key, .types = UINT32_MAX};

    if (!lookout->is_swapping)
        return;
    if (!lookout->keyspace) /* the next pass is an ordinary build then */
        lookout->swapped = NULL;
    for (struct gf_instance *it; lookout->keyspace && (it = gf_coverage_next(&walk));)
        gf_marks_add_changed(&it->marks[lookout->place], key);
}

void gf_lookout_foresee(struct gf_lookout *lookout, struct gf_bytes key)
{
    struct gf_coverage_walk walk = {.coverage = lookout->coverage, .key = key, .types = UINT32_MAX};

    for (struct gf_instance *it; lookout->keyspace && (it = gf_coverage_next(&walk));)
        gf_marks_add(&it->marks[lookout->place], &it->marks[lookout->place].foreseen, key);
}

/* Marks that an earlier SWAPDB has left incomplete hold the reply to this one, too. */
static void swap_pass_on(struct gf_lookout *lookout)
{
    const struct gf_worker *worker = lookout->worker;

    for (struct gf_instance *it = NULL; (it = gf_indexes_next(worker->indexes, it));) {
        struct gf_marks *marks = &it->marks[lookout->place];

        if (lookout->keyspace == lookout->swapped && (marks->is_fresh || marks->swap_slots != 0)) {
            gf_bulk_share(worker->server, lookout->swap_slots, &marks->swap_slots);
            marks->is_backfilling = it->is_backfilling = true;
        }
    }
    gf_bulk_leave(worker->server, &lookout->swap_slots);
}

uint32_t gf_lookout_renew(struct gf_lookout *lookout)
{
    uint32_t count;

    if (lookout->coverage != lookout->worker->indexes->coverage)
        lookout->swapped = NULL; /* a new index has not heard of the writes since */
    count = keyspace_observe(lookout);
    if (lookout->swap_slots != 0)
        swap_pass_on(lookout);
    return count;
}

void gf_lookout_tick(struct gf_lookout *lookout)
{
    const struct gf_worker *worker = lookout->worker;

    /* No pass may come: the last index has gone, or a second SWAPDB has undone the first. */
    if (lookout->swap_slots != 0)
        (void)gf_lookout_renew(lookout);
    if (!lookout->is_swapping)
        return;
    for (struct gf_instance *it = NULL; (it = gf_indexes_next(worker->indexes, it));) {
        if (it->marks[lookout->place].swap_slots != 0)
            return;
    }
    lookout->is_swapping = false;
    atomic_fetch_sub(&worker->server->index_swaps_count, 1);
}

/* ---- walking --------------------------------------------------------------------------------- */

struct stretch {
    const struct gf_lookout *lookout;
    const struct gf_marks *driver;
    uint32_t covered_count;
};

static void key_offer(const struct stretch *stretch, struct gf_marks *marks, struct gf_bytes key)
{
    const struct gf_lookout *lookout = stretch->lookout;

    if (marks->walk != lookout->walk)
        return;
    if (marks->cursor < lookout->cursor)
        marks->cursor = lookout->cursor;
    if (marks->cursor > lookout->cursor &&
        gf_cursor_of(gf_keyspace_hash(lookout->worker->server->hash_seed, key)) < marks->cursor)
        return;
    if (marks == stretch->driver || gf_dict_count(gf_marks_scanned(marks)) < PENDING_MAX)
        gf_marks_add(marks, gf_marks_scanned(marks), key);
    else
        marks->walk++;
}

static bool object_visit(void *context, struct gf_object *object)
{
    struct stretch *stretch = context;
    const struct gf_lookout *lookout = stretch->lookout;
    struct gf_coverage_walk walk = covering(lookout, object);

    if (!(walk.types & lookout->observer.types))
        return true;
    for (struct gf_instance *it; (it = gf_coverage_next(&walk)); stretch->covered_count++) {
        (void)gf_observer_adopt(&lookout->observer, object); /* it is covered */
        key_offer(stretch, &it->marks[lookout->place], walk.key);
    }
    return stretch->covered_count < COVERED_MAX;
}

/* With the expired keys: a script or a log whose clock is behind may still prolong them. */
uint32_t gf_lookout_walk(struct gf_lookout *lookout, const struct gf_marks *driver, uint32_t count)
{
    struct stretch stretch = {.lookout = lookout, .driver = driver};

    GF_ASSERT(gf_lookout_is_current(lookout));
    lookout->cursor = gf_keyspace_scan_while(lookout->keyspace, lookout->cursor, count, 0,
                                             object_visit, &stretch);
    lookout->walk += lookout->cursor == 0;
    return stretch.covered_count;
}
