/* The fiber of a participant, and its locks. See participant.h. */
#include "shards/cluster/routing/participant.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/doubt.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/logged.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/steps.h"
#include "shards/cluster/routing/time.h"
#include "shards/cluster/routing/undo.h"
#include "shards/cluster/routing/watches.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/log/cut.h"
#include "shards/worker.h"

#define KEY_SIZE_MIN 2u            /* bytes of a key in @lock */
#define QUEUE_SIZE_MAX (64u << 10) /* bytes of steps that wait; and of answers that do */

/* participant.h lists the transitions. The values are bits, so that each can name its origins. */
enum state {
    LOCKING = 1u << 0,   /* it has used no key, so its time may still change */
    RUNNING = 1u << 1,   /* it uses keys, keeps undo records, and may lock more */
    PREPARED = 1u << 2,  /* its parts are in the logs; only @commit or @abort may follow */
    IN_DOUBT = 1u << 3,  /* it keeps its locks while it asks other nodes for the outcome */
    COMMITTED = 1u << 4, /* its writes stay */
    ABORTED = 1u << 5,   /* its writes are undone */
    DROPPED = 1u << 6,   /* the keys that it has changed are deleted */
};

#define TAKES_STEPS (LOCKING | RUNNING | PREPARED)
#define DECIDED (COMMITTED | ABORTED | DROPPED)

struct queued_step {
    struct gf_link link;
    uint32_t count;
    struct gf_bytes words[]; /* and their bytes */
};

struct gf_node_participant {
    enum state state;
    struct gf_conn *conn;   /* NULL: it takes no step any more */
    struct gf_batch *batch; /* while its fiber runs */
    uint64_t id;            /* of the transaction */
    uint64_t coordinator;   /* the life of its node */
    uint64_t lives_sum;     /* of the map when it began */
    uint64_t first_since;   /* of the first partition in which it has locked ... */
    uint16_t first_partition;
    struct gf_list queue;         /* queued_step.link; owned */
    size_t queued_size;           /* bytes that have joined it since it was last empty */
    bool holds_conn;              /* until it is empty again */
    const struct gf_bytes *words; /* of its first step; or NULL */
    uint32_t words_count;
    struct gf_chain answer;
    struct gf_undo undo;
    struct gf_step_tap tap;
};

static void state_change(struct gf_node_participant *p, unsigned from, enum state to)
{
    GF_ASSERT(p->state & from);
    p->state = to;
}

/* ---- locks ----------------------------------------------------------------------------------- */

struct lock {
    uint64_t mode, id, version, flags;
    struct gf_hold_key *keys; /* owned */
    uint32_t count;
};

static bool lock_parse(const struct gf_node_participant *p, struct lock *lock)
{
    uint32_t partitions_count = p->batch->hold.worker->server->router.partitions_count;
    struct gf_loader loader = gf_loader_of(p->words[p->words_count - 1]);

    *lock = (struct lock){0};
    if (p->words_count != 6 || !gf_bytes_parse_u64(p->words[1], &lock->mode) ||
        !gf_bytes_parse_u64(p->words[2], &lock->id) ||
        !gf_bytes_parse_u64(p->words[3], &lock->version) ||
        !gf_bytes_parse_u64(p->words[4], &lock->flags))
        return false;
    lock->keys =
        gf_alloc(GF_MEMORY_OTHER, (p->words[5].size / KEY_SIZE_MIN + 1) * sizeof(*lock->keys));
    while (gf_loader_left(&loader) > 0) {
        lock->keys[lock->count].hash = gf_load_u64(&loader);
        lock->keys[lock->count++].partition =
            (uint16_t)gf_load_up_to(&loader, partitions_count - 1);
    }
    return gf_loader_ok(&loader);
}

