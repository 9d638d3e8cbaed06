/* Forms groups of writes, runs them, and answers their connections. See writes.h. */
#include "shards/cluster/routing/writes.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/calls.h"
#include "shards/cluster/routing/exec.h"
#include "shards/cluster/routing/forward.h"
#include "shards/cluster/routing/linger.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/steps.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

#define WRITE_KEYS_MAX 256u  /* a larger write would rarely find all its keys free */
#define GROUP_KEYS_MAX 1024u /* then it is full; a larger group keeps its locks for too long */
#define GROUP_SIZE_MAX (128u << 10) /* the same, in bytes of words */
#define LOGGED_KEYS_MAX 96u /* with copies, where the entry of each partition names all others */
#define QUEUE_SIZE_MAX (1u << 20) /* bytes of one connection's words */
#define REFUSALS_MAX 4u  /* a group that waits is small, and needs a round trip for each node */
#define PATIENCE_PART 4u /* of an election timeout, for the locks of one node */

/* The unanswered writes of one connection. */
struct gf_conn_writes {
    struct gf_link link;  /* a list of gf_writes, or group.members */
    struct gf_conn *conn; /* pinned */
    struct gf_remote *remote;
    struct gf_request *first; /* linked by `together` */
    struct gf_request *last;
    size_t size;             /* bytes of their words */
    uint32_t refusals_count; /* of the first */
    bool changes_large;      /* the first was left out of a group for that */

    /* In a group. */
    struct gf_request *last_taken;
    uint32_t ran_count;
};

/* Of one core. The lists have the connections that are in no group. */
struct gf_writes {
    struct gf_linger linger;
    struct gf_list fresh;
    struct gf_list contended;
    struct gf_list large;
    uint64_t rest_end_ns; /* a group has lost its patience, so no write joins one until then */
};

enum outcome { ABORTED, COMMITTED, REFUSED /* no write had all its keys */, UNKNOWN };

struct node_set {
    uint64_t words[GF_NODES_MAX / 64];
};

struct group {
    struct gf_writes *writes;
    struct gf_list members;
    uint32_t count; /* of writes */
    uint32_t keys_count;
    size_t size;
    bool waits;    /* for its locks */
    bool is_alike; /* each write has keys on all of `nodes`, and on no other */
    struct node_set nodes;
    enum outcome outcome;
    uint64_t left_ns;
};

static struct gf_conn_writes *member_of(struct gf_link *link)
{
    return link ? gf_container(link, struct gf_conn_writes, link) : NULL;
}

/* Both begin with NULL, and end with it. */
static struct gf_conn_writes *member_next(const struct group *group, struct gf_conn_writes *own)
{
    return member_of(own ? gf_list_next(&group->members, &own->link)
                         : gf_list_peek_front(&group->members));
}

static struct gf_request *taken_next(const struct gf_conn_writes *own, struct gf_request *write)
{
    if (write == own->last_taken)
        return NULL;
    return write ? write->together : own->first;
}

static size_t size_of(const struct gf_request *write)
{
    struct gf_commands commands;

    gf_commands_init(&commands, write);
    return commands.size;
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

/* An abort would evict a large value, and may be due to a node that only another write uses. */
static bool must_spare_large(const struct group *group, const struct gf_worker *worker)
{
    return group->count > 1 && !group->is_alike && !worker->layout.has_copies &&
           gf_view_has_version(&worker->view, GF_STEP_ASKS_LARGE_VERSION);
}

static bool group_lock(const struct group *group, struct gf_coordinator *c)
{
    struct gf_worker *worker = c->batch->hold.worker;
    struct gf_hold_key *keys = gf_alloc(GF_MEMORY_OTHER, group->keys_count * sizeof(*keys));
    struct gf_commands commands;
    uint32_t count = 0;
    bool is_locked;

    for (struct gf_conn_writes *own = NULL; (own = member_next(group, own));) {
        for (struct gf_request *write = NULL; (write = taken_next(own, write));) {
            gf_commands_init(&commands, write);
            count += gf_commands_locate(&commands, worker, keys + count);
            for (uint32_t i = 0; i < commands.count; i++)
                c->needs_room |= (commands.items[i].command->flags & GF_GROWS) != 0;
        }
    }
    GF_ASSERT(count == group->keys_count);
    c->asks_large = must_spare_large(group, worker);
    c->patience_ns = gf_directory_timeouts_ns(worker, 1) / PATIENCE_PART;
    is_locked = group->waits || group->count == 1 ? gf_node_locks_want(c, keys, count)
                                                  : gf_node_locks_try_each(c, keys, count);
    if (c->round.is_late && group->count > 1)
        group->writes->rest_end_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, 1);
    gf_free(GF_MEMORY_OTHER, keys);
    return is_locked;
}

