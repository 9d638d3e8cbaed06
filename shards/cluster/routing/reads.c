/* The order and the attempts of each connection's reads. See reads.h. */
#include "shards/cluster/routing/reads.h"

#include "core/alloc.h"
#include "core/multicast.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/partitions/slot.h"
#include "shards/cluster/routing/calls.h"
#include "shards/cluster/routing/exec.h"
#include "shards/cluster/routing/forward.h"
#include "shards/cluster/routing/linger.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/read_round.h"
#include "shards/cluster/routing/state.h"
#include "shards/execution/batches/merge.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

#define ATTEMPTS_MAX 8u
#define LOCK_TRIPS 2u /* read locks last for so many times the last attempt */
#define LOCK_US_MAX 1000000u
#define ROUND_WORDS_MAX 4096u     /* then further reads wait for the next turn */
#define WORDS_SIZE_MAX (1u << 20) /* bytes of one connection's reads, and of a round */
#define CONTENDED_WINDOW_MIN 16u  /* so many reads still share the attempts at a hot key */
#define CALLS_MAX 256u            /* of a transaction, in one round trip */
#define SET_BITS 2048u

_Static_assert(ROUND_WORDS_MAX <= GF_READ_WORDS_MAX, "one more read fits into each batch");

/* Slots share their bits, and none is ever cleared. A false match costs a drain. */
struct slot_set {
    uint64_t words[SET_BITS / 64];
};

/* The unanswered reads of one connection. */
struct gf_conn_reads {
    struct gf_link link; /* gf_reads.due */
    struct gf_remote *remote;
    struct gf_list sent;   /* gf_read.link, in order; owned */
    struct gf_list unsent; /* those behind them */
    uint32_t sent_count;
    uint32_t window;    /* the limit of sent_count */
    uint32_t out_count; /* of the sent ones, without a verdict */
    bool has_failed;    /* the first has: no more are sent until all are back */
    bool is_locking;    /* ... and it runs as a transaction */
    size_t size;        /* bytes of their words */
    struct slot_set read;
    struct slot_set others; /* of the other requests that have started beside them */
};

/* Of one core. */
struct gf_reads {
    struct gf_read_round round;
    struct gf_list due; /* gf_conn_reads.link: they have reads to send */
    struct gf_linger linger;
};

static void set_add(struct slot_set *set, uint32_t slot)
{
    set->words[slot % SET_BITS / 64] |= UINT64_C(1) << slot % 64;
}

static bool set_has(const struct slot_set *set, uint32_t slot)
{
    return set->words[slot % SET_BITS / 64] >> slot % 64 & 1;
}

static struct gf_read *first_of(const struct gf_list *list)
{
    struct gf_link *link = gf_list_peek_front(list);

    return link ? gf_container(link, struct gf_read, link) : NULL;
}

/* ---- sending --------------------------------------------------------------------------------- */

static bool may_send(const struct gf_conn_reads *own)
{
    return !own->has_failed && own->sent_count < own->window && !gf_list_empty(&own->unsent);
}

/* A repeat does not linger: its marks would age, and its read locks end. */
static void send_soon(struct gf_conn_reads *own)
{
    struct gf_reads *reads = own->remote->worker->spread->reads;

    if (!may_send(own) || !gf_link_is_free(&own->link))
        return;
    gf_list_push_back(&reads->due, &own->link);
    if (first_of(&own->unsent)->parts_count > 0)
        gf_linger_end(&reads->linger);
    else
        gf_linger_join(&reads->linger, GF_LINGER_COUNT_MAX);
}

/* Only the first read of a round is never put off. Behind a pipeline of large replies, a connection
 * would be put off in every round. */
static bool must_be_first(const struct gf_conn_reads *own, const struct gf_read *read)
{
    return read->verdict == GF_READ_PUT_OFF && gf_list_empty(&own->sent);
}

static void send_done(struct gf_op *op, int result)
{
    struct gf_reads *reads = gf_container(op, struct gf_reads, linger.leave);
    struct gf_core *core = reads->round.worker->core;
    size_t words_count = 0, size = 0;
    struct gf_link *link;

    (void)result;                      /* always GF_OK */
    (void)gf_multicast_catch_up(core); /* whoever made a mark may have seen more of them */
    gf_linger_reset(&reads->linger);
    while ((link = gf_list_peek_front(&reads->due)) && words_count < ROUND_WORDS_MAX &&
           size < WORDS_SIZE_MAX) {
        struct gf_conn_reads *own = gf_container(link, struct gf_conn_reads, link);
        struct gf_read *read = first_of(&own->unsent);

        GF_ASSERT(read && may_send(own));
        if (words_count > 0 && must_be_first(own, read))
            break;
        gf_list_remove(&read->link);
        gf_list_push_back(&own->sent, &read->link);
        own->sent_count++;
        if (!may_send(own))
            gf_list_remove(link);
        own->out_count++;
        read->sent_ns = core->now_ns;
        words_count += read->words_count;
        size += read->size;
        gf_read_round_add(&reads->round, read);
    }
    if (link)
        gf_linger_end(&reads->linger);
    gf_read_round_send(&reads->round);
}

