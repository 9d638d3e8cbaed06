/* Listing, removing and using segments again. */
#include "raft/segments.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"

#define REMOVAL_REST_NS 10000000ull    /* between two removals */
#define REMOVAL_RETRY_NS 1000000000ull /* ... when one has failed */
#define STRETCHES_STEP 32u             /* the index of a segment grows by so many */

static void removal_rested(struct gf_timer *timer);

void gf_segments_init(struct gf_segments *segments, struct gf_core *core, const char *dir)
{
    *segments = (struct gf_segments){.core = core, .dir = dir, .rest.fired = removal_rested};
    gf_list_init(&segments->pins);
}

void gf_segments_deinit(struct gf_segments *segments)
{
    GF_ASSERT(!segments->is_removing);
    if (segments->core) {
        GF_ASSERT(gf_list_empty(&segments->pins));
        gf_timer_stop(segments->core, &segments->rest);
    }
    for (uint32_t i = 0; i < segments->count; i++)
        gf_free(GF_MEMORY_LOG, segments->items[i].stretches);
    gf_free(GF_MEMORY_LOG, segments->items);
    segments->items = NULL;
    segments->count = 0;
}

void gf_segments_push(struct gf_segments *segments, struct gf_segments_item item)
{
    if (segments->count == segments->capacity) {
        segments->capacity = segments->capacity ? 2 * segments->capacity : 16;
        segments->items =
            gf_realloc_reserved(GF_MEMORY_LOG, segments->items, segments->capacity * sizeof(item));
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
    gf_free(GF_MEMORY_LOG, gf_segments_last(segments)->stretches);
    segments->count--;
    return GF_OK;
}

struct gf_segments_item *gf_segments_find(struct gf_segments *segments, uint64_t number)
{
    uint64_t index = number - segments->items[0].number;

    GF_ASSERT(index < segments->count);
    return &segments->items[index];
}

/* ---- The index ---- */

const struct gf_segments_item *gf_segments_holding(const struct gf_segments *segments,
                                                   uint64_t position, uint64_t oldest)
{
    const struct gf_segments_item *item = &segments->items[segments->count - 1];

    if (oldest == 0)
        oldest = segments->items[segments->old_count].number;
    while (item->number > oldest && (item->stretches_count == 0 || item->position > position))
        item--;
    return item;
}

static struct gf_stretch *stretch_add(struct gf_segments_item *item, uint64_t position,
                                      uint32_t offset)
{
    size_t count = item->stretches_count++;

    if (count % STRETCHES_STEP == 0) {
        item->stretches = gf_realloc_reserved(GF_MEMORY_LOG, item->stretches,
                                              (count + STRETCHES_STEP) * sizeof(*item->stretches));
        GF_ASSERT(item->stretches != NULL);
    }
    item->stretches[count] = (struct gf_stretch){.position = position, .offset = offset};
    return &item->stretches[count];
}

/* It stops at a malformed record, which the reader of the log reports. */
static void stretch_add_groups(struct gf_stretch *stretch, const struct gf_frame *frame,
                               const char *data)
{
    struct gf_bytes records = {data + GF_FRAME_HEADER_SIZE, frame->size - GF_FRAME_HEADER_SIZE};
    struct gf_record record;

    while (records.size > 0 && gf_record_read(&records, &record) == GF_OK)
        gf_group_filter_add(&stretch->groups, record.group);
}

void gf_segments_index(struct gf_segments *segments, const struct gf_segment *segment,
                       const struct gf_frame *frame, const char *data)
{
    struct gf_segments_item *item = gf_segments_find(segments, segment->number);
    uint32_t size = (uint32_t)gf_frame_room(frame->size);
    struct gf_stretch *last;

    if (item->stretches_count == 0) {
        item->position = frame->position;
        item->salt = segment->salt;
        stretch_add(item, frame->position, GF_SEGMENT_HEADER_SIZE);
    }
    last = &item->stretches[item->stretches_count - 1];
    if (last->size > 0 && last->size + size > segments->stretch_size)
        last = stretch_add(item, frame->position, last->offset + last->size);
    last->size += size;
    stretch_add_groups(last, frame, data);
    segments->indexed = (struct gf_segments_end){.number = item->number,
                                                 .offset = last->offset + last->size,
                                                 .position = frame->position + 1};
}

/* ---- Old ones ---- */

static void removal_look(struct gf_segments *segments);

/* How many of the old ones no scan needs. */
static uint32_t unpinned_count(const struct gf_segments *segments)
{
    uint32_t count = segments->old_count;

    for (struct gf_link *link = gf_list_peek_front(&segments->pins); link;
         link = gf_list_next(&segments->pins, link)) {
        const struct gf_segments_pin *pin = gf_container(link, struct gf_segments_pin, link);

        if (pin->number - segments->items[0].number < count)
            count = (uint32_t)(pin->number - segments->items[0].number);
    }
    return count;
}

void gf_segments_pin(struct gf_segments *segments, struct gf_segments_pin *pin, uint64_t number)
{
    if (pin->number == 0)
        gf_list_push_back(&segments->pins, &pin->link);
    pin->number = number;
    removal_look(segments);
}

void gf_segments_unpin(struct gf_segments *segments, struct gf_segments_pin *pin)
{
    if (pin->number == 0)
        return;
    gf_list_remove(&pin->link);
    pin->number = 0;
    removal_look(segments);
}

static void first_forget(struct gf_segments *segments)
{
    GF_ASSERT(segments->old_count > 0);
    gf_free(GF_MEMORY_LOG, segments->items[0].stretches);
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
        unpinned_count(segments) == 0)
        return;
    gf_segment_path(segments->removal_path, segments->dir, segments->items[0].number, true);
    segments->removal =
        (struct gf_remove_op){.op.done = removal_done, .path = segments->removal_path};
    segments->is_removing = true;
    driver->ops->file_remove_start(driver, &segments->removal);
}

static void removal_look(struct gf_segments *segments)
{
    if (unpinned_count(segments) > GF_SEGMENTS_SPARES_MAX ||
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
    uint32_t unpinned = unpinned_count(segments);
    uint32_t count = 0;

    for (uint32_t i = segments->is_removing; i < unpinned; i++)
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
    if (unpinned_count(segments) == 0 || segments->is_removing ||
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
