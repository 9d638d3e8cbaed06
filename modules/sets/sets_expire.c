/* When members expire: SEXPIRE and its relatives, STTL and its relatives, SPERSIST, SADDEX.
 *
 * They read their own words. What they do to each member is what hashes do to a field, by the same
 * functions: a set with expiries is a table, and so a hash without values (gf_set_as_hash).
 */
#include "modules/hashes/hashes_expire.h"
#include "modules/sets/sets.h"

/* ---- a set as the commands on expiries see it ------------------------------------------------ */

static struct gf_set set_of(const struct gf_hash *hash)
{
    const struct gf_exec *x = hash->x;

    return (struct gf_set){
        .place = {.keyspace = x->keyspace, .key = hash->key, .hash = x->key_hash},
        .object = hash->object};
}

static bool member_get(const struct gf_hash *hash, struct gf_bytes member,
                       struct gf_dict_entry *ret_entry)
{
    if (hash->object && gf_set_is_table(hash->object))
        return gf_hash_get(hash, member, ret_entry);
    ret_entry->expire_ms = 0;
    return gf_set_has(hash->object, member, hash->x->now_ms);
}

static bool member_set_expire(struct gf_hash *hash, struct gf_bytes member, uint64_t expire_ms)
{
    struct gf_set set = set_of(hash);

    if (!gf_set_is_table(set.object) && !gf_set_become_table(hash->x, &set))
        return false;
    hash->object = set.object;
    return gf_hash_set_expire(hash, member, expire_ms);
}

static bool member_remove(struct gf_hash *hash, struct gf_bytes member)
{
    struct gf_set set = set_of(hash);
    bool is_removed = gf_set_remove(&set, member, hash->x->now_ms);

    hash->object = set.object;
    return is_removed;
}

static void members_changed(struct gf_hash *hash, const char *event, struct gf_buf *members)
{
    struct gf_exec *x = hash->x;
    struct gf_set set = set_of(hash);
    bool ends = gf_set_remove_empty(&set, x->now_ms);

    hash->object = set.object;
    gf_exec_changed(x, x->db, hash->key, GF_EVENT_SET, event);
    gf_subkeys_tell(x, GF_EVENT_MEMBERS, event, hash->key, members);
    if (ends)
        gf_exec_event(x, x->db, hash->key, GF_EVENT_GENERIC, "del");
}

static const struct gf_expiring_type member_type = {
    .get = member_get,
    .set_expire = member_set_expire,
    .remove = member_remove,
    .changed = members_changed,
    .subkeys = GF_EVENT_MEMBERS,
    .expire_event = "sexpire",
    .remove_event = "srem",
    .persist_event = "spersist",
};

/* ---- the words ------------------------------------------------------------------------------- */

/* These return false when an error was answered. */

static bool refuse(struct gf_exec *x, const char *error)
{
    gf_reply_error_text(x->reply, error);
    return false;
}

static bool set_find(struct gf_exec *x, struct gf_hash *ret_hash)
{
    struct gf_set set;

    if (!gf_set_find(x, &set))
        return false;
    *ret_hash = gf_set_as_hash(x, &set);
    return true;
}

/* MEMBERS, a number, and so many words. `members` is zero at first, and becomes their cursor. */
static bool members_take(struct gf_exec *x, struct gf_args *members)
{
    struct gf_args *args = x->args;
    int64_t count;

    if (members->count > 0 || !gf_args_skip_if(args, "MEMBERS"))
        return refuse(x, "ERR Mandatory argument MEMBERS is missing or not at the right position");
    if (gf_args_left(args) == 0 || !gf_bytes_parse_i64(gf_args_next(args), &count) || count < 1)
        return refuse(x, "ERR Number of members must be a positive integer");
    if (count > gf_args_left(args))
        return refuse(x, "ERR The `nummembers` parameter must match the number of arguments");
    *members = *args;
    args->index += (uint32_t)count;
    members->count = args->index;
    return true;
}

