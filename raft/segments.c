/* Listing, removing and using segments again. */
#include "raft/segments.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"

#define REMOVAL_REST_NS 10000000ull    /* between two removals */
#define REMOVAL_RETRY_NS 1000000000ull /* ... when one has failed */

static void removal_rested(struct gf_timer *timer);

void gf_segments_init(struct gf_segments *segments, struct gf_core *core, const char *dir)
{
    *segments = (struct gf_segments){.core = core, .dir = dir, .rest.fired = removal_rested};
}

void gf_segments_deinit(struct gf_segments *segments)
{
    GF_ASSERT(!segments->is_removing);
    if (segments->core)
        gf_timer_stop(segments->core, &segments->rest);
    gf_free(GF_MEMORY_LOG, segments->items);
    segments->items = NULL;
    segments->count = 0;
}

void gf_segments_push(struct gf_segments *segments, struct gf_segments_item item)
{
    if (segments->count == segments->capacity) {
        segments->capacity = segments->capacity ? 2 * segments->capacity : 16;
        segments->items =
            gf_realloc_try(GF_MEMORY_LOG, segments->items, segments->capacity * sizeof(item));
        GF_ASSERT(segments->items != NULL);
    }
    segments->items[segments->count++] = item;
    segments->size += item.size;
}

static int segment_remove(struct gf_driver *driver, const char *dir, uint64_t number, bool made)
{
    char path[GF_SEGMENT_PATH_MAX];

    gf_segment_path(path, dir, number, made);
    return driver->ops->file_remove(driver, path);
}

int gf_segments_drop_last(struct gf_segments *segments)
{
    int error = segment_remove(segments->core->driver, segments->dir,
                               gf_segments_last(segments)->number, true);

    if (error != GF_OK)
        return error;
    segments->size -= gf_segments_last(segments)->size;
    segments->count--;
    return GF_OK;
}

/* ---- Old ones ---- */

static void removal_look(struct gf_segments *segments);

static void first_forget(struct gf_segments *segments)
{
    GF_ASSERT(segments->old_count > 0);
    segments->old_count--;
    segments->count--;
    memmove(segments->items, segments->items + 1, segments->count * sizeof(segments->items[0]));
}

static void removal_done(struct gf_op *op, int result)
{
    struct gf_segments *segments = gf_container(op, struct gf_segments, removal.op);

    segments->is_removing = false;
    if (result != GF_OK && result != GF_ENOENT) {
        gf_timer_start(segments->core, &segments->rest, REMOVAL_RETRY_NS);
        return;
    }
    first_forget(segments);
    gf_timer_start(segments->core, &segments->rest, REMOVAL_REST_NS);
    segments->removed(segments);
}

static void removal_rested(struct gf_timer *timer)
{
    removal_look(gf_container(timer, struct gf_segments, rest));
}

/* Removes the next one, if there is one and it is time. */
void gf_segments_give(struct gf_segments *segments)
{
    struct gf_driver *driver = segments->core->driver;

    if (segments->is_removing || segments->is_closing || !gf_timer_is_idle(&segments->rest) ||
        segments->old_count == 0)
        return;
    gf_segment_path(segments->removal_path, segments->dir, segments->items[0].number, true);
    segments->removal =
        (struct gf_remove_op){.op.done = removal_done, .path = segments->removal_path};
    segments->is_removing = true;
    driver->ops->file_remove_start(driver, &segments->removal);
}

static void removal_look(struct gf_segments *segments)
{
    if (segments->old_count > GF_SEGMENTS_SPARES_MAX ||
        (segments->old_count > 0 && segments->items[0].size != segments->new_size))
        gf_segments_give(segments);
}

/* Those that were not read when the log was opened have no size yet. */
static void size_learn(const struct gf_segments *segments, struct gf_segments_item *item)
{
    struct gf_driver *driver = segments->core->driver;
    char path[GF_SEGMENT_PATH_MAX];
    int handle;

    gf_segment_path(path, segments->dir, item->number, true);
    handle = driver->ops->file_open(driver, path, 0);
    if (handle < 0)
        return;
    (void)driver->ops->file_size(driver, handle, &item->size);
    driver->ops->file_close(driver, handle);
}

void gf_segments_close(struct gf_segments *segments)
{
    segments->is_closing = true;
}