static bool lock_is_served(const struct gf_node_participant *p, const struct lock *lock)
{
    struct gf_worker *worker = p->batch->hold.worker;
    const struct gf_directory *directory = worker->directory;

    if (lock->mode == GF_LOCK_ALL || lock->mode == GF_LOCK_STAY)
        return directory->map.version == lock->version &&
               gf_directory_lets_use_all(worker, p->batch->job->request->generation);
    for (uint32_t i = 0; i < lock->count; i++) {
        if (!gf_directory_lets_use(worker, lock->keys[i].partition,
                                   p->batch->job->request->generation))
            return false;
    }
    return true;
}

static bool lock_is_down(const struct gf_worker *worker, const struct lock *lock)
{
    bool is_down = lock->mode == GF_LOCK_TOKEN && gf_directory_is_down(worker, 0);

    if (lock->mode == GF_LOCK_ALL || lock->mode == GF_LOCK_STAY)
        return gf_directory_is_any_down(worker);
    for (uint32_t i = 0; i < lock->count; i++)
        is_down |= gf_directory_is_down(worker, lock->keys[i].partition);
    return is_down;
}

/* The token goes with partition 0, which does not move while taken (ownership/ownership.c). */
static enum gf_txn_verdict token_take(struct gf_node_participant *p)
{
    struct gf_hold *hold = &p->batch->hold;
    enum gf_txn_verdict verdict;

    gf_request_retire(hold->worker, p->batch->job->request);
    hold->may_restart = true;
    verdict = gf_hold_want_token(hold);
    return hold->worker->directory->states[0] == GF_PARTITION_SERVED ? verdict : GF_TXN_RESTART;
}

/* A transaction that wants all keys asks all nodes at once. So it also waits for the keys that this
 * one has elsewhere. */
static bool must_give_way(const struct gf_hold *hold, const struct lock *lock)
{
    return (lock->flags & GF_STEP_HAS_KEYS) && hold->may_restart && !hold->acts_for_token &&
           atomic_load(&hold->worker->server->holds.all_wanted) > 0;
}

/* A coordinator knows only its own node's hints, and a lock does not tell which keys are
 * covered. */
static bool has_room(struct gf_worker *worker)
{
    uint32_t overfull = gf_survey_above(worker, 2 * gf_survey_limit(worker));

    gf_survey_note_want(worker, overfull);
    return gf_worker_has_room(worker, 0) && overfull == 0;
}

static enum gf_txn_verdict lock_take(struct gf_node_participant *p, const struct lock *lock)
{
    struct gf_hold *hold = &p->batch->hold;

    hold->may_restart = lock->flags & GF_STEP_MAY_RESTART;
    hold->acts_for_token = lock->flags & GF_STEP_HAS_TOKEN;
    hold->restarts = hold->acts_for_token ? GF_HOLD_RESTARTS_PATIENT : 0;
    if ((lock->flags & GF_STEP_NEEDS_ROOM) && !has_room(hold->worker)) {
        gf_obstacle_note(hold->worker, GF_OBSTACLE_MEMORY);
        return GF_TXN_NO_MEMORY;
    }
    if (lock->mode == GF_LOCK_TOKEN)
        return token_take(p);
    if (lock->mode == GF_LOCK_EACH)
        gf_hold_try_each(hold, lock->keys, lock->count);
    if (lock->mode == GF_LOCK_STAY || lock->mode == GF_LOCK_EACH)
        return GF_TXN_GO;
    if (lock->mode == GF_LOCK_ALL || lock->mode == GF_LOCK_HERE)
        return gf_hold_want_all(hold);
    if (lock->mode == GF_LOCK_TRY || must_give_way(hold, lock))
        return gf_hold_try(hold, lock->keys, lock->count) ? GF_TXN_GO : GF_TXN_RESTART;
    if (hold->touched.count == 0 && hold->all_since_ms == 0)
        return gf_hold_lock(hold, lock->keys, lock->count);
    return gf_hold_want(hold, lock->keys, lock->count);
}