/* The same as the last words of the command. */
static bool members_read(struct gf_exec *x, struct gf_args *members)
{
    return members_take(x, members) &&
           (gf_args_left(x->args) == 0 ||
            refuse(x, "ERR The `nummembers` parameter must match the number of arguments"));
}

/* The members and a condition, in any order. */
static bool expire_read(struct gf_exec *x, struct gf_args *members,
                        enum gf_expiry_condition *condition)
{
    while (gf_args_left(x->args) > 0 || members->count == 0) {
        enum gf_expiry_condition next = gf_expiry_condition_read(x->args);

        if (next == GF_EXPIRY_ALWAYS && !members_take(x, members))
            return false;
        if (next != GF_EXPIRY_ALWAYS && *condition != GF_EXPIRY_ALWAYS && next != *condition)
            gf_args_fail(x->args, GF_MSG_HEXPIRE_CONDITIONS);
        *condition = next ?: *condition;
    }
    return gf_args_ok(x->args, x->reply);
}

/* ---- SEXPIRE, STTL, SPERSIST ----------------------------------------------------------------- */

static void expire_in(struct gf_exec *x, int64_t unit_ms, uint64_t base_ms)
{
    struct gf_expiry expiry = {0};
    struct gf_args members = {0};
    struct gf_hash hash;

    if (set_find(x, &hash) &&
        gf_hash_read_when(x, gf_args_next(x->args), unit_ms, base_ms, &expiry.when_ms) &&
        expire_read(x, &members, &expiry.condition))
        gf_expiries_set(&member_type, &hash, &members, expiry);
}

static void sexpire(struct gf_exec *x)
{
    expire_in(x, 1000, x->now_ms);
}

static void spexpire(struct gf_exec *x)
{
    expire_in(x, 1, x->now_ms);
}

static void sexpireat(struct gf_exec *x)
{
    expire_in(x, 1000, 0);
}

static void spexpireat(struct gf_exec *x)
{
    expire_in(x, 1, 0);
}

static void expiry_answer(struct gf_exec *x, uint64_t unit_ms, uint64_t base_ms)
{
    struct gf_args members = {0};
    struct gf_hash hash;

    if (set_find(x, &hash) && members_read(x, &members))
        gf_expiries_answer(&member_type, &hash, &members, unit_ms, base_ms);
}

static void sttl(struct gf_exec *x)
{
    expiry_answer(x, 1000, x->now_ms);
}

static void spttl(struct gf_exec *x)
{
    expiry_answer(x, 1, x->now_ms);
}

static void sexpiretime(struct gf_exec *x)
{
    expiry_answer(x, 1000, 0);
}

static void spexpiretime(struct gf_exec *x)
{
    expiry_answer(x, 1, 0);
}

static void spersist(struct gf_exec *x)
{
    struct gf_args members = {0};
    struct gf_hash hash;

    if (set_find(x, &hash) && members_read(x, &members))
        gf_expiries_remove(&member_type, &hash, &members);
}

/* ---- SADDEX ---------------------------------------------------------------------------------- */

struct addition {
    struct gf_args members;
    bool if_none, if_all; /* MNX, MXX */
    bool keeps_expiry;
    bool expires;
    uint64_t when_ms;
};

static bool time_option_read(struct gf_exec *x, struct addition *it, uint32_t option)
{
    if (it->expires || it->keeps_expiry) {
        gf_reply_error(x->reply, GF_MSG_HSETEX_EXPIRES);
        return false;
    }
    it->keeps_expiry = option == 0;
    it->expires = option != 0;
    if (it->expires && gf_args_left(x->args) == 0)
        gf_args_fail(x->args, GF_MSG_FIELD_EXPIRE_MISSING);
    return gf_args_ok(x->args, x->reply) &&
           (!it->expires || gf_hash_read_when(x, gf_args_next(x->args), option % 2 ? 1000 : 1,
                                              option <= 2 ? x->now_ms : 0, &it->when_ms));
}

