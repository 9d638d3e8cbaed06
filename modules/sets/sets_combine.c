/* Several sets: SINTER, SUNION and SDIFF, each also with CARD and with STORE.
 *
 * An answer is made while its members are found, from the sets as they are. A result to be stored
 * is collected in a table of its own first, which then becomes the value: the destination may be a
 * source as well.
 */
#include <stdlib.h>

#include "core/alloc.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/sets/sets.h"
#include "modules/store.h"

#define SOURCES_INSIDE 16
/* A union of more sets than this is collected even to be answered: looking whether a member was in
 * any of the sets before takes a look-up in each. */
#define UNION_LOOKS_MAX 4
#define PUT_LOOKS 8 /* collecting one member takes as long as so many look-ups */

/* The sets of the command, as they stand in it. */
struct sources {
    const struct gf_object **objects; /* inside, or owned; NULL: an empty set */
    uint32_t count;
    uint64_t hash_seed; /* for a table of their members */
    struct gf_exec *x;
    const struct gf_object *inside[SOURCES_INSIDE];
};

static void sources_deinit(struct sources *sources)
{
    if (sources->objects != sources->inside)
        gf_free(GF_MEMORY_OTHER, (void *)sources->objects);
}

/* The next `count` words; false when an error was answered (there is nothing to deinit then). */
static bool sources_read(struct gf_exec *x, struct sources *sources, uint32_t count)
{
    sources->objects = sources->inside;
    sources->count = count;
    sources->x = x;
    sources->hash_seed = gf_keyspace_context_of(x->keyspace)->hash_seed;
    if (count > SOURCES_INSIDE)
        sources->objects = gf_alloc_try(GF_MEMORY_OTHER, count * sizeof(*sources->objects));
    if (sources->objects == NULL) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct gf_set set;

        if (!gf_set_find(x, &set)) {
            sources_deinit(sources);
            return false;
        }
        sources->objects[i] = set.object;
    }
    return true;
}

/* Where the members go that are found. */
struct result {
    struct gf_reply *reply; /* they are answered; or NULL    */
    struct gf_dict *dict;   /* they are collected; or NULL   */
    uint64_t count;
    uint64_t limit; /* that many are enough          */
    bool no_memory;
    struct gf_pace *pace; /* borrowed                */
};

/* False when no more are wanted. */
static bool result_take(struct result *result, const struct gf_packed_view *member)
{
    char text[GF_PACKED_TEXT_MAX];

    if (result->reply)
        gf_packed_reply(result->reply, member);
    if (result->dict)
        result->no_memory = gf_dict_put(result->dict, gf_packed_text(member, text), NULL, NULL) ==
                            GF_DICT_NO_MEMORY;
    result->count = result->dict ? gf_dict_count(result->dict) : result->count + 1;
    return !result->no_memory && result->count < result->limit;
}

/* ---- the three operations ------------------------------------------------------------------- */

typedef void combine(const struct sources *sources, struct result *result);

static int by_count(const void *a, const void *b)
{
    uint64_t first = gf_set_count(*(const struct gf_object *const *)a, 0);
    uint64_t second = gf_set_count(*(const struct gf_object *const *)b, 0);

    return (first > second) - (first < second);
}

static bool all_have(const struct sources *sources, uint32_t first,
                     const struct gf_packed_view *member)
{
    for (uint32_t i = first; i < sources->count; i++) {
        if (!gf_set_has_view(sources->objects[i], member, sources->x->now_ms))
            return false;
    }
    return true;
}

static bool any_has(const struct sources *sources, uint32_t first, uint32_t last,
                    const struct gf_packed_view *member)
{
    for (uint32_t i = first; i < last; i++) {
        if (gf_set_has_view(sources->objects[i], member, sources->x->now_ms))
            return true;
    }
    return false;
}

/* Members of the smallest set that are in all others, too; the small ones are asked first. */
static void intersect(const struct sources *sources, struct result *result)
{
    struct gf_packed_view member;
    struct gf_set_walk walk;
    bool more = true;

    qsort((void *)sources->objects, sources->count, sizeof(*sources->objects), by_count);
    gf_set_walk_init(&walk, sources->objects[0], sources->x);
    while (more && gf_set_walk_next(&walk, &member)) {
        if (all_have(sources, 1, &member))
            more = result_take(result, &member);
        gf_pace_step(result->pace, sources->count);
    }
}

