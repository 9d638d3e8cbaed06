/* Commands that name no field: HGETALL, HKEYS, HVALS, HSCAN, HRANDFIELD. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/random.h"
#include "modules/arguments/scan.h"
#include "modules/hashes/hashes.h"
#include "protocol/reply_budget.h"

#define SCAN_COUNT_DEFAULT 10

enum part {
    PART_FIELD = 1u << 0,
    PART_VALUE = 1u << 1,
};

/* How many fields a walk passes: those whose time has come as well, until they have left memory. */
static uint64_t fields_passed(const struct gf_hash *hash)
{
    if (!hash->object || (hash->object->flags & GF_OBJECT_POINTER) == 0)
        return gf_hash_count(hash);
    return gf_dict_count(gf_hash_dict(hash->object));
}

/* Everything. */

static void all_answer(struct gf_exec *x, uint32_t parts)
{
    struct gf_hash_walk walk;
    struct gf_dict_entry entry;
    struct gf_hash hash;
    uint64_t count;

    if (!gf_hash_find(x, x->args->words[1], &hash))
        return;
    count = gf_hash_count(&hash);
    if (gf_exec_is_long(x, fields_passed(&hash)))
        return;
    if (parts == (PART_FIELD | PART_VALUE))
        gf_reply_map(x->reply, count);
    else
        gf_reply_array(x->reply, count);
    if (count == 0)
        return;
    gf_hash_walk_init(&walk, &hash);
    while (gf_hash_walk_next(&walk, &entry)) {
        if ((parts & PART_FIELD) != 0)
            gf_packed_reply(x->reply, &entry.key);
        if ((parts & PART_VALUE) != 0)
            gf_packed_reply(x->reply, &entry.value);
        gf_exec_pause(x, gf_packed_steps(&entry.value));
    }
}

static void hgetall(struct gf_exec *x)
{
    all_answer(x, PART_FIELD | PART_VALUE);
}

static void hkeys(struct gf_exec *x)
{
    all_answer(x, PART_FIELD);
}

static void hvals(struct gf_exec *x)
{
    all_answer(x, PART_VALUE);
}

/* HSCAN. */

/* One call. */
struct scan {
    struct gf_exec *x;
    struct gf_bytes pattern;
    uint64_t count;    /* COUNT */
    uint64_t answered; /* elements */
    bool any_name;
    bool no_values;
};

static void scan_visit(void *context, const struct gf_dict_entry *entry)
{
    struct scan *scan = context;
    char text[GF_PACKED_TEXT_MAX];

    gf_exec_pause(scan->x, 1);
    if (entry->expire_ms != 0 && entry->expire_ms <= scan->x->now_ms)
        return;
    if (!scan->any_name && !gf_bytes_match(scan->pattern, gf_packed_text(&entry->key, text), false))
        return;
    gf_packed_reply(scan->x->reply, &entry->key);
    if (!scan->no_values)
        gf_packed_reply(scan->x->reply, &entry->value);
    scan->answered += scan->no_values ? 1 : 2;
}

static void scan_ignore(void *context, const struct gf_dict_entry *entry)
{
    const struct scan *scan = context;

    (void)entry;
    gf_exec_pause(scan->x, 1);
}

static bool scan_read(struct gf_exec *x, struct scan *scan)
{
    struct gf_args *args = x->args;

    while (gf_args_left(args) > 0) {
        if (gf_args_skip_if(args, "COUNT")) {
            scan->count = (uint64_t)gf_args_next_range(args, 1, INT64_MAX, GF_MSG_SYNTAX);
        } else if (gf_args_skip_if(args, "MATCH")) {
            scan->pattern = gf_args_next(args);
            scan->any_name = gf_bytes_equal(scan->pattern, GF_BYTES("*"));
        } else if (gf_args_skip_if(args, "NOVALUES")) {
            scan->no_values = true;
        } else {
            break; /* left over: a syntax error */
        }
    }
    return gf_args_finish(args, x->reply);
}

static void cursor_reply(struct gf_reply *reply, uint64_t cursor)
{
    char text[GF_I64_TEXT_MAX];

    gf_reply_array(reply, 2);
    gf_reply_bulk(reply, (struct gf_bytes){.data = text, .size = gf_u64_format(text, cursor)});
}

/* A small hash is answered whole. Of a big one the cursor is found first, because it is answered
 * first: the few fields are looked at twice instead of being kept aside. */
