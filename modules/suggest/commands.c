/* FT.SUGADD, FT.SUGDEL, FT.SUGLEN and FT.SUGGET. */
#include <math.h>

#include "modules/place.h"
#include "modules/suggest/complete.h"
#include "modules/suggest/type.h"

#define COUNT_DEFAULT 5
#define SEARCH_SIZE_MAX (64u << 20) /* of the working memory: over a million completions */
#define MAXMEMORY_PARTS 8u          /* ... and it takes at most one of these */

/* A command's key. */
struct target {
    struct gf_place place;
    struct gf_object *object; /* NULL: the key does not exist */
    struct gf_suggestions *dictionary;
};

/* After the last word is read. Returns false if it has answered an error. */
static bool target_open(struct gf_exec *x, struct target *target)
{
    if (!gf_args_finish(x->args, x->reply))
        return false;
    target->object = gf_place_find(x, &target->place);
    if (target->object && gf_object_type(target->object) != GF_TYPE_SUGGESTIONS) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    target->dictionary = target->object ? gf_object_pointer(target->object) : NULL;
    return true;
}

static uint32_t target_count(const struct target *target)
{
    return target->dictionary ? gf_suggestion_count(target->dictionary->root) : 0;
}

/* ---- FT.SUGADD, FT.SUGDEL and FT.SUGLEN ------------------------------------------------------ */

/* Makes the key if need be. Returns false without memory. */
static bool target_put(struct gf_exec *x, struct target *target,
                       const struct gf_rdb_element *content)
{
    const struct gf_place *place = &target->place;
    struct gf_value value = {.type = GF_TYPE_SUGGESTIONS};

    if (target->dictionary)
        return gf_suggestions_put(target->dictionary, content);
    value.pointer = gf_suggestions_create();
    if (gf_suggestions_put(value.pointer, content) &&
        gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms))
        target->dictionary = value.pointer;
    else
        gf_suggestions_destroy(value.pointer, NULL);
    return target->dictionary != NULL;
}

/* Returns the error, or NULL. */
static const char *suggestion_add(struct gf_exec *x, struct target *target,
                                  struct gf_rdb_element content, bool increments)
{
    uint32_t old_count = target_count(target);
    const struct gf_suggestion *old;

    if (!gf_trie_text_fits(content.text))
        return "ERR a suggestion must have 1 to 255 characters, and at most 512 bytes";
    if (content.value.size > GF_TRIE_PAYLOAD_SIZE_MAX)
        return "ERR the payload is larger than 1 MB";
    if (increments && old_count > 0 &&
        (old = gf_suggestions_find(target->dictionary, content.text)))
        content.score = old->score + (float)content.score;
    if (isnan(content.score))
        return "ERR resulting score is not a number (NaN)";
    if (!target_put(x, target, &content))
        return gf_message_text(GF_MSG_OOM);
    gf_suggestions_tell_put(target->dictionary, &content, target_count(target) > old_count);
    gf_exec_changed(x, x->db, target->place.key, GF_EVENT_MODULE, NULL);
    return NULL;
}

static void sugadd(struct gf_exec *x)
{
    struct target target = {.place = gf_place_next(x)};
    struct gf_rdb_element content = {.text = gf_args_next(x->args), .value = GF_BYTES("")};
    bool has_score = gf_bytes_parse_double(gf_args_next(x->args), &content.score);
    bool increments = gf_args_skip_if(x->args, "INCR");
    const char *error;

    if (gf_args_skip_if(x->args, "PAYLOAD"))
        content.value = gf_args_next(x->args);
    increments = increments || gf_args_skip_if(x->args, "INCR");
    if (!target_open(x, &target))
        return;
    error = has_score ? suggestion_add(x, &target, content, increments) : "ERR invalid score";
    if (error)
        gf_reply_error_text(x->reply, error);
    else
        gf_reply_int(x->reply, target_count(&target));
}

