/* The conditions, the record and the file of a conversion. See conversion.h. */
#include "shards/cluster/one_leader/conversion.h"

#include <stdio.h>

#include "core/log.h"
#include "raft/replicas.h"
#include "shards/base/placement/shared.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_file.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"
#include "shards/worker.h"

#define HEAD_WORDS 3u                                        /* CLUSTER SPREAD cluster */
#define LIBRARIES_SIZE_MAX (GF_SHARED_SIZE_MAX - (1u << 20)) /* the rest is for settings */
#define ANSWER_PART 5u   /* of an election timeout: for the answer to reach the operator */
#define LATE_TIMEOUTS 4u /* for all nodes to be prepared */
#define UNWELL                                                                                     \
    (GF_NODE_LOADING | GF_NODE_INCOMPLETE | GF_NODE_BROKEN | GF_NODE_BAD_DISK | GF_NODE_STOPPING | \
     GF_NODE_LEAVING | GF_NODE_FULL_MEMORY)

/* ---- deciding -------------------------------------------------------------------------------- */

static const char *seat_objection(const struct gf_view *view, uint32_t seat)
{
    const struct gf_seat_view *node = &view->seats[seat];

    if (!node->connected)
        return "is away; all nodes must be up";
    if (node->status.flags & GF_NODE_WITNESS)
        return "is a witness, and a spread cluster has none; restart it with --cluster-witness no";
    if (node->status.flags & GF_NODE_UNCALLABLE)
        return "cannot be called by all other nodes";
    if ((node->status.flags & (GF_NODE_VOTES | UNWELL)) != GF_NODE_VOTES || node->contested ||
        !(view->voters >> seat & 1))
        return "is not ready; gofish-cluster shows why";
    return NULL;
}

bool gf_conversion_is_possible(const struct gf_worker *worker, const struct gf_view *view,
                               char ret_why[GF_CONVERSION_WHY_MAX])
{
    const char *why = NULL;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const char *objection = seat_objection(view, seat);

        if (!objection)
            continue;
        snprintf(ret_why, GF_CONVERSION_WHY_MAX, "%s:%u %s", view->seats[seat].host,
                 view->seats[seat].port, objection);
        return false;
    }
    if (worker->catalog->libraries.shared_size > LIBRARIES_SIZE_MAX)
        why = "the function libraries exceed the 15 MB that a spread cluster can take over";
    snprintf(ret_why, GF_CONVERSION_WHY_MAX, "%s", why ? why : "");
    return !why;
}

bool gf_conversion_is_awaited(const struct gf_view *view)
{
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (seat != view->self && !(view->seats[seat].status.flags & GF_NODE_HOLDS_REQUESTS))
            return false;
    }
    return true;
}

void gf_conversion_propose(struct gf_worker *worker)
{
    const struct gf_entry_seen seen = {.now_ms = gf_core_now_ms(worker->core)};
    const struct gf_view *view = &worker->view;
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};
    char text[GF_I64_TEXT_MAX];

    if (worker->server->router.owners[GF_LIBRARIES_PARTITION] != worker->core->id)
        return;
    gf_entry_add(&entry, &state, &seen, HEAD_WORDS + view->seats_count);
    gf_entry_add_word(&entry, GF_BYTES("CLUSTER"));
    gf_entry_add_word(&entry, GF_BYTES("SPREAD"));
    gf_entry_add_word(&entry, gf_bytes_of_u64(text, worker->server->charter.cluster));
    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        gf_entry_add_word(&entry, gf_bytes_of_u64(text, view->seats[seat].id));
    gf_replicas_propose(worker->durable.replicas, GF_LIBRARIES_PARTITION, gf_buf_bytes(&entry));
    gf_buf_deinit(&entry);
}

/* ---- preparing ------------------------------------------------------------------------------- */

static bool prepare(struct gf_worker *keeper, const uint64_t ids[GF_SEATS_MAX],
                    struct gf_bytes shared)
{
    struct gf_identity *identity = keeper->server->identity;
    struct gf_driver *driver = keeper->core->driver;
    int error = gf_small_file_replace(driver, keeper->settings.dir, "shared", shared);

    if (error == GF_OK)
        error = gf_script_file_write(keeper);
    if (error != GF_OK) {
        snprintf(keeper->replay.refused, sizeof(keeper->replay.refused),
                 "CLUSTER SPREAD cannot write the file `shared` or `scripts`: %s",
                 gf_error_text(error));
        return false;
    }
    gf_log_line(GF_LOG_NOTICE, "cluster: it is to spread, so no node leads until all are ready");
    memcpy(identity->spread_founders, ids, sizeof(identity->spread_founders));
    atomic_store(&identity->is_prepared, true);
    return true;
}

/* CLUSTER RECOVER founds a cluster that inherits the record, but not the nodes that it names. */
bool gf_conversion_replay(struct gf_worker *keeper, const struct gf_bytes *words, uint32_t count,
                          struct gf_bytes shared)
{
    const struct gf_charter *charter = &keeper->server->charter;
    uint64_t ids[GF_SEATS_MAX] = {0};
    uint64_t cluster;

    if (count < HEAD_WORDS || !gf_bytes_is(words[1], "SPREAD") ||
        !gf_bytes_parse_u64(words[2], &cluster) || cluster == 0)
        return false;
    if (charter->cluster == 0 || gf_conversion_is_prepared(keeper))
        return true;
    if (cluster != charter->cluster) {
        gf_conversion_finish(keeper);
        return true;
    }
    if (count != HEAD_WORDS + charter->seats_count)
        return false;
    for (uint32_t seat = 0; seat < charter->seats_count; seat++) {
        if (!gf_bytes_parse_u64(words[HEAD_WORDS + seat], &ids[seat]) ||
            gf_seat_of(ids[seat]) != seat)
            return false;
    }
    return prepare(keeper, ids, shared);
}

bool gf_conversion_is_prepared(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->identity->is_prepared);
}

/* A node that has gone counts as it was last seen, because it may have spread already. */
bool gf_conversion_commit(struct gf_worker *worker, const struct gf_view *view, uint64_t age_ns)
{
    uint64_t timeout_ns = worker->settings.cluster_election_timeout * 1000000u;
    uint32_t needed_count =
        age_ns < LATE_TIMEOUTS * timeout_ns ? view->seats_count : view->seats_count / 2 + 1;
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        count += (view->seats[seat].status.flags & GF_NODE_PREPARED) != 0;
    return (count >= needed_count || gf_peers_have_spread(worker)) &&
           age_ns >= timeout_ns / ANSWER_PART && gf_peers_spread(worker);
}

/* ---- in the spread cluster ------------------------------------------------------------------- */

bool gf_conversion_read(const struct gf_worker *worker, struct gf_buf *ret_shared)
{
    GF_ASSERT(ret_shared->size == 0);
    if (gf_small_file_read(worker->core->driver, worker->settings.dir, "shared", ret_shared) ==
            GF_OK &&
        gf_shared_is_valid(gf_buf_bytes(ret_shared)))
        return true;
    gf_buf_deinit(ret_shared);
    return false;
}

/* After a failure the next start tries again. */
void gf_conversion_finish(const struct gf_worker *worker)
{
    gf_script_file_remove(worker);
    (void)gf_small_file_remove(worker->core->driver, worker->settings.dir, "shared");
}