/* ---- as a transaction, on its fiber ---------------------------------------------------------- */

/* A split read of which only some keys are counted runs as two commands. The second is a probe. */
static void halves_call(struct gf_coordinator *c, const struct gf_read *read, uint32_t first_key,
                        const struct gf_call *call)
{
    uint32_t keys_count = call->words_count - 1;
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, sizeof(*words) * 2 * call->words_count);
    uint32_t *key_halves = gf_alloc(GF_MEMORY_OTHER, keys_count * sizeof(*key_halves));
    struct gf_bytes *starts[] = {words, words + call->words_count};
    struct gf_chain chains[2] = {0};
    struct gf_chain *replies[] = {&chains[0], &chains[1]};
    struct gf_call halves[] = {*call, *call};
    struct gf_reply reply;

    for (uint32_t i = 0; i < 2; i++) {
        starts[i][0] = call->words[0];
        halves[i].words = starts[i];
        halves[i].words_count = 1;
        halves[i].is_probe = i == 1;
        halves[i].reply = replies[i];
    }
    for (uint32_t i = 0; i < keys_count; i++) {
        uint32_t half = key_halves[i] = gf_read_is_counted(read, first_key + i);

        starts[half][halves[half].words_count++] = call->words[1 + i];
    }
    gf_calls_split(c, halves, 2);
    gf_caller_reply(&call->caller, &reply, call->reply);
    if (c->failure == GF_TXN_GO)
        gf_merge(&reply, &(struct gf_merge_input){.kind = call->command->merge,
                                                  .replies = replies,
                                                  .replies_count = 2,
                                                  .key_parts = key_halves,
                                                  .keys_count = keys_count});
    gf_chain_clear(&chains[0]);
    gf_chain_clear(&chains[1]);
    gf_free(GF_MEMORY_OTHER, key_halves);
    gf_free(GF_MEMORY_OTHER, words);
}

static void commands_call(struct gf_coordinator *c, const struct gf_read *read,
                          const struct gf_commands *commands)
{
    struct gf_call *calls = gf_alloc(GF_MEMORY_OTHER, commands->count * sizeof(*calls));
    uint32_t sent_count = 0, first_key = 0;

    gf_exec_make_calls(read->request, calls);
    for (uint32_t i = 0; i < commands->count; i++) {
        uint32_t keys_count = gf_queued_keys_count(&commands->items[i]), counted = 0;

        for (uint32_t key = first_key; key < first_key + keys_count; key++)
            counted += gf_read_is_counted(read, key);
        calls[i].is_probe = counted == keys_count;
        if (counted > 0 && counted < keys_count) {
            gf_calls_split(c, calls + sent_count, i - sent_count);
            halves_call(c, read, first_key, &calls[i]);
            sent_count = i + 1;
        } else if (i + 1 == commands->count || i + 1 - sent_count == CALLS_MAX) {
            gf_calls_split(c, calls + sent_count, i + 1 - sent_count);
            sent_count = i + 1;
        }
        first_key += keys_count;
    }
    gf_free(GF_MEMORY_OTHER, calls);
}

/* The job's own request has no client, so a failure goes into the reply of the read. */
static enum gf_txn_verdict locked_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_read *read = job->owner;
    struct gf_hold_key *keys = gf_alloc(GF_MEMORY_OTHER, read->keys_count * sizeof(*keys));
    struct gf_coordinator *c = gf_coordinator_begin(batch, false);
    struct gf_commands commands;
    enum gf_txn_verdict verdict;

    c->only_reads = c->repeats = true;
    gf_commands_init(&commands, read->request);
    if (gf_node_locks_want(c, keys, gf_commands_locate(&commands, worker, keys)))
        commands_call(c, read, &commands);
    gf_free(GF_MEMORY_OTHER, keys);
    verdict = gf_coordinator_end(batch, GF_TXN_GO);
    if (verdict != GF_TXN_GO)
        gf_request_drop_reply(read->request);
    if (verdict == GF_TXN_RESTART)
        return verdict;
    if (verdict != GF_TXN_GO)
        gf_request_refuse(worker, read->request, gf_txn_verdict_message(verdict));
    return GF_TXN_GO;
}

/* ---- verdicts -------------------------------------------------------------------------------- */