static void lock_answer(struct gf_node_participant *p, const struct lock *lock,
                        enum gf_txn_verdict verdict)
{
    bool has_digits = lock->mode == GF_LOCK_EACH, asks_large = lock->flags & GF_STEP_ASKS_LARGE;
    struct gf_chain text = {0};

    if (verdict != GF_TXN_GO || (!has_digits && !asks_large)) {
        gf_resp_put_header(&p->answer, ':', verdict);
        return;
    }
    for (uint32_t i = 0; has_digits && i < lock->count; i++) {
        bool is_granted = gf_touched_find(&p->batch->hold.touched, lock->keys[i].hash);

        *gf_chain_reserve(&text, 1) = is_granted ? '1' : '0';
        gf_chain_commit(&text, 1);
    }
    if (asks_large)
        gf_undo_list_large(&p->undo, lock->keys, lock->count, &text);
    gf_resp_put_chain(&p->answer, &text);
}

/* Until @time says otherwise, its time is that of its first keys. */
static bool lock_step(struct gf_node_participant *p)
{
    struct gf_hold *hold = &p->batch->hold;
    const struct gf_cluster_map *map = &hold->worker->directory->map;
    bool is_first = hold->touched.count == 0 && hold->all_since_ms == 0;
    struct lock lock;
    bool is_good = lock_parse(p, &lock);

    if (is_good && lock_is_down(hold->worker, &lock)) {
        gf_resp_put_header(&p->answer, ':', GF_TXN_DOWN);
    } else if (is_good && lock_is_served(p, &lock)) {
        p->id = lock.id;
        if (is_first)
            hold->txn.terms.reads = lock.flags & GF_STEP_ONLY_READS;
        if (p->first_since == 0 && lock.count > 0) {
            p->first_partition = lock.keys[0].partition;
            p->first_since = map->partitions[p->first_partition].since;
        }
        lock_answer(p, &lock, lock_take(p, &lock));
        if (is_first && p->state == LOCKING)
            hold->slice.now_ms = gf_batch_clock_ms(p->batch);
    } else {
        gf_chain_append(&p->answer, GF_BYTES("@0\r\n"));
    }
    gf_free(GF_MEMORY_OTHER, lock.keys);
    return is_good;
}

/* A node loses all its partitions at once, so one of them tells. */
static bool still_serves(const struct gf_node_participant *p)
{
    struct gf_worker *worker = p->batch->hold.worker;

    return gf_directory_look(worker) &&
           (p->first_since == 0 ||
            worker->directory->map.partitions[p->first_partition].since == p->first_since);
}

/* ---- steps ----------------------------------------------------------------------------------- */

static bool has_logs(const struct gf_node_participant *p)
{
    return p->batch->hold.worker->layout.has_copies;
}

static bool prepare_step(struct gf_node_participant *p)
{
    struct gf_hold *hold = &p->batch->hold;
    uint32_t partitions_count = hold->worker->server->router.partitions_count;
    struct gf_loader loader = gf_loader_of(p->words[p->words_count - 1]);
    uint16_t *partitions = gf_alloc(GF_MEMORY_OTHER, partitions_count * sizeof(*partitions));
    uint32_t count = 0;
    bool is_good;

    while (gf_loader_left(&loader) > 0 && count < partitions_count)
        partitions[count++] = (uint16_t)gf_load_up_to(&loader, partitions_count - 1);
    is_good = p->words_count == 2 && gf_loader_is_done(&loader) && has_logs(p) && p->id != 0;
    if (is_good)
        gf_resp_put_header(&p->answer, ':', gf_logged_prepare(hold, p->id, partitions, count));
    if (hold->txn.is_prepared)
        state_change(p, RUNNING, PREPARED);
    gf_free(GF_MEMORY_OTHER, partitions);
    return is_good;
}

/* Without the third word of @commit, the coordinator will not wait for a bulk write. */
static struct gf_bytes commit_answer(const struct gf_node_participant *p)
{
    struct gf_server *server = p->batch->hold.worker->server;
    uint64_t client = p->batch->job->request->caller.client;