static void sugdel(struct gf_exec *x)
{
    struct target target = {.place = gf_place_next(x)};
    struct gf_bytes text = gf_args_next(x->args);

    if (!target_open(x, &target))
        return;
    if (!target.dictionary || !gf_suggestions_remove(target.dictionary, text)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    gf_suggestions_tell_removed(target.dictionary, text);
    if (target_count(&target) == 0)
        gf_keyspace_remove(target.place.keyspace, target.place.hash, target.object);
    gf_exec_changed(x, x->db, target.place.key, GF_EVENT_MODULE, NULL);
    gf_reply_int(x->reply, 1);
}

static void suglen(struct gf_exec *x)
{
    struct target target = {.place = gf_place_next(x)};

    if (target_open(x, &target))
        gf_reply_int(x->reply, target_count(&target));
}

/* ---- FT.SUGGET ------------------------------------------------------------------------------- */

struct request {
    struct gf_completion_query query;
    bool with_scores;
    bool with_payloads;
};

/* Stops at the first word that is no option, or repeats one. */
static struct request request_read(struct gf_args *args)
{
    struct request request = {.query = {.prefix = gf_args_next(args), .count_max = COUNT_DEFAULT}};

    for (bool has_max = false;;) {
        if (!request.query.is_fuzzy && gf_args_skip_if(args, "FUZZY")) {
            request.query.is_fuzzy = true;
        } else if (!request.with_scores && gf_args_skip_if(args, "WITHSCORES")) {
            request.with_scores = true;
        } else if (!request.with_payloads && gf_args_skip_if(args, "WITHPAYLOADS")) {
            request.with_payloads = true;
        } else if (!has_max && gf_args_skip_if(args, "MAX")) {
            request.query.count_max =
                (uint64_t)gf_args_next_range(args, 1, INT64_MAX, GF_MSG_MUST_BE_POSITIVE);
            has_max = true;
        } else {
            return request;
        }
    }
}

/* Nobody knows the work beforehand. So the first run is a trial, and the second one may pause. */
static struct gf_budget budget_of(struct gf_exec *x)
{
    uint64_t cap = ((uint64_t)x->space->value_mib_max << 20) / MAXMEMORY_PARTS;

    return (struct gf_budget){.pace = &x->pace,
                              .steps_left = x->may_postpone ? x->at_once : UINT64_MAX,
                              .bytes_left =
                                  cap > 0 && cap < SEARCH_SIZE_MAX ? cap : SEARCH_SIZE_MAX};
}

static uint32_t reply_steps(const struct request *request, const struct gf_completion *completion)
{
    return 1 + request->with_payloads * completion->suggestion->payload_size / GF_PACE_STEP_SIZE;
}

static void completions_reply(struct gf_exec *x, const struct request *request,
                              const struct gf_rows *found)
{
    gf_reply_array(x->reply, found->count * (1u + request->with_scores + request->with_payloads));
    for (uint64_t i = 0; i < found->count; i++) {
        const struct gf_completion *completion = gf_rows_at(found, i);
        struct gf_rdb_element content = gf_suggestion_content(completion->suggestion);

        gf_reply_bulk(x->reply, content.text);
        if (request->with_scores)
            gf_reply_double(x->reply, completion->weight);
        if (request->with_payloads && content.value.size > 0)
            gf_reply_bulk(x->reply, content.value);
        else if (request->with_payloads)
            gf_reply_null(x->reply);
        gf_exec_pause(x, reply_steps(request, completion));
    }
}

static void request_run(struct gf_exec *x, const struct request *request,
                        const struct gf_suggestions *dictionary)
{
    struct gf_rows found = {.size = sizeof(struct gf_completion)};
    struct gf_budget budget = budget_of(x);

    gf_suggestions_complete(dictionary, &request->query, &budget, &found);
    for (uint64_t i = 0; i < found.count && x->may_postpone; i++)
        gf_budget_step(&budget, reply_steps(request, gf_rows_at(&found, i)));
    if (gf_budget_is_open(&budget))
        completions_reply(x, request, &found);
    else if (budget.end == GF_BUDGET_NO_MEMORY)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (!gf_exec_postpone(x))
        gf_reply_error_text(x->reply, "ERR the result is too large");
    gf_rows_deinit(&found, &x->pace);
}

static void sugget(struct gf_exec *x)
{
    struct target target = {.place = gf_place_next(x)};
    struct request request = request_read(x->args);

    if (!target_open(x, &target))
        return;
    if (!target.dictionary)
        gf_reply_null(x->reply);
    else if (request.query.prefix.size > 0 && !gf_trie_text_fits(request.query.prefix))
        gf_reply_array(x->reply, 0);
    else
        request_run(x, &request, target.dictionary);
}

/* clang-format off */
#define ROW .group = "search", .since = "8.0.0", .key_first = 1, .key_last = 1, .key_step = 1
#define ARG_KEY {.name = "key", .type = GF_ARG_KEY}
#define ARG_OPTION(name_, type_, token_)                                                           \
    {.name = (name_), .type = (type_), .token = (token_), .flags = GF_ARG_OPTIONAL}

static const struct gf_command commands[] = {
    {
        .name = "FT.SUGADD", .run = sugadd, .flags = GF_WRITE | GF_GROWS, .arity = -4,
        ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .complexity = "O(log N), N = suggestions",
        .summary = "Adds a suggestion to a dictionary, or changes it; answers how many there are.",
        GF_ARGS(ARG_KEY, {.name = "string", .type = GF_ARG_STRING},
                {.name = "score", .type = GF_ARG_DOUBLE}, ARG_OPTION("incr", GF_ARG_TOKEN, "INCR"),
                ARG_OPTION("payload", GF_ARG_STRING, "PAYLOAD")),
    },
    {
        .name = "FT.SUGGET", .run = sugget, .flags = GF_READ | GF_SLICED, .arity = -3,
        ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .complexity = "About O(M log N), M = completions, N = suggestions",
        .summary = "The best suggestions that begin with a prefix.",
        GF_ARGS(ARG_KEY, {.name = "prefix", .type = GF_ARG_STRING},
                ARG_OPTION("fuzzy", GF_ARG_TOKEN, "FUZZY"),
                ARG_OPTION("withscores", GF_ARG_TOKEN, "WITHSCORES"),
                ARG_OPTION("withpayloads", GF_ARG_TOKEN, "WITHPAYLOADS"),
                ARG_OPTION("max", GF_ARG_INTEGER, "MAX")),
    },
    {
        .name = "FT.SUGDEL", .run = sugdel, .flags = GF_WRITE, .arity = 3,
        ROW, .key_flags = GF_KEY_RW | GF_KEY_DELETE, .complexity = "O(log N), N = suggestions",
        .summary = "Removes a suggestion from a dictionary.",
        GF_ARGS(ARG_KEY, {.name = "string", .type = GF_ARG_STRING}),
    },
    {
        .name = "FT.SUGLEN", .run = suglen, .flags = GF_READ | GF_FAST, .arity = 2,
        ROW, .key_flags = GF_KEY_RO, .complexity = "O(1)",
        .summary = "How many suggestions a dictionary has.",
        GF_ARGS(ARG_KEY),
    },
};
/* clang-format on */

const struct gf_module gf_suggest_module = {
    .abi = GF_MODULE_ABI,
    .name = "suggest",
    .type = &gf_suggestions_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &gf_suggestions_pieces,
};
