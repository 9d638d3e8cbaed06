/* Asks the owners of all partitions, and answers as one of them. See wait_nodes.h. */
#include "shards/admin/commands/wait_nodes.h"

#include "core/alloc.h"
#include "raft/spread.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_MIN_NS 200000u
#define REST_MAX_NS 20000000u
#define ASK_TIMEOUTS 4u /* for which an owner waits for its followers, at most */

/* The byte of a partition. 0: the node does not serve it. */
#define FOLLOWERS 0x0fu /* how many have the log on their disks */
#define OWN_DISK 0x10u
#define SERVED 0x20u

struct wait {
    struct gf_fanout_command fanout; /* first */
    struct gf_copies_wanted wanted;
    uint64_t began_ns;
    uint8_t *counts; /* by partition; owned */
    /* On the client's node: */
    uint64_t version; /* of its map at the start; the writes went by no later one */
    uint64_t loss_version;
    struct question *questions; /* by node; owned */
    uint32_t questions_count;
    uint32_t open_count;
    uint64_t asked_ns; /* 0: not yet */
};

struct question {
    struct wait *wait;
    struct gf_circuit *circuit; /* NULL: it is not open */
};

static struct wait *wait_of(const struct gf_fanout_command *fanout)
{
    return gf_container(fanout, struct wait, fanout);
}

static uint32_t partitions_count(const struct wait *wait)
{
    return wait->fanout.worker->server->router.partitions_count;
}

static bool is_enough(const struct wait *wait, uint8_t count)
{
    return (count & SERVED) && (int64_t)(count & FOLLOWERS) >= wait->wanted.followers &&
           (!wait->wanted.own_disk || (count & OWN_DISK));
}

static uint64_t waited_ns(const struct wait *wait)
{
    return wait->fanout.worker->core->now_ns - wait->began_ns;
}

static uint64_t rest_ns(const struct wait *wait)
{
    return REST_MIN_NS + (waited_ns(wait) / 8 < REST_MAX_NS ? waited_ns(wait) / 8 : REST_MAX_NS);
}

static bool is_over(const struct wait *wait)
{
    return wait->wanted.timeout_ms > 0 &&
           waited_ns(wait) / 1000000u >= (uint64_t)wait->wanted.timeout_ms;
}

static void wait_deinit(struct gf_fanout_command *fanout)
{
    gf_free(GF_MEMORY_OTHER, wait_of(fanout)->counts);
}

/* ---- an owner -------------------------------------------------------------------------------- */

struct core_answer {
    bool has_position;
    uint64_t position;
    uint64_t version;
    uint64_t loss_version;
};

static void owner_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct core_answer *answer = gf_fanout_command_slot(fanout, worker->core->id);
    const struct gf_durable *durable = &worker->durable;
    struct wait *wait = wait_of(fanout);

    if (!durable->open || worker->shutdown.since_ms != 0)
        return;
    if (!answer->has_position) {
        answer->has_position = true;
        answer->position = gf_journal_position(durable->journal);
        answer->version = worker->directory->map.version;
        gf_journal_flush(durable->journal);
    }
    answer->loss_version = gf_copies_loss_version(worker);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct gf_group_disks disks = gf_group_disks(durable->replicas, id, answer->position);

        if (!gf_serving_has(durable->serving, id) || !gf_groups_are_steady(durable->replicas))
            continue;
        if (gf_journal_settled(durable->journal) < answer->position)
            disks.followers_count = 0;
        wait->counts[id] = (uint8_t)(SERVED | disks.is_stored * OWN_DISK | disks.followers_count);
        fanout->total += !is_enough(wait, wait->counts[id]);
    }
}

/* The total counts the partitions that lack copies. */
static bool owner_again(struct gf_fanout_command *fanout)
{
    fanout->rest_ns = rest_ns(wait_of(fanout));
    return fanout->total > 0 && !is_over(wait_of(fanout)) && !gf_fanout_command_is_deserted(fanout);
}

