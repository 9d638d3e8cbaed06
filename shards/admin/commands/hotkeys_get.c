/* HOTKEYS GET: the surveys of all cores, added up. */
#include "shards/admin/commands/hotkeys_get.h"

#include "core/alloc.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/base/stats/top_keys.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define FIELDS_ALWAYS 7
#define SCOPED_METRICS 2 /* those of Redis, whose totals are answered even if unwanted */

struct get_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_key_survey_plan plan;  /* of the home core */
    struct gf_top_key merged[GF_HOTKEYS_MAX];
};

struct get_slot {
    uint64_t totals[GF_KEY_SURVEY_METRICS][GF_KEY_SURVEY_SCOPES];
    uint32_t counts[GF_KEY_SURVEY_METRICS];
    struct gf_top_key keys[GF_KEY_SURVEY_METRICS][GF_HOTKEYS_MAX];
};

static const struct {
    uint64_t unit;
    const char *list;
    const char *totals[GF_KEY_SURVEY_SCOPES];
} metrics[GF_KEY_SURVEY_METRICS] = {
    {
        .unit = 1000,
        .list = "by-cpu-time-us",
        .totals = {"sampled-commands-selected-slots-us", "all-commands-selected-slots-us",
                   "all-commands-all-slots-us"},
    },
    {
        .unit = 1,
        .list = "by-net-bytes",
        .totals = {"net-bytes-sampled-commands-selected-slots",
                   "net-bytes-all-commands-selected-slots", "net-bytes-all-commands-all-slots"},
    },
    {.unit = 1, .list = "by-uses"},
};

static void get_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct get_slot *slot = gf_fanout_command_slot(fanout, worker->core->id);
    const struct gf_key_survey *survey = &worker->usage->survey;

    if (survey->plan.id != gf_container(fanout, struct get_fanout, fanout)->plan.id)
        return;
    memcpy(slot->totals, survey->totals, sizeof(slot->totals));
    for (int metric = 0; metric < GF_KEY_SURVEY_METRICS; metric++) {
        if (survey->tops[metric])
            slot->counts[metric] =
                gf_top_keys_list(survey->tops[metric], slot->keys[metric], GF_HOTKEYS_MAX);
    }
}

static uint64_t total_of(const struct gf_fanout_command *fanout, int metric, int scope)
{
    uint64_t sum = 0;

    for (uint32_t core = 0; core < fanout->cores_count; core++)
        sum += ((struct get_slot *)gf_fanout_command_slot(fanout, core))->totals[metric][scope];
    return sum / metrics[metric].unit;
}

static void reply_slots(struct gf_reply *reply, const struct gf_key_survey_plan *plan)
{
    struct gf_reply_open open = gf_reply_array_open(reply);
    uint64_t count = 0;

    for (uint32_t slot = 0; slot < GF_SLOTS; slot++) {
        uint32_t first = slot;

        if (!gf_key_survey_plan_has_slot(plan, slot))
            continue;
        while (slot + 1 < GF_SLOTS && gf_key_survey_plan_has_slot(plan, slot + 1))
            slot++;
        gf_reply_array(reply, slot > first ? 2 : 1);
        gf_reply_int(reply, first);
        if (slot > first)
            gf_reply_int(reply, slot);
        count++;
    }
    gf_reply_close(reply, open, count);
}

/* A key that was on loan has been counted on several cores. */
static void reply_keys(struct gf_reply *reply, struct get_fanout *get, int metric)
{
    struct gf_top_keys *top = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*top));
    uint32_t count;

    for (uint32_t core = 0; core < get->fanout.cores_count; core++) {
        const struct get_slot *slot = gf_fanout_command_slot(&get->fanout, core);
        const struct gf_top_key *keys = slot->keys[metric];

        for (uint32_t i = 0; i < slot->counts[metric]; i++)
            gf_top_keys_add(top, keys[i].hash, gf_top_key_name(&keys[i]), keys[i].weight);
    }
    count = gf_top_keys_list(top, get->merged, get->plan.keys_count);
    gf_free(GF_MEMORY_OTHER, top);

    gf_reply_bulk_text(reply, metrics[metric].list);
    gf_reply_array(reply, 2 * (uint64_t)count);
    for (uint32_t i = 0; i < count; i++) {
        gf_reply_bulk(reply, gf_top_key_name(&get->merged[i]));
        gf_reply_int(reply, (int64_t)(get->merged[i].weight / metrics[metric].unit));
    }
}