static bool addition_read(struct gf_exec *x, struct addition *it)
{
    static const char *const times[] = {"KEEPTTL", "EX", "PX", "EXAT", "PXAT"};

    for (x->args->index = 2; gf_args_left(x->args) > 0 || it->members.count == 0;) {
        uint32_t option = 0;

        while (option < GF_COUNT(times) && !gf_args_skip_if(x->args, times[option]))
            option++;
        if (option < GF_COUNT(times)) {
            if (!time_option_read(x, it, option))
                return false;
        } else if (gf_args_skip_if(x->args, "MNX")) {
            it->if_none = true;
        } else if (gf_args_skip_if(x->args, "MXX")) {
            it->if_all = true;
        } else if (!members_take(x, &it->members)) {
            return false;
        }
    }
    return !(it->if_none && it->if_all) ||
           refuse(x, "ERR Only one of MXX or MNX arguments can be specified");
}

static bool condition_holds(const struct gf_hash *hash, const struct addition *it)
{
    for (uint32_t i = it->members.index; (it->if_none || it->if_all) && i < it->members.count;
         i++) {
        if (gf_set_has(hash->object, it->members.words[i], hash->x->now_ms) != it->if_all)
            return false;
    }
    return true;
}

/* The members that each event names. */
struct changes {
    struct gf_buf added, timed;
    bool has_added, has_timed;
};

/* False when there is no memory. A member never stays without the expiry that it was to get. */
static bool member_add(struct gf_hash *hash, const struct addition *it, struct gf_bytes member,
                       struct changes *changes)
{
    struct gf_set set = set_of(hash);
    enum gf_set_added added = gf_set_add(hash->x, &set, member, 1);
    struct gf_dict_entry entry;

    hash->object = set.object;
    if (added == GF_SET_NO_MEMORY)
        return false;
    (void)member_get(hash, member, &entry);
    if (!it->keeps_expiry && entry.expire_ms != it->when_ms) {
        if (!member_set_expire(hash, member, it->when_ms)) {
            if (added == GF_SET_ADDED)
                (void)member_remove(hash, member);
            return false;
        }
        changes->has_timed = true;
        gf_subkeys_note(hash->x, GF_EVENT_MEMBERS, &changes->timed, member);
    }
    changes->has_added |= added == GF_SET_ADDED;
    if (added == GF_SET_ADDED)
        gf_subkeys_note(hash->x, GF_EVENT_MEMBERS, &changes->added, member);
    return true;
}

static void members_add(struct gf_hash *hash, struct addition *it)
{
    struct changes changes = {0};
    bool is_good = true;

    while (is_good && gf_args_left(&it->members) > 0)
        is_good = member_add(hash, it, gf_args_next(&it->members), &changes);
    if (changes.has_added || !is_good)
        members_changed(hash, "sadd", &changes.added);
    if (changes.has_timed)
        members_changed(hash, it->expires ? "sexpire" : "spersist", &changes.timed);
    if (is_good)
        gf_reply_int(hash->x->reply, changes.has_added || changes.has_timed || it->expires);
    else
        gf_reply_error(hash->x->reply, GF_MSG_OOM);
}

/* Their time has come already. */
static void members_remove(struct gf_hash *hash, struct gf_args *members)
{
    struct gf_buf removed = {0};
    bool has_removed = false;

    while (gf_args_left(members) > 0) {
        struct gf_bytes member = gf_args_next(members);

        if (!member_remove(hash, member))
            continue;
        has_removed = true;
        gf_subkeys_note(hash->x, GF_EVENT_MEMBERS, &removed, member);
    }
    if (has_removed)
        members_changed(hash, "srem", &removed);
    gf_reply_int(hash->x->reply, has_removed);
}

static void saddex(struct gf_exec *x)
{
    struct addition it = {0};
    struct gf_hash hash;

    if (!set_find(x, &hash) || !addition_read(x, &it))
        return;
    if (hash.object)
        gf_hash_purge(&hash);
    if (!condition_holds(&hash, &it))
        gf_reply_int(x->reply, 0);
    else if (it.expires && it.when_ms <= x->now_ms)
        members_remove(&hash, &it.members);
    else
        members_add(&hash, &it);
}