static void read_answer(struct gf_conn_reads *own, struct gf_read *read)
{
    struct gf_request *request = read->request;

    own->size -= read->size;
    gf_list_remove(&read->link);
    gf_read_destroy(read);
    request->state = GF_REQUEST_DONE;
    gf_exec_end(own->remote->worker, request);
    gf_request_home(own->remote->worker, request);
}

/* Sends more reads, or frees `own`. */
static void reads_go_on(struct gf_conn_reads *own)
{
    struct gf_remote *remote = own->remote;

    send_soon(own);
    if (!gf_list_empty(&own->sent) || !gf_list_empty(&own->unsent))
        return;
    GF_ASSERT(own->out_count == 0 && gf_link_is_free(&own->link));
    gf_free(GF_MEMORY_OTHER, own);
    remote->worker->spread->reads->linger.active_count--;
    remote->reads = NULL;
    gf_remote_tidy(remote);
}

/* An attempt with read locks brings the marks against which the next one is checked. */
static void read_count_failure(struct gf_conn_reads *own, struct gf_read *read)
{
    struct gf_worker *worker = own->remote->worker;
    uint64_t lock_us = LOCK_TRIPS * (worker->core->now_ns - read->sent_ns) / 1000 + 1;

    if (++read->failures_count % 2 == 0)
        read->lock_us = lock_us < LOCK_US_MAX ? (uint32_t)lock_us : LOCK_US_MAX;
    worker->counters.spread_reads_repeated += read->failures_count == 1;
    worker->counters.spread_reads_contended += read->failures_count == 2;
}

static void reads_repeat(struct gf_conn_reads *own, enum gf_read_verdict why)
{
    uint32_t window_min = why == GF_READ_PUT_OFF ? 1 : CONTENDED_WINDOW_MIN;

    for (struct gf_link *link = gf_list_peek_front(&own->sent); link;
         link = gf_list_next(&own->sent, link)) {
        struct gf_read *read = gf_container(link, struct gf_read, link);

        read->lock_us = 0;
        if (why != GF_READ_PUT_OFF && read->verdict > GF_READ_PUT_OFF)
            read_count_failure(own, read);
    }
    gf_list_splice_back(&own->sent, &own->unsent);
    gf_list_splice_back(&own->unsent, &own->sent);
    own->window = own->sent_count / 2 > window_min ? own->sent_count / 2 : window_min;
    own->sent_count = 0;
    own->has_failed = false;
}

/* The reads behind it must take effect later, so their attempt is void. */
static void locked_ended(void *owner)
{
    struct gf_read *read = owner;
    struct gf_conn_reads *own = read->owner;

    GF_ASSERT(own->is_locking && read == first_of(&own->sent));
    if (gf_chain_empty(&read->request->reply)) /* the job has not run */
        gf_request_refuse(own->remote->worker, read->request, GF_MSG_SCRIPT_NO_STACK);
    read_answer(own, read);
    own->is_locking = false;
    reads_repeat(own, GF_READ_PUT_OFF);
    reads_go_on(own);
}

/* Like a batch, the job speaks for no client: its steps would let the reply to a bulk write of the
 * same pipeline leave early (clients/bulk.h). It may end within this call, and free `own`. */
static void locked_start(struct gf_conn_reads *own, struct gf_read *read)
{
    struct gf_worker *worker = own->remote->worker;
    struct gf_job *job = gf_spread_job_aside(read->request->conn, locked_run, locked_ended, read);

    GF_ASSERT(own->has_failed && own->out_count == 0 && !own->is_locking);
    own->is_locking = true;
    worker->counters.spread_reads_locked++;
    job->request->caller.client = 0;
    gf_request_retire(worker, job->request);
    gf_request_arrive(worker, job->request);
}

static void first_failed(struct gf_conn_reads *own, struct gf_read *first)
{
    own->has_failed = true;
    if (!gf_link_is_free(&own->link))
        gf_list_remove(&own->link);
    if (own->out_count > 0)
        return;
    if (!first->request->conn) { /* nobody gets their replies */
        gf_list_splice_back(&own->sent, &own->unsent);
        while ((first = first_of(&own->sent)))
            read_answer(own, first);
        reads_go_on(own);
    } else if (first->verdict >= GF_READ_REFUSED || first->failures_count + 1 >= ATTEMPTS_MAX) {
        locked_start(own, first);
    } else {
        reads_repeat(own, first->verdict);
        reads_go_on(own);
    }
}