static void unite(const struct sources *sources, struct result *result)
{
    struct gf_packed_view member;
    struct gf_set_walk walk;
    bool more = true;

    for (uint32_t i = 0; i < sources->count && more; i++) {
        gf_set_walk_init(&walk, sources->objects[i], sources->x);
        while (more && gf_set_walk_next(&walk, &member)) {
            if (result->dict || !any_has(sources, 0, i, &member))
                more = result_take(result, &member);
            gf_pace_step(result->pace, 2);
        }
    }
}

/* Collects the members of all sets but the first, if that is cheaper than a look into each of them
 * for every member of the first. False when it is not, or there is no memory. */
static bool others_collect(const struct sources *sources, struct gf_dict *dict,
                           struct gf_pace *pace)
{
    const struct sources others = {
        .objects = sources->objects + 1, .count = sources->count - 1, .x = sources->x};
    struct result result = {.dict = dict, .limit = UINT64_MAX, .pace = pace};
    /* NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): there is at least one source */
    uint64_t first_count = gf_set_count(sources->objects[0], 0);
    uint64_t count = first_count;

    for (uint32_t i = 0; i < others.count; i++)
        count += gf_set_count(others.objects[i], 0);
    if (count * PUT_LOOKS >= first_count * others.count)
        return false;
    unite(&others, &result);
    return !result.no_memory;
}

/* Members of the first set that are in none of the others. */
static void subtract(const struct sources *sources, struct result *result)
{
    char text[GF_PACKED_TEXT_MAX];
    struct gf_packed_view member;
    struct gf_set_walk walk;
    struct gf_dict others;
    bool is_collected;
    bool more = true;

    gf_dict_init(&others, GF_DICT_KEYS, sources->hash_seed);
    is_collected = others_collect(sources, &others, result->pace);
    gf_set_walk_init(&walk, sources->objects[0], sources->x);
    while (more && gf_set_walk_next(&walk, &member)) {
        if (is_collected ? !gf_dict_find(&others, gf_packed_text(&member, text), NULL)
                         : !any_has(sources, 1, sources->count, &member))
            more = result_take(result, &member);
        gf_pace_step(result->pace, is_collected ? 2 : sources->count);
    }
    gf_dict_free_paced(&others, result->pace);
}

/* ---- answered ------------------------------------------------------------------------------- */

static void answer(struct gf_exec *x, combine *operation)
{
    struct result result = {.reply = x->reply, .limit = UINT64_MAX, .pace = &x->pace};
    struct gf_reply_open open;
    struct sources sources;

    if (!sources_read(x, &sources, gf_args_left(x->args)))
        return;
    open = gf_reply_set_open(x->reply);
    operation(&sources, &result);
    gf_reply_close(x->reply, open, result.count);
    sources_deinit(&sources);
}

static void sinter(struct gf_exec *x)
{
    answer(x, intersect);
}

static void sdiff(struct gf_exec *x)
{
    answer(x, subtract);
}

/* Answers the union of many sets. */
static void answer_collected(struct gf_exec *x)
{
    struct gf_dict dict;
    struct result result = {.dict = &dict, .limit = UINT64_MAX, .pace = &x->pace};
    struct gf_dict_entry entry;
    struct gf_dict_walk walk;
    struct sources sources;

    if (!sources_read(x, &sources, gf_args_left(x->args)))
        return;
    gf_dict_init(&dict, GF_DICT_KEYS, gf_keyspace_context_of(x->keyspace)->hash_seed);
    unite(&sources, &result);
    sources_deinit(&sources);
    if (result.no_memory) {
        gf_reply_error(x->reply, GF_MSG_OOM);
    } else {
        gf_reply_set(x->reply, gf_dict_count(&dict));
        gf_dict_walk_init(&walk, &dict);
        while (gf_dict_walk_next(&walk, &entry)) {
            gf_packed_reply(x->reply, &entry.key);
            gf_exec_pause(x, 1);
        }
    }
    gf_dict_free_paced(&dict, &x->pace);
}

static void sunion(struct gf_exec *x)
{
    if (gf_args_left(x->args) <= UNION_LOOKS_MAX)
        answer(x, unite);
    else
        answer_collected(x);
}

/* ---- counted -------------------------------------------------------------------------------- */

/* Reads all words, and finds the sets. APPROX allows an estimate, but gets the exact count. */
static bool counted_read(struct gf_exec *x, bool takes_approx, struct sources *sources,
                         struct result *result)
{
    struct gf_args *args = x->args;
    int64_t keys = gf_args_next_within(args, 1, INT64_MAX, GF_MSG_NUMKEYS);
    uint32_t first = args->index;