static void scan_answer(struct scan *scan, const struct gf_hash *hash, uint64_t cursor)
{
    bool is_dict = (hash->object->flags & GF_OBJECT_POINTER) != 0;
    struct gf_reply_open open;

    if (is_dict) {
        const struct gf_dict *dict = gf_hash_dict(hash->object);

        cursor_reply(scan->x->reply, gf_dict_scan(dict, cursor, scan->count, scan_ignore, scan));
        open = gf_reply_array_open(scan->x->reply);
        gf_dict_scan(dict, cursor, scan->count, scan_visit, scan);
    } else {
        struct gf_hash_walk walk;
        struct gf_dict_entry entry;

        cursor_reply(scan->x->reply, 0);
        open = gf_reply_array_open(scan->x->reply);
        gf_hash_walk_init(&walk, hash);
        while (gf_hash_walk_next(&walk, &entry))
            scan_visit(scan, &entry);
    }
    gf_reply_close(scan->x->reply, open, scan->answered);
}

static void hscan(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct scan scan = {.x = x, .count = SCAN_COUNT_DEFAULT, .any_name = true};
    struct gf_hash hash;
    uint64_t cursor;

    if (!gf_scan_cursor_parse(gf_args_next(x->args), &cursor)) {
        gf_reply_error(x->reply, GF_MSG_INVALID_CURSOR);
        return;
    }
    if (!gf_hash_find(x, key, &hash))
        return;
    if (!hash.object) { /* before the options are looked at, as Redis does */
        cursor_reply(x->reply, 0);
        gf_reply_array(x->reply, 0);
        return;
    }
    if (scan_read(x, &scan) &&
        !gf_scan_is_long(x, scan.count, gf_type_steps(&gf_hash_type, hash.object)))
        scan_answer(&scan, &hash, cursor);
}

/* HRANDFIELD. */

#define RANDOM_TRIES_MAX 100u /* to meet a field that has not expired; then they are counted */

/* The index-th live field. */
static void field_at(const struct gf_hash *hash, uint64_t index, struct gf_dict_entry *ret_entry)
{
    struct gf_hash_walk walk;
    bool found;

    gf_hash_walk_init(&walk, hash);
    do {
        found = gf_hash_walk_next(&walk, ret_entry);
        GF_ASSERT(found);
    } while (index-- > 0);
}

/* Any of the `count` live fields. */
static void field_any(const struct gf_hash *hash, uint64_t count, uint64_t *seed,
                      struct gf_dict_entry *ret_entry)
{
    if ((hash->object->flags & GF_OBJECT_POINTER) != 0) {
        for (uint32_t i = 0; i < RANDOM_TRIES_MAX; i++) {
            gf_dict_random(gf_hash_dict(hash->object), seed, ret_entry);
            if (ret_entry->expire_ms == 0 || ret_entry->expire_ms > hash->x->now_ms)
                return;
        }
    }
    field_at(hash, gf_random_next(seed) % count, ret_entry);
}

/* One element of HRANDFIELD's answer; in RESP3 field and value are an array of their own. */
static void field_reply(struct gf_exec *x, const struct gf_dict_entry *entry, bool with_values)
{
    if (with_values && x->reply->resp > 2)
        gf_reply_array(x->reply, 2);
    gf_packed_reply(x->reply, &entry->key);
    if (with_values)
        gf_packed_reply(x->reply, &entry->value);
    gf_exec_pause(x, with_values ? gf_packed_steps(&entry->value) : 1);
}

static void fields_array(struct gf_reply *reply, uint64_t count, bool with_values)
{
    gf_reply_array(reply, with_values && reply->resp == 2 ? 2 * count : count);
}

#define RARE_SHARE 8u /* chance meets a live field soon when more than one of so many lives */

/* Have nearly all fields expired, and not yet left memory? */
static bool living_are_rare(const struct gf_hash *hash, uint64_t count)
{
    return count < fields_passed(hash) / RARE_SHARE;
}

/* Of `count` live fields in a big hash: walks of which each gives one next. NULL: no memory. */
static struct gf_dict_walk *living_find(const struct gf_hash *hash, uint64_t count)
{
    struct gf_dict_walk *living = gf_alloc_try(GF_MEMORY_OTHER, count * sizeof(living[0]));
    struct gf_dict_walk walk;
    uint64_t found = 0;

    gf_dict_walk_init(&walk, gf_hash_dict(hash->object));
    while (living && found < count) {
        struct gf_dict_entry entry;
        bool more;

        living[found] = walk;
        more = gf_dict_walk_next(&walk, &entry);
        GF_ASSERT(more);
        found += entry.expire_ms == 0 || entry.expire_ms > hash->x->now_ms;
        gf_exec_pause(hash->x, 1);
    }
    return living;
}