    if (p->words_count < 3)
        gf_bulk_set(server, client, GF_BULK_FORCED);
    return gf_bytes_of(gf_bulk_is_pending(server, client) ? "+BULK\r\n" : "+OK\r\n");
}

/* Writes are confirmed before the first @commit leaves, so that no participant can refuse.
 * Returns false: it has writes for the log that are not prepared. */
static bool commit_step(struct gf_node_participant *p)
{
    struct gf_hold *hold = &p->batch->hold;
    bool has_written = p->words_count > 1 && gf_bytes_is(p->words[1], "1");
    bool is_valid = has_written || still_serves(p);

    if (has_logs(p) && has_written != (p->state == PREPARED))
        return false;
    state_change(p, TAKES_STEPS, COMMITTED);
    if (has_logs(p) && !has_written)
        gf_logged_confirm(hold);
    else if (has_written && !has_logs(p))
        p->conn->remote->committed = p->id;
    gf_chain_append(&p->answer, is_valid ? commit_answer(p) : GF_BYTES("@0\r\n"));
    return true;
}

/* In doubt, a new key is a loss too, although `count` lacks it: the others may have committed. */
static void losses_count(const struct gf_node_participant *p, uint64_t count, bool is_in_doubt)
{
    p->batch->hold.worker->spread->dropped_count += count > 0 || is_in_doubt;
}

static void writes_undo(struct gf_node_participant *p, unsigned from)
{
    state_change(p, from, ABORTED);
    if (has_logs(p))
        gf_logged_abort(&p->batch->hold, &p->undo);
    else
        losses_count(p, gf_undo_restore(&p->undo), false);
}

/* Returns false: the step is malformed. */
static bool step_run(struct gf_node_participant *p)
{
    struct gf_bytes name = p->words[0];

    GF_ASSERT(p->state & TAKES_STEPS);
    GF_ASSERT(p->batch->hold.txn.is_prepared == (p->state == PREPARED));
    if (!gf_step_is(name, "@piece"))
        gf_step_tap_close(&p->tap);
    if (gf_step_is(name, "@commit"))
        return commit_step(p);
    if (p->state == PREPARED && !gf_step_is(name, "@abort"))
        return false;
    if (gf_step_is(name, "@lock"))
        return lock_step(p);
    if (p->state == LOCKING && !gf_step_is(name, "@abort") && !gf_step_is(name, "@busy"))
        state_change(p, LOCKING, RUNNING);
    if (gf_step_is(name, "@abort")) {
        writes_undo(p, TAKES_STEPS);
        gf_chain_append(&p->answer, GF_BYTES("+OK\r\n"));
    } else if (!still_serves(p)) {
        gf_chain_append(&p->answer, GF_BYTES("@0\r\n"));
    } else if (gf_step_is(name, "@prepare")) {
        return prepare_step(p);
    } else if (gf_step_is(name, "@piece")) {
        return gf_step_piece(p->batch, &p->tap, p->words, p->words_count, &p->answer);
    } else if (gf_step_is(name, "@check")) {
        gf_chain_append(&p->answer, GF_BYTES("+OK\r\n"));
    } else if (gf_step_is(name, "@watched") && p->words_count == 2) {
        gf_resp_put_header(&p->answer, ':', gf_watches_hold(p->conn, p->words[1], &p->batch->hold));
    } else {
        return gf_step_run(p->batch, &p->undo, p->words, p->words_count, &p->answer);
    }
    return true;
}

/* It forgets its connection, which may then get another participant. */
static void conn_leave(struct gf_node_participant *p)
{
    struct gf_remote *remote = p->conn->remote;

    remote->participant = NULL;
    p->conn = NULL;
    gf_remote_tidy(remote);
}

