/* TS.INFO. It shows only the links that their other ends confirm. */
#include "modules/series/answer.h"
#include "modules/series/peek.h"
#include "modules/series/wire.h"
#include "protocol/version.h"

#define FIELDS_COUNT 14u

static void name_reply(struct gf_reply *reply, const char *name)
{
    gf_reply_status(reply, gf_bytes_of(name));
}

static void number_reply(struct gf_reply *reply, const char *name, uint64_t number)
{
    name_reply(reply, name);
    gf_reply_int(reply, (int64_t)number);
}

static void rule_reply(struct gf_reply *reply, const struct gf_series_rule *rule)
{
    const char *name = gf_aggregator_name(rule->aggregator);
    char upper[sizeof("countnan")];
    size_t size = 0;

    for (; name[size]; size++)
        upper[size] = name[size] == '.' ? '.' : (char)(name[size] - 'a' + 'A');
    gf_series_reply_entry(reply, rule->key, 3);
    gf_reply_int(reply, rule->buckets.duration_ms);
    gf_reply_status(reply, (struct gf_bytes){upper, size});
    gf_reply_int(reply, rule->buckets.align_ms);
}

/* Clients expect what the version of Redis in INFO says of the default. */
static void policy_reply(struct gf_reply *reply, enum gf_series_policy policy)
{
    if (policy != GF_SERIES_POLICIES)
        name_reply(reply, gf_series_policy_name(policy));
    else if (GF_REDIS_VERSION_NUMBER >= 0x080000)
        name_reply(reply, gf_series_policy_name(GF_SERIES_BLOCK));
    else
        gf_reply_null(reply);
}

static void head_reply(struct gf_exec *x, const struct gf_series_head *head)
{
    struct gf_reply *reply = x->reply;

    number_reply(reply, "chunkSize", head->settings.chunk_size);
    name_reply(reply, "chunkType");
    name_reply(reply, head->settings.is_raw ? "uncompressed" : "compressed");
    name_reply(reply, "duplicatePolicy");
    policy_reply(reply, head->settings.policy);
    name_reply(reply, "labels");
    gf_series_reply_labels(x, head->labels);
    name_reply(reply, "sourceKey");
    if (gf_series_is_target(head))
        gf_reply_bulk(reply, head->links->rules[0].key);
    else
        gf_reply_null(reply);
    name_reply(reply, "rules");
    gf_series_reply_entries(reply, gf_series_rules_count(head));
    for (uint32_t i = 0; i < gf_series_rules_count(head); i++)
        rule_reply(reply, &head->links->rules[i]);
    number_reply(reply, "ignoreMaxTimeDiff", (uint64_t)head->settings.ignore_ms);
    name_reply(reply, "ignoreMaxValDiff");
    gf_reply_double(reply, head->settings.ignore_value);
}

static void block_reply(struct gf_reply *reply, struct gf_loader *facts)
{
    uint64_t count, size;

    gf_reply_map(reply, 5);
    number_reply(reply, "startTimestamp", gf_load_u64(facts));
    number_reply(reply, "endTimestamp", gf_load_u64(facts));
    number_reply(reply, "samples", count = gf_load_u64(facts));
    number_reply(reply, "size", size = gf_load_u64(facts));
    name_reply(reply, "bytesPerSample");
    gf_reply_double(reply, count > 0 ? (double)size / (double)count : 0);
}

/* facts      as gf_series_facts_save has them */
static void info_reply(struct gf_exec *x, const struct gf_series_head *head,
                       struct gf_loader *facts)
{
    struct gf_reply *reply = x->reply;
    bool has_blocks = x->args->count > 2;
    uint64_t blocks_count;

