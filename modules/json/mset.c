/* JSON.MSET: several JSON.SETs, all or none.
 *
 * The triples are sorted by key, and keep their order within a key. Each key's new document is made
 * aside; for a large one, a series of splices is planned instead, if its triples are independent.
 * Only when all of them are ready do the keys change.
 */
#include "core/alloc.h"
#include "modules/json/change.h"
#include "modules/json/set.h"
#include "modules/key_counts.h"
#include "modules/keyspace/prepared.h"
#include "modules/shapes/rows.h"
#include "modules/store.h"
#include "modules/json/rows.h"

#define SORT_STEPS 4       /* for a triple */
#define ASK_SIZE_MIN 32768 /* of a document; the log looks at all words for each question */

enum word { KEY, PATH, VALUE, WORDS_COUNT };

struct plan {
    struct gf_object *object; /* the key's; borrowed */
    struct gf_doc_series series;
};

struct triple {
    const struct gf_bytes *words;
    struct gf_value value;    /* owned; only a key's first triple holds its new document */
    struct gf_object *object; /* owned; takes over `value` */
    struct plan *plan;        /* owned; or NULL. It stands in place of `value` */
};

struct mset {
    struct gf_json_call *call;
    struct gf_rows triples;
    size_t texts_size;
    size_t documents_size;
    size_t plans_count;
    bool leads_nowhere; /* one of the paths */
};

static int triple_compare(const void *context, const void *a, const void *b)
{
    (void)context;
    return gf_bytes_compare(((const struct triple *)a)->words[KEY],
                            ((const struct triple *)b)->words[KEY]);
}

static bool triples_read(struct mset *mset)
{
    const struct gf_args *args = mset->call->x->args;
    struct gf_budget *budget = &mset->call->budget;

    for (uint32_t i = 1; i < args->count; i += WORDS_COUNT) {
        struct triple *triple = gf_rows_add(&mset->triples);

        if (!triple)
            return gf_json_fail_memory(mset->call);
        *triple = (struct triple){.words = &args->words[i], .value.type = GF_TYPE_JSON};
        mset->texts_size += triple->words[VALUE].size;
        if (!gf_budget_step(budget, SORT_STEPS))
            return false;
    }
    return gf_rows_sort(&mset->triples, triple_compare, NULL, budget->pace) ||
           gf_json_fail_memory(mset->call);
}

/* The document in `out` takes the place of `value`, and is what the next triple works on. */
static bool document_keep(struct mset *mset, struct gf_doc_output *out, struct gf_value *value)
{
    struct gf_json_call *call = mset->call;

    if (!gf_json_size_fits(call, out->buf.size) || !gf_doc_output_take(out, &call->document))
        return false;
    mset->documents_size += call->document.size - value->bytes.size;
    gf_free(GF_MEMORY_DATA, (char *)value->bytes.data);
    value->bytes = call->document;
    if (mset->documents_size > mset->texts_size + gf_json_size_max(call))
        return gf_budget_close(&call->budget, GF_BUDGET_NO_BYTES);
    return gf_exec_has_room(call->x, mset->documents_size) || gf_json_fail_memory(call);
}

static bool path_begin(struct gf_json_call *call, const struct gf_bytes *words)
{
    call->values.buf.size = call->edits.buf.size = call->results.buf.size = 0;
    call->values_depth = 0;
    return gf_json_use_path(call, words[PATH]);
}

static bool triple_prepare(struct mset *mset, const struct gf_bytes *words, struct gf_value *value)
{
    struct gf_json_call *call = mset->call;
    struct gf_doc_output out = {.budget = &call->budget};
    bool is_kept;

    if (!path_begin(call, words) || !gf_json_parse(call, words[VALUE]))
        return false;
    if (gf_jsonpath_is_root(&call->path))
        return document_keep(mset, &call->values, value);
    if (!gf_json_set_plan(call))
        return false;
    mset->leads_nowhere = gf_json_edits_count(call) == 0;
    is_kept =
        !mset->leads_nowhere && gf_json_rebuild(call, &out) > 0 && document_keep(mset, &out, value);
    gf_doc_output_deinit(&out);
    return is_kept;
}

