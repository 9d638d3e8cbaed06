/* HOTKEYS START, STOP and RESET: each gives all cores a new plan (stats/key_survey.h). */
#include "core/assert.h"
#include "modules/command/command.h"
#include "shards/admin/commands/hotkeys_get.h"
#include "shards/base/partitions/slot.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define COUNT_DEFAULT 10
#define METRICS_MAX 2 /* in one survey, as in Redis */

struct plan_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_key_survey_plan plan;
};

static const struct gf_key_survey_plan *plan_of(struct gf_exec *x)
{
    return &gf_session_of(x)->worker->usage->survey.plan;
}

/* Higher than any that this core has seen, and unlike those of other cores. */
static uint64_t next_version(struct gf_exec *x)
{
    return (plan_of(x)->version / GF_CORES_MAX + 1) * GF_CORES_MAX +
           gf_session_of(x)->worker->core->id;
}

static void plan_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    gf_usage_adopt(worker, &gf_container(fanout, struct plan_fanout, fanout)->plan);
}

static const struct gf_fanout_command_kind plan_kind = {
    .size = sizeof(struct plan_fanout),
    .on_core = plan_on_core,
};

static void plan_announce(struct gf_exec *x, struct gf_key_survey_plan *plan)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &plan_kind);

    plan->version = next_version(x);
    gf_usage_adopt(fanout->worker, plan);
    gf_container(fanout, struct plan_fanout, fanout)->plan = *plan;
    gf_fanout_command_start(fanout);
}

static uint32_t count_read(struct gf_args *args, uint32_t max, enum gf_message_id error)
{
    return (uint32_t)gf_args_next_within(args, 1, max, error);
}

/* Like Redis, it skips unknown metrics. */
static void metrics_read(struct gf_args *args, struct gf_key_survey_plan *plan)
{
    static const char *const names[GF_KEY_SURVEY_METRICS] = {"CPU", "NET", "USES"};
    bool has_any = false;
    uint32_t count;

    if (gf_args_left(args) < 2 || !gf_args_skip_if(args, "METRICS"))
        gf_args_fail(args, GF_MSG_HOTKEYS_NO_METRICS);
    count = count_read(args, METRICS_MAX, GF_MSG_HOTKEYS_METRICS);
    if (gf_args_left(args) < count)
        gf_args_fail(args, GF_MSG_HOTKEYS_FEW_METRICS);
    for (uint32_t i = 0; i < count && args->error == GF_MSG_NONE; i++) {
        struct gf_bytes name = gf_args_next(args);
        int metric = 0;

        while (metric < GF_KEY_SURVEY_METRICS && !gf_bytes_is(name, names[metric]))
            metric++;
        if (metric == GF_KEY_SURVEY_METRICS)
            continue;
        args->error_name = names[metric];
        if (plan->wants[metric])
            gf_args_fail(args, GF_MSG_HOTKEYS_METRIC_TWICE);
        plan->wants[metric] = has_any = true;
    }
    if (!has_any)
        gf_args_fail(args, GF_MSG_HOTKEYS_BAD_METRICS);
}

static void slots_read(struct gf_args *args, struct gf_key_survey_plan *plan)
{
    if (plan->slots_count > 0)
        gf_args_fail(args, GF_MSG_HOTKEYS_SLOTS_TWICE);
    plan->slots_count = count_read(args, GF_SLOTS, GF_MSG_HOTKEYS_SLOTS);
    if (gf_args_left(args) < plan->slots_count)
        gf_args_fail(args, GF_MSG_HOTKEYS_FEW_SLOTS);
    for (uint32_t i = 0; i < plan->slots_count; i++) {
        uint32_t slot = (uint32_t)gf_args_next_within(args, 0, GF_SLOTS - 1, GF_MSG_BAD_SLOT);

        if (args->error != GF_MSG_NONE)
            return;
        if (gf_key_survey_plan_has_slot(plan, slot))
            gf_args_fail(args, GF_MSG_HOTKEYS_SLOT_TWICE);
        plan->slots[slot / 8] |= (uint8_t)(1u << slot % 8);
    }
}

static void option_read(struct gf_exec *x, struct gf_key_survey_plan *plan)
{
    struct gf_args *args = x->args;
    struct gf_bytes name = gf_args_left(args) > 1 ? gf_args_next(args) : GF_BYTES("");

    if (gf_bytes_is(name, "COUNT"))
        plan->keys_count = count_read(args, GF_HOTKEYS_MAX, GF_MSG_HOTKEYS_COUNT);
    else if (gf_bytes_is(name, "DURATION"))
        plan->duration_s = count_read(args, 1000000, GF_MSG_HOTKEYS_DURATION);
    else if (gf_bytes_is(name, "SAMPLE"))
        plan->sample = count_read(args, INT32_MAX, GF_MSG_HOTKEYS_SAMPLE);
    else if (!gf_bytes_is(name, "SLOTS"))
        gf_args_fail(args, GF_MSG_SYNTAX);
    else if (!gf_session_of(x)->worker->settings.cluster_enabled)
        gf_args_fail(args, GF_MSG_HOTKEYS_NO_CLUSTER);
    else
        slots_read(args, plan);
}