static void owner_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct wait *wait = wait_of(fanout);
    uint64_t version = INT64_MAX, loss_version = 0;

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct core_answer *answer = gf_fanout_command_slot(fanout, core);

        version = answer->version < version ? answer->version : version;
        loss_version = answer->loss_version > loss_version ? answer->loss_version : loss_version;
    }
    gf_reply_array(reply, 3);
    gf_reply_int(reply, (int64_t)version);
    gf_reply_int(reply, (int64_t)loss_version);
    gf_reply_bulk(reply, (struct gf_bytes){(const char *)wait->counts, partitions_count(wait)});
}

static const struct gf_fanout_command_kind owner_kind = {
    .size = sizeof(struct wait),
    .slot_size = sizeof(struct core_answer),
    .on_core = owner_on_core,
    .again = owner_again,
    .answer = owner_answer,
    .deinit = wait_deinit,
};

/* ---- the client's node ----------------------------------------------------------------------- */

static void question_ended(void *owner, bool may_have_run)
{
    struct question *question = owner;
    struct wait *wait = question->wait;

    (void)may_have_run; /* a question may be repeated */
    question->circuit = NULL;
    if (--wait->open_count == 0)
        gf_timer_start(wait->fanout.worker->core, &wait->fanout.rest, 0);
}

/* A node with an older map may not know that another one has taken the writes. */
static void question_replied(void *owner, struct gf_bytes reply)
{
    struct question *question = owner;
    struct wait *wait = question->wait;
    struct gf_bytes rest = gf_resp_count(reply) == 3 ? gf_resp_body(reply) : GF_BYTES("");
    uint64_t version = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    uint64_t loss_version = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    struct gf_bytes counts = gf_resp_next_text(&rest);

    if (version >= wait->version && counts.size == partitions_count(wait)) {
        wait->loss_version = loss_version > wait->loss_version ? loss_version : wait->loss_version;
        for (size_t id = 0; id < counts.size; id++) {
            uint8_t old = wait->counts[id], new = (uint8_t)counts.data[id];

            wait->counts[id] = ((old | new) & ~FOLLOWERS) |
                               (((old & FOLLOWERS) > (new &FOLLOWERS) ? old : new) & FOLLOWERS);
        }
    }
    gf_circuit_release(question->circuit);
    question_ended(question, true);
}

static const struct gf_circuit_hooks question_hooks = {question_replied, question_ended};

static void questions_close(struct wait *wait)
{
    for (uint32_t node = 0; node < wait->questions_count; node++)
        gf_circuit_close(wait->questions[node].circuit);
    gf_free(GF_MEMORY_OTHER, wait->questions);
    wait->questions = NULL;
    wait->questions_count = wait->open_count = 0;
}

/* For how long the owners may wait; at least 1. */
static uint64_t patience_ms(const struct wait *wait)
{
    uint64_t most_ms = ASK_TIMEOUTS * wait->fanout.worker->settings.cluster_election_timeout;
    uint64_t left_ms = (uint64_t)wait->wanted.timeout_ms - waited_ns(wait) / 1000000u;

    if (is_over(wait))
        return 1;
    return wait->wanted.timeout_ms > 0 && left_ms < most_ms ? left_ms : most_ms;
}

static void questions_send(struct wait *wait)
{
    struct gf_worker *worker = wait->fanout.worker;
    const struct gf_cluster_map *map = &worker->directory->map;

    wait->asked_ns = worker->core->now_ns;
    wait->questions_count = map->nodes_count;
    wait->questions =
        gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct question));
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        uint16_t node = map->partitions[id].owner;
        struct gf_chain *out;

        if (is_enough(wait, wait->counts[id]) || node == GF_NO_NODE || wait->questions[node].wait ||
            gf_relay_is_resting(gf_relay_to(worker, node)))
            continue;
        wait->open_count++;
        wait->questions[node].wait = wait;
        wait->questions[node].circuit =
            gf_circuit_open(gf_relay_to(worker, node), &(struct gf_circuit_terms){0},
                            &question_hooks, &wait->questions[node]);
        out = gf_circuit_out(wait->questions[node].circuit);
        gf_resp_put_header(out, '*', 4);
        gf_resp_put_word(out, GF_BYTES("WAITAOF"));
        gf_resp_put_number(out, wait->wanted.own_disk);
        gf_resp_put_number(out, wait->wanted.followers > 0 ? (uint64_t)wait->wanted.followers : 0);
        gf_resp_put_number(out, patience_ms(wait));
    }
}

