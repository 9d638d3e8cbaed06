/* Strings: GET, SET and their relatives.
 *
 * GET and the plain SET come first and are over before any option is looked at.
 */
#include "modules/strings/strings.h"

#include "core/alloc.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/sharing.h"
#include "modules/keyspace/stub.h"
#include "modules/store.h"
#include "modules/strings/strings_compare.h"
#include "protocol/reply_budget.h"

bool gf_string_answer_shared(struct gf_reply *reply, const struct gf_keyspace *keyspace,
                             struct gf_object *object)
{
    struct gf_share *share =
        gf_reply_takes_shares(reply) ? gf_keyspace_share(keyspace, object) : NULL;

    if (share != NULL)
        gf_reply_bulk_shared(reply, share, gf_object_bytes(object).size);
    return share != NULL;
}

const struct gf_object *gf_string_find_long(struct gf_exec *x, struct gf_bytes key)
{
    const struct gf_heap *heap = gf_keyspace_context_of(x->keyspace)->heap;
    const struct gf_object *object;

    if (GF_LIKELY(!heap || !heap->stubs))
        return NULL;
    object = gf_keyspace_peek_key(x->keyspace, x->key_hash, key, x->now_ms);
    if (!object || !gf_object_is_long_stub(object))
        return NULL;
    gf_exec_looked_up(x, key, true);
    return gf_keyspace_find_key(x->keyspace, x->key_hash, key, x->now_ms);
}

void gf_string_answer_long(struct gf_exec *x, struct gf_bytes bytes)
{
    if (gf_string_is_long(x, bytes.size))
        return;
    if (x->pace.pause == NULL)
        gf_reply_bulk(x->reply, bytes);
    else
        gf_reply_bulk_paced(x->reply, bytes, &x->pace);
}

