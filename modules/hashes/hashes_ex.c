/* Fields read or set together with their expiry, or read and removed: HGETEX HSETEX HGETDEL.
 *
 * The words are read in Redis's order, which is not always from left to right.
 */
#include "modules/hashes/hashes_expire.h"

/* What HGETEX and HSETEX do to expiries, and when HSETEX does anything at all. */
enum option {
    OPTION_EX = 1u << 0,
    OPTION_PX = 1u << 1,
    OPTION_EXAT = 1u << 2,
    OPTION_PXAT = 1u << 3,
    OPTION_PERSIST = 1u << 4,
    OPTION_KEEPTTL = 1u << 5,
    OPTION_FNX = 1u << 6,
    OPTION_FXX = 1u << 7,
    OPTION_NX = 1u << 8,
    OPTION_XX = 1u << 9,
};

#define OPTIONS_WHEN (OPTION_EX | OPTION_PX | OPTION_EXAT | OPTION_PXAT)
#define OPTIONS_TTL (OPTIONS_WHEN | OPTION_PERSIST | OPTION_KEEPTTL)
#define OPTIONS_IF_FIELDS (OPTION_FNX | OPTION_FXX)
#define OPTIONS_IF_KEY (OPTION_NX | OPTION_XX)

/* How the words of the two commands differ. */
struct syntax {
    const char *name;
    uint32_t allowed; /* enum option */
    uint32_t step;    /* words of a field */
    enum gf_message_id two_expiries;
};

static const struct syntax getex_syntax = {
    .name = "hgetex",
    .allowed = OPTIONS_WHEN | OPTION_PERSIST,
    .step = 1,
    .two_expiries = GF_MSG_HGETEX_EXPIRES,
};

static const struct syntax setex_syntax = {
    .name = "hsetex",
    .allowed = OPTIONS_WHEN | OPTION_KEEPTTL | OPTIONS_IF_FIELDS | OPTIONS_IF_KEY,
    .step = 2,
    .two_expiries = GF_MSG_HSETEX_EXPIRES,
};

struct options {
    uint32_t given; /* enum option */
    uint64_t when_ms;
    struct gf_args fields;
};

/* The option that the next word is, and takes it; 0 when it is none of them. */
static uint32_t option_read(struct gf_args *args, uint32_t allowed)
{
    static const char *const words[] = {"EX",      "PX",  "EXAT", "PXAT", "PERSIST",
                                        "KEEPTTL", "FNX", "FXX",  "NX",   "XX"};

    for (uint32_t i = 0; i < GF_COUNT(words); i++)
        if ((allowed & 1u << i) != 0 && gf_args_skip_if(args, words[i]))
            return 1u << i;
    return 0;
}

/* The time behind EX, PX, EXAT or PXAT; false when an error was answered. */
static bool option_when_read(struct gf_exec *x, struct options *options)
{
    bool in_seconds = (options->given & (OPTION_EX | OPTION_EXAT)) != 0;
    bool from_now = (options->given & (OPTION_EX | OPTION_PX)) != 0;

    return gf_hash_read_when(x, gf_args_next(x->args), in_seconds ? 1000 : 1,
                             from_now ? x->now_ms : 0, &options->when_ms);
}

static bool option_add(struct gf_exec *x, const struct syntax *syntax, struct options *options)
{
    uint32_t option = option_read(x->args, syntax->allowed);

    if (option == 0) {
        gf_reply_error_format(x->reply, GF_MSG_UNKNOWN_ARGUMENT, gf_args_next(x->args),
                              GF_BYTES(""));
        return false;
    }
    if ((option & OPTIONS_TTL) != 0 && (options->given & OPTIONS_TTL) != 0)
        gf_args_fail(x->args, syntax->two_expiries);
    if ((option & OPTIONS_IF_FIELDS) != 0 && (options->given & OPTIONS_IF_FIELDS) != 0)
        gf_args_fail(x->args, GF_MSG_HSETEX_CONDITIONS);
    options->given |= option;
    if ((options->given & OPTIONS_IF_KEY) == OPTIONS_IF_KEY)
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    if ((option & OPTIONS_WHEN) != 0 && gf_args_left(x->args) == 0)
        gf_args_fail(x->args, GF_MSG_FIELD_EXPIRE_MISSING);
    if (!gf_args_ok(x->args, x->reply))
        return false;
    return (option & OPTIONS_WHEN) == 0 || option_when_read(x, options);
}

static bool fields_add(struct gf_exec *x, const struct syntax *syntax, struct options *options)
{
    if (options->fields.count == 0 && gf_args_left(x->args) == 0) {
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, syntax->name, "");
        return false;
    }
    return gf_hash_take_fields(x, syntax->step, GF_MSG_FIELDS_NUMBER_INVALID, &options->fields);
}

