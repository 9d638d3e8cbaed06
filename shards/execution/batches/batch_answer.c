/* Hands the replies of returned batches to their connections. See batching.h.
 *
 * A connection waits only for the batches that have its own commands, so a busy core does not hold
 * up the clients of the others. It waits for a disk only if its own results are early.
 */
#include "shards/execution/batches/batch_intents.h"
#include "shards/execution/batches/batch_set.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/merge.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_request *request_of(struct gf_bytes result)
{
    struct gf_request *request;

    memcpy(&request, result.data, sizeof(struct gf_request *));
    return request;
}

/* The request of a result belongs to this core from now on. */
static struct gf_request *result_adopt(struct gf_worker *worker, const struct gf_request *place,
                                       struct gf_bytes result)
{
    gf_request_adopt(worker, request_of(result), place->generation);
    return request_of(result);
}

/* Where the next reply of a span goes. Its connection must exist. */
static struct gf_chain *span_out(struct gf_request *place)
{
    struct gf_conn *conn = place->conn;

    if (gf_list_peek_front(&conn->requests) != &place->link)
        return &place->reply;
    if (GF_UNLIKELY(!gf_chain_empty(&place->reply)))
        gf_request_move_reply(place, &conn->out);
    return &conn->out;
}

static void link_before(struct gf_request *place, struct gf_request *request)
{
    request->conn = place->conn;
    gf_list_insert_before(&place->link, &request->link);
    place->conn->requests_count++;
}

void gf_batch_insert(struct gf_request *place, struct gf_request *request)
{
    if (!gf_chain_empty(&place->reply)) {
        struct gf_request *earlier = gf_request_acquire(place->conn, NULL);

        earlier->state = GF_REQUEST_DONE;
        earlier->answered = true;
        gf_request_move_reply(place, &earlier->reply);
        link_before(place, earlier);
    }
    link_before(place, request);
}

/* The command has left its batch. It may have come home before it. */
static __attribute__((noinline)) void
request_answer(struct gf_worker *worker, struct gf_request *place, struct gf_bytes result)
{
    struct gf_request *request = result_adopt(worker, place, result);

    if (place->conn)
        gf_batch_insert(place, request);
    if (request->answered) {
        request->answered = false;
        gf_request_home(worker, request);
    }
}

