/* Looking at scripts that run for long, and ending them: SCRIPT KILL, FUNCTION KILL and STATS.
 *
 * Several scripts can be under way at once. These commands are about the one that has computed
 * longest, so that a KILL never hits a quick script beside the one that it is meant for.
 */
#include "core/alloc.h"
#include "core/core.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/batch.h"
#include "shards/execution/scripts/eval.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define KILL_AFTER_NS 100000000u /* KILL waits for a younger script, which may end by itself */
#define STOP_AFTER_NS UINT64_C(5000000000) /* a stopping server waits no longer for a script */

/* A core's longest run. */
struct sighting {
    uint64_t rank; /* 0: there is none */
    uint32_t number;
    uint16_t core;
    bool other_kind; /* a script runs where functions were asked for, or the other way round */
    uint64_t duration_ms;
    struct gf_bytes *words; /* of a function; owned */
    uint32_t words_count;
};

struct survey {
    struct gf_fanout_command fanout; /* first */
    bool functions;
    bool too_young;
    const struct sighting *victim; /* later rounds kill it; NULL in the first */
    enum gf_message_id error;      /* ... or says why not                          */
};

static struct survey *survey_of(struct gf_fanout_command *fanout)
{
    return gf_container(fanout, struct survey, fanout);
}

/* The next script that is under way on this core; after NULL, the first. */
static struct gf_eval_run *run_next(struct gf_worker *worker, const struct gf_eval_run *run)
{
    struct gf_list *batches = &worker->scripts->batches;
    struct gf_link *link =
        run ? gf_list_next(batches, &run->batch->link) : gf_list_peek_front(batches);

    while (link && !gf_container(link, struct gf_batch, link)->run)
        link = gf_list_next(batches, link);
    return link ? gf_container(link, struct gf_batch, link)->run : NULL;
}

/* A busy script that can be killed comes before one that cannot. */
static uint64_t rank_of(const struct gf_eval_run *run)
{
    return (uint64_t)(!run->wrote && run->batch->hold.txn.terms.busy != GF_TXN_GO) << 32 |
           run->pauses;
}

static void survey_look(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct sighting *seen = gf_fanout_command_slot(fanout, worker->core->id);
    const struct gf_eval_run *longest = NULL;

    for (struct gf_eval_run *run = run_next(worker, NULL); run; run = run_next(worker, run)) {
        if (run->script->program->is_function != survey_of(fanout)->functions)
            seen->other_kind |= run->batch->hold.txn.terms.busy != GF_TXN_GO;
        else if (!run->batch->hold.killed && rank_of(run) > (longest ? rank_of(longest) : 0))
            longest = run;
    }
    if (!longest)
        return;
    seen->rank = rank_of(longest);
    seen->number = longest->number;
    seen->core = worker->core->id;
    seen->duration_ms = (worker->core->now_ns - longest->since_ns) / 1000000u;
    seen->words_count = survey_of(fanout)->functions ? longest->script->words_count : 0;
    seen->words = gf_words_copy(longest->script->words, seen->words_count);
}

/* Or NULL. */
static const struct sighting *survey_longest(struct gf_fanout_command *fanout)
{
    struct survey *survey = survey_of(fanout);
    const struct sighting *longest = NULL;

    survey->error = GF_MSG_NOT_BUSY;
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct sighting *seen = gf_fanout_command_slot(fanout, core);

        if (seen->other_kind)
            survey->error = gf_txn_verdict_message(survey->functions ? GF_TXN_BUSY_SCRIPT
                                                                     : GF_TXN_BUSY_FUNCTION);
        if (seen->rank > (longest ? longest->rank : 0))
            longest = seen;
    }
    return longest;
}

static void survey_deinit(struct gf_fanout_command *fanout)
{
    for (uint32_t core = 0; core < fanout->cores_count; core++)
        gf_free(GF_MEMORY_BUFFERS,
                ((struct sighting *)gf_fanout_command_slot(fanout, core))->words);
}

static void survey_start(struct gf_exec *x, const struct gf_fanout_command_kind *kind,
                         bool functions)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, kind);

    survey_of(fanout)->functions = functions;
    gf_fanout_command_start(fanout);
}

/* ---- KILL ---------------------------------------------------------------------------------- */

static void kill_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct survey *survey = survey_of(fanout);

    if (!survey->victim) {
        survey_look(worker, fanout);
        return;
    }
    if (survey->victim->core != worker->core->id)
        return;
    survey->too_young = false;
    for (struct gf_eval_run *run = run_next(worker, NULL); run; run = run_next(worker, run)) {
        if (survey->victim->number != run->number)
            continue;
        survey->too_young = run->batch->hold.txn.terms.busy == GF_TXN_GO &&
                            worker->core->now_ns - run->since_ns < KILL_AFTER_NS;
        if (survey->too_young)
            return;
        run->batch->hold.killed = !run->wrote;
        survey->error = run->wrote ? GF_MSG_UNKILLABLE : GF_MSG_NONE;
    }
}

static bool kill_again(struct gf_fanout_command *fanout)
{
    struct survey *survey = survey_of(fanout);

    if (survey->victim)
        return survey->too_young;
    survey->victim = survey_longest(fanout);
    return survey->victim != NULL;
}