/* The fields and the options, in any order; false when an error was answered. */
static bool options_read(struct gf_exec *x, const struct syntax *syntax, struct options *options)
{
    while (gf_args_left(x->args) > 0) {
        bool good = gf_args_skip_if(x->args, "FIELDS") ? fields_add(x, syntax, options)
                                                       : option_add(x, syntax, options);

        if (!good)
            return false;
    }
    if (options->fields.count == 0)
        gf_args_fail(x->args, GF_MSG_FIELDS_NONE);
    return gf_args_ok(x->args, x->reply);
}

/* HGETEX. */

/* Nothing to do but to answer, or every field that is named gets another expiry. Where that may
 * fail, it is done before anything is answered. */
static bool fields_retime(struct gf_hash *hash, const struct options *options, struct gf_buf *names,
                          bool *ret_changed)
{
    struct gf_args args = options->fields;

    *ret_changed = false;
    while (gf_args_left(&args) > 0) {
        struct gf_bytes field = gf_args_next(&args);
        struct gf_dict_entry entry;

        if (!gf_hash_get(hash, field, &entry))
            continue;
        if ((options->given & OPTION_PERSIST) != 0 && entry.expire_ms == 0)
            continue;
        if (!gf_hash_set_expire(hash, field, options->when_ms)) {
            gf_hash_changed(hash, "hexpire", names);
            gf_reply_error(hash->x->reply, GF_MSG_OOM);
            return false;
        }
        gf_hash_note(hash, names, field);
        *ret_changed = true;
    }
    return true;
}

/* The values of all fields that are named; each is removed, too, when `remove`. */
static void fields_answer(struct gf_hash *hash, struct gf_args *fields, bool remove)
{
    struct gf_exec *x = hash->x;
    struct gf_buf names = {0};
    bool removed = false;

    gf_reply_array(x->reply, gf_args_left(fields));
    while (gf_args_left(fields) > 0) {
        struct gf_bytes field = gf_args_next(fields);
        struct gf_dict_entry entry;

        if (!gf_hash_get(hash, field, &entry)) {
            gf_reply_null(x->reply);
            continue;
        }
        gf_packed_reply(x->reply, &entry.value);
        if (!remove)
            continue;
        removed |= gf_hash_remove(hash, field);
        gf_hash_note(hash, &names, field);
    }
    if (removed)
        gf_hash_changed(hash, "hdel", &names);
}

static void hgetex(struct gf_exec *x)
{
    struct options options = {0};
    struct gf_buf names = {0};
    struct gf_hash hash;
    bool changed = false;

    if (!gf_hash_find(x, gf_args_next(x->args), &hash) || !options_read(x, &getex_syntax, &options))
        return;
    bool over = (options.given & OPTIONS_WHEN) != 0 && options.when_ms <= x->now_ms;

    if (hash.object)
        gf_hash_purge(&hash);
    if (options.given != 0 && !over && !fields_retime(&hash, &options, &names, &changed))
        return;
    fields_answer(&hash, &options.fields, over);
    if (changed)
        gf_hash_changed(&hash, (options.given & OPTION_PERSIST) != 0 ? "hpersist" : "hexpire",
                        &names);
}

static void hgetdel(struct gf_exec *x)
{
    struct gf_hash hash;

    if (!gf_hash_find(x, gf_args_next(x->args), &hash) || !gf_hash_read_fields(x))
        return;
    if (hash.object)
        gf_hash_purge(&hash);
    fields_answer(&hash, x->args, true);
}

/* HSETEX. */

/* NX, XX: the key is missing, or exists. FNX: none of the fields is there; FXX: all are. */
static bool setex_condition_holds(const struct gf_hash *hash, const struct options *options)
{
    struct gf_args args = options->fields;

    if ((options->given & (hash->object != NULL ? OPTION_NX : OPTION_XX)) != 0)
        return false;
    if ((options->given & OPTIONS_IF_FIELDS) == 0)
        return true;
    while (gf_args_left(&args) > 0) {
        struct gf_dict_entry entry;
        bool found = gf_hash_get(hash, gf_args_next(&args), &entry);

        gf_args_next(&args); /* its value */
        if (found != ((options->given & OPTION_FXX) != 0))
            return false;
    }
    return true;
}