    *result = (struct result){.limit = UINT64_MAX, .pace = &x->pace};
    if (keys > gf_args_left(args))
        gf_args_fail(args, GF_MSG_NUMKEYS_TOO_LARGE);
    if (!gf_args_ok(args, x->reply))
        return false;
    args->index += (uint32_t)keys;
    while (args->error == GF_MSG_NONE) {
        if (gf_args_left(args) > 1 && gf_args_skip_if(args, "LIMIT"))
            result->limit = (uint64_t)gf_args_next_within(args, 0, INT64_MAX, GF_MSG_LIMIT_NEGATIVE)
                                ?: UINT64_MAX;
        else if (!takes_approx || !gf_args_skip_if(args, "APPROX"))
            break;
    }
    if (!gf_args_finish(args, x->reply))
        return false;
    args->index = first;
    return sources_read(x, sources, (uint32_t)keys);
}

static void answer_count(struct gf_exec *x, combine *operation)
{
    struct sources sources;
    struct result result;
    struct gf_dict dict;

    if (!counted_read(x, operation == unite, &sources, &result))
        return;
    gf_dict_init(&dict, GF_DICT_KEYS, sources.hash_seed);
    if (operation == unite && sources.count > UNION_LOOKS_MAX)
        result.dict = &dict;
    operation(&sources, &result);
    sources_deinit(&sources);
    gf_dict_free_paced(&dict, &x->pace);
    if (result.no_memory)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else
        gf_reply_int(x->reply, (int64_t)result.count);
}

static void sintercard(struct gf_exec *x)
{
    answer_count(x, intersect);
}

static void sunioncard(struct gf_exec *x)
{
    answer_count(x, unite);
}

static void sdiffcard(struct gf_exec *x)
{
    answer_count(x, subtract);
}

/* ---- stored --------------------------------------------------------------------------------- */

/* Puts what was collected under the key of the first word, or removes it when that is nothing. */
static void put(struct gf_exec *x, struct gf_set *to, struct gf_dict *dict, const char *event)
{
    const struct gf_place *place = &to->place;
    uint64_t count = gf_dict_count(dict);

    if (count > 0) {
        if (!gf_set_put_table(x, to, dict, GF_SET_INTS)) {
            gf_reply_error(x->reply, GF_MSG_OOM);
            return;
        }
        gf_exec_changed(x, x->db, place->key, GF_EVENT_SET, event);
    } else {
        struct gf_object *old =
            gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms);

        gf_dict_deinit(dict);
        if (old != NULL) {
            gf_keyspace_remove(place->keyspace, place->hash, old);
            gf_exec_changed(x, x->db, place->key, GF_EVENT_GENERIC, "del");
        }
    }
    gf_reply_int(x->reply, (int64_t)count);
}

static void store(struct gf_exec *x, combine *operation, const char *event)
{
    struct gf_set to = {.place = gf_place_next(x)};
    struct gf_dict dict;
    struct result result = {.dict = &dict, .limit = UINT64_MAX, .pace = &x->pace};
    struct sources sources;

    if (!sources_read(x, &sources, gf_args_left(x->args)))
        return;
    /* The result's order follows its sources' layout, which a purge changes in its own time. */
    for (uint32_t i = 0; i < sources.count; i++) {
        if (sources.objects[i] && gf_object_goes(sources.objects[i]))
            gf_exec_set_inexact(x);
    }
    gf_dict_init(&dict, GF_DICT_KEYS, gf_keyspace_context_of(to.place.keyspace)->hash_seed);
    operation(&sources, &result);
    sources_deinit(&sources);
    if (result.no_memory) {
        gf_dict_free_paced(&dict, &x->pace);
        gf_reply_error(x->reply, GF_MSG_OOM);
    } else {
        put(x, &to, &dict, event);
    }
}

static void sinterstore(struct gf_exec *x)
{
    store(x, intersect, "sinterstore");
}

static void sunionstore(struct gf_exec *x)
{
    store(x, unite, "sunionstore");
}

static void sdiffstore(struct gf_exec *x)
{
    store(x, subtract, "sdiffstore");
}

/* ---- rows ----------------------------------------------------------------------------------- */

static uint32_t counted_keys_find(const struct gf_bytes *words, uint32_t count,
                                  uint32_t *ret_indexes, uint32_t max)
{
    return gf_command_counted_keys(words, count, 1, ret_indexes, max);
}

