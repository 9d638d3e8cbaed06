/* TS.CREATERULE and TS.DELETERULE, and the way of a bucket from its source to its target.
 *
 * Each end of a rule has the name of the other, and the rule exists only while both agree. So DEL
 * needs to know nothing of rules, and no restored value can read or write another against its will.
 *
 * Each step on a series is a TS._EDIT with that one key. The log has those, so a replay needs no
 * other partition.
 */
#include "modules/series/rules.h"

#include "modules/keyspace/links.h"
#include "modules/series/compaction.h"
#include "modules/series/options.h"
#include "modules/series/wire.h"

#define NO_RULE GF_SERIES_ERROR("compaction rule does not exist")
#define EDIT_WORDS_MAX 7u

/* ---- TS._EDIT key verb other-key ... --------------------------------------------------------- */

struct edit {
    struct gf_exec *x;
    struct gf_place place;
    struct gf_object *object;
    struct gf_series *series;
    struct gf_bytes other;
};

/* aggregator duration [alignment] */
static const char *rule_parse(struct gf_args *args, struct gf_series_rule *rule)
{
    rule->aggregator = (uint8_t)gf_aggregator_parse(gf_args_next(args));
    if (!gf_bytes_parse_i64(gf_args_next(args), &rule->buckets.duration_ms))
        return GF_SERIES_ERROR("Couldn't parse AGGREGATION");
    if (rule->aggregator == GF_AGGREGATORS)
        return GF_SERIES_ERROR("Unknown aggregation type");
    if (rule->buckets.duration_ms <= 0)
        return GF_SERIES_ERROR("bucketDuration must be greater than zero");
    if (gf_args_left(args) > 0 &&
        !gf_series_number_parse(gf_args_next(args), &rule->buckets.align_ms))
        return GF_SERIES_ERROR("Couldn't parse alignTimestamp");
    return gf_args_left(args) > 0 ? GF_SERIES_BAD_WORDS : NULL;
}

static void edit_end(const struct edit *edit, const char *event)
{
    gf_exec_changed(edit->x, edit->x->db, edit->place.key, GF_EVENT_MODULE, event);
    gf_reply_ok(edit->x->reply);
}

/* With a rule's words it becomes a source, without them a target. */
static void edit_link(const struct edit *edit)
{
    bool is_target = gf_args_left(edit->x->args) == 0;
    struct gf_series_rule wanted = {0}, *rule;

    if (!is_target && gf_series_refuse(edit->x, rule_parse(edit->x->args, &wanted)))
        return;
    rule = gf_series_link_find(&edit->series->head, is_target, edit->other)
               ? NULL
               : gf_series_link_add(&edit->series->head, is_target, edit->other);
    if (gf_series_refuse(edit->x,
                         rule ? NULL : GF_SERIES_ERROR("there is no room for another rule")))
        return;
    wanted.key = rule->key;
    *rule = wanted;
    if (!is_target)
        gf_compaction_begin(edit->series, rule);
    gf_links_note(edit->place.keyspace, edit->object);
    edit_end(edit, is_target ? "ts.createrule:dest" : "ts.createrule:src");
}

static void edit_unlink(const struct edit *edit, struct gf_series_rule *rule)
{
    bool is_target = gf_series_is_target(&edit->series->head);

    gf_series_link_remove(&edit->series->head, rule);
    edit_end(edit, is_target ? "ts.deleterule:dest" : "ts.deleterule:src");
}

/* Answers the update for the target; or OK, if it needs none. */
static void edit_dues(const struct edit *edit, const struct gf_series_rule *rule)
{
    struct gf_exec *x = edit->x;
    struct gf_chain update = {0};

    if (rule->dues_count == 0)
        gf_reply_ok(x->reply);
    else if (gf_compaction_save(edit->series, rule, &(struct gf_saver){&update, &x->pace}))
        gf_reply_bulk_chain(x->reply, &update);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    gf_chain_clear(&update);
}

static void edit(struct gf_exec *x)
{
    struct edit it = {.x = x, .place = gf_place_next(x)};
    struct gf_bytes verb = gf_args_next(x->args);
    struct gf_series_rule *rule;
    bool is_target;

    it.other = gf_args_next(x->args);
    it.object = gf_place_find(x, &it.place);
    it.series = gf_series_existing(x, it.object);
    if (!it.series)
        return;
    is_target = gf_series_is_target(&it.series->head);
    rule = gf_series_link_find(&it.series->head, is_target, it.other);
    if (gf_bytes_is(verb, "LINK")) {
        edit_link(&it);
    } else if (rule && gf_bytes_is(verb, "UNLINK")) {
        edit_unlink(&it, rule);
    } else if (rule && !is_target && gf_bytes_is(verb, "DUES")) {
        edit_dues(&it, rule);
    } else if (rule && !is_target && gf_bytes_is(verb, "SETTLE")) {
        gf_compaction_settle(rule);
        edit_end(&it, NULL);
    } else if (rule && is_target && gf_bytes_is(verb, "PUT")) {
        gf_compaction_apply(it.series, gf_args_next(x->args), &x->pace);
        edit_end(&it, "ts.add:dest");
    } else {
        gf_reply_error_text(x->reply, NO_RULE);
    }
}

