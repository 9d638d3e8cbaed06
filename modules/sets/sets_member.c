/* Members that are named: SADD SREM SISMEMBER SMISMEMBER SCARD SMEMBERS SMOVE, and SSCAN. */
#include "modules/arguments/scan.h"
#include "modules/sets/sets.h"

#define SCAN_COUNT_DEFAULT 10

static void tell_changed(struct gf_exec *x, const struct gf_set *set, const char *name)
{
    gf_exec_changed(x, x->db, set->place.key, GF_EVENT_SET, name);
}

/* The set is gone when nothing is in it. */
static void tell_removed(struct gf_exec *x, struct gf_set *set, const char *name)
{
    bool gone = gf_set_remove_empty(set, x->now_ms);

    tell_changed(x, set, name);
    if (gone)
        gf_exec_event(x, x->db, set->place.key, GF_EVENT_GENERIC, "del");
}

static void sadd(struct gf_exec *x)
{
    uint64_t expected, added = 0;
    struct gf_set set;
    bool fits;

    if (!gf_set_find(x, &set))
        return;
    gf_set_purge(x, &set);
    expected = gf_args_left(x->args);
    fits = gf_set_expect(x, &set, expected);
    while (fits && gf_args_left(x->args) > 0) {
        enum gf_set_added result = gf_set_add(x, &set, gf_args_next(x->args), expected);

        added += result == GF_SET_ADDED;
        fits = result != GF_SET_NO_MEMORY;
    }
    if (added > 0)
        tell_changed(x, &set, "sadd");
    if (fits)
        gf_reply_int(x->reply, (int64_t)added);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
}

static void srem(struct gf_exec *x)
{
    struct gf_set set;
    int64_t removed = 0;

    if (!gf_set_find(x, &set))
        return;
    gf_set_purge(x, &set);
    while (gf_args_left(x->args) > 0)
        removed += gf_set_remove(&set, gf_args_next(x->args), x->now_ms);
    if (removed > 0)
        tell_removed(x, &set, "srem");
    gf_reply_int(x->reply, removed);
}

static void sismember(struct gf_exec *x)
{
    struct gf_set set;

    if (gf_set_find(x, &set))
        gf_reply_int(x->reply, gf_set_has(set.object, gf_args_next(x->args), x->now_ms));
}

static void smismember(struct gf_exec *x)
{
    struct gf_set set;

    if (!gf_set_find(x, &set))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    while (gf_args_left(x->args) > 0)
        gf_reply_int(x->reply, gf_set_has(set.object, gf_args_next(x->args), x->now_ms));
}

static void scard(struct gf_exec *x)
{
    struct gf_set set;

    if (gf_set_find(x, &set))
        gf_reply_int(x->reply, (int64_t)gf_set_count(set.object, x->now_ms));
}

static void smembers(struct gf_exec *x)
{
    struct gf_packed_view member;
    struct gf_set_walk walk;
    struct gf_set set;

    if (!gf_set_find(x, &set) || gf_exec_is_long(x, gf_set_count(set.object, 0)))
        return;
    gf_reply_set(x->reply, gf_set_count(set.object, x->now_ms));
    gf_set_walk_init(&walk, set.object, x);
    while (gf_set_walk_next(&walk, &member)) {
        gf_packed_reply(x->reply, &member);
        gf_exec_pause(x, gf_packed_steps(&member));
    }
}

/* SADD of a single member does what gf_set_add does, unless it looks ahead: a small set that may
 * have no members at all takes its large form before one is added (gf_set_expect). */
static bool is_like_sadd(const struct gf_exec *x)
{
    return x->limits->set_max_intset_entries > 0 && x->limits->set_max_listpack_entries > 0;
}

/* Moves a member that is there, to another set. It is added first: when there is no memory for it,
 * nothing has changed. */
static void move_member(struct gf_exec *x, struct gf_set *from, struct gf_set *to,
                        struct gf_bytes member)
{
    enum gf_set_added added = gf_set_add(x, to, member, 1);