static void hotkeys_start(struct gf_exec *x)
{
    struct gf_key_survey_plan plan = {
        .id = next_version(x),
        .is_active = true,
        .keys_count = COUNT_DEFAULT,
        .sample = 1,
        .started_ms = x->now_ms,
        .start = gf_key_survey_clocks_now(gf_session_of(x)->worker),
    };

    x->args->index = 2;
    if (plan_of(x)->is_active)
        gf_args_fail(x->args, GF_MSG_HOTKEYS_ACTIVE);
    metrics_read(x->args, &plan);
    while (x->args->error == GF_MSG_NONE && gf_args_left(x->args) > 0)
        option_read(x, &plan);
    if (gf_args_finish(x->args, x->reply))
        plan_announce(x, &plan);
}

static void hotkeys_stop(struct gf_exec *x)
{
    struct gf_key_survey_plan plan = *plan_of(x);

    if (!plan.is_active) {
        gf_reply_null(x->reply);
        return;
    }
    gf_key_survey_plan_stop(&plan, gf_session_of(x)->worker);
    plan_announce(x, &plan);
}

static void hotkeys_reset(struct gf_exec *x)
{
    if (plan_of(x)->is_active)
        gf_reply_error(x->reply, GF_MSG_HOTKEYS_STOP_FIRST);
    else
        plan_announce(x, &(struct gf_key_survey_plan){0});
}

/* clang-format off */
#define HOTKEYS_FLAGS (GF_HOME | GF_ADMIN | GF_NOSCRIPT)
#define OPTION(name_, type_, token_) \
    {.name = (name_), .type = (type_), .token = (token_), .flags = GF_ARG_OPTIONAL}

static const struct gf_command subcommands[] = {
    {
        .name = "START", .run = hotkeys_start, .flags = HOTKEYS_FLAGS, .arity = -2,
        .since = "8.6.0", .group = "server", .complexity = "O(1)",
        .summary = "Begins to count what each key costs.", .tips = "request_policy:special",
        GF_ARGS({.name = "metrics", .type = GF_ARG_BLOCK, .token = "METRICS",
                 GF_ARGS({.name = "count", .type = GF_ARG_INTEGER},
                         OPTION("cpu", GF_ARG_TOKEN, "CPU"), OPTION("net", GF_ARG_TOKEN, "NET"),
                         OPTION("uses", GF_ARG_TOKEN, "USES"))},
                OPTION("k", GF_ARG_INTEGER, "COUNT"),
                OPTION("seconds", GF_ARG_INTEGER, "DURATION"),
                OPTION("ratio", GF_ARG_INTEGER, "SAMPLE"),
                {.name = "slots", .type = GF_ARG_BLOCK, .token = "SLOTS", .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "count", .type = GF_ARG_INTEGER},
                         {.name = "slot", .type = GF_ARG_INTEGER, .flags = GF_ARG_MULTIPLE})}),
    },
    {
        .name = "STOP", .run = hotkeys_stop, .flags = HOTKEYS_FLAGS, .arity = 2,
        .since = "8.6.0", .group = "server", .complexity = "O(1)",
        .summary = "Ends the counting, and keeps its figures.", .tips = "request_policy:special",
    },
    {
        .name = "GET", .run = gf_hotkeys_get, .flags = HOTKEYS_FLAGS, .arity = 2,
        .since = "8.6.0", .group = "server", .complexity = "O(N) in the number of cores",
        .summary = "The keys that have cost the most since HOTKEYS START.",
        .tips = "nondeterministic_output|request_policy:special|response_policy:special",
    },
    {
        .name = "RESET", .run = hotkeys_reset, .flags = HOTKEYS_FLAGS, .arity = 2,
        .since = "8.6.0", .group = "server", .complexity = "O(1)",
        .summary = "Forgets the figures, and frees their memory.", .tips = "request_policy:special",
    },
    GF_HELP_ROW("8.6.1", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "HOTKEYS", .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .since = "8.6.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "Finds the keys that cost the most time or traffic.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_hotkeys_module = {
    .abi = GF_MODULE_ABI,
    .name = "hotkeys",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