static uint8_t least_count(const struct wait *wait)
{
    uint8_t flags = SERVED | OWN_DISK, followers = FOLLOWERS;

    for (uint32_t id = 0; id < partitions_count(wait); id++) {
        flags &= wait->counts[id];
        if ((wait->counts[id] & FOLLOWERS) < followers)
            followers = wait->counts[id] & FOLLOWERS;
    }
    return flags | followers;
}

static bool may_have_lost(const struct wait *wait)
{
    const struct gf_session *session = &wait->fanout.conn->session;

    return (wait->loss_version > session->failover || session->failover == GF_FAILOVER_UNKNOWN) &&
           (wait->fanout.worker->settings.durability != GF_DURABILITY_SYNC || session->was_hasty);
}

static bool is_done(struct wait *wait)
{
    bool wants_nothing = wait->wanted.followers <= 0 && !wait->wanted.own_disk;

    return wants_nothing || is_over(wait) || is_enough(wait, least_count(wait)) ||
           may_have_lost(wait);
}

/* An owner gets an election timeout for its answer, beyond the time that it may wait. */
static void timer_fired(struct gf_timer *timer)
{
    struct wait *wait = gf_container(timer, struct wait, fanout.rest);
    struct gf_worker *worker = wait->fanout.worker;
    uint64_t asked_for_ns = worker->core->now_ns - wait->asked_ns;
    uint64_t over_ms = is_over(wait) ? waited_ns(wait) / 1000000u - wait->wanted.timeout_ms : 0;
    bool is_deserted =
        worker->shutdown.since_ms != 0 ||
        (waited_ns(wait) > REST_MAX_NS && gf_fanout_command_is_deserted(&wait->fanout));
    bool is_late = over_ms > worker->settings.cluster_election_timeout ||
                   asked_for_ns > gf_directory_timeouts_ns(worker, ASK_TIMEOUTS + 1);
    bool has_asked = wait->questions != NULL;

    if (wait->open_count > 0 && !is_late && !is_deserted) {
        gf_timer_start(worker->core, timer, REST_MAX_NS);
        return;
    }
    questions_close(wait);
    if (is_deserted || (has_asked && is_done(wait))) {
        gf_fanout_command_finish(&wait->fanout);
        return;
    }
    if (!has_asked)
        questions_send(wait);
    gf_timer_start(worker->core, timer, wait->open_count > 0 ? REST_MAX_NS : rest_ns(wait));
}

static void client_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct wait *wait = wait_of(fanout);
    struct gf_session *session = &fanout->conn->session;
    uint8_t count = least_count(wait);

    if (may_have_lost(wait)) {
        session->failover = wait->loss_version;
        session->was_hasty = session->hasty;
        gf_reply_error(reply, GF_MSG_LEADER_CHANGED);
        return;
    }
    if (wait->wanted.is_waitaof) {
        gf_reply_array(reply, 2);
        gf_reply_int(reply, (count & OWN_DISK) != 0);
    }
    gf_reply_int(reply, count & FOLLOWERS);
}

static const struct gf_fanout_command_kind client_kind = {
    .size = sizeof(struct wait), .answer = client_answer, .deinit = wait_deinit};

void gf_wait_nodes(struct gf_exec *x, struct gf_copies_wanted wanted)
{
    bool is_owner = gf_session_of(x)->conn->session.is_circuit;
    struct wait *wait = wait_of(gf_fanout_command_create(x, is_owner ? &owner_kind : &client_kind));
    struct gf_worker *worker = wait->fanout.worker;

    wait->wanted = wanted;
    wait->began_ns = worker->core->now_ns;
    wait->counts = gf_alloc_zero(GF_MEMORY_OTHER, partitions_count(wait));
    if (is_owner) {
        gf_fanout_command_start(&wait->fanout);
        return;
    }
    if (gf_session_of(x)->queued) /* it asks once, and waits for nothing */
        wait->wanted.followers = wait->wanted.own_disk = false;
    wait->version = worker->directory->map.version;
    wait->fanout.rest.fired = timer_fired;
    gf_fanout_command_mark_waiting(&wait->fanout);
    gf_fanout_command_hold(&wait->fanout);
    gf_timer_start(worker->core, &wait->fanout.rest, 0);
}
