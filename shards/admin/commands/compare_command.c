/* Begins a pass of log/scrub.h on every core. */
#include "shards/admin/commands/compare_command.h"

#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/storage/log/scrub.h"
#include "shards/worker.h"

static void compare_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    (void)fanout;
    gf_scrub_now(worker);
}

static void compare_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    (void)fanout;
    gf_reply_status(reply, GF_BYTES("Background comparison started"));
}

static const struct gf_fanout_command_kind compare_kind = {
    .size = sizeof(struct gf_fanout_command), .on_core = compare_on_core, .answer = compare_answer};

void gf_cluster_compare_run(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;

    if (!worker->apply.scrub)
        gf_reply_error_text(x->reply, "ERR this server keeps no copies to compare");
    else
        gf_fanout_command_start(gf_fanout_command_create(x, &compare_kind));
}