static void read_back(struct gf_read *read)
{
    struct gf_conn_reads *own = read->owner;

    own->out_count--;
    gf_linger_measure(&own->remote->worker->spread->reads->linger, read->sent_ns);
    while ((read = first_of(&own->sent)) && read->unanswered_count == 0) {
        if (read->verdict == GF_READ_GOOD && !gf_read_merge(read))
            read->verdict = GF_READ_REFUSED;
        if (read->verdict != GF_READ_GOOD) {
            first_failed(own, read);
            return;
        }
        own->sent_count--;
        own->window += own->window < UINT32_MAX;
        read_answer(own, read);
    }
    reads_go_on(own);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* A batch speaks for no client. So an owner could not record who caches a key, or give an import
 * its own clock. A circuit brings the requests that have bounced. */
static bool has_plain_terms(const struct gf_conn *conn)
{
    return !conn->session.is_circuit && !conn->tracking && !conn->session.imports;
}

bool gf_reads_take(const struct gf_conn *conn, const struct gf_command *command,
                   const struct gf_bytes *words, uint32_t count)
{
    return gf_read_batch_takes(command) && has_plain_terms(conn) && count <= GF_READ_WORDS_MAX &&
           gf_words_size(words, count) <= WORDS_SIZE_MAX;
}

bool gf_reads_take_exec(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;
    bool has_version = gf_view_has_version(&conn->worker->view, GF_READ_ONE_KEY_VERSION);
    uint32_t words_count = 0;

    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_command *command = transaction->commands[i].command;

        if (!gf_read_batch_takes(command) && !(has_version && gf_read_batch_takes_one(command)))
            return false;
        words_count += transaction->commands[i].words_count;
    }
    return has_plain_terms(conn) && words_count <= GF_READ_WORDS_MAX &&
           transaction->size <= WORDS_SIZE_MAX;
}

static struct gf_conn_reads *conn_reads_create(struct gf_conn *conn)
{
    struct gf_conn_reads *own = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*own));

    own->remote = gf_remote_of(conn);
    own->window = UINT32_MAX;
    gf_list_init(&own->sent);
    gf_list_init(&own->unsent);
    conn->worker->spread->reads->linger.active_count++;
    conn->attention |= GF_ATTENTION_ROUTE; /* for gf_reads_let_pass */
    return own->remote->reads = own;
}

/* Nobody has noted the keys of the requests before the first read. */
bool gf_reads_add(struct gf_conn *conn, const struct gf_command *command,
                  const struct gf_bytes *words, uint32_t count)
{
    struct gf_conn_reads *own = conn->remote ? conn->remote->reads : NULL;
    const struct gf_queued only = {
        .command = command, .words = (struct gf_bytes *)words, .words_count = count};
    struct gf_read *read;

    if (own ? own->size > WORDS_SIZE_MAX || conn->jobs_count > 0 : conn->requests_count > 0)
        return false;
    own = own ? own : conn_reads_create(conn);
    read = conn->transaction
               ? gf_read_create(conn->transaction->commands, conn->transaction->commands_count)
               : gf_read_create(&only, 1);
    for (uint32_t i = 0; i < read->keys_count; i++) {
        if (set_has(&own->others, read->keys[i].slot)) {
            gf_read_destroy(read);
            return false;
        }
        set_add(&own->read, read->keys[i].slot);
    }
    read->owner = own;
    read->request = gf_forward_enqueue(conn, command, words, count);
    read->flags = (conn->session.resp == 3 ? GF_READ_RESP3 : 0) |
                  (conn->session.no_touch ? GF_READ_NO_TOUCH : 0);
    own->size += read->size;
    gf_list_push_back(&own->unsent, &read->link);
    conn->worker->counters.spread_reads++;
    send_soon(own);
    return true;
}

bool gf_reads_let_pass(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t count)
{
    struct gf_conn_reads *own = conn->remote->reads;
    bool is_apart = !own->is_locking;
    struct gf_keys keys;

    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count && is_apart; i++) {
        uint32_t slot = gf_slot_of(words[keys.indexes[i]]);

        is_apart = !set_has(&own->read, slot);
        set_add(&own->others, slot);
    }
    gf_keys_deinit(&keys);
    return is_apart;
}

size_t gf_reads_kept_size(const struct gf_remote *remote)
{
    struct gf_link *link = remote->reads ? gf_list_peek_front(&remote->reads->sent) : NULL;
    size_t size = 0;

    for (; link; link = gf_list_next(&remote->reads->sent, link))
        size += gf_container(link, struct gf_read, link)->replies.size;
    return size;
}

void gf_reads_start(struct gf_worker *worker)
{
    struct gf_reads *reads = gf_alloc(GF_MEMORY_OTHER, sizeof(*reads));

    *reads = (struct gf_reads){.round = {.worker = worker, .back = read_back},
                               .linger = {.worker = worker, .leave.done = send_done}};
    gf_list_init(&reads->due);
    worker->spread->reads = reads;
}

void gf_reads_stop(struct gf_worker *worker)
{
    struct gf_reads *reads = worker->spread->reads;

    gf_linger_reset(&reads->linger);
    gf_read_round_deinit(&reads->round);
    gf_free(GF_MEMORY_OTHER, reads);
}