bool gf_set_words_expire(const struct gf_bytes *words, uint32_t count)
{
    for (uint64_t i = 2, skipped; i < count; i++) {
        if (gf_bytes_match(GF_BYTES("[ep]x*"), words[i], true))
            return true;
        if (gf_bytes_is(words[i], "MEMBERS") && i + 1 < count &&
            gf_bytes_parse_u64(words[i + 1], &skipped))
            i += 1 + (uint64_t)(uint32_t)skipped;
    }
    return false;
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* clang-format off */
#define KEY {.name = "key", .type = GF_ARG_KEY}
#define MEMBERS                                                                                   \
    {.name = "members", .type = GF_ARG_BLOCK, .token = "MEMBERS",                                 \
     GF_ARGS({.name = "nummembers", .type = GF_ARG_INTEGER},                                      \
             {.name = "member", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}
#define ROW(command, function, what)                                                              \
    .name = command, .run = function, .summary = what, .more_flags = GF_REPLACEABLE,              \
    .key_first = 1, .key_last = 1, .key_step = 1,                                                 \
    .since = "8.12.0", .group = "set", .complexity = "O(N) in the number of members named"
#define SETTER(command, function, time, kind, what)                                               \
    {                                                                                             \
        ROW(command, function, what), .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -6,        \
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE,                                                   \
        GF_ARGS(KEY, {.name = time, .type = kind}, GF_EXPIRY_CONDITION, MEMBERS),                 \
    }
#define GETTER(command, function, what)                                                           \
    {                                                                                             \
        ROW(command, function, what), .flags = GF_READ | GF_FAST, .arity = -5,                    \
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS, GF_ARGS(KEY, MEMBERS),                            \
    }

static const struct gf_command commands[] = {
    SETTER("SEXPIRE", sexpire, "seconds", GF_ARG_INTEGER,
           "Lets members expire in some seconds."),
    SETTER("SPEXPIRE", spexpire, "milliseconds", GF_ARG_INTEGER,
           "Lets members expire in some milliseconds."),
    SETTER("SEXPIREAT", sexpireat, "unix-time-seconds", GF_ARG_UNIX_TIME,
           "Lets members expire at a Unix time in seconds."),
    SETTER("SPEXPIREAT", spexpireat, "unix-time-milliseconds", GF_ARG_UNIX_TIME,
           "Lets members expire at a Unix time in milliseconds."),
    GETTER("STTL", sttl, "The seconds that members have left."),
    GETTER("SPTTL", spttl, "The milliseconds that members have left."),
    GETTER("SEXPIRETIME", sexpiretime, "When members expire, as a Unix time in seconds."),
    GETTER("SPEXPIRETIME", spexpiretime, "When members expire, as a Unix time in milliseconds."),
    {
        ROW("SPERSIST", spersist, "Takes the expiry of members away."),
        .flags = GF_WRITE | GF_FAST, .arity = -5, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        GF_ARGS(KEY, MEMBERS),
    },
    {
        .name = "SADDEX", .run = saddex, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -5,
        .more_flags = GF_REPLACEABLE | GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "8.12.0", .group = "set", .complexity = "O(N) in the number of members named",
        .summary = "Adds members to a set that expire together.",
        GF_ARGS(KEY,
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "mnx", .type = GF_ARG_TOKEN, .token = "MNX"},
                         {.name = "mxx", .type = GF_ARG_TOKEN, .token = "MXX"})},
                GF_EXPIRY_TIMES({.name = "keepttl", .type = GF_ARG_TOKEN, .token = "KEEPTTL"}),
                MEMBERS),
    },
};
/* clang-format on */

const struct gf_module gf_set_expire_module = {
    .abi = GF_MODULE_ABI,
    .name = "sets_expire",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