static bool has_keys(const struct gf_coordinator *c, const struct gf_request *write)
{
    struct gf_commands commands;

    gf_commands_init(&commands, write);
    for (const struct gf_queued *it = commands.items; it < commands.items + commands.count; it++) {
        for (uint32_t i = 0, count = gf_queued_keys_count(it); i < count; i++) {
            if (!gf_coordinator_party(c, gf_queued_key(it, i)))
                return false;
        }
    }
    return true;
}

static bool changes_large(const struct gf_coordinator *c, const struct gf_request *write)
{
    struct gf_commands commands;

    if (c->large.count == 0)
        return false;
    gf_commands_init(&commands, write);
    for (const struct gf_queued *it = commands.items; it < commands.items + commands.count; it++) {
        for (uint32_t i = 0; (it->command->flags & GF_WRITE) && i < gf_queued_keys_count(it); i++) {
            struct gf_hold_key key = gf_hold_key_of(c->batch->hold.worker, gf_queued_key(it, i));

            if (gf_touched_find(&c->large, key.hash))
                return true;
        }
    }
    return false;
}

/* Returns how many commands have run. Each has a key. */
static uint32_t group_call(const struct group *group, struct gf_coordinator *c)
{
    struct gf_call *calls = gf_alloc(GF_MEMORY_OTHER, group->keys_count * sizeof(*calls));
    uint32_t count = 0;

    for (struct gf_conn_writes *own = NULL; (own = member_next(group, own));) {
        for (struct gf_request *write = NULL; (write = taken_next(own, write)); own->ran_count++) {
            own->changes_large = changes_large(c, write);
            if (own->changes_large || !has_keys(c, write))
                break;
            count += gf_exec_make_calls(write, calls + count);
        }
    }
    gf_calls_split(c, calls, count);
    gf_free(GF_MEMORY_OTHER, calls);
    return count;
}

/* The job itself never fails, and never begins again. */
static enum gf_txn_verdict group_run(struct gf_batch *batch, struct gf_job *job)
{
    struct group *group = job->owner;
    struct gf_coordinator *c = gf_coordinator_begin(batch, false);

    if (group_lock(group, c) && group_call(group, c) == 0)
        group->outcome = REFUSED;
    if (gf_coordinator_end(batch, group->outcome == REFUSED ? GF_TXN_RESTART : GF_TXN_GO) ==
        GF_TXN_GO)
        group->outcome = COMMITTED;
    if (job->is_in_doubt)
        group->outcome = UNKNOWN;
    job->is_in_doubt = false;
    return GF_TXN_GO;
}

/* ---- answers --------------------------------------------------------------------------------- */

static struct gf_request *write_pop(struct gf_conn_writes *own)
{
    struct gf_request *write = own->first;

    own->first = write->together;
    own->size -= size_of(write);
    own->refusals_count = 0;
    return write;
}

static void write_answer(struct gf_conn_writes *own)
{
    struct gf_request *write = write_pop(own);

    write->state = GF_REQUEST_DONE;
    gf_exec_end(own->conn->worker, write);
    gf_request_home(own->conn->worker, write);
}

/* No command may run behind a write that may be missing. A cut reply would not do: CLIENT REPLY
 * may discard it. */
static void member_cut(struct gf_conn_writes *own)
{
    if (own->first->conn)
        gf_conn_cut_off(own->conn, GF_INCIDENT_CLOSED,
                        "its write over several nodes may have happened");
    while (own->first)
        write_answer(own);
}

static void member_bounce(struct gf_conn_writes *own)
{
    gf_forward_to_self(own->remote, own->conn, own->first);
    own->first = NULL;
    own->size = 0;
}

static void member_answer(struct gf_conn_writes *own, enum outcome outcome)
{
    bool is_refused = true;

    for (; own->ran_count > 0; own->ran_count--) {
        is_refused = own->first != own->last_taken;
        write_answer(own);
    }
    own->refusals_count += outcome == REFUSED ? REFUSALS_MAX : is_refused;
}

/* A group costs each core of a node several hops, whatever it carries. So it waits for more
 * connections than a round of reads, unless copies keep it small. */
static void member_queue(struct gf_writes *writes, struct gf_conn_writes *own)
{
    bool has_copies = writes->linger.worker->layout.has_copies;
    struct gf_list *due = own->refusals_count < REFUSALS_MAX ? &writes->fresh : &writes->contended;

    GF_ASSERT(own->ran_count == 0);
    own->last_taken = NULL;
    gf_list_push_back(own->changes_large ? &writes->large : due, &own->link);
    gf_linger_join(&writes->linger, (has_copies ? 1 : 2) * GF_LINGER_COUNT_MAX);
}

