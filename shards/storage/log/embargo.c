/* Collects items by their cause, and lets them go. See embargo.h. */
#include "shards/storage/log/embargo.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/worker.h"

struct bundle {
    struct gf_named named;
    const void *cause;
    struct gf_list items; /* gf_settle.link, oldest first */
    struct gf_link *kept; /* the last item that gf_embargo_void leaves; or NULL */
};

static uint64_t cause_hash(const void *cause)
{
    return gf_hash64(&cause, sizeof(cause), 0);
}

static struct bundle *bundle_find(const struct gf_embargo *embargo, const void *cause)
{
    if (embargo->bundles.count == 0)
        return NULL;
    for (struct gf_named *at = gf_name_table_find(&embargo->bundles, cause_hash(cause)); at;
         at = gf_name_table_next(at)) {
        if (gf_container(at, struct bundle, named)->cause == cause)
            return gf_container(at, struct bundle, named);
    }
    return NULL;
}

static void item_release(struct gf_worker *worker, struct gf_settle *item, uint64_t position)
{
    item->position = position;
    if (position == GF_EMBARGO_VOID || !gf_durable_wait(worker, item))
        item->done(worker, item);
}

static bool bundle_release(struct gf_worker *worker, struct bundle *bundle, uint64_t position)
{
    struct gf_link *link;

    if (!bundle)
        return false;
    gf_name_table_remove(&worker->embargo.bundles, &bundle->named);
    while ((link = gf_list_pop_front(&bundle->items)))
        item_release(worker, gf_container(link, struct gf_settle, link), position);
    gf_free(GF_MEMORY_OTHER, bundle);
    return true;
}

bool gf_embargo_is_on(const struct gf_worker *worker)
{
    return gf_record_is_replicated(&worker->record) && worker->durable.sync;
}

void gf_embargo_hold(struct gf_worker *worker, struct gf_settle *item)
{
    struct gf_embargo *embargo = &worker->embargo;
    struct bundle *bundle;

    if (!embargo->cause) {
        item_release(worker, item, gf_durable_seen(worker));
        return;
    }
    bundle = bundle_find(embargo, embargo->cause);
    if (!bundle) {
        bundle = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*bundle));
        bundle->cause = embargo->cause;
        gf_list_init(&bundle->items);
        gf_name_table_add(&embargo->bundles, &bundle->named, cause_hash(embargo->cause));
    }
    gf_list_push_back(&bundle->items, &item->link);
}

void gf_embargo_lift(struct gf_worker *worker, const void *cause)
{
    (void)bundle_release(worker, bundle_find(&worker->embargo, cause), 0);
}

void gf_embargo_logged(struct gf_worker *worker, const void *cause)
{
    struct bundle *bundle = bundle_find(&worker->embargo, cause);

    if (bundle)
        (void)bundle_release(worker, bundle, gf_durable_seen(worker));
}

void gf_embargo_keep(struct gf_worker *worker, const void *cause)
{
    struct bundle *bundle = bundle_find(&worker->embargo, cause);

    if (bundle)
        bundle->kept = bundle->items.head.prev;
}

bool gf_embargo_void(struct gf_worker *worker, const void *cause)
{
    struct bundle *bundle = bundle_find(&worker->embargo, cause);
    struct gf_link *link;
    bool has_items = false;

    if (!bundle || !bundle->kept)
        return bundle_release(worker, bundle, GF_EMBARGO_VOID);
    while ((link = gf_list_next(&bundle->items, bundle->kept))) {
        gf_list_remove(link);
        item_release(worker, gf_container(link, struct gf_settle, link), GF_EMBARGO_VOID);
        has_items = true;
    }
    return has_items;
}