static bool triple_plan(struct gf_json_call *call, const struct triple *triple,
                        struct gf_doc_series *series)
{
    return path_begin(call, triple->words) && call->path.is_singular &&
           !gf_jsonpath_is_root(&call->path) && triple->words[VALUE].size < call->document.size &&
           gf_json_parse(call, triple->words[VALUE]) && gf_json_set_plan(call) &&
           gf_json_edits_count(call) > 0 && gf_json_series_add(call, series);
}

static void plan_drop(struct triple *triple)
{
    if (triple->plan)
        gf_doc_series_deinit(&triple->plan->series);
    gf_free(GF_MEMORY_OTHER, triple->plan);
    triple->plan = NULL;
}

/* Every triple sees the old document here. So an error counts only if it comes again when they are
 * applied in turn. */
static bool key_plan(struct mset *mset, uint64_t start, uint64_t end)
{
    struct gf_json_call *call = mset->call;
    struct triple *first = gf_rows_at(&mset->triples, start);
    struct plan *plan = gf_alloc_try(GF_MEMORY_OTHER, sizeof(*plan));

    if (!plan)
        return false;
    first->plan = plan;
    gf_doc_series_init(&plan->series, &call->budget);
    while (start < end && triple_plan(call, gf_rows_at(&mset->triples, start), &plan->series))
        start++;
    if (start < end || !gf_json_series_prepare(call, &plan->series)) {
        call->error[0] = '\0';
        plan_drop(first);
        return false;
    }
    plan->object = call->object;
    mset->plans_count++;
    return true;
}

static bool key_prepare(struct mset *mset, uint64_t start, uint64_t end)
{
    struct gf_json_call *call = mset->call;
    struct triple *first = gf_rows_at(&mset->triples, start);

    plan_drop(first);
    if (!gf_json_open(call, gf_place_of(call->x, call->x->db, first->words[KEY])))
        return false;
    if (gf_json_suits_series(call) && key_plan(mset, start, end))
        return true;
    call->tables.may_grow = false; /* they go with the old block */
    for (uint64_t i = start; i < end; i++) {
        const struct triple *triple = gf_rows_at(&mset->triples, i);

        if (!triple_prepare(mset, triple->words, &first->value))
            return false;
    }
    return true;
}

/* Those that have no new document yet. */
static bool keys_prepare(struct mset *mset)
{
    mset->plans_count = 0;
    for (uint64_t start = 0, end = 0; start < mset->triples.count; start = end) {
        const struct triple *first = gf_rows_at(&mset->triples, start);

        for (; end < mset->triples.count &&
               triple_compare(NULL, first, gf_rows_at(&mset->triples, end)) == 0;
             end++)
            gf_exec_pause(mset->call->x, 1);
        if (!first->value.bytes.data && !key_prepare(mset, start, end))
            return false;
    }
    return true;
}

/* The path of a later key can make the command inexact. The log then needs a new block of each. */
static bool documents_prepare(struct mset *mset)
{
    if (!keys_prepare(mset))
        return false;
    return mset->plans_count == 0 || !gf_exec_is_inexact(mset->call->x) || keys_prepare(mset);
}

/* Keys in several logs: do these get the new documents, and not a JSON.SET for each triple? */
static bool logs_documents(const struct mset *mset)
{
    if (mset->plans_count > 0)
        return false;
    return mset->documents_size <= 2 * mset->texts_size || gf_exec_is_inexact(mset->call->x);
}

static bool log_ask(struct mset *mset)
{
    for (uint64_t i = 0; i < mset->triples.count && logs_documents(mset); i++) {
        const struct triple *triple = gf_rows_at(&mset->triples, i);
        bool asks = triple->value.bytes.size >= ASK_SIZE_MIN;

        if (asks && !gf_exec_may_store(mset->call->x, triple->words[KEY], &triple->value))
            return gf_json_fail_memory(mset->call);
        gf_exec_pause(mset->call->x, asks ? (uint32_t)mset->triples.count : 1);
    }
    return true;
}