    if (added == GF_SET_NO_MEMORY) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    /* The objects of one keyspace move when others change. */
    from->object =
        gf_keyspace_peek(from->place.keyspace, from->place.hash, from->place.key, x->now_ms);
    (void)gf_set_remove(from, member, x->now_ms);
    GF_EXEC_DID(x, GF_BYTES("SREM"), from->place.key, member);
    tell_removed(x, from, "srem");
    if (added == GF_SET_ADDED) {
        if (is_like_sadd(x))
            GF_EXEC_DID(x, GF_BYTES("SADD"), to->place.key, member);
        tell_changed(x, to, "sadd");
    }
    gf_reply_int(x->reply, 1);
}

static void smove(struct gf_exec *x)
{
    struct gf_set from, to = {0};
    struct gf_bytes member = x->args->words[3];
    bool good = gf_set_find(x, &from);

    if (!good)
        return;
    if (from.object == NULL) { /* what the other key holds does not matter then */
        gf_reply_int(x->reply, 0);
        return;
    }
    if (!gf_set_find(x, &to))
        return;
    if (from.object == to.object || !gf_set_has(from.object, member, x->now_ms))
        gf_reply_int(x->reply, gf_set_has(from.object, member, x->now_ms));
    else
        move_member(x, &from, &to, member);
}

/* ---- SSCAN ---------------------------------------------------------------------------------- */

/* One call of SSCAN. It goes over its members twice, because the cursor and how many members there
 * are come first in the answer. */
struct scan {
    struct gf_bytes pattern; /* borrowed from the words */
    bool any;                /* the pattern matches everything */
    uint64_t wanted;         /* COUNT */
    uint64_t found;
    struct gf_exec *x;
    struct gf_reply *reply; /* NULL: only count */
};

static void scan_member(struct scan *scan, const struct gf_packed_view *member)
{
    char text[GF_PACKED_TEXT_MAX];

    gf_exec_pause(scan->x, 1);
    if (!scan->any && !gf_bytes_match(scan->pattern, gf_packed_text(member, text), false))
        return;
    scan->found++;
    if (scan->reply)
        gf_packed_reply(scan->reply, member);
}

static void scan_visit(void *context, const struct gf_dict_entry *entry)
{
    struct scan *scan = context;

    if (entry->expire_ms == 0 || entry->expire_ms > scan->x->now_ms)
        scan_member(scan, &entry->key);
}

/* Small sets are visited as a whole, whatever COUNT says. Returns the next cursor. */
static uint64_t scan_part(struct scan *scan, const struct gf_object *object, uint64_t cursor)
{
    struct gf_packed_view member;
    struct gf_set_walk walk;

    if (gf_set_is_table(object))
        return gf_dict_scan(gf_object_pointer(object), cursor, scan->wanted, scan_visit, scan);
    gf_set_walk_init(&walk, object, scan->x);
    while (gf_set_walk_next(&walk, &member))
        scan_member(scan, &member);
    return 0;
}

static bool scan_read(struct gf_exec *x, struct scan *scan)
{
    struct gf_args *args = x->args;

    while (gf_args_left(args) > 0) {
        if (gf_args_skip_if(args, "COUNT"))
            scan->wanted = (uint64_t)gf_args_next_range(args, 1, INT64_MAX, GF_MSG_SYNTAX);
        else if (gf_args_skip_if(args, "MATCH"))
            scan->pattern = gf_args_next(args);
        else if (gf_args_skip_if(args, "NOVALUES"))
            gf_args_fail(args, GF_MSG_ONLY_HSCAN);
        else
            break; /* left over: a syntax error */
    }
    scan->any = gf_bytes_equal(scan->pattern, GF_BYTES("*"));
    return gf_args_finish(args, x->reply);
}

static void scan_answer(struct gf_exec *x, struct scan *scan, const struct gf_object *object,
                        uint64_t cursor)
{
    char text[GF_I64_TEXT_MAX];
    uint64_t next = scan_part(scan, object, cursor);

    gf_reply_array(x->reply, 2);
    gf_reply_bulk(x->reply, (struct gf_bytes){.data = text, .size = gf_u64_format(text, next)});
    gf_reply_array(x->reply, scan->found);
    scan->reply = x->reply;
    (void)scan_part(scan, object, cursor);
}

