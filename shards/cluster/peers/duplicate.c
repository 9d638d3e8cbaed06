/* Counts the signs, and keeps the file `duplicate`. See duplicate.h. */
#include "shards/cluster/peers/duplicate.h"

#include <inttypes.h>

#include "shards/cluster/peers/state.h"
#include "shards/storage/log/small_files.h"
#include "shards/worker.h"

/* A node that has stood still may read old messages of a dead process, but only once. */
#define GAP_MAX_NS (2 * GF_DUPLICATE_HEARD_NS)
#define PROOF_NS (5 * GF_DUPLICATE_HEARD_NS)

static struct gf_buf mark_of(const struct gf_charter *charter)
{
    struct gf_buf mark = {0};

    gf_text_format(&mark, "Another process is node %" PRIu64 " of cluster %" PRIu64 ".\n",
                   charter->id, charter->cluster);
    return mark;
}

void gf_duplicate_note(struct gf_duplicate_signs *signs, struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;
    uint64_t now_ns = worker->core->now_ns;
    struct gf_buf mark;

    GF_ASSERT(worker->peers->charter->cluster != 0);
    if (signs->first_ns == 0 || now_ns > signs->last_ns + GAP_MAX_NS)
        signs->first_ns = now_ns;
    signs->last_ns = now_ns;
    if (now_ns < signs->first_ns + PROOF_NS)
        return;
    mark = mark_of(worker->peers->charter);
    /* If that fails, the next time tries again. */
    (void)gf_small_file_replace(driver, worker->settings.dir, "duplicate", gf_buf_bytes(&mark));
    gf_buf_deinit(&mark);
    gf_durable_give_up(worker,
                       "cluster: another process runs with this node's id, so this directory is a "
                       "copy. Make a new cluster with --cluster-copied-from; or empty it, and its "
                       "data is then LOST");
}

bool gf_duplicate_is_marked(const struct gf_charter *charter, struct gf_driver *driver,
                            const char *dir)
{
    struct gf_buf mark = mark_of(charter), text = {0};
    bool is_marked = gf_small_file_read(driver, dir, "duplicate", &text) == GF_OK &&
                     gf_bytes_equal(gf_buf_bytes(&text), gf_buf_bytes(&mark));

    gf_buf_deinit(&mark);
    gf_buf_deinit(&text);
    return is_marked;
}
