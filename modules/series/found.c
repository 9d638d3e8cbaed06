/* Both ends of TS._FIND. Each node answers a string for each series: its key, and its head. */
#include "modules/series/found.h"

#include "core/alloc.h"
#include "modules/series/label_index.h"
#include "modules/series/sorting.h"
#include "modules/series/wire.h"

/* ---- where the series are -------------------------------------------------------------------- */

struct finder {
    struct gf_reply *reply;
    uint64_t count;
};

static void series_reply(void *context, struct gf_bytes key, const struct gf_series *series)
{
    struct finder *finder = context;
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    gf_save_bytes(&saver, key);
    gf_series_head_save(&series->head, &saver);
    gf_reply_bulk_chain(finder->reply, &chain);
    finder->count++;
}

/* It keeps no keyspace over a pause. */
static void find(struct gf_exec *x)
{
    struct gf_reply_open open = gf_reply_array_open(x->reply);
    struct finder finder = {.reply = x->reply};
    struct gf_keyspace *keyspace;

    for (uint32_t i = 0; (keyspace = x->space->at(x->space, x->db, i));) {
        if (gf_label_index_update(keyspace)) {
            gf_exec_pause(x, GF_LABEL_INDEX_STEPS);
            continue;
        }
        gf_exec_pause(x, 1 + 2 * gf_label_index_search(keyspace, x->args->words + 1,
                                                       x->args->count - 1, x->now_ms, series_reply,
                                                       &finder));
        i++;
    }
    gf_reply_close(x->reply, open, finder.count);
}

/* ---- where the query is ---------------------------------------------------------------------- */

static struct gf_bytes find_call(struct gf_calls *calls, struct gf_series_words filter)
{
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, (filter.count + (size_t)1) * sizeof(*words));
    struct gf_bytes reply;

    words[0] = GF_BYTES("TS._FIND");
    for (uint32_t i = 0; i < filter.count; i++)
        words[1 + i] = filter.all[i];
    reply = calls->call(calls, words, 1 + filter.count);
    gf_free(GF_MEMORY_OTHER, words);
    return reply;
}

/* One string of the reply. */
struct record {
    struct gf_bytes key;
    struct gf_loader head;
};

static bool key_precedes(const void *a, const void *b)
{
    return gf_bytes_compare(((const struct record *)a)->key, ((const struct record *)b)->key) < 0;
}

/* Those that the user may read. Returns false: there is no memory. */
static bool records_list(struct gf_calls *calls, struct gf_found *found, struct gf_buf *records)
{
    struct gf_bytes rest = gf_buf_bytes(&found->reply), text;

    while (gf_calls_next(&rest, &text)) {
        struct record it = {.head = gf_series_loader(text)};

        it.key = gf_load_bytes(&it.head);
        gf_exec_pause(&calls->exec, 1);
        if (!calls->may_read(calls, it.key))
            found->has_hidden = true;
        else if (gf_buf_append(records, (struct gf_bytes){(const char *)&it, sizeof(it)}) != GF_OK)
            return false;
    }
    return true;
}

/* A series may have answered twice: from two nodes, or for two values of a list. */
static bool records_take(struct gf_found *found, const struct gf_buf *records, struct gf_pace *pace)
{
    size_t count = records->size / sizeof(struct record);
    const void **order = (const void **)gf_alloc_try(GF_MEMORY_OTHER, 2 * count * sizeof(*order));
    bool has_room;

    found->all = gf_alloc_zero_try(GF_MEMORY_OTHER, count * sizeof(*found->all));
    has_room = order && found->all;
    for (size_t i = 0; has_room && i < count; i++)
        order[i] = records->data + i * sizeof(struct record);
    gf_series_sort(order, has_room ? count : 0, key_precedes, pace);
    for (size_t i = 0; has_room && i < count; i++) {
        struct record it = *(const struct record *)order[i];

        if (i > 0 && !key_precedes(order[i - 1], order[i]))
            continue;
        found->all[found->count].key = it.key;
        has_room = gf_series_head_load(&found->all[found->count++].head, &it.head);
        gf_pace_step(pace, 2);
    }
    gf_free(GF_MEMORY_OTHER, (void *)order);
    return has_room;
}

bool gf_series_find_all(struct gf_calls *calls, struct gf_series_words filter,
                        struct gf_found *found)
{
    struct gf_bytes reply = find_call(calls, filter);
    struct gf_buf records = {0};
    bool has_room;

    if (!gf_calls_check(calls, reply))
        return false;
    has_room = gf_buf_try_reserve(&found->reply, reply.size) == GF_OK;
    if (has_room) {
        gf_pace_copy(&calls->exec.pace, found->reply.data, reply);
        found->reply.size = reply.size;
    }
    has_room = has_room && records_list(calls, found, &records) &&
               (records.size == 0 || records_take(found, &records, &calls->exec.pace));
    gf_buf_deinit(&records);
    if (!has_room)
        gf_reply_error(calls->exec.reply, GF_MSG_OOM);
    return has_room;
}

void gf_found_deinit(struct gf_found *found, struct gf_pace *pace)
{
    for (size_t i = 0; i < found->count; i++) {
        gf_fetched_deinit(&found->all[i]);
        gf_pace_step(pace, 1);
    }
    gf_free(GF_MEMORY_OTHER, found->all);
    gf_buf_deinit(&found->reply);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS._FIND", .run = find, .flags = GF_READ | GF_ALL_KEYS | GF_SLICED | GF_DISABLED,
        .more_flags = GF_INTERNAL, .arity = -1, GF_SERIES_ROW, .merge = GF_MERGE_CONCAT,
        .complexity = "O(N), N = series that have the rarest label",
        .summary = "Finds the time series that pass a filter, for another command.",
    },
};
/* clang-format on */

const struct gf_module gf_series_found_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_found",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