/* ---- split commands -------------------------------------------------------------------------- */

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
            gf_request_release(worker, result_adopt(worker, place, split->results[i]));
    }
}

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
            struct gf_request *part = result_adopt(worker, place, split->results[i]);

            replies[i] = &part->reply;
            if (part->duration_ns > request->duration_ns)
                request->duration_ns = part->duration_ns;
        } else {
            replies[i] = &gf_request_acquire(place->conn, NULL)->reply;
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

static void merge_short(struct split *split, struct gf_chain *out)
{
    const struct gf_batched *first = part_of(split, 0);
    const struct gf_merge_short input = {
        .kind = first->command->merge,
        .replies = split->results,
        .replies_count = split->parts_count,
        .key_parts = split->key_parts,
        .keys_count = split->keys_count,
    };

    gf_merge_short(out, first->caller.resp, &input);
}

static void split_answer(struct gf_worker *worker, struct split *split, struct gf_request *place)
{
    if (split->is_plain &&
        !gf_slow_event_is_large(split->size, worker->settings.commandlog_reply_larger_than))
        merge_short(split, span_out(place));
    else
        merge_long(worker, split, place);
    if (GF_UNLIKELY(worker->maxmemory.clients_limit != 0) && split->is_plain) {
        for (uint32_t i = 0; i < split->keys_count; i++) /* the window counts keys */
            gf_client_memory_fit_window(place->conn, split->size / split->keys_count);
    }
    gf_timing_ran(worker, part_of(split, 0)->command);
    worker->counters.commands_multi++;
}

static void split_merge(struct gf_worker *worker, const struct gf_batch_set *set,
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

/* ---- spans and sets -------------------------------------------------------------------------- */

/* The commands whose batches are back. */
static void span_advance(struct gf_worker *worker, const struct gf_batch_set *set,
                         struct gf_batch_span *span)
{
    const union gf_batch_slot *slots = (const void *)set->slots.data;
    const union gf_batch_slot *slot = slots + span->first;
    const union gf_batch_slot *end = slots + span->awaited;
    struct gf_request *place = span->place;
    struct gf_conn *conn = place->conn;
    struct gf_chain *out = conn ? span_out(place) : NULL;

    for (; slot < end; slot++) {
        struct gf_bytes result;

        if (slot->core == GF_BATCH_SPLIT) {
            split_merge(worker, set, slot, place);
            slot += gf_batch_slots_count(slot) - 1;
            out = conn ? span_out(place) : NULL;
        } else if (GF_UNLIKELY(gf_batch_result_of(set, slot, &result) != GF_BATCH_REPLY)) {
            request_answer(worker, place, result);
            out = conn ? span_out(place) : NULL;
        } else if (GF_LIKELY(out != NULL)) {
            gf_batch_append_reply(out, result);
            if (GF_UNLIKELY(worker->maxmemory.clients_limit != 0))
                gf_client_memory_fit_window(conn, result.size);
        }
    }
    span->first = (uint32_t)(slot - slots);
}

void gf_batch_span_end(struct gf_worker *worker, struct gf_batch_span *span)
{
    struct gf_request *place = span->place;
    struct gf_conn *conn = place->conn;

    GF_ASSERT(span->first == span->end);
    span->place = NULL;
    place->state = GF_REQUEST_DONE;
    place->answered = true;
    if (!conn) {
        gf_request_release(worker, place);
        return;
    }
    conn->batched_count -= span->keys_count;
    gf_conn_complete(conn, place);
}

/* A part that has left its batch is needed for the merge. Any other row answers by itself. */
static bool slot_is_back(const struct gf_batch_set *set, const union gf_batch_slot *slot,
                         bool is_part)
{
    const struct gf_core_batch *batch = set->batches[slot->core];
    struct gf_bytes result;

    if (!batch->is_back || (batch->is_early && gf_batch_results(batch)[slot->index].is_early))
        return false;
    return !is_part || gf_batch_result_of(set, slot, &result) == GF_BATCH_REPLY ||
           request_of(result)->answered;
}

static bool span_is_back(const struct gf_batch_set *set, struct gf_batch_span *span)
{
    const union gf_batch_slot *slots = (const void *)set->slots.data;

    for (; span->awaited < span->end;
         span->awaited += gf_batch_slots_count(slots + span->awaited)) {
        const union gf_batch_slot *slot = slots + span->awaited;
        bool is_split = slot->core == GF_BATCH_SPLIT;
        uint32_t count = is_split ? slot++->split.parts_count : 1;

        for (uint32_t i = 0; i < count; i++) {
            if (!slot_is_back(set, &slot[i], is_split))
                return false;
        }
    }
    return true;
}

static void set_destroy(struct gf_worker *worker, struct gf_batch_set *set)
{
    GF_ASSERT(set->unwritten_count == 0);
    if (set->is_feeding)
        atomic_fetch_sub(&worker->server->feeding_count, 1);
    for (uint16_t core = 0; core < worker->core->count; core++) {
        struct gf_core_batch *batch = set->batches[core];

        if (!batch)
            continue;
        gf_buf_deinit(&batch->riders);
        gf_buf_deinit(&batch->rider_hashes);
        gf_buf_deinit(&batch->commands);
        gf_buf_deinit(&batch->results);
        gf_free(GF_MEMORY_OTHER, batch);
    }
    gf_batch_verdict_free(atomic_load(&set->turned_back));
    gf_list_remove(&set->posted_link);
    gf_buf_deinit(&set->sharers);
    gf_buf_deinit(&set->spans);
    gf_buf_deinit(&set->slots);
    gf_free(GF_MEMORY_OTHER, set);
}

static void set_answer(struct gf_worker *worker, struct gf_batch_set *set)
{
    struct gf_batch_span *spans = (void *)set->spans.data;

    for (size_t i = 0; i < set->spans.size / sizeof(*spans); i++) {
        if (!spans[i].place || (set->away_count > 0 && !span_is_back(set, &spans[i])))
            continue;
        spans[i].awaited = spans[i].end;
        span_advance(worker, set, &spans[i]);
        gf_batch_span_end(worker, &spans[i]);
    }
    if (set->away_count == 0)
        set_destroy(worker, set);
}

void gf_batch_answer_early(struct gf_worker *worker, const struct gf_batch_set *set)
{
    struct gf_batch_span *spans = (void *)set->spans.data;

    gf_timing_turn(worker);
    for (size_t i = 0; i < set->spans.size / sizeof(*spans); i++) {
        if (!spans[i].place || !spans[i].place->conn)
            continue;
        span_advance(worker, set, &spans[i]);
        gf_conn_flush_later(spans[i].place->conn);
    }
    (void)gf_timing_batch(worker);
}

void gf_batch_settled(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_core_batch *batch = gf_container(message, struct gf_core_batch, message);

    GF_ASSERT(batch->is_back); /* a core catches up before it takes a message */
    GF_ASSERT(batch->is_early);
    batch->is_early = false;
    gf_batch_set_of(batch)->away_count--;
    gf_timing_turn(worker);
    set_answer(worker, gf_batch_set_of(batch));
    (void)gf_timing_batch(worker);
}

/* A batch is back, or a queued write. */
static void set_count_written(struct gf_worker *worker, struct gf_batch_set *set)
{
    GF_ASSERT(set->unwritten_count > 0);
    if (--set->unwritten_count > 0 || !set->is_in_epoch)
        return;
    gf_epoch_leave(worker);
    if (set->lingers)
        gf_epochs_end_lingering(worker);
}

/* A row of this core may end before its batch is counted back. */
bool gf_batching_row_home(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_row row = request->row;
    struct gf_batch_set *set = gf_batch_set_of(row.batch);

    request->row.batch = NULL;
    request->answered = row.is_part;
    if (!row.batch->is_back) {
        GF_ASSERT(row.batch->part.to == worker->core->id);
        row.batch->queued_count--;
        row.batch->writes_count -= row.needs_epoch;
        return row.is_part;
    }
    if (row.needs_epoch)
        set_count_written(worker, set);
    set->away_count--;
    set_answer(worker, set);
    return row.is_part;
}

static void batch_count_back(struct gf_worker *worker, struct gf_core_batch *batch)
{
    struct gf_batch_set *set = gf_batch_set_of(batch);

    GF_ASSERT(!batch->is_back);
    batch->is_back = true;
    set->away_count += batch->queued_count;
    set->away_count -= !batch->is_early;
    set->unwritten_count += batch->writes_count;
    if (batch->writes_count > 0 && !set->lingers) {
        set->lingers = true;
        gf_epochs_begin_lingering(worker);
    }
    set_count_written(worker, set);
}

void gf_batch_returned(struct gf_core *core, struct gf_list *parts)
{
    struct gf_worker *worker = gf_worker_of(core);
    struct gf_list sets;
    struct gf_link *link;

    gf_batch_riders_retry(worker);
    gf_list_init(&sets);
    gf_timing_turn(worker);
    while ((link = gf_list_pop_front(parts))) {
        struct gf_core_batch *batch = gf_container(link, struct gf_core_batch, part.link);
        struct gf_batch_set *set = gf_batch_set_of(batch);

        gf_batch_riders_home(worker, batch);
        batch_count_back(worker, batch);
        if (gf_link_is_free(&set->link))
            gf_list_push_back(&sets, &set->link);
    }
    while ((link = gf_list_pop_front(&sets)))
        set_answer(worker, gf_container(link, struct gf_batch_set, link));
    (void)gf_timing_batch(worker);
}