static const struct gf_key_spec counted_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .step = 1, .counted = true},
};

static const struct gf_key_spec store_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .last = -1, .step = 1},
};

static const struct gf_key_spec sinterstore_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_UPDATE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .last = -1, .step = 1},
};

/* clang-format off */

#define KEYS {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}
#define DESTINATION {.name = "destination", .type = GF_ARG_KEY}
#define NUMKEYS {.name = "numkeys", .type = GF_ARG_INTEGER}
#define LIMIT {.name = "limit", .type = GF_ARG_INTEGER, .token = "LIMIT", .flags = GF_ARG_OPTIONAL}
#define COUNTED                                                                                   \
    .flags = GF_READ | GF_MOVABLE | GF_SLICED, .arity = -3, .group = "set",                       \
    .find_keys = counted_keys_find, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,                       \
    .key_specs = counted_keys, .key_specs_count = GF_COUNT(counted_keys)

static const struct gf_command commands[] = {
    {
        .name = "SINTER", .run = sinter, .flags = GF_READ | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = -1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output_order",
        .since = "1.0.0", .group = "set",
        .complexity = "O(N*M), N = members of the smallest set, M = sets",
        .summary = "The members that several sets have in common.",
        GF_ARGS(KEYS),
    },
    {
        .name = "SINTERCARD", .run = sintercard, COUNTED, .since = "7.0.0",
        .complexity = "O(N*M), N = members of the smallest set, M = sets",
        .summary = "How many members several sets have in common.",
        GF_ARGS(NUMKEYS, KEYS, LIMIT),
    },
    {
        .name = "SUNIONCARD", .run = sunioncard, COUNTED, .since = "8.10.0",
        .more_flags = GF_REPLACEABLE, .complexity = "O(N), N = members of all sets",
        .summary = "How many different members several sets have.",
        GF_ARGS(NUMKEYS, KEYS,
                {.name = "approx", .type = GF_ARG_TOKEN, .token = "APPROX",
                 .flags = GF_ARG_OPTIONAL},
                LIMIT),
    },
    {
        .name = "SDIFFCARD", .run = sdiffcard, COUNTED, .since = "8.10.0",
        .more_flags = GF_REPLACEABLE,
        .complexity = "O(N*M), N = members of the first set, M = sets",
        .summary = "How many members of a set are not in any of the others.",
        GF_ARGS(NUMKEYS, KEYS, LIMIT),
    },
    {
        .name = "SINTERSTORE", .run = sinterstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = -1, .key_step = 1,
        .key_specs = sinterstore_keys, .key_specs_count = GF_COUNT(sinterstore_keys),
        .since = "1.0.0", .group = "set",
        .complexity = "O(N*M), N = members of the smallest set, M = sets",
        .summary = "Stores the members that several sets have in common.",
        GF_ARGS(DESTINATION, KEYS),
    },
    {
        .name = "SUNION", .run = sunion, .flags = GF_READ | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = -1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output_order",
        .since = "1.0.0", .group = "set", .complexity = "O(N), N = members of all sets",
        .summary = "The members of several sets.",
        GF_ARGS(KEYS),
    },
    {
        .name = "SUNIONSTORE", .run = sunionstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = -1, .key_step = 1,
        .key_specs = store_keys, .key_specs_count = GF_COUNT(store_keys),
        .since = "1.0.0", .group = "set", .complexity = "O(N), N = members of all sets",
        .summary = "Stores the members of several sets.",
        GF_ARGS(DESTINATION, KEYS),
    },
    {
        .name = "SDIFF", .run = sdiff, .flags = GF_READ | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = -1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output_order",
        .since = "1.0.0", .group = "set",
        .complexity = "O(N*M), N = members of the first set, M = sets",
        .summary = "The members of a set that are not in any of the others.",
        GF_ARGS(KEYS),
    },
    {
        .name = "SDIFFSTORE", .run = sdiffstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = -1, .key_step = 1,
        .key_specs = store_keys, .key_specs_count = GF_COUNT(store_keys),
        .since = "1.0.0", .group = "set",
        .complexity = "O(N*M), N = members of the first set, M = sets",
        .summary = "Stores the members of a set that are not in any of the others.",
        GF_ARGS(DESTINATION, KEYS),
    },
};

/* clang-format on */

const struct gf_module gf_set_combine_module = {
    .abi = GF_MODULE_ABI,
    .name = "sets_combine",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
