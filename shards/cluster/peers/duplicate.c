/* Counts the signs, and keeps the file `duplicate`. See duplicate.h. */
#include "shards/cluster/peers/duplicate.h"

#include <inttypes.h>
#include <stdio.h>

#include "shards/cluster/peers/state.h"
#include "shards/storage/log/datadir.h"
#include "shards/worker.h"

/* A node that has stood still may read old messages of a dead process, but only once. */
#define GAP_MAX_NS (2 * GF_DUPLICATE_HEARD_NS)
#define PROOF_NS (5 * GF_DUPLICATE_HEARD_NS)

struct mark {
    char path[GF_DATADIR_PATH_MAX];
    char text[96];
};

static struct mark mark_of(const struct gf_charter *charter, const char *dir)
{
    struct mark mark;

    snprintf(mark.path, sizeof(mark.path), "%s/duplicate", dir);
    snprintf(mark.text, sizeof(mark.text),
             "Another process is node %" PRIu64 " of cluster %" PRIu64 ".\n", charter->id,
             charter->cluster);
    return mark;
}

void gf_duplicate_note(struct gf_duplicate_signs *signs, struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;
    uint64_t now_ns = worker->core->now_ns;
    struct mark mark;

    GF_ASSERT(worker->peers->charter->cluster != 0);
    if (signs->first_ns == 0 || now_ns > signs->last_ns + GAP_MAX_NS)
        signs->first_ns = now_ns;
    signs->last_ns = now_ns;
    if (now_ns < signs->first_ns + PROOF_NS)
        return;
    mark = mark_of(worker->peers->charter, worker->settings.dir);
    (void)driver->ops->file_replace(driver, mark.path, gf_bytes_of(mark.text)); /* or next time */
    gf_durable_give_up(worker,
                       "cluster: another process runs with this node's id, so this directory is a "
                       "copy. Make a new cluster with --cluster-copied-from; or empty it, and its "
                       "data is then LOST");
}

bool gf_duplicate_is_marked(const struct gf_charter *charter, struct gf_driver *driver,
                            const char *dir)
{
    struct mark mark = mark_of(charter, dir);
    bool is_marked;
    char *text;
    size_t size;

    if (driver->ops->file_read(driver, mark.path, &text, &size) != GF_OK)
        return false;
    is_marked =
        gf_bytes_equal((struct gf_bytes){.data = text, .size = size}, gf_bytes_of(mark.text));
    gf_free(GF_MEMORY_OTHER, text);
    return is_marked;
}