void gf_segments_release(struct gf_segments *segments, uint64_t number)
{
    GF_ASSERT(number <= gf_segments_last(segments)->number);
    while (segments->items[segments->old_count].number < number) {
        struct gf_segments_item *item = &segments->items[segments->old_count++];

        segments->size -= item->size;
        if (item->size == 0)
            size_learn(segments, item);
    }
    removal_look(segments);
}

uint32_t gf_segments_spares(const struct gf_segments *segments)
{
    uint32_t count = 0;

    for (uint32_t i = segments->is_removing; i < segments->old_count; i++)
        count += segments->items[i].size == segments->new_size;
    return count;
}

bool gf_segments_use_spare(struct gf_segments *segments, uint64_t number)
{
    struct gf_driver *driver = segments->core->driver;
    char from[GF_SEGMENT_PATH_MAX];
    char to[GF_SEGMENT_PATH_MAX];
    int error;

    /* The first one, whatever follows: there must be no gap. */
    if (segments->old_count == 0 || segments->is_removing ||
        segments->items[0].size != segments->new_size)
        return false;
    gf_segment_path(from, segments->dir, segments->items[0].number, true);
    gf_segment_path(to, segments->dir, number, false);
    error = driver->ops->file_rename(driver, from, to);
    if (error == GF_OK || error == GF_ENOENT)
        first_forget(segments);
    return error == GF_OK;
}

/* ---- All of them ---- */

struct listing {
    struct gf_segments *segments;
    struct gf_segments drafts; /* numbers of them; there is one at most, if nobody meddled */
};

static void listing_add(void *context, const char *name)
{
    struct listing *listing = context;
    struct gf_segments_item item = {0};
    bool made;

    if (!gf_segment_name_read(name, &item.number, &made))
        return; /* lost+found, an operator's note */
    gf_segments_push(made ? listing->segments : &listing->drafts, item);
}

/* Lists the segments, and removes what was being made. */
static int segments_list(struct gf_segments *segments, struct gf_driver *driver)
{
    struct listing listing = {.segments = segments};
    int error = driver->ops->dir_list(driver, segments->dir, listing_add, &listing);

    for (uint32_t i = 0; i < listing.drafts.count && error == GF_OK; i++)
        error = segment_remove(driver, segments->dir, listing.drafts.items[i].number, false);
    gf_segments_deinit(&listing.drafts);
    return error;
}

static int segments_check(const struct gf_segments *segments, uint64_t *ret_missing)
{
    for (uint32_t i = 1; i < segments->count; i++) {
        if (segments->items[i].number == segments->items[i - 1].number + 1)
            continue;
        *ret_missing = segments->items[i - 1].number + 1;
        return GF_ECORRUPT;
    }
    return GF_OK;
}

int gf_segments_load(struct gf_segments *segments, uint64_t *ret_missing)
{
    struct gf_driver *driver = segments->core->driver;
    int error = driver->ops->dir_make(driver, segments->dir);

    if (error == GF_OK)
        error = segments_list(segments, driver);
    return error == GF_OK ? segments_check(segments, ret_missing) : error;
}

int gf_segments_look(struct gf_segments *segments, uint64_t *ret_missing)
{
    struct gf_driver *driver = segments->core->driver;
    struct listing listing = {.segments = segments};
    int error = driver->ops->dir_list(driver, segments->dir, listing_add, &listing);

    gf_segments_deinit(&listing.drafts);
    return error == GF_OK ? segments_check(segments, ret_missing) : error;
}

static void segment_note(void *context, const char *name)
{
    bool *exists = context;
    uint64_t number;
    bool made;

    if (gf_segment_name_read(name, &number, &made) && made)
        *exists = true;
}

bool gf_segments_exist(struct gf_driver *driver, const char *dir)
{
    bool exists = false;
    int error = driver->ops->dir_list(driver, dir, segment_note, &exists);

    return exists || (error != GF_OK && error != GF_ENOENT);
}

int gf_segments_remove(struct gf_driver *driver, const char *dir)
{
    struct gf_segments segments = {.dir = dir};
    int error = segments_list(&segments, driver);

    for (uint32_t i = 0; i < segments.count && error == GF_OK; i++)
        error = segment_remove(driver, dir, segments.items[i].number, true);
    gf_segments_deinit(&segments);
    if (error == GF_OK)
        error = driver->ops->file_remove(driver, dir);
    return error == GF_EEXIST ? GF_OK : error;
}