/* One pair; false when there is no memory. A field whose time has come already is gone at once. */
static bool setex_pair(struct gf_hash *hash, struct options *options, bool *removed)
{
    struct gf_args *args = &options->fields;
    struct gf_bytes field = gf_args_next(args);
    struct gf_dict_draft draft = {.value = gf_args_next(args), .expire_ms = options->when_ms};
    struct gf_dict_entry entry;

    if ((options->given & OPTIONS_WHEN) != 0 && options->when_ms <= hash->x->now_ms) {
        gf_hash_remove(hash, field);
        *removed = true;
        return true;
    }
    if ((options->given & OPTION_KEEPTTL) != 0 && gf_hash_get(hash, field, &entry))
        draft.expire_ms = entry.expire_ms;
    return gf_hash_put(hash, field, &draft) != GF_DICT_NO_MEMORY;
}

/* The list of all fields that are named. */
static struct gf_buf *setex_names(const struct gf_hash *hash, struct gf_args fields,
                                  struct gf_buf *names)
{
    for (; gf_args_left(&fields) > 0; fields.index += 2)
        gf_hash_note(hash, names, fields.words[fields.index]);
    return names;
}

static void setex_changed(struct gf_hash *hash, struct gf_args fields, const char *second_event)
{
    struct gf_exec *x = hash->x;
    struct gf_buf names = {0};

    gf_hash_changed(hash, "hset", setex_names(hash, fields, &names));
    if (!second_event)
        return;
    gf_exec_event(x, x->db, hash->key, GF_EVENT_HASH, second_event);
    gf_subkeys_tell(x, GF_EVENT_FIELDS, second_event, hash->key, setex_names(hash, fields, &names));
}

static void hsetex(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct options options = {0};
    struct gf_args fields;
    struct gf_hash hash;
    bool removed = false;
    bool good = true;

    if (!options_read(x, &setex_syntax, &options) || !gf_hash_find_to_change(x, key, &hash))
        return;
    if (!setex_condition_holds(&hash, &options)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    fields = options.fields;
    while (good && gf_args_left(&options.fields) > 0)
        good = setex_pair(&hash, &options, &removed);
    setex_changed(&hash, fields,
                  removed                        ? "hdel"
                  : options.given & OPTIONS_WHEN ? "hexpire"
                                                 : NULL);
    if (good)
        gf_reply_int(x->reply, 1);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
}

/* clang-format off */
#define KEY {.name = "key", .type = GF_ARG_KEY}
#define FIELDS                                                                                    \
    {.name = "fields", .type = GF_ARG_BLOCK, .token = "FIELDS",                                   \
     GF_ARGS({.name = "numfields", .type = GF_ARG_INTEGER},                                       \
             {.name = "field", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}

static const struct gf_command commands[] = {
    {
        .name = "HGETDEL", .run = hgetdel, .flags = GF_WRITE | GF_FAST, .arity = -5,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .since = "8.0.0", .group = "hash", .complexity = "O(N) in the number of fields named",
        .summary = "The values of fields, which are removed.",
        GF_ARGS(KEY, FIELDS),
    },
    {
        .name = "HGETEX", .run = hgetex, .flags = GF_WRITE | GF_FAST, .arity = -5,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "8.0.0", .group = "hash", .complexity = "O(N) in the number of fields named",
        .summary = "The values of fields, whose expiry is set or removed at the same time.",
        GF_ARGS(KEY, GF_EXPIRY_TIMES({.name = "persist", .type = GF_ARG_TOKEN, .token = "PERSIST"}),
                FIELDS),
    },
    {
        .name = "HSETEX", .run = hsetex, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -6,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "8.0.0", .group = "hash", .complexity = "O(N) in the number of fields set",
        .summary = "Sets fields of a hash that expire together.",
        GF_ARGS(KEY,
                {.name = "key-condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "nx", .type = GF_ARG_TOKEN, .token = "NX"},
                         {.name = "xx", .type = GF_ARG_TOKEN, .token = "XX"})},
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "fnx", .type = GF_ARG_TOKEN, .token = "FNX"},
                         {.name = "fxx", .type = GF_ARG_TOKEN, .token = "FXX"})},
                GF_EXPIRY_TIMES({.name = "keepttl", .type = GF_ARG_TOKEN, .token = "KEEPTTL"}),
                {.name = "fields", .type = GF_ARG_BLOCK, .token = "FIELDS",
                 GF_ARGS({.name = "numfields", .type = GF_ARG_INTEGER},
                         {.name = "data", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                          GF_ARGS({.name = "field", .type = GF_ARG_STRING},
                                  {.name = "value", .type = GF_ARG_STRING})})}),
    },
};
/* clang-format on */

const struct gf_module gf_hash_ex_module = {
    .abi = GF_MODULE_ABI,
    .name = "hash_ex",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