static void reply_times(struct gf_reply *reply, const struct gf_key_survey_plan *plan)
{
    const struct gf_key_survey_clocks *start = &plan->start;
    const struct gf_key_survey_clocks *stop = &plan->stop;

    gf_reply_field_int(reply, "collection-start-time-unix-ms", plan->started_ms);
    gf_reply_field_int(reply, "collection-duration-ms", (stop->now_ns - start->now_ns) / 1000000);
    if (!plan->wants[GF_KEY_SURVEY_NS])
        return;
    gf_reply_field_int(reply, "total-cpu-time-user-ms", (stop->user_ns - start->user_ns) / 1000000);
    gf_reply_field_int(reply, "total-cpu-time-sys-ms",
                       (stop->system_ns - start->system_ns) / 1000000);
}

static void get_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct get_fanout *get = gf_container(fanout, struct get_fanout, fanout);
    const struct gf_key_survey_plan *plan = &get->plan;
    int more_scopes = plan->slots_count == 0 ? 0 : 1 + (plan->sample > 1);
    int fields = FIELDS_ALWAYS + SCOPED_METRICS * more_scopes + 3 * plan->wants[GF_KEY_SURVEY_NS] +
                 2 * plan->wants[GF_KEY_SURVEY_BYTES] + 2 * plan->wants[GF_KEY_SURVEY_USES];

    gf_reply_array(reply, 1);
    gf_reply_map(reply, (uint64_t)fields);
    gf_reply_field_int(reply, "tracking-active", plan->is_active);
    gf_reply_field_int(reply, "sample-ratio", plan->sample);
    gf_reply_bulk_text(reply, "selected-slots");
    reply_slots(reply, plan);
    for (int metric = 0; metric < SCOPED_METRICS; metric++) {
        for (int scope = GF_KEY_SURVEY_ALL - more_scopes; scope < GF_KEY_SURVEY_SCOPES; scope++)
            gf_reply_field_int(reply, metrics[metric].totals[scope],
                               total_of(fanout, metric, scope));
    }
    reply_times(reply, plan);
    if (plan->wants[GF_KEY_SURVEY_BYTES])
        gf_reply_field_int(reply, "total-net-bytes",
                           total_of(fanout, GF_KEY_SURVEY_BYTES, GF_KEY_SURVEY_SAMPLED));
    if (plan->wants[GF_KEY_SURVEY_USES])
        gf_reply_field_int(reply, "total-uses",
                           total_of(fanout, GF_KEY_SURVEY_USES, GF_KEY_SURVEY_SAMPLED));
    for (int metric = 0; metric < GF_KEY_SURVEY_METRICS; metric++) {
        if (plan->wants[metric])
            reply_keys(reply, get, metric);
    }
}

static const struct gf_fanout_command_kind get_kind = {
    .size = sizeof(struct get_fanout),
    .slot_size = sizeof(struct get_slot),
    .on_core = get_on_core,
    .answer = get_answer,
};

void gf_hotkeys_get(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct get_fanout *get;

    if (worker->usage->survey.plan.id == 0) {
        gf_reply_null(x->reply);
        return;
    }
    get = gf_container(gf_fanout_command_create(x, &get_kind), struct get_fanout, fanout);
    get->plan = worker->usage->survey.plan;
    if (get->plan.is_active)
        get->plan.stop = gf_key_survey_clocks_now(worker);
    gf_fanout_command_start(&get->fanout);
}