static void member_destroy(struct gf_writes *writes, struct gf_conn_writes *own)
{
    GF_ASSERT(own->size == 0);
    writes->linger.active_count--;
    own->remote->writes = NULL;
    gf_remote_tidy(own->remote);
    gf_conn_unpin(own->conn);
    gf_free(GF_MEMORY_OTHER, own);
}

static void group_ended(void *owner)
{
    struct group *group = owner;
    struct gf_conn_writes *own;

    gf_linger_measure(&group->writes->linger, group->left_ns);
    while ((own = member_of(gf_list_pop_front(&group->members)))) {
        if (group->outcome == COMMITTED || group->outcome == REFUSED)
            member_answer(own, group->outcome);
        else if (group->outcome == UNKNOWN && own->ran_count > 0)
            member_cut(own);
        else
            member_bounce(own);
        if (own->first)
            member_queue(group->writes, own);
        else
            member_destroy(group->writes, own);
    }
    gf_free(GF_MEMORY_OTHER, group);
}

/* ---- forming groups -------------------------------------------------------------------------- */

static struct node_set nodes_of(const struct gf_worker *worker, const struct gf_request *write)
{
    struct gf_hold_key keys[WRITE_KEYS_MAX];
    struct node_set set = {0};
    struct gf_commands commands;

    gf_commands_init(&commands, write);
    GF_ASSERT(gf_commands_keys_count(commands.items, commands.count) <= WRITE_KEYS_MAX);
    for (uint32_t i = 0, count = gf_commands_locate(&commands, worker, keys); i < count; i++) {
        uint16_t node = worker->directory->map.partitions[keys[i].partition].owner;

        if (node != GF_NO_NODE)
            set.words[node / 64] |= UINT64_C(1) << node % 64;
    }
    return set;
}

static bool group_is_full(const struct group *group)
{
    bool has_copies = group->writes->linger.worker->layout.has_copies;

    return group->keys_count >= (has_copies ? LOGGED_KEYS_MAX : GROUP_KEYS_MAX) ||
           group->size >= GROUP_SIZE_MAX;
}

/* The first write sets the nodes of a group whose writes are alike. */
static bool group_admits(struct group *group, const struct gf_request *write)
{
    struct node_set nodes;

    if (!group->is_alike)
        return true;
    nodes = nodes_of(group->writes->linger.worker, write);
    if (group->count == 0)
        group->nodes = nodes;
    return memcmp(&nodes, &group->nodes, sizeof(nodes)) == 0;
}

/* Returns false: the group is full, or the connection has no further write for it. */
static bool group_take(struct group *group, struct gf_conn_writes *own)
{
    struct gf_request *write = own->last_taken ? own->last_taken->together : own->first;
    struct gf_commands commands;

    if (!write || group_is_full(group) || !group_admits(group, write))
        return false;
    own->last_taken = write;
    group->count++;
    gf_commands_init(&commands, write);
    group->keys_count += gf_commands_keys_count(commands.items, commands.count);
    group->size += commands.size;
    return true;
}

/* Connections take turns, because a refused write also holds back those behind it. */
static void group_start(struct gf_writes *writes, struct gf_list *due)
{
    struct gf_worker *worker = writes->linger.worker;
    struct group *group = gf_alloc(GF_MEMORY_OTHER, sizeof(*group));
    struct gf_conn_writes *own;
    struct gf_job *job;

    *group = (struct group){.writes = writes,
                            .waits = due != &writes->fresh,
                            .is_alike = due == &writes->large,
                            .left_ns = worker->core->now_ns};
    gf_list_init(&group->members);
    for (struct gf_link *link = gf_list_peek_front(due), *next; link && !group_is_full(group);
         link = next) {
        next = gf_list_next(due, link);
        if (!group_take(group, member_of(link)))
            continue;
        gf_list_remove(link);
        gf_list_push_back(&group->members, link);
    }
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (own = NULL; (own = member_next(group, own));)
            has_grown |= group_take(group, own);
    }
    job = gf_spread_job_aside(member_next(group, NULL)->conn, group_run, group_ended, group);
    job->request->caller.hasty = false;
    gf_request_retire(worker, job->request);
    gf_request_arrive(worker, job->request);
}

