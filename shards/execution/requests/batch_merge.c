/* Makes one reply of the parts of a split command. See batching.h. */
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/batch_set.h"
#include "shards/execution/requests/merge.h"
#include "shards/worker.h"

/* A split command whose parts are all back. */
struct split {
    const struct gf_batch_set *set;
    const union gf_batch_slot *parts;
    const uint8_t *key_parts;
    uint32_t parts_count;
    uint32_t keys_count;
    size_t size;   /* of the results */
    bool is_plain; /* each result is a reply, and none is an error */
    struct gf_bytes results[GF_CORES_MAX];
    enum gf_batch_outcome outcomes[GF_CORES_MAX];
};

static const struct gf_batched *part_of(const struct split *split, uint32_t index)
{
    return gf_batched_at(split->set, &split->parts[index]);
}

static void split_init(struct split *split, const struct gf_batch_set *set,
                       const union gf_batch_slot *slot)
{
    GF_ASSERT(slot->core == GF_BATCH_SPLIT && slot->split.parts_count > 0);
    split->set = set;
    split->parts = slot + 1;
    split->parts_count = slot->split.parts_count;
    split->key_parts = (const uint8_t *)(split->parts + split->parts_count);
    split->keys_count = slot->split.keys_count;
    split->size = 0;
    split->is_plain = true;
    for (uint32_t i = 0; i < split->parts_count; i++) {
        split->outcomes[i] = gf_batch_result_of(set, &split->parts[i], &split->results[i]);
        split->size += split->results[i].size;
        split->is_plain &= split->outcomes[i] == GF_BATCH_REPLY && split->results[i].data[0] != '-';
    }
}

static void split_drop(struct gf_worker *worker, const struct split *split,
                       const struct gf_request *place)
{
    for (uint32_t i = 0; i < split->parts_count; i++) {
        if (split->outcomes[i] == GF_BATCH_REQUEST)
            gf_request_release(worker, gf_batch_adopt(worker, place, split->results[i]));
    }
}

/* ---- short replies, which protocol/reply.c has written --------------------------------------- */

/* The size of the element at `data`; of an array only its header. */
static inline size_t element_size(const char *data)
{
    const char *end = data + 1;
    size_t number = 0;

    for (; *end != '\r'; end++)
        number = number * 10 + (size_t)(*end - '0');
    return (size_t)(end + 2 - data) + (data[0] == '$' && data[1] != '-' ? number + 2 : 0);
}

static void merge_plain(struct split *split, struct gf_chain *out)
{
    struct gf_bytes *results = split->results;
    struct gf_reply reply;
    int64_t sum = 0;

    if (part_of(split, 0)->command->merge == GF_MERGE_OK) {
        gf_batch_append_reply(out, results[0]);
        return;
    }
    gf_reply_init(&reply, out, part_of(split, 0)->caller.resp);
    if (part_of(split, 0)->command->merge == GF_MERGE_SUM) {
        for (uint32_t i = 0; i < split->parts_count; i++) {
            struct gf_bytes digits = {.data = results[i].data + 1, .size = results[i].size - 3};
            int64_t number = 0;

            (void)gf_bytes_parse_i64(digits, &number);
            sum += number;
        }
        gf_reply_int(&reply, sum);
        return;
    }
    gf_reply_array(&reply, split->keys_count);
    for (uint32_t i = 0; i < split->parts_count; i++)
        results[i].data += element_size(results[i].data);
    for (uint32_t i = 0; i < split->keys_count; i++) {
        struct gf_bytes *part = &results[split->key_parts[i]];
        struct gf_bytes element = {.data = part->data, .size = element_size(part->data)};

        part->data += element.size;
        gf_batch_append_reply(out, element);
    }
}

/* ---- as a request ---------------------------------------------------------------------------- */

static uint32_t words_read(const struct gf_batch_set *set, const union gf_batch_slot *slot,
                           struct gf_bytes *ret_words)
{
    const uint8_t *key_parts = (const uint8_t *)(slot + 1 + slot->split.parts_count);
    uint32_t step = (uint32_t)gf_batched_at(set, slot + 1)->command->key_step;
    const char *next[GF_CORES_MAX];