static void sscan(struct gf_exec *x)
{
    struct scan scan = {.pattern = GF_BYTES("*"), .wanted = SCAN_COUNT_DEFAULT, .x = x};
    struct gf_set set;
    uint64_t cursor;

    if (!gf_scan_cursor_parse(x->args->words[2], &cursor)) {
        gf_reply_error(x->reply, GF_MSG_INVALID_CURSOR);
        return;
    }
    if (!gf_set_find(x, &set))
        return;
    if (set.object == NULL) { /* the options are not even looked at */
        gf_reply_array(x->reply, 2);
        gf_reply_bulk_text(x->reply, "0");
        gf_reply_array(x->reply, 0);
        return;
    }
    (void)gf_args_next(x->args);
    if (scan_read(x, &scan) && !gf_scan_is_long(x, scan.wanted, gf_set_count(set.object, 0)))
        scan_answer(x, &scan, set.object, cursor);
}

/* ---- rows ----------------------------------------------------------------------------------- */

static const struct gf_history several_members[] = {
    {.since = "2.4.0", .what = "Several members at once."},
};

static const struct gf_key_spec smove_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RW | GF_KEY_INSERT, .begin_index = 2, .step = 1},
};

/* clang-format off */

#define KEY {.name = "key", .type = GF_ARG_KEY}
#define MEMBER {.name = "member", .type = GF_ARG_STRING}
#define MEMBERS {.name = "member", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}

static const struct gf_command commands[] = {
    {
        .name = "SADD", .run = sadd, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .history = several_members, .history_count = GF_COUNT(several_members),
        .since = "1.0.0", .group = "set", .complexity = "O(1) for each member",
        .summary = "Adds members to a set, which is made if need be; answers how many are new.",
        GF_ARGS(KEY, MEMBERS),
    },
    {
        .name = "SREM", .run = srem, .flags = GF_WRITE | GF_FAST, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .history = several_members, .history_count = GF_COUNT(several_members),
        .since = "1.0.0", .group = "set", .complexity = "O(1) for each member",
        .summary = "Takes members out of a set; a set without members is gone.",
        GF_ARGS(KEY, MEMBERS),
    },
    {
        .name = "SISMEMBER", .run = sismember, .flags = GF_READ | GF_FAST, .arity = 3,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2, .key_flags = GF_KEY_RO,
        .since = "1.0.0", .group = "set", .complexity = "O(1)",
        .summary = "Whether a set has a member.",
        GF_ARGS(KEY, MEMBER),
    },
    {
        .name = "SMISMEMBER", .run = smismember, .flags = GF_READ | GF_FAST, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "6.2.0", .group = "set", .complexity = "O(1) for each member",
        .summary = "Whether a set has each of several members.",
        GF_ARGS(KEY, MEMBERS),
    },
    {
        .name = "SCARD", .run = scard, .flags = GF_READ | GF_FAST, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO,
        .since = "1.0.0", .group = "set", .complexity = "O(1)",
        .summary = "How many members a set has.",
        GF_ARGS(KEY),
    },
    {
        .name = "SMEMBERS", .run = smembers, .flags = GF_READ | GF_SLICED, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output_order",
        .since = "1.0.0", .group = "set", .complexity = "O(N), N = members of the set",
        .summary = "All members of a set.",
        GF_ARGS(KEY),
    },
    {
        .name = "SMOVE", .run = smove, .flags = GF_WRITE | GF_FAST, .arity = 4,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 2, .key_step = 1,
        .key_specs = smove_keys, .key_specs_count = GF_COUNT(smove_keys),
        .since = "1.0.0", .group = "set", .complexity = "O(1)",
        .summary = "Takes a member out of one set and adds it to another.",
        GF_ARGS({.name = "source", .type = GF_ARG_KEY},
                {.name = "destination", .type = GF_ARG_KEY}, MEMBER),
    },
    {
        .name = "SSCAN", .run = sscan, .flags = GF_READ | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .tips = "nondeterministic_output",
        .since = "2.8.0", .group = "set",
        .complexity = "O(COUNT) for a call; O(N) for all of them, N = members of the set",
        .summary = "Some of the members of a set, and a cursor to get the next ones with.",
        GF_ARGS(KEY, {.name = "cursor", .type = GF_ARG_INTEGER},
                {.name = "pattern", .type = GF_ARG_PATTERN, .token = "MATCH",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT",
                 .flags = GF_ARG_OPTIONAL}),
    },
};

/* clang-format on */

const struct gf_module gf_set_member_module = {
    .abi = GF_MODULE_ABI,
    .name = "sets_member",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