bool gf_string_put_paced(struct gf_exec *x, struct gf_bytes key, struct gf_bytes bytes,
                         uint64_t expire_ms)
{
    int64_t number;
    struct gf_value value = gf_string_value(bytes, &number);
    char *block = gf_alloc_try(GF_MEMORY_DATA, value.bytes.size);

    if (block != NULL) {
        gf_pace_copy(&x->pace, block, value.bytes);
        value.bytes.data = block;
        if (gf_exec_may_store(x, key, &value) &&
            gf_keyspace_give(x->keyspace, x->key_hash, key, &value, expire_ms, x->now_ms) != NULL)
            return true;
        gf_free(GF_MEMORY_DATA, block);
    }
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

/* All of a string with GF_OBJECT_BLOCK. */
static __attribute__((noinline)) void answer_block(struct gf_exec *x, struct gf_object *object)
{
    if (!gf_string_answer_shared(x->reply, x->keyspace, object))
        gf_string_answer_long(x, gf_object_bytes(object));
}

static void get(struct gf_exec *x)
{
    struct gf_object *object;

    if (!gf_string_find(x, x->args->words[1], &object))
        return;
    if (GF_UNLIKELY(object != NULL && (object->flags & GF_OBJECT_BLOCK) != 0))
        answer_block(x, object);
    else
        gf_string_reply(x->reply, object);
}

#define OPTIONS_SET                                                                                \
    (GF_STRING_EXPIRES | GF_STRING_KEEPTTL | GF_STRING_EXISTENCE | GF_STRING_COMPARES |            \
     GF_STRING_GET)
#define OPTIONS_GETEX (GF_STRING_EXPIRES | GF_STRING_PERSIST)

/* What a command stores, and until when. */
struct store {
    struct gf_bytes key;
    struct gf_bytes value;
    uint64_t expire_ms; /* 0 = for good, GF_KEEP_EXPIRE = as it is */
};

/* store_do - put the value, or remove the key when it would be gone already: what is told is the
 * same then, and that it expired.
 * Returns false when there is no memory: the error is answered then. */
static bool store_do(struct gf_exec *x, const struct store *store)
{
    bool expires = store->expire_ms != 0 && store->expire_ms != GF_KEEP_EXPIRE;
    bool over = expires && store->expire_ms <= x->now_ms;

    if (over) {
        struct gf_object *object =
            gf_keyspace_find_key(x->keyspace, x->key_hash, store->key, x->now_ms);

        if (object != NULL)
            gf_keyspace_remove(x->keyspace, x->key_hash, object);
    } else if (!gf_string_put(x, store->key, store->value, store->expire_ms)) {
        return false;
    }
    gf_exec_changed(x, x->db, store->key, GF_EVENT_STRING, "set");
    if (expires)
        gf_exec_event(x, x->db, store->key, GF_EVENT_GENERIC, "expire");
    if (over)
        gf_exec_changed(x, x->db, store->key, GF_EVENT_EXPIRED, "expired");
    return true;
}

#define BEFORE_INLINE_SIZE 128 /* bytes; most values need no block */

/* store_and_answer_old - an answer cannot be taken back and storing can fail for lack of memory, so
 * the old value is kept aside until the new one is in. */
static void store_and_answer_old(struct gf_exec *x, const struct store *store,
                                 const struct gf_object *object)
{
    char number[GF_I64_TEXT_MAX];
    char small[BEFORE_INLINE_SIZE];
    struct gf_bytes old = {0};
    char *copy = small;

    if (object != NULL)
        old = gf_string_bytes(object, number);
    if (gf_string_is_long(x, old.size))
        return;
    if (old.size > sizeof(small))
        copy = gf_alloc_try(GF_MEMORY_OTHER, old.size);
    if (copy == NULL) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_pace_copy(&x->pace, copy, old);

    if (store_do(x, store)) {
        if (object != NULL)
            gf_reply_bulk(x->reply, (struct gf_bytes){.data = copy, .size = old.size});
        else
            gf_reply_null(x->reply);
    }
    if (copy != small)
        gf_free(GF_MEMORY_OTHER, copy);
}

/* See gf_string_compare. */
static bool conditions_check(struct gf_exec *x, const struct gf_string_options *options,
                             const struct gf_object *object, bool *ret_holds)
{
    *ret_holds = gf_string_options_allow(options, object != NULL);
    if (!*ret_holds || (options->given & GF_STRING_COMPARES) == 0)
        return true;
    return gf_string_compare(x, options, object, ret_holds);
}

static void set_with_get(struct gf_exec *x, const struct store *store,
                         const struct gf_string_options *options)
{
    struct gf_object *object;
    bool holds;

    if (!gf_string_find_old(x, store->key, &object) ||
        !conditions_check(x, options, object, &holds))
        return;
    if (holds)
        store_and_answer_old(x, store, object);
    else
        gf_string_reply(x->reply, object);
}

static void set_with_options(struct gf_exec *x)
{
    struct store store = {.key = gf_args_next(x->args)};
    struct gf_string_options options;
    bool holds = true;

    store.value = gf_args_next(x->args);
    if (!gf_string_options_read(x, OPTIONS_SET, &options) ||
        !gf_string_options_expire(x, &options, &store.expire_ms))
        return;
    if ((options.given & GF_STRING_KEEPTTL) != 0)
        store.expire_ms = GF_KEEP_EXPIRE;
    if ((options.given & GF_STRING_GET) != 0) {
        set_with_get(x, &store, &options);
        return;
    }
    if ((options.given & (GF_STRING_EXISTENCE | GF_STRING_COMPARES)) != 0) {
        struct gf_object *old =
            (options.given & GF_STRING_COMPARES) != 0
                ? gf_keyspace_find(x->keyspace, x->key_hash, store.key, x->now_ms)
                : gf_keyspace_find_key(x->keyspace, x->key_hash, store.key, x->now_ms);

        if (!conditions_check(x, &options, old, &holds))
            return;
    }

    if (!holds)
        gf_reply_null(x->reply);
    else if (store_do(x, &store))
        gf_reply_ok(x->reply);
}

static void set(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;

    if (gf_string_is_long(x, words[2].size))
        return;
    if (GF_UNLIKELY(x->args->count != 3)) {
        set_with_options(x);
        return;
    }
    if (!gf_string_put(x, words[1], words[2], 0))
        return;
    gf_exec_changed(x, x->db, words[1], GF_EVENT_STRING, "set");
    gf_reply_ok(x->reply);
}

/* SET reads its key to compare it, and shows it only with the option GET. */
static uint32_t set_key_flags(const struct gf_bytes *words, uint32_t count)
{
    uint32_t use = GF_KEY_OW;

    for (uint32_t i = 3; i < count; i++) {
        if (gf_bytes_is(words[i], "GET"))
            return GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE;
        if ((gf_string_option_of(words[i]) & GF_STRING_COMPARES) != 0)
            use = GF_KEY_RW;
    }
    return use | GF_KEY_UPDATE;
}

static void getset(struct gf_exec *x)
{
    struct store store = {.key = gf_args_next(x->args)};
    struct gf_object *object;

    store.value = gf_args_next(x->args);
    if (!gf_string_is_long(x, store.value.size) && gf_string_find_old(x, store.key, &object))
        store_and_answer_old(x, &store, object);
}

static void setnx(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_bytes value = gf_args_next(x->args);

    if (gf_string_is_long(x, value.size))
        return;
    if (gf_keyspace_find_key(x->keyspace, x->key_hash, key, x->now_ms) != NULL) {
        gf_reply_int(x->reply, 0);
        return;
    }
    if (!gf_string_put(x, key, value, 0))
        return;
    gf_exec_changed(x, x->db, key, GF_EVENT_STRING, "set");
    gf_reply_int(x->reply, 1);
}

static void set_expiring(struct gf_exec *x, enum gf_string_option unit)
{
    struct store store = {.key = gf_args_next(x->args)};
    struct gf_string_options options = {.given = unit};

    options.amount = gf_args_next(x->args);
    store.value = gf_args_next(x->args);
    if (gf_string_is_long(x, store.value.size) ||
        !gf_string_options_expire(x, &options, &store.expire_ms))
        return;
    if (store_do(x, &store))
        gf_reply_ok(x->reply);
}

static void setex(struct gf_exec *x)
{
    set_expiring(x, GF_STRING_EX);
}

static void psetex(struct gf_exec *x)
{
    set_expiring(x, GF_STRING_PX);
}

/* The value that a command answers before it changes the key; false when that is put off, see
 * gf_exec_is_long. */
static bool answer_old(struct gf_exec *x, struct gf_object *object)
{
    if (GF_LIKELY(object == NULL || (object->flags & GF_OBJECT_BLOCK) == 0)) {
        gf_string_reply(x->reply, object);
        return true;
    }
    if (gf_string_is_long(x, gf_object_bytes(object).size))
        return false;
    answer_block(x, object);
    return true;
}

/* What GETEX does to the key after the answer. */
static void getex_expire(struct gf_exec *x, struct gf_bytes key, struct gf_object *object,
                         const struct gf_string_options *options, uint64_t expire_ms)
{
    const char *event = "expire";

    if (expire_ms != 0 && expire_ms <= x->now_ms) {
        gf_keyspace_remove(x->keyspace, x->key_hash, object);
        event = "del";
    } else if (expire_ms != 0) {
        gf_keyspace_set_expire(x->keyspace, x->key_hash, object, expire_ms);
    } else if ((options->given & GF_STRING_PERSIST) != 0 && gf_object_expire_ms(object) != 0) {
        gf_keyspace_set_expire(x->keyspace, x->key_hash, object, 0);
        event = "persist";
    } else {
        return;
    }
    gf_exec_changed(x, x->db, key, GF_EVENT_GENERIC, event);
}

static void getex(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_object *object;
    struct gf_string_options options;
    uint64_t expire_ms = 0;

    if (!gf_string_options_read(x, OPTIONS_GETEX, &options) || !gf_string_find_old(x, key, &object))
        return;
    if (object == NULL) {
        gf_reply_null(x->reply); /* before the time is looked at, as Redis does */
        return;
    }
    if (!gf_string_options_expire(x, &options, &expire_ms))
        return;

    if (answer_old(x, object)) /* first: the object may move or go */
        getex_expire(x, key, object, &options, expire_ms);
}

static void getdel(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_object *object;

    if (!gf_string_find_old(x, key, &object) || !answer_old(x, object) || object == NULL)
        return;
    gf_keyspace_remove(x->keyspace, x->key_hash, object);
    gf_exec_changed(x, x->db, key, GF_EVENT_GENERIC, "del");
}

static void strlen_run(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    const struct gf_object *stub = gf_string_find_long(x, key);
    char number[GF_I64_TEXT_MAX];
    struct gf_object *object;

    if (stub)
        gf_reply_int(x->reply, gf_object_cold_size(stub));
    else if (gf_string_find(x, key, &object))
        gf_reply_int(x->reply, object ? (int64_t)gf_string_bytes(object, number).size : 0);
}

/* clang-format off */

static const struct gf_history set_history[] = {
    {.since = "2.6.12", .what = "EX, PX, NX and XX."},
    {.since = "6.0.0", .what = "KEEPTTL."},
    {.since = "6.2.0", .what = "GET, EXAT and PXAT."},
    {.since = "7.0.0", .what = "NX and GET may be combined."},
    {.since = "8.4.0", .what = "IFEQ, IFNE, IFDEQ and IFDNE."},
};

static const struct gf_command commands[] = {
    {
        .name = "GET", .run = get, .flags = GF_READ | GF_FAST | GF_SLICED, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .summary = "The value of a key.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
    {
        .name = "SET", .run = set, .flags = GF_WRITE | GF_GROWS | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE | GF_KEY_VARIABLE,
        .find_key_flags = set_key_flags,
        .history = set_history, .history_count = GF_COUNT(set_history),
        .more_flags = GF_NEEDS_NO_VALUE,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .summary = "Stores a value under a key, whatever the key held before.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "value", .type = GF_ARG_STRING},
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 .since = "2.6.12",
                 GF_ARGS(GF_STRING_ARGS_EXISTENCE, GF_STRING_ARGS_COMPARE("8.4.0"))},
                {.name = "get", .type = GF_ARG_TOKEN, .flags = GF_ARG_OPTIONAL, .token = "GET",
                 .since = "6.2.0"},
                {.name = "expiration", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_IN("2.6.12"), GF_STRING_ARGS_AT("6.2.0"),
                         {.name = "keepttl", .type = GF_ARG_TOKEN, .token = "KEEPTTL",
                          .since = "6.0.0"})}),
    },
    {
        .name = "GETEX", .run = getex, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "6.2.0", .group = "string", .complexity = "O(1)",
        .summary = "The value of a key, whose expiry is set or removed at the same time.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "expiration", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_IN(NULL), GF_STRING_ARGS_AT(NULL),
                         {.name = "persist", .type = GF_ARG_TOKEN, .token = "PERSIST"})}),
    },
    {
        .name = "GETDEL", .run = getdel, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .since = "6.2.0", .group = "string", .complexity = "O(1)",
        .summary = "The value of a key, which is removed.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
    {
        .name = "GETSET", .run = getset, .arity = 3,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .deprecated_since = "6.2.0", .replaced_by = "`SET` with `GET`",
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .summary = "Stores a value under a key and answers the one before.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "value", .type = GF_ARG_STRING}),
    },
    {
        .name = "SETNX", .run = setnx, .arity = 3,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_OW | GF_KEY_INSERT,
        .more_flags = GF_NEEDS_NO_VALUE,
        .since = "1.0.0", .group = "string", .complexity = "O(1)",
        .summary = "Stores a value under a key that does not exist yet.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "value", .type = GF_ARG_STRING}),
    },
    {
        .name = "SETEX", .run = setex, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_OW | GF_KEY_UPDATE,
        .more_flags = GF_NEEDS_NO_VALUE,
        .since = "2.0.0", .group = "string", .complexity = "O(1)",
        .summary = "Stores a value that expires after some seconds.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "seconds", .type = GF_ARG_INTEGER},
                {.name = "value", .type = GF_ARG_STRING}),
    },
    {
        .name = "PSETEX", .run = psetex, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_OW | GF_KEY_UPDATE,
        .more_flags = GF_NEEDS_NO_VALUE,
        .since = "2.6.0", .group = "string", .complexity = "O(1)",
        .summary = "Stores a value that expires after some milliseconds.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "milliseconds", .type = GF_ARG_INTEGER},
                {.name = "value", .type = GF_ARG_STRING}),
    },
    {
        .name = "STRLEN", .run = strlen_run, .flags = GF_READ | GF_FAST, .arity = 2,
        .more_flags = GF_READS_PART,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO,
        .since = "2.2.0", .group = "string", .complexity = "O(1)",
        .summary = "The size of a value in bytes.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
};

/* clang-format on */

const struct gf_module gf_strings_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings",
    .type = &gf_string_type,
    .pieces = &gf_string_pieces,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