    for (uint32_t i = 0; i < slot->split.parts_count; i++) {
        next[i] = gf_batched_words(gf_batched_at(set, slot + 1 + i));
        ret_words[0] = gf_batch_word_next(&next[i]);
    }
    for (uint32_t i = 0; i < slot->split.keys_count * step; i++)
        ret_words[1 + i] = gf_batch_word_next(&next[key_parts[i / step]]);
    return 1 + slot->split.keys_count * step;
}

struct gf_request *gf_batch_request(struct gf_worker *worker, const struct gf_batch_set *set,
                                    const union gf_batch_slot *slot, struct gf_request *place)
{
    const struct gf_batched *first = gf_batched_at(set, slot + (slot->core == GF_BATCH_SPLIT));
    struct gf_request *request = gf_request_acquire_for(worker, &first->caller);
    const char *next = gf_batched_words(first);
    struct gf_bytes words[GF_BATCH_WORDS_MAX];
    uint32_t count = 0;

    if (slot->core == GF_BATCH_SPLIT)
        count = words_read(set, slot, words);
    while (count < first->words_count)
        words[count++] = gf_batch_word_next(&next);
    request->command = first->command;
    gf_request_backdate(worker, request, place->generation);
    gf_request_set_words(request, words, count);
    if (place->conn)
        gf_batch_insert(place, request);
    return request;
}

static __attribute__((noinline)) void
merge_long(struct gf_worker *worker, const struct split *split, struct gf_request *place)
{
    struct gf_request *request = gf_batch_request(worker, split->set, split->parts - 1, place);
    struct gf_chain *replies[GF_CORES_MAX];
    uint32_t key_parts[GF_BATCH_WORDS_MAX];
    struct gf_merge_input input = {
        .kind = request->command->merge,
        .replies = replies,
        .replies_count = split->parts_count,
        .key_parts = key_parts,
        .keys_count = split->keys_count,
    };
    struct gf_reply reply;

    for (uint32_t i = 0; i < split->keys_count; i++)
        key_parts[i] = split->key_parts[i];
    for (uint32_t i = 0; i < split->parts_count; i++) {
        if (split->outcomes[i] == GF_BATCH_REQUEST) {
            struct gf_request *part = gf_batch_adopt(worker, place, split->results[i]);

            replies[i] = &part->reply;
            if (part->duration_ns > request->duration_ns)
                request->duration_ns = part->duration_ns;
        } else {
            replies[i] = &gf_request_acquire(worker, place->conn)->reply;
            gf_chain_append(replies[i], split->results[i]);
        }
    }
    gf_caller_reply(&request->caller, &reply, &request->reply);
    gf_merge(&reply, &input);
    gf_reply_end(&reply);
    for (uint32_t i = 0; i < split->parts_count; i++)
        gf_request_release(worker, gf_container(replies[i], struct gf_request, reply));
    if (reply.failed) {
        gf_worker_stats_of(worker, request->command)->failed++;
        gf_stats_count_error(worker, GF_MSG_NONE);
    }
    request->state = GF_REQUEST_DONE;
    gf_request_home(worker, request);
}

static void split_answer(struct gf_worker *worker, struct split *split, struct gf_request *place)
{
    if (split->is_plain &&
        !gf_slow_event_is_large(split->size, worker->settings.commandlog_reply_larger_than))
        merge_plain(split, gf_batch_out(place));
    else
        merge_long(worker, split, place);
    if (GF_UNLIKELY(worker->maxmemory.clients_limit != 0) && split->is_plain) {
        for (uint32_t i = 0; i < split->keys_count; i++) /* the window counts keys */
            gf_client_memory_fit_window(place->conn, split->size / split->keys_count);
    }
    gf_timing_ran(worker, part_of(split, 0)->command);
    worker->counters.commands_multi++;
}

void gf_batch_merge(struct gf_worker *worker, const struct gf_batch_set *set,
                    const union gf_batch_slot *slot, struct gf_request *place)
{
    struct split split;

    split_init(&split, set, slot);
    if (place->conn) {
        split_answer(worker, &split, place);
        return;
    }
    split_drop(worker, &split, place);
    gf_timing_ran(worker, part_of(&split, 0)->command);
}
