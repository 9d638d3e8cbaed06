/* Polls the cores for the copies of their logs. See wait_copies.h. */
#include "shards/admin/commands/wait_copies.h"

#include "raft/replicas.h"
#include "shards/admin/commands/role_command.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define REST_MIN_NS 200000u
#define REST_MAX_NS 20000000u

struct wait {
    struct gf_fanout_command fanout; /* first */
    struct gf_copies_wanted wanted;
    uint64_t began_ns;
};

struct copies {
    bool has_position;
    uint64_t position;
    uint32_t followers; /* a bit for each seat */
    bool own_disk;
};

static void wait_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct copies *copies = gf_fanout_command_slot(fanout, worker->core->id);
    const struct gf_durable *durable = &worker->durable;

    if (!copies->has_position) {
        copies->has_position = true;
        copies->position = gf_journal_position(durable->journal);
        gf_journal_flush(durable->journal);
    }
    if (gf_journal_settled(durable->journal) >= copies->position)
        copies->followers |= gf_replicas_copies(durable->replicas, copies->position);
    copies->own_disk |= gf_replicas_has_stored(durable->replicas, copies->position);
}

/* WAITAOF counts disks. WAIT counts replicas to read from, and a witness is none. */
static struct copies copies_of_all(const struct gf_fanout_command *fanout)
{
    struct copies all = {.followers = UINT32_MAX, .own_disk = true};

    if (!gf_container(fanout, struct wait, fanout)->wanted.is_waitaof)
        all.followers = ~gf_view_witnesses(&fanout->worker->view);
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct copies *copies = gf_fanout_command_slot(fanout, core);

        all.followers &= copies->followers;
        all.own_disk &= copies->own_disk;
    }
    return all;
}

static bool wait_again(struct gf_fanout_command *fanout)
{
    const struct wait *wait = gf_container(fanout, struct wait, fanout);
    const struct gf_copies_wanted *wanted = &wait->wanted;
    uint64_t waited_ns = fanout->worker->core->now_ns - wait->began_ns;
    struct copies all = copies_of_all(fanout);

    /* In a transaction, it asks only once. */
    if (fanout->queued || !gf_role_is_master(&fanout->worker->view))
        return false;
    if (waited_ns > REST_MAX_NS && gf_fanout_command_is_deserted(fanout))
        return false;
    if (wanted->timeout_ms > 0 && waited_ns / 1000000u >= (uint64_t)wanted->timeout_ms)
        return false;
    fanout->rest_ns = REST_MIN_NS + (waited_ns / 8 < REST_MAX_NS ? waited_ns / 8 : REST_MAX_NS);
    return __builtin_popcount(all.followers) < wanted->followers ||
           (wanted->own_disk && !all.own_disk);
}

static void wait_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct copies all = copies_of_all(fanout);

    if (gf_container(fanout, struct wait, fanout)->wanted.is_waitaof) {
        gf_reply_array(reply, 2);
        gf_reply_int(reply, all.own_disk);
    }
    gf_reply_int(reply, __builtin_popcount(all.followers));
}

static const struct gf_fanout_command_kind wait_kind = {
    .size = sizeof(struct wait),
    .slot_size = sizeof(struct copies),
    .on_core = wait_on_core,
    .again = wait_again,
    .answer = wait_answer,
};

void gf_wait_copies(struct gf_exec *x, struct gf_copies_wanted wanted)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &wait_kind);
    struct wait *wait = gf_container(fanout, struct wait, fanout);

    wait->wanted = wanted;
    wait->began_ns = fanout->worker->core->now_ns;
    gf_fanout_command_mark_waiting(fanout);
    gf_fanout_command_start(fanout);
}
