/* Commands that do something else when the log is replayed, as one with a bug would. */
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/alloc.h"
#include "modules/dump.h"
#include "modules/place.h"

/* Only a replay has nobody who reads its answers. */
static bool is_replay(const struct gf_exec *x)
{
    return x->reply->discard;
}

/* FAULT.REPLAY key ERROR|OOM|ABORT|TRAP */
static void replay_fail(struct gf_exec *x)
{
    if (!is_replay(x)) {
        gf_exec_changed(x, x->db, x->args->words[1], GF_EVENT_MODULE, "fault");
        gf_reply_ok(x->reply);
    } else if (gf_bytes_is(x->args->words[2], "ABORT")) {
        abort();
    } else if (gf_bytes_is(x->args->words[2], "TRAP")) {
        *(volatile char *)(uintptr_t)x->command->name =
            '\0'; /* NOLINT(performance-no-int-to-ptr) */
    } else {
        gf_reply_error(x->reply,
                       gf_bytes_is(x->args->words[2], "OOM") ? GF_MSG_OOM : GF_MSG_NO_KEY);
    }
}

/* FAULT.RENAME source target: the log only deletes the source. Both have the same hash tag. */
static void rename_unlogged(struct gf_exec *x)
{
    struct gf_place source = gf_place_next(x);
    struct gf_place target = gf_place_next(x);
    struct gf_object *object = gf_place_peek(x, &source);
    struct gf_value value;
    uint64_t expire_ms;

    if (!object) {
        gf_reply_error(x->reply, GF_MSG_NO_KEY);
        return;
    }
    gf_keyspace_take(source.keyspace, source.hash, object, &value, &expire_ms);
    if (is_replay(x) ||
        !gf_keyspace_give(target.keyspace, target.hash, target.key, &value, expire_ms, x->now_ms))
        gf_value_deinit(&value, gf_keyspace_context_of(source.keyspace));
    gf_exec_changed(x, x->db, source.key, GF_EVENT_MODULE, "fault");
    gf_reply_ok(x->reply);
}

/* FAULT.LOSE key pid: a replay in that process, or with that FAULT_PID, deletes the key. */
static void key_lose(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_peek(x, &place);
    const char *former = getenv("FAULT_PID"); /* NOLINT(concurrency-mt-unsafe) */
    uint64_t pid;

    if (object && is_replay(x) && gf_bytes_parse_u64(x->args->words[2], &pid) &&
        (pid == (uint64_t)getpid() || (former && gf_bytes_is(x->args->words[2], former))))
        gf_keyspace_remove(place.keyspace, place.hash, object);
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "fault");
    gf_reply_ok(x->reply);
}

/* FAULT.FORGET key pid: that process deletes the key, as bad memory would: only the first time. */
static void key_forget(struct gf_exec *x)
{
    static atomic_flag has_forgotten = ATOMIC_FLAG_INIT;
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_peek(x, &place);
    uint64_t pid;

    if (object && gf_bytes_parse_u64(x->args->words[2], &pid) && pid == (uint64_t)getpid() &&
        !atomic_flag_test_and_set(&has_forgotten))
        gf_keyspace_remove(place.keyspace, place.hash, object);
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "fault");
    gf_reply_ok(x->reply);
}

/* ---- a type that claims to be large, and has no digest --------------------------------------- */

struct value {
    uint64_t letter;  /* 'L': it cannot be loaded; 'F': it cannot be freed after a replay */
    uint64_t expired; /* stands for parts that only some nodes have purged */
    bool is_replayed;
};

static void *value_copy(const void *value, struct gf_pace *pace)
{
    struct value *copy = gf_alloc(GF_MEMORY_DATA, sizeof(*copy));

    (void)pace;
    *copy = *(const struct value *)value;
    return copy;
}

static void value_free(void *pointer)
{
    struct value *value = pointer;

    if (value->letter == 'F' && value->is_replayed)
        abort();
    gf_free(GF_MEMORY_DATA, value);
}

static bool value_free_slice(void *value, uint64_t budget)
{
    (void)budget;
    value_free(value);
    return true;
}

static uint64_t value_length(const void *value)
{
    (void)value;
    return 100000;
}

static size_t value_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    (void)value;
    (void)samples;
    (void)pace;
    return sizeof(struct value);
}

static const char *value_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "letter";
}

static bool value_is_gone(const struct gf_object *object, uint64_t now_ms)
{
    (void)object;
    (void)now_ms;
    return false;
}

static void value_purge(struct gf_purge *purge)
{
    ((struct value *)gf_object_pointer(purge->object))->expired = 0;
}

static void value_save(const struct gf_object *object, struct gf_saver *saver)
{
    const struct value *value = gf_object_pointer(object);

    gf_save_u64(saver, value->letter);
    gf_save_u64(saver, value->expired);
}

static struct gf_value value_of(struct value value)
{
    return (struct gf_value){.type = GF_TYPE_PLUGIN_FIRST,
                             .encoding = GF_ENCODING_GOES,
                             .pointer = value_copy(&value, NULL)};
}

static bool value_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct value value = {.letter = gf_load_u64(loader)};

    value.expired = gf_load_u64(loader);
    if (value.letter == 'L' || !gf_loader_ok(loader))
        return false;
    *ret_value = value_of(value);
    return true;
}

static const struct gf_type type = {
    .name = "faulty",
    .id = GF_TYPE_PLUGIN_FIRST,
    .encoding_name = value_encoding_name,
    .free = value_free,
    .free_slice = value_free_slice,
    .copy = value_copy,
    .memory = value_memory,
    .length = value_length,
    .gone = value_is_gone,
    .purge = value_purge,
    .save = value_save,
    .load = value_load,
};

/* FAULT.VALUE key word: stores the word's first letter. */
static void value_put(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bytes word = x->args->words[2];
    struct gf_value value =
        value_of((struct value){.letter = word.size > 0 ? (uint8_t)word.data[0] : 0,
                                .expired = (uint64_t)getpid(),
                                .is_replayed = is_replay(x)});

    (void)gf_keyspace_put(place.keyspace, place.hash, place.key, &value, 0, x->now_ms);
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, "fault");
    gf_reply_ok(x->reply);
}

/* clang-format off */
#define ROW                                                                                        \
    .flags = GF_WRITE, .arity = 3, .key_first = 1, .key_last = 1, .key_step = 1,                   \
    .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .since = "1.0.0", .group = "module",                   \
    .complexity = "O(1)",                                                                          \
    GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "word", .type = GF_ARG_STRING})

static const struct gf_command commands[] = {
    {.name = "FAULT.REPLAY", .run = replay_fail, .summary = "Fails in a replay.", ROW},
    {.name = "FAULT.RENAME", .run = rename_unlogged, .summary = "Makes copies differ.", ROW},
    {.name = "FAULT.LOSE", .run = key_lose, .summary = "Makes one copy differ.", ROW},
    {.name = "FAULT.FORGET", .run = key_forget, .summary = "Damages one memory.", ROW},
    {.name = "FAULT.VALUE", .run = value_put, .summary = "Stores a faulty value.", ROW},
};
/* clang-format on */

const struct gf_module gf_module = {
    .abi = GF_MODULE_ABI,
    .name = "fault",
    .type = &type,
    .commands = commands,
    .commands_count = sizeof(commands) / sizeof(commands[0]),
};