static bool objects_prepare(struct mset *mset)
{
    struct gf_exec *x = mset->call->x;

    for (uint64_t i = 0; i < mset->triples.count; i++) {
        struct triple *triple = gf_rows_at(&mset->triples, i);
        struct gf_place place = gf_place_of(x, x->db, triple->words[KEY]);

        gf_exec_pause(x, 1 + (uint32_t)(triple->value.bytes.size / GF_PACE_STEP_SIZE));
        if (!triple->value.bytes.data)
            continue;
        triple->object =
            gf_keyspace_prepare(place.keyspace, place.hash, place.key, &triple->value, x->now_ms);
        if (!triple->object)
            return gf_json_fail_memory(mset->call);
    }
    return true;
}

static void triple_store(struct mset *mset, struct triple *triple)
{
    static const char event[] = "json.mset";
    struct gf_exec *x = mset->call->x;
    struct gf_place place = gf_place_of(x, x->db, triple->words[KEY]);
    bool is_first = triple->object != NULL;

    if (triple->plan) {
        mset->call->place = place;
        mset->call->object = triple->plan->object;
        gf_json_series_apply(mset->call, &triple->plan->series);
    }
    if (is_first)
        gf_keyspace_install(place.keyspace, place.hash, triple->object, x->now_ms);
    if (!logs_documents(mset))
        GF_EXEC_DID(x, GF_BYTES("JSON.SET"), place.key, triple->words[PATH], triple->words[VALUE]);
    if (is_first || !logs_documents(mset))
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, event);
    else
        gf_exec_event(x, x->db, place.key, GF_EVENT_MODULE, event);
}

static bool mset_body(struct gf_json_call *call)
{
    struct mset mset = {.call = call, .triples.size = sizeof(struct triple)};
    bool is_good =
        triples_read(&mset) && documents_prepare(&mset) && log_ask(&mset) && objects_prepare(&mset);

    for (uint64_t i = 0; i < mset.triples.count; i++) {
        struct triple *triple = gf_rows_at(&mset.triples, i);

        if (is_good)
            triple_store(&mset, triple);
        else if (triple->object)
            gf_keyspace_discard(gf_exec_keyspace(call->x, triple->words[KEY]), triple->object);
        gf_free(GF_MEMORY_DATA, (char *)triple->value.bytes.data);
        plan_drop(triple);
        gf_exec_pause(call->x, 1);
    }
    gf_rows_deinit(&mset.triples, call->budget.pace);
    if (!is_good)
        return mset.leads_nowhere && gf_json_answer_null(call);
    gf_exec_count_changes(call->x, call->x->args->count / WORDS_COUNT);
    gf_reply_ok(call->x->reply);
    return true;
}

static void json_mset(struct gf_exec *x)
{
    if (gf_args_left(x->args) % WORDS_COUNT == 0)
        gf_json_run(x, mset_body);
    else
        gf_reply_error_format(x->reply, GF_MSG_WRONG_ARITY, GF_BYTES("json.mset"), GF_BYTES(""));
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "JSON.MSET", .run = json_mset,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED | GF_POSTPONES, .arity = -4,
        .key_first = 1, .key_last = -1, .key_step = 3, .key_flags = GF_JSON_KEY_WRITTEN,
        .since = "2.6.0", .group = "json", .complexity = "O(N) in the size of the documents",
        .summary = "Stores values at paths of several documents, all of them or none.",
        GF_ARGS({.name = "triplet", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS(GF_JSON_ARG_KEY, GF_JSON_ARG("path", 0), GF_JSON_ARG("value", 0))}),
    },
};
/* clang-format on */

const struct gf_module gf_json_mset_module = {
    .abi = GF_MODULE_ABI,
    .name = "json_mset",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
