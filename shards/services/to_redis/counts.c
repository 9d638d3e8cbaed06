/* See counts.h. */
#include "shards/services/to_redis/counts.h"

#include "modules/registry.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/worker.h"

static uint64_t moves_count(struct gf_worker *worker)
{
    static const char *const names[] = {"RENAME",     "RENAMENX", "MOVE",      "SWAPDB",
                                        "SMOVE",      "LMOVE",    "BLMOVE",    "RPOPLPUSH",
                                        "BRPOPLPUSH", "ZMOVEDUE", "BZMOVEDUE", "LMOVEM",
                                        "BLMOVEM",    "ZMOVE",    "BZMOVE",    "ZMOVEMEMBER"};
    const struct gf_registry *registry = worker->plugins->registry;
    uint64_t sum = 0;

    for (size_t i = 0; i < GF_COUNT(names); i++)
        sum += gf_worker_stats_of(worker, gf_registry_find(registry, gf_bytes_of(names[i])))->calls;
    return sum;
}

static void count_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    bool is_of_moves = fanout->argument;

    fanout->total += is_of_moves ? moves_count(worker) : worker->key_counts.changes;
}

void gf_export_count(struct gf_exec *x, struct gf_bytes subject)
{
    static const struct gf_fanout_command_kind kind = {.on_core = count_on_core,
                                                       .answer = gf_fanout_command_answer_total};

    if (gf_bytes_is(subject, "MOVES") || gf_bytes_is(subject, "CHANGES"))
        gf_fanout_command_run(x, &kind, gf_bytes_is(subject, "MOVES"));
    else
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
}