/* `wanted` of `count` live fields that are rare, each any of them: they are looked for once. */
static void random_of_rare(const struct gf_hash *hash, uint64_t count, uint64_t wanted,
                           bool with_values)
{
    struct gf_dict_walk *living = living_find(hash, count);
    uint64_t seed = hash->x->seed;

    if (!living) {
        gf_reply_error(hash->x->reply, GF_MSG_OOM);
        return;
    }
    fields_array(hash->x->reply, wanted, with_values);
    for (uint64_t i = 0; i < wanted && !gf_reply_is_cut(hash->x->reply); i++) {
        struct gf_dict_walk walk = living[gf_random_next(&seed) % count];
        struct gf_dict_entry entry;

        gf_dict_walk_next(&walk, &entry);
        field_reply(hash->x, &entry, with_values);
    }
    gf_free(GF_MEMORY_OTHER, living);
}

/* `wanted` of `count` live fields, each any of them. */
static void random_with_repeats(const struct gf_hash *hash, uint64_t count, uint64_t wanted,
                                bool with_values)
{
    uint64_t seed = hash->x->seed;

    fields_array(hash->x->reply, wanted, with_values);
    for (uint64_t i = 0; i < wanted && !gf_reply_is_cut(hash->x->reply); i++) {
        struct gf_dict_entry entry;

        field_any(hash, count, &seed, &entry);
        field_reply(hash->x, &entry, with_values);
    }
}

/* `wanted` different ones of `count`, in the order of the hash: each field has the chance (still
 * wanted / still to come). All of them when wanted is count. */
static void random_by_walk(const struct gf_hash *hash, uint64_t count, uint64_t wanted,
                           bool with_values)
{
    uint64_t seed = hash->x->seed;
    struct gf_hash_walk walk;
    struct gf_dict_entry entry;

    fields_array(hash->x->reply, wanted, with_values);
    gf_hash_walk_init(&walk, hash);
    while (wanted > 0 && gf_hash_walk_next(&walk, &entry)) {
        if (wanted == count || gf_random_next(&seed) % count < wanted) {
            field_reply(hash->x, &entry, with_values);
            wanted--;
        }
        count--;
        gf_exec_pause(hash->x, 1);
    }
    GF_ASSERT(wanted == 0);
}

/* The same for few of very many: any field, unless it was drawn before. */
static void random_by_draw(const struct gf_hash *hash, uint64_t count, uint64_t wanted,
                           bool with_values)
{
    uint64_t seed = hash->x->seed;
    struct gf_dict drawn;

    gf_dict_init(&drawn, GF_DICT_KEYS, 0);
    fields_array(hash->x->reply, wanted, with_values);
    while (wanted > 0) {
        struct gf_dict_entry entry;
        char text[GF_PACKED_TEXT_MAX];

        field_any(hash, count, &seed, &entry);
        gf_exec_pause(hash->x, 1);
        if (gf_dict_put(&drawn, gf_packed_text(&entry.key, text), NULL, NULL) == GF_DICT_CHANGED)
            continue;
        field_reply(hash->x, &entry, with_values);
        wanted--;
    }
    gf_dict_free_paced(&drawn, &hash->x->pace);
}

#define DRAW_SHARE 16u /* up to one of so many fields is drawn by chance, more by a walk */

/* How many fields are looked at. */
static uint64_t random_length(const struct gf_hash *hash, uint64_t count, int64_t wanted)
{
    bool rare = living_are_rare(hash, count);

    if (count == 0)
        return 0;
    if (wanted < 0)
        return (uint64_t)-wanted + (rare ? fields_passed(hash) : 0);
    return (uint64_t)wanted < count / DRAW_SHARE && !rare ? (uint64_t)wanted : fields_passed(hash);
}

void gf_hash_reply_random(const struct gf_hash *hash, int64_t wanted, bool with_values)
{
    uint64_t count = gf_hash_count(hash);
    bool is_dict = hash->object && (hash->object->flags & GF_OBJECT_POINTER) != 0;
    bool rare = living_are_rare(hash, count);

    if (gf_exec_is_long(hash->x, random_length(hash, count, wanted)))
        return;
    if (count == 0 || wanted == 0)
        gf_reply_array(hash->x->reply, 0);
    else if (wanted < 0 && rare)
        random_of_rare(hash, count, (uint64_t)-wanted, with_values);
    else if (wanted < 0)
        random_with_repeats(hash, count, (uint64_t)-wanted, with_values);
    else if (is_dict && !rare && (uint64_t)wanted < count / DRAW_SHARE)
        random_by_draw(hash, count, (uint64_t)wanted, with_values);
    else
        random_by_walk(hash, count, (uint64_t)wanted < count ? (uint64_t)wanted : count,
                       with_values);
}