/* ---- a write on a source --------------------------------------------------------------------- */

static struct gf_bytes edit_call(struct gf_calls *calls, struct gf_bytes key, const char *verb,
                                 struct gf_bytes other, const struct gf_bytes *more, uint32_t count)
{
    struct gf_bytes words[EDIT_WORDS_MAX] = {GF_BYTES("TS._EDIT"), key, gf_bytes_of(verb), other};

    GF_ASSERT(4 + count <= EDIT_WORDS_MAX);
    for (uint32_t i = 0; i < count; i++)
        words[4 + i] = more[i];
    return calls->call(calls, words, 4 + count);
}

/* The write is answered, so an error has nobody to go to. The buckets then stay due. */
static void rule_deliver(struct gf_calls *calls, const struct gf_peek *target)
{
    struct gf_bytes source = target->operand, reply, update;

    if (!gf_peek_confirms(target, true)) {
        (void)edit_call(calls, source, "UNLINK", target->key, NULL, 0);
        return;
    }
    reply = edit_call(calls, source, "DUES", target->key, NULL, 0);
    if (!gf_calls_next(&reply, &update))
        return;
    reply = edit_call(calls, target->key, "PUT", source, &update, 1);
    if (gf_bytes_equal(reply, GF_BYTES("+OK\r\n")))
        (void)edit_call(calls, source, "SETTLE", target->key, NULL, 0);
}

/* Many samples of one write have the same targets, and most often they follow each other. */
static bool is_recent(const struct gf_peeks *targets, struct gf_bytes source, struct gf_bytes key)
{
    size_t count = gf_peeks_count(targets);

    for (size_t i = count; i-- > 0 && count - i <= GF_SERIES_RULES_MAX;) {
        if (gf_bytes_equal(gf_peeks_at(targets, i)->key, key) &&
            gf_bytes_equal(gf_peeks_at(targets, i)->operand, source))
            return true;
    }
    return false;
}

void gf_series_write_through(struct gf_calls *calls, struct gf_peeks *touched)
{
    struct gf_peeks targets = {0};
    bool may_write = gf_peeks_ask(touched, calls);

    for (size_t i = 0; may_write && i < gf_peeks_count(touched); i++) {
        const struct gf_peek *source = gf_peeks_at(touched, i);

        for (struct gf_loader keys = gf_series_loader(source->answer); gf_loader_left(&keys) > 0;) {
            struct gf_bytes key = gf_load_bytes(&keys);

            if (!is_recent(&targets, source->key, key))
                gf_peeks_add(&targets, key, GF_PEEK_LINK, source->key);
            gf_exec_pause(&calls->exec, 4);
        }
    }
    if (may_write && gf_peeks_ask(&targets, calls)) {
        calls->run_plain(calls);
        for (size_t i = 0; i < gf_peeks_count(&targets); i++)
            rule_deliver(calls, gf_peeks_at(&targets, i));
    }
    gf_peeks_deinit(&targets);
    gf_peeks_deinit(touched);
}

/* ---- making and ending rules ----------------------------------------------------------------- */

enum { SOURCE, TARGET, ENDS };

struct ends {
    struct gf_calls *calls;
    const struct gf_bytes *keys;
    struct gf_series_head heads[ENDS];
    struct gf_peeks others; /* a GF_PEEK_LINK for each link of these */
};

static bool ends_find(struct ends *ends)
{
    struct gf_peeks both = {0};
    bool are_found;

    for (uint32_t end = 0; end < ENDS; end++)
        gf_peeks_add(&both, ends->keys[end], GF_PEEK_HEAD, GF_BYTES(""));
    are_found = gf_peeks_ask(&both, ends->calls);
    for (uint32_t end = 0; end < ENDS && are_found; end++)
        are_found = gf_peek_head(&ends->calls->exec, gf_peeks_at(&both, end), &ends->heads[end]);
    gf_peeks_deinit(&both);
    return are_found;
}

static bool ends_find_others(struct ends *ends)
{
    for (uint32_t end = 0; end < ENDS; end++) {
        const struct gf_series_links *links = ends->heads[end].links;

        for (uint32_t i = 0; links && i < links->count; i++)
            gf_peeks_add(&ends->others, links->rules[i].key, GF_PEEK_LINK, ends->keys[end]);
    }
    return gf_peeks_ask(&ends->others, ends->calls);
}

static void ends_deinit(struct ends *ends)
{
    gf_peeks_deinit(&ends->others);
    for (uint32_t end = 0; end < ENDS; end++)
        gf_series_head_deinit(&ends->heads[end]);
}

static uint32_t end_of(const struct ends *ends, const struct gf_peek *other)
{
    return gf_bytes_equal(other->operand, ends->keys[SOURCE]) ? SOURCE : TARGET;
}