/* On the core's stack, because a close tells other rooms. */
static void step_answer(struct gf_hold *hold)
{
    struct gf_node_participant *p = gf_container(hold, struct gf_batch, hold)->job->owner;
    struct gf_conn *conn = p->conn;

    if (!conn)
        return;
    if (gf_chain_empty(&p->answer)) {
        gf_served_refuse(conn);
        return;
    }
    if (p->state & DECIDED)
        conn_leave(p);
    gf_bulk_set(conn->worker->server, conn->session.id, GF_BULK_OPEN);
    gf_chain_splice(&conn->out, &p->answer);
    gf_conn_flush_later(conn);
    if (p->words)
        return;
    if (p->holds_conn)
        gf_conn_release(conn);
    p->holds_conn = false;
    p->queued_size = 0;
}

/* A node that has left the map since the beginning was not asked, and may have committed. */
static void doubt_end(struct gf_node_participant *p)
{
    enum gf_outcome outcome = gf_doubt_resolve(p->batch, p->id, p->coordinator);
    uint64_t gone = p->lives_sum - p->batch->hold.worker->spread->lives_sum;

    if (outcome == GF_OUTCOME_ABORTED && gone != 0 && gone != p->coordinator)
        outcome = GF_OUTCOME_UNKNOWN;
    if (outcome == GF_OUTCOME_COMMITTED) {
        state_change(p, IN_DOUBT, COMMITTED);
    } else if (outcome == GF_OUTCOME_ABORTED) {
        writes_undo(p, IN_DOUBT);
    } else {
        state_change(p, IN_DOUBT, DROPPED);
        losses_count(p, gf_undo_delete(&p->undo), true);
    }
}

static void decide_alone(struct gf_node_participant *p)
{
    GF_ASSERT(!p->conn);
    if (p->state == PREPARED) {
        state_change(p, PREPARED, IN_DOUBT);
        if (gf_logged_resolve(&p->batch->hold))
            state_change(p, IN_DOUBT, COMMITTED);
        else
            writes_undo(p, IN_DOUBT);
    } else if (!has_logs(p) && gf_undo_has_changes(&p->undo)) {
        state_change(p, RUNNING, IN_DOUBT);
        doubt_end(p);
    } else {
        writes_undo(p, LOCKING | RUNNING);
    }
}

static void queue_look(struct gf_node_participant *p)
{
    struct gf_link *link = gf_list_peek_front(&p->queue);
    const struct queued_step *step = link ? gf_container(link, struct queued_step, link) : NULL;

    p->words = step ? step->words : NULL;
    p->words_count = step ? step->count : 0;
}

static void queue_push(struct gf_node_participant *p, const struct gf_bytes *words, uint32_t count)
{
    size_t size = sizeof(struct queued_step) + gf_words_copy_size(words, count);
    struct queued_step *step = gf_alloc(GF_MEMORY_BUFFERS, size);

    *step = (struct queued_step){.count = count};
    gf_words_copy_to(words, count, step->words);
    gf_list_push_back(&p->queue, &step->link);
    p->queued_size += size;
    queue_look(p);
}

static void queue_pop(struct gf_node_participant *p)
{
    gf_free(GF_MEMORY_BUFFERS,
            gf_container(gf_list_pop_front(&p->queue), struct queued_step, link));
    queue_look(p);
}

/* No answer at all means that the step was malformed. */
static bool answer_may_wait(const struct gf_node_participant *p)
{
    return p->words && !gf_chain_empty(&p->answer) && !gf_chain_is_cut(&p->answer) &&
           gf_chain_size(&p->answer) < QUEUE_SIZE_MAX;
}

/* The parts of a joint, and its outcome, belong behind a backup's cut. */
static bool step_is_held(const struct gf_node_participant *p)
{
    return gf_cut_holds(p->batch->hold.worker) &&
           (p->state == PREPARED || gf_step_is(p->words[0], "@prepare"));
}

