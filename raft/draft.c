/* Making a segment. */
#include "raft/draft.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"

static void draft_path(const struct gf_draft *draft, char *path, bool made)
{
    gf_segment_path(path, draft->dir, draft->tail.segment.number, made);
}

static void header_done(struct gf_op *op, int result)
{
    struct gf_draft *draft = gf_container(op, struct gf_draft, op.op);

    GF_ASSERT(draft->tail.handle >= 0);
    gf_free(GF_MEMORY_LOG, draft->header);
    draft->header = NULL;
    draft->done(draft, result);
}

static void header_start(struct gf_draft *draft)
{
    struct gf_driver *driver = draft->core->driver;

    draft->header = gf_alloc_aligned(GF_MEMORY_LOG, GF_SEGMENT_HEADER_SIZE, GF_FILE_BLOCK);
    gf_segment_write(&draft->tail.segment, draft->header);
    draft->op = (struct gf_file_op){.op.done = header_done,
                                    .data = draft->header,
                                    .size = GF_SEGMENT_HEADER_SIZE,
                                    .sync = true};
    driver->ops->file_write_at(driver, draft->tail.handle, &draft->op);
}

/* A new one gets a place for all of it. */
static int file_open(struct gf_draft *draft)
{
    struct gf_driver *driver = draft->core->driver;
    uint32_t flags = GF_FILE_WRITE | GF_FILE_DIRECT;
    char path[GF_SEGMENT_PATH_MAX];
    int error = GF_OK;

    draft_path(draft, path, false);
    if (!draft->tail.is_used)
        flags |= GF_FILE_CREATE;
    draft->tail.handle = driver->ops->file_open(driver, path, flags);
    if (draft->tail.handle == GF_EEXIST) { /* a full disk can refuse to remove a draft, too */
        error = driver->ops->file_remove(driver, path);
        draft->tail.handle = error == GF_OK ? driver->ops->file_open(driver, path, flags) : error;
    }
    if (draft->tail.handle < 0)
        return draft->tail.handle;
    if (!draft->tail.is_used)
        error = driver->ops->file_allocate(driver, draft->tail.handle, draft->tail.size);
    if (error != GF_OK)
        gf_draft_discard(draft);
    return error;
}

int gf_draft_start(struct gf_draft *draft, uint64_t node, uint64_t number, uint64_t size,
                   bool is_there)
{
    struct gf_driver *driver = draft->core->driver;
    int error;

    GF_ASSERT(draft->tail.handle < 0);
    GF_ASSERT(size % GF_FILE_BLOCK == 0);
    draft->tail = (struct gf_tail){
        .segment = {.version = draft->version, .node = node, .number = number, .size = size},
        .size = size,
        .end = GF_SEGMENT_HEADER_SIZE,
        .handle = -1,
        .is_used = is_there};
    driver->ops->random(driver, &draft->tail.segment.salt, sizeof(draft->tail.segment.salt));
    error = file_open(draft);
    if (error == GF_OK)
        header_start(draft);
    return error;
}

int gf_draft_publish(struct gf_draft *draft, struct gf_tail *ret_tail)
{
    struct gf_driver *driver = draft->core->driver;
    char from[GF_SEGMENT_PATH_MAX];
    char to[GF_SEGMENT_PATH_MAX];
    int error;

    GF_ASSERT(draft->tail.handle >= 0);
    GF_ASSERT(draft->header == NULL);
    draft_path(draft, from, false);
    draft_path(draft, to, true);
    error = driver->ops->file_rename(driver, from, to);
    if (error != GF_OK)
        return error;
    *ret_tail = draft->tail;
    draft->tail.handle = -1;
    return GF_OK;
}

void gf_draft_discard(struct gf_draft *draft)
{
    struct gf_driver *driver = draft->core->driver;
    char path[GF_SEGMENT_PATH_MAX];

    if (draft->tail.handle < 0)
        return;
    GF_ASSERT(draft->header == NULL);
    draft_path(draft, path, false);
    driver->ops->file_close(driver, draft->tail.handle);
    (void)driver->ops->file_remove(driver, path); /* or the next draft or opening does */
    draft->tail.handle = -1;
}