    gf_reply_map(reply, FIELDS_COUNT + (has_blocks ? 2 : 0));
    number_reply(reply, "totalSamples", gf_load_u64(facts));
    number_reply(reply, "memoryUsage", gf_load_u64(facts));
    number_reply(reply, "firstTimestamp", gf_load_u64(facts));
    number_reply(reply, "lastTimestamp", gf_load_u64(facts));
    number_reply(reply, "retentionTime", (uint64_t)head->settings.retention_ms);
    blocks_count = has_blocks ? gf_load_count(facts, 4) : gf_load_u64(facts);
    number_reply(reply, "chunkCount", blocks_count);
    head_reply(x, head);
    if (!has_blocks)
        return;
    name_reply(reply, "keySelfName");
    gf_reply_bulk(reply, x->args->words[1]);
    name_reply(reply, "Chunks");
    gf_reply_array(reply, blocks_count);
    for (; blocks_count > 0; blocks_count--) {
        block_reply(reply, facts);
        gf_exec_pause(x, 4);
    }
}

static bool links_confirm(struct gf_calls *calls, struct gf_series_head *head)
{
    bool is_target = gf_series_is_target(head), has_answers;
    struct gf_peeks others = {0};

    for (uint32_t i = 0; head->links && i < head->links->count; i++)
        gf_peeks_add(&others, head->links->rules[i].key, GF_PEEK_LINK, calls->exec.args->words[1]);
    has_answers = gf_peeks_ask(&others, calls);
    for (size_t i = gf_peeks_count(&others); has_answers && i-- > 0;) {
        if (!gf_peek_confirms(gf_peeks_at(&others, i), !is_target))
            gf_series_link_remove(head, &head->links->rules[i]);
    }
    gf_peeks_deinit(&others);
    return has_answers;
}

static void linked_info(struct gf_calls *calls, bool has_blocks)
{
    struct gf_exec *x = &calls->exec;
    struct gf_series_head head = {0};
    struct gf_peeks own = {0};

    gf_peeks_add(&own, x->args->words[1], GF_PEEK_FACTS, gf_bytes_of(has_blocks ? "1" : ""));
    if (gf_peeks_ask(&own, calls) && gf_peek_is_found(x, gf_peeks_at(&own, 0))) {
        struct gf_loader facts = gf_series_loader(gf_peeks_at(&own, 0)->answer);

        if (!gf_series_head_load(&head, &facts))
            gf_reply_error(x->reply, GF_MSG_OOM);
        else if (links_confirm(calls, &head))
            info_reply(x, &head, &facts);
    }
    gf_series_head_deinit(&head);
    gf_peeks_deinit(&own);
}

static void plain_info(struct gf_exec *x, const struct gf_series *series, bool has_blocks)
{
    struct gf_chain chain = {0};
    struct gf_buf saved = {0};
    struct gf_loader facts;

    gf_series_facts_save(series, has_blocks, &(struct gf_saver){&chain, &x->pace});
    if (gf_series_flatten(&chain, &saved)) {
        facts = gf_series_loader(gf_buf_bytes(&saved));
        info_reply(x, &series->head, &facts);
    } else {
        gf_reply_error(x->reply, GF_MSG_OOM);
    }
    gf_buf_deinit(&saved);
}

static void info(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    bool has_blocks = gf_args_skip_if(x->args, "DEBUG");
    const struct gf_series *series;

    if (!gf_args_finish(x->args, x->reply))
        return;
    if (gf_calls_of(x))
        linked_info(gf_calls_of(x), has_blocks);
    else if ((series = gf_series_existing(x, gf_place_find(x, &place))) &&
             !gf_exec_is_long(x, has_blocks ? series->blocks_count : 0))
        plain_info(x, series, has_blocks);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS.INFO", .run = info, .flags = GF_READ | GF_FAST | GF_SLICED, GF_SERIES_LINKED,
        .arity = -2, GF_SERIES_KEY_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .complexity = "O(1)",
        .summary = "The size, settings, labels and rules of a time series.",
        GF_ARGS(GF_SERIES_WORD("key", KEY), GF_SERIES_OPTION("debug", TOKEN, "DEBUG")),
    },
};
/* clang-format on */

const struct gf_module gf_series_info_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_info",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