static bool is_live(const struct ends *ends, const struct gf_peek *other)
{
    return gf_peek_confirms(other, !gf_series_is_target(&ends->heads[end_of(ends, other)]));
}

static const char *ends_complaint(const struct ends *ends)
{
    for (size_t i = 0; i < gf_peeks_count(&ends->others); i++) {
        uint32_t end = end_of(ends, gf_peeks_at(&ends->others, i));
        bool is_target = gf_series_is_target(&ends->heads[end]);

        if (!is_live(ends, gf_peeks_at(&ends->others, i)) || (end == SOURCE && !is_target))
            continue;
        if (end == SOURCE)
            return GF_SERIES_ERROR("the source key already has a source rule");
        return is_target ? GF_SERIES_ERROR("the destination key already has a src rule")
                         : GF_SERIES_ERROR("the destination key already has a dst rule");
    }
    return NULL;
}

/* Links that the other end does not confirm go first. */
static void ends_link(const struct ends *ends, const struct gf_bytes *words, uint32_t count)
{
    struct gf_calls *calls = ends->calls;
    struct gf_bytes source = ends->keys[SOURCE], target = ends->keys[TARGET];

    for (size_t i = 0; i < gf_peeks_count(&ends->others); i++) {
        const struct gf_peek *other = gf_peeks_at(&ends->others, i);

        if (!is_live(ends, other))
            (void)edit_call(calls, other->operand, "UNLINK", other->key, NULL, 0);
    }
    if (gf_calls_check(calls, edit_call(calls, source, "LINK", target, words, count)) &&
        gf_calls_check(calls, edit_call(calls, target, "LINK", source, NULL, 0)))
        gf_reply_ok(calls->exec.reply);
}

static void createrule(struct gf_exec *x)
{
    struct ends ends = {.keys = x->args->words + 1};
    const char *error = GF_SERIES_ERROR("Couldn't parse AGGREGATION");

    x->args->index += ENDS;
    if (gf_args_skip_if(x->args, "AGGREGATION"))
        error = rule_parse(x->args, &(struct gf_series_rule){0});
    if (!error && gf_bytes_equal(ends.keys[SOURCE], ends.keys[TARGET]))
        error = GF_SERIES_ERROR("the source key and destination key should be different");
    if (gf_series_refuse(x, error) || !(ends.calls = gf_series_calls(x)))
        return;
    if (ends_find(&ends) && ends_find_others(&ends) && !gf_series_refuse(x, ends_complaint(&ends)))
        ends_link(&ends, x->args->words + 4, x->args->count - 4);
    ends_deinit(&ends);
}

static void deleterule(struct gf_exec *x)
{
    struct ends ends = {.calls = gf_series_calls(x), .keys = x->args->words + 1};
    struct gf_bytes source = ends.keys[SOURCE], target = ends.keys[TARGET];

    if (ends.calls && ends_find(&ends)) {
        bool exists = gf_series_link_find(&ends.heads[SOURCE], false, target) &&
                      gf_series_link_find(&ends.heads[TARGET], true, source);

        if (!gf_series_refuse(x, exists ? NULL : NO_RULE) &&
            gf_calls_check(ends.calls, edit_call(ends.calls, source, "UNLINK", target, NULL, 0)) &&
            gf_calls_check(ends.calls, edit_call(ends.calls, target, "UNLINK", source, NULL, 0)))
            gf_reply_ok(x->reply);
    }
    ends_deinit(&ends);
}

#define RULE_ROW                                                                                   \
    GF_SERIES_ROW, .more_flags = GF_CALLS, .key_first = 1, .key_last = 2, .key_step = 1,           \
                   .complexity = "O(R), R = rules of the two series"

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS.CREATERULE", .run = createrule, .flags = GF_WRITE | GF_GROWS, .arity = -6,
        RULE_ROW, .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .summary = "Aggregates the new samples of a time series into another.",
        GF_ARGS(GF_SERIES_WORD("source", KEY), GF_SERIES_WORD("destination", KEY),
                {.name = "aggregator", .type = GF_ARG_STRING, .token = "AGGREGATION"},
                GF_SERIES_WORD("duration", INTEGER), GF_SERIES_OPTION("alignment", INTEGER, NULL)),
    },
    {
        .name = "TS.DELETERULE", .run = deleterule, .flags = GF_WRITE, .arity = 3,
        RULE_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .summary = "Ends a compaction rule.",
        GF_ARGS(GF_SERIES_WORD("source", KEY), GF_SERIES_WORD("destination", KEY)),
    },
    {
        .name = "TS._EDIT", .run = edit, .flags = GF_WRITE | GF_SLICED | GF_DISABLED,
        .more_flags = GF_INTERNAL, .arity = -4, GF_SERIES_KEY_ROW,
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(N), N = samples of the buckets",
        .summary = "One step of a compaction rule, on one of its two series.",
    },
};
/* clang-format on */

const struct gf_module gf_series_rules_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_rules",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