void gf_hash_reply_random_one(const struct gf_hash *hash)
{
    struct gf_exec *x = hash->x;
    uint64_t count = gf_hash_count(hash);
    struct gf_dict_entry entry;

    if (gf_exec_is_long(x, random_length(hash, count, 1)))
        return;
    if (count == 0) {
        gf_reply_null(x->reply);
        return;
    }
    field_any(hash, count, &x->seed, &entry);
    gf_packed_reply(x->reply, &entry.key);
}

/* The count and WITHVALUES; checked in Redis's order. False when an error was answered. */
static bool random_read(struct gf_exec *x, int64_t *ret_wanted, bool *ret_with_values)
{
    struct gf_args *args = x->args;
    int64_t wanted = gf_args_next_i64(args);

    if (!gf_args_ok(args, x->reply))
        return false;
    if (wanted == INT64_MIN) {
        gf_reply_error(x->reply, GF_MSG_LONG_RANGE);
        return false;
    }
    *ret_with_values = gf_args_left(args) > 0 && gf_args_skip_if(args, "WITHVALUES");
    if (*ret_with_values && gf_args_left(args) == 0 &&
        (wanted < -(INT64_MAX / 2) || wanted > INT64_MAX / 2)) {
        gf_reply_error(x->reply, GF_MSG_OUT_OF_RANGE);
        return false;
    }
    *ret_wanted = wanted;
    return gf_args_finish(args, x->reply);
}

static void hrandfield(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_hash hash;
    int64_t wanted;
    bool with_values;

    if (gf_args_left(x->args) == 0) {
        if (gf_hash_find(x, key, &hash))
            gf_hash_reply_random_one(&hash);
        return;
    }
    if (random_read(x, &wanted, &with_values) && gf_hash_find(x, key, &hash))
        gf_hash_reply_random(&hash, wanted, with_values);
}

/* clang-format off */
#define KEY {.name = "key", .type = GF_ARG_KEY}

/* The row of a command that answers all there is. */
#define WHOLE(command, function, what)                                                            \
    {                                                                                             \
        .name = command, .run = function, .arity = 2,                                             \
        .flags = GF_READ | GF_SLICED,                                                             \
        .key_first = 1, .key_last = 1, .key_step = 1,                                             \
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,                                                   \
        .tips = "nondeterministic_output_order",                                                  \
        .since = "2.0.0", .group = "hash", .complexity = "O(N), N = fields of the hash",          \
        .summary = what,                                                                          \
        GF_ARGS(KEY),                                                                             \
    }

static const struct gf_command commands[] = {
    WHOLE("HGETALL", hgetall, "All fields with their values."),
    WHOLE("HKEYS", hkeys, "The names of all fields."),
    WHOLE("HVALS", hvals, "The values of all fields."),
    {
        .name = "HRANDFIELD", .run = hrandfield, .arity = -2,
        .flags = GF_READ | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output",
        .since = "6.2.0", .group = "hash", .complexity = "O(N) in the number of fields answered",
        .summary = "One field or several, chosen at random.",
        GF_ARGS(KEY,
                {.name = "options", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "count", .type = GF_ARG_INTEGER},
                         {.name = "withvalues", .type = GF_ARG_TOKEN, .token = "WITHVALUES",
                          .flags = GF_ARG_OPTIONAL})}),
    },
    {
        .name = "HSCAN", .run = hscan, .arity = -3,
        .flags = GF_READ | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output",
        .since = "2.8.0", .group = "hash",
        .complexity = "O(COUNT) for a call; O(N) for all of them, N = fields of the hash",
        .summary = "Some of the fields, and a cursor to get the next ones with.",
        GF_ARGS(KEY,
                {.name = "cursor", .type = GF_ARG_INTEGER},
                {.name = "pattern", .type = GF_ARG_PATTERN, .token = "MATCH",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "novalues", .type = GF_ARG_TOKEN, .token = "NOVALUES",
                 .flags = GF_ARG_OPTIONAL, .since = "7.4.0"}),
    },
};
/* clang-format on */

const struct gf_module gf_hash_all_module = {
    .abi = GF_MODULE_ABI,
    .name = "hash_all",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