static void kill_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    if (survey_of(fanout)->error == GF_MSG_NONE)
        gf_reply_ok(reply);
    else
        gf_reply_error(reply, survey_of(fanout)->error);
}

static const struct gf_fanout_command_kind kill_kind = {
    .size = sizeof(struct survey),
    .slot_size = sizeof(struct sighting),
    .on_core = kill_on_core,
    .again = kill_again,
    .answer = kill_answer,
    .deinit = survey_deinit,
};

static void script_kill(struct gf_exec *x)
{
    survey_start(x, &kill_kind, false);
}

static void function_kill(struct gf_exec *x)
{
    survey_start(x, &kill_kind, true);
}

bool gf_scripts_stop(struct gf_worker *worker)
{
    bool endless = false;

    for (struct gf_eval_run *run = run_next(worker, NULL); run; run = run_next(worker, run)) {
        struct gf_hold *hold = &run->batch->hold;

        if (hold->may_restart || !worker->record.on)
            hold->killed |= hold->slice.is_long;
        else
            endless |= hold->slice.is_long && worker->core->now_ns - run->since_ns >= STOP_AFTER_NS;
    }
    return endless;
}

/* A deposed leader waits for all scripts. In a spread cluster, one that has no keys here is in
 * nobody's way, and its client may still be connected. */
void gf_scripts_abort(struct gf_worker *worker)
{
    for (struct gf_eval_run *run = run_next(worker, NULL); run; run = run_next(worker, run)) {
        struct gf_hold *hold = &run->batch->hold;

        hold->killed |=
            !worker->layout.splits_keys || hold->touched.count > 0 || hold->all_since_ms != 0;
    }
}

/* ---- FUNCTION STATS ------------------------------------------------------------------------ */

static void stats_answer_running(const struct sighting *seen, struct gf_reply *reply)
{
    gf_reply_map(reply, 3);
    gf_reply_bulk_text(reply, "name");
    gf_reply_bulk(reply, seen->words[1]);
    gf_reply_bulk_text(reply, "command");
    gf_reply_array(reply, seen->words_count);
    for (uint32_t i = 0; i < seen->words_count; i++)
        gf_reply_bulk(reply, seen->words[i]);
    gf_reply_bulk_text(reply, "duration_ms");
    gf_reply_int(reply, (int64_t)seen->duration_ms);
}

static void stats_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct sighting *seen = survey_longest(fanout);
    uint64_t libraries, functions;

    gf_catalog_count(fanout->worker, &libraries, &functions);
    gf_reply_map(reply, 2);
    gf_reply_bulk_text(reply, "running_script");
    if (seen)
        stats_answer_running(seen, reply);
    else
        gf_reply_null(reply);
    gf_reply_bulk_text(reply, "engines");
    gf_reply_map(reply, 1);
    gf_reply_bulk_text(reply, "LUA");
    gf_reply_map(reply, 2);
    gf_reply_bulk_text(reply, "libraries_count");
    gf_reply_int(reply, (int64_t)libraries);
    gf_reply_bulk_text(reply, "functions_count");
    gf_reply_int(reply, (int64_t)functions);
}

static void function_stats(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {
        .size = sizeof(struct survey),
        .slot_size = sizeof(struct sighting),
        .on_core = survey_look,
        .answer = stats_answer,
        .deinit = survey_deinit,
    };

    survey_start(x, &kind, true);
}

/* clang-format off */
static const struct gf_command script_commands[] = {
    {
        .name = "KILL", .run = script_kill, .arity = 2, .flags = GF_HOME | GF_NOSCRIPT | GF_ALLOW_BUSY,
        .tips = "request_policy:all_shards|response_policy:one_succeeded",
        .since = "2.6.0", .group = "scripting", .complexity = "O(1)",
        .summary = "Ends the script that has run longest, unless it has written.",
    },
};

static const struct gf_command function_commands[] = {
    {
        .name = "KILL", .run = function_kill, .arity = 2, .flags = GF_HOME | GF_NOSCRIPT | GF_ALLOW_BUSY,
        .tips = "request_policy:all_shards|response_policy:one_succeeded",
        .since = "7.0.0", .group = "scripting", .complexity = "O(1)",
        .summary = "Ends the function that has run longest, unless it has written.",
    },
    {
        .name = "STATS", .run = function_stats, .arity = 2, .flags = GF_HOME | GF_NOSCRIPT | GF_ALLOW_BUSY,
        .tips = "nondeterministic_output|request_policy:all_shards|response_policy:special",
        .since = "7.0.0", .group = "scripting", .complexity = "O(1)",
        .summary = "Shows the function that has run longest, and counts libraries and functions.",
    },
};

static const struct gf_command commands[] = {
    {
        .name = "SCRIPT", .arity = -2,
        .since = "2.6.0", .group = "scripting", .summary = "Commands about scripts.",
        .subcommands = script_commands, .subcommands_count = GF_COUNT(script_commands),
    },
    {
        .name = "FUNCTION", .arity = -2,
        .since = "7.0.0", .group = "scripting", .summary = "Commands about functions.",
        .subcommands = function_commands, .subcommands_count = GF_COUNT(function_commands),
    },
};
/* clang-format on */

const struct gf_module gf_script_kill_module = {
    .abi = GF_MODULE_ABI,
    .name = "script_kill",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