static void leave_done(struct gf_op *op, int result)
{
    struct gf_writes *writes = gf_container(op, struct gf_writes, linger.leave);
    struct gf_list *lists[] = {&writes->large, &writes->contended, &writes->fresh};

    (void)result; /* always GF_OK */
    gf_linger_reset(&writes->linger);
    for (size_t i = 0; i < GF_COUNT(lists); i++) {
        if (!gf_list_empty(lists[i]))
            group_start(writes, lists[i]);
        if (!gf_list_empty(lists[i]))
            gf_linger_end(&writes->linger);
    }
}

/* ---- requests -------------------------------------------------------------------------------- */

static bool is_split_write(const struct gf_command *command)
{
    return (command->merge == GF_MERGE_OK || command->merge == GF_MERGE_SUM) &&
           (command->flags & (GF_WRITE | GF_BLOCKING | GF_SLICED)) == GF_WRITE &&
           command->key_first == 1 && command->key_last == -1 && !command->find_keys &&
           !command->finds_more;
}

/* The circuits of a group have the terms of its first client. A circuit's connection brings the
 * writes whose group has failed. */
static bool has_plain_terms(const struct gf_conn *conn)
{
    return !conn->session.is_circuit && !conn->tracking && !conn->session.imports &&
           !conn->session.no_touch && !GF_USER_IS_SOURCE(conn->session.user);
}

bool gf_writes_take(const struct gf_conn *conn, const struct gf_command *command,
                    const struct gf_bytes *words, uint32_t count)
{
    const struct gf_worker *worker = conn->worker;

    return is_split_write(command) && has_plain_terms(conn) &&
           worker->core->now_ns >= worker->spread->writes->rest_end_ns &&
           count / (uint32_t)command->key_step < WRITE_KEYS_MAX &&
           gf_words_size(words, count) < GROUP_SIZE_MAX;
}

/* Like SMEMBERS or LREM. The other clients of its group would wait for it. */
static bool may_be_long(const struct gf_command *command)
{
    return (command->flags & (GF_SLICED | GF_FAST | GF_GROWS)) == GF_SLICED;
}

bool gf_writes_take_exec(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;
    const struct gf_worker *worker = conn->worker;

    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        if (may_be_long(transaction->commands[i].command))
            return false;
    }
    return (transaction->flags & GF_WRITE) && has_plain_terms(conn) &&
           worker->core->now_ns >= worker->spread->writes->rest_end_ns &&
           gf_commands_keys_count(transaction->commands, transaction->commands_count) <
               WRITE_KEYS_MAX &&
           transaction->size < GROUP_SIZE_MAX;
}

static struct gf_conn_writes *member_create(struct gf_conn *conn)
{
    struct gf_writes *writes = conn->worker->spread->writes;
    struct gf_conn_writes *own = gf_alloc(GF_MEMORY_OTHER, sizeof(*own));

    *own = (struct gf_conn_writes){.conn = conn, .remote = gf_remote_of(conn)};
    gf_conn_pin(conn);
    conn->attention |= GF_ATTENTION_ROUTE; /* other requests must wait */
    writes->linger.active_count++;
    member_queue(writes, own);
    return own->remote->writes = own;
}

bool gf_writes_add(struct gf_conn *conn, const struct gf_command *command,
                   const struct gf_bytes *words, uint32_t count)
{
    struct gf_conn_writes *own = conn->remote ? conn->remote->writes : NULL;
    struct gf_request *write;

    /* Or it would have no keys. */
    GF_ASSERT(conn->transaction || (count - 1) % (uint32_t)command->key_step == 0);
    if (own ? own->size > QUEUE_SIZE_MAX : conn->requests_count > 0)
        return false;
    own = own ? own : member_create(conn);
    write = gf_forward_enqueue(conn, command, words, count);
    write->together = NULL;
    *(own->first ? &own->last->together : &own->first) = write;
    own->last = write;
    own->size += size_of(write);
    return true;
}

bool gf_writes_are_pending(const struct gf_worker *worker)
{
    return worker->spread && worker->spread->writes->linger.active_count > 0;
}

void gf_writes_start(struct gf_worker *worker)
{
    struct gf_writes *writes = gf_alloc(GF_MEMORY_OTHER, sizeof(*writes));

    *writes = (struct gf_writes){.linger = {.worker = worker, .leave.done = leave_done}};
    gf_list_init(&writes->fresh);
    gf_list_init(&writes->contended);
    gf_list_init(&writes->large);
    worker->spread->writes = writes;
}

void gf_writes_stop(struct gf_worker *worker)
{
    gf_linger_reset(&worker->spread->writes->linger);
    gf_free(GF_MEMORY_OTHER, worker->spread->writes);
}