static enum gf_txn_verdict participant_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_node_participant *p = job->owner;

    p->batch = batch;
    gf_undo_init(&p->undo, batch);
    while (p->conn) {
        if (!p->words) {
            gf_hold_wait(&batch->hold);
            continue;
        }
        if (step_is_held(p)) {
            gf_hold_yield(&batch->hold, GF_CUT_LOOK_NS);
            continue;
        }
        if (!step_run(p))
            gf_chain_clear(&p->answer);
        queue_pop(p);
        if (!answer_may_wait(p))
            gf_hold_await(&batch->hold, step_answer);
        if (p->conn && p->words && gf_slice_is_over(&batch->hold.slice))
            gf_hold_yield(&batch->hold, 0);
    }
    gf_step_tap_close(&p->tap);
    batch->hold.killed = batch->hold.acts_for_token = false;
    if (p->state & TAKES_STEPS)
        decide_alone(p);
    GF_ASSERT(p->state & DECIDED);
    gf_undo_deinit(&p->undo);
    p->batch = NULL;
    return GF_TXN_GO;
}

/* ---- on the core's stack --------------------------------------------------------------------- */

/* The job may have found no fiber. */
static void participant_ended(void *owner)
{
    struct gf_node_participant *p = owner;

    if (p->conn)
        gf_conn_close(p->conn, false);
    while (p->words)
        queue_pop(p);
    gf_chain_clear(&p->answer);
    gf_free(GF_MEMORY_OTHER, p);
}

void gf_node_participant_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_remote *remote = gf_remote_of(conn);
    struct gf_node_participant *p = remote->participant;
    bool is_new = p == NULL;

    if (is_new) {
        p = remote->participant = gf_alloc(GF_MEMORY_OTHER, sizeof(*p));
        *p = (struct gf_node_participant){.state = LOCKING,
                                          .conn = conn,
                                          .coordinator = gf_served_caller(conn),
                                          .lives_sum = conn->worker->spread->lives_sum};
        gf_list_init(&p->queue);
    }
    queue_push(p, words, count);
    p->holds_conn = !gf_step_is(words[0], "@call") || p->queued_size > QUEUE_SIZE_MAX;
    if (p->holds_conn)
        gf_conn_hold(conn);
    if (is_new)
        gf_request_arrive(
            conn->worker,
            gf_spread_job_aside(conn, participant_run, participant_ended, p)->request);
    else if (p->batch)
        gf_hold_wake(&p->batch->hold);
}

void gf_node_participant_time(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_node_participant *p = conn->remote ? conn->remote->participant : NULL;

    if (p && p->batch && !p->words && p->state == LOCKING &&
        gf_txn_time_adopt(&p->batch->hold, words, count))
        state_change(p, LOCKING, RUNNING);
    else
        gf_served_refuse(conn);
}

void gf_node_participant_indexed(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    bool is_forced = count > 1 && gf_bytes_is(words[1], "1");

    if (conn->remote && conn->remote->participant) {
        gf_served_refuse(conn);
        return;
    }
    gf_bulk_set(conn->worker->server, conn->session.id, is_forced ? GF_BULK_FORCED : GF_BULK_HELD);
    gf_spread_answer(conn, GF_BYTES("+OK\r\n"));
}

void gf_node_participant_leave(struct gf_remote *remote)
{
    struct gf_node_participant *p = remote->participant;

    if (!p)
        return;
    remote->participant = NULL;
    p->conn = NULL;
    if (!p->batch)
        return;
    p->batch->hold.killed = true; /* it waits for no key and no token any more */
    gf_hold_wake(&p->batch->hold);
}

void gf_node_participants_fence(struct gf_worker *worker, uint64_t id)
{
    const struct gf_list *remotes = &worker->spread->remotes;
    struct gf_link *link = gf_list_peek_front(remotes);

    while (link) {
        const struct gf_remote *remote = gf_container(link, struct gf_remote, link);

        link = gf_list_next(remotes, link);
        if (remote->participant && remote->participant->id == id)
            gf_conn_close(remote->conn, false);
    }
}
