/* The rounds over the cores for one question. See testimony.h. */
#include "shards/cluster/routing/testimony.h"

#include "core/alloc.h"
#include "raft/spread.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/routing/logged.h"
#include "shards/cluster/routing/participant.h"
#include "shards/cluster/transport/served.h"
#include "shards/server.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

#define LOOK_NS 500000u

enum state { FENCING, LOOKING, CONFIRMING, ANSWERED };

struct question {
    struct gf_fanout fanout;
    struct gf_timer rest;
    struct gf_conn *conn; /* pinned */
    uint64_t number;
    uint16_t partition;
    uint64_t since_ns;
    _Atomic bool is_preparing; /* its parts are on their way to the cores */
    bool is_fenced;
    /* Of the partition's core. */
    enum state state;
    enum gf_evidence evidence;
    uint64_t term;
    uint64_t index;
};

static void evidence_look(struct gf_worker *worker, struct question *q)
{
    q->evidence = gf_serving_evidence(worker, q->partition, q->number);
    q->state = q->evidence == GF_EVIDENCE_NONE ? CONFIRMING : ANSWERED;
    if (q->state != CONFIRMING)
        return;
    q->term = gf_group_standing(worker->durable.replicas, q->partition).term;
    q->index = gf_group_confirm(worker->durable.replicas, q->partition);
}

static void question_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct question *q = gf_container(fanout, struct question, fanout);
    struct gf_group_standing standing;

    if (!q->is_fenced) {
        gf_node_participants_fence(worker, q->number);
        if (gf_logged_is_preparing(worker, q->number))
            atomic_store(&q->is_preparing, true);
        return;
    }
    if (worker->server->router.owners[q->partition] != worker->core->id)
        return;
    if (q->state == LOOKING) {
        evidence_look(worker, q);
        return;
    }
    standing = gf_group_standing(worker->durable.replicas, q->partition);
    if (standing.term != q->term)
        q->evidence = GF_EVIDENCE_LATER;
    if (standing.term != q->term || standing.commit_index >= q->index)
        q->state = ANSWERED;
}

static void rest_fired(struct gf_timer *timer)
{
    struct question *q = gf_container(timer, struct question, rest);

    gf_fanout_start(q->conn->worker, &q->fanout);
}

static void question_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct question *q = gf_container(fanout, struct question, fanout);
    char reply[] = ":0\r\n";

    if (q->state != ANSWERED && !atomic_load(&q->is_preparing) && !worker->nodes->has_left &&
        worker->core->now_ns < q->since_ns + gf_directory_timeouts_ns(worker, 1)) {
        gf_timer_start(worker->core, &q->rest, q->is_fenced ? LOOK_NS : 0);
        q->state = q->is_fenced ? q->state : LOOKING;
        q->is_fenced = true;
        return;
    }
    reply[1] = (char)('0' + (q->state == ANSWERED ? q->evidence : GF_EVIDENCE_LATER));
    gf_served_answer(q->conn, gf_bytes_of(reply));
    gf_free(GF_MEMORY_OTHER, q);
}

void gf_testimony_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    uint64_t partition, number;
    struct question *q;

    if (count != 3 || !worker->layout.has_copies || !gf_bytes_parse_u64(words[1], &partition) ||
        partition >= worker->server->router.partitions_count ||
        !gf_bytes_parse_u64(words[2], &number) || number == 0) {
        gf_served_refuse(conn);
        return;
    }
    q = gf_alloc(GF_MEMORY_OTHER, sizeof(*q));
    *q = (struct question){.fanout = {.on_core = question_on_core, .done = question_done},
                           .rest.fired = rest_fired,
                           .conn = conn,
                           .number = number,
                           .partition = (uint16_t)partition,
                           .since_ns = worker->core->now_ns};
    gf_served_defer(conn);
    gf_fanout_start(worker, &q->fanout);
}
