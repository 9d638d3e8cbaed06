/* Fills the open set of batches, and posts it. See batching.h. */
#include "shards/requests/batching.h"

#include "core/reserve.h"
#include "modules/registry.h"
#include "shards/requests/batch_set.h"
#include "shards/requests/execute.h"
#include "shards/requests/handover.h"
#include "shards/requests/order.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A set is full with so many keys for each core, or bytes in all. Then the owners begin while the
 * home core parses on, and the set stays in the CPU's cache. */
#define SET_KEYS_PER_CORE 128u
#define SET_SIZE (128u << 10)

/* A round trip for so few keys does not pay. The connection's next commands travel as requests. */
#define SPAN_KEYS_MIN 8u
#define REST_COMMANDS 1024u

#define WRITE_AHEAD 512u     /* bytes */
#define READ_SIZE_MAX 65535u /* of a split read; a word's size has 16 bits */

/* Of one core. */
struct gf_batching {
    struct gf_worker *worker;
    struct gf_batch_set *set;  /* that is being filled; or NULL */
    struct gf_batch_span span; /* that is being filled, if it has a place */
    size_t batch_size;         /* of the last batch; the next ones will be alike */
    struct gf_op post;
    struct gf_list posted; /* gf_batch_set.posted_link, oldest first */
};

/* ---- the set --------------------------------------------------------------------------------- */

/* Returns where the next bytes go. */
static inline void *buf_room(struct gf_buf *buf, size_t size)
{
    if (GF_UNLIKELY(buf->capacity - buf->size < size) && gf_buf_reserve(buf, size) != GF_OK)
        gf_reserve_give_up(size);
    return buf->data + buf->size;
}

static uint32_t slots_count(const struct gf_batch_set *set)
{
    return (uint32_t)(set->slots.size / sizeof(union gf_batch_slot));
}

static inline union gf_batch_slot *slots_add(struct gf_batch_set *set, uint32_t count)
{
    union gf_batch_slot *slots = buf_room(&set->slots, count * sizeof(*slots));

    set->slots.size += count * sizeof(*slots);
    return slots;
}

static void set_open(struct gf_batching *batching)
{
    struct gf_core *core = batching->worker->core;
    struct gf_batch_set *set =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*set) + core->count * sizeof(*set->batches));

    gf_multicast_init(&set->multicast);
    batching->set = set;
    gf_core_defer(core, GF_PHASE_POST, &batching->post);
}

static void set_post(struct gf_op *op, int result)
{
    struct gf_batching *batching = gf_container(op, struct gf_batching, post);
    struct gf_worker *worker = batching->worker;
    struct gf_batch_set *set = batching->set;
    struct gf_link *first = gf_list_peek_front(&set->multicast.parts);
    uint64_t number;

    (void)result; /* always GF_OK */
    GF_ASSERT(!batching->span.place);
    GF_ASSERT(worker->borrowing.taken_count == 0); /* they would not stay level */
    batching->batch_size = gf_container(first, struct gf_core_batch, part.link)->commands.size;
    gf_list_push_back(&batching->posted, &set->posted_link);
    batching->set = NULL;
    number = gf_multicast_post(worker->core, &set->multicast);
    if (set->is_latched)
        gf_latch_leave(worker, number);
    (void)gf_multicast_catch_up(worker->core);
}

void gf_batching_post_if_full(struct gf_worker *worker)
{
    const struct gf_batch_set *set = worker->batching->set;

    if (!set || (set->keys_count < SET_KEYS_PER_CORE * worker->core->count &&
                 set->requests_size < SET_SIZE))
        return;
    gf_core_defer_cancel(worker->core, &worker->batching->post);
    set_post(&worker->batching->post, GF_OK);
}

/* ---- spans ----------------------------------------------------------------------------------- */

static __attribute__((noinline)) void span_open(struct gf_conn *conn)
{
    struct gf_batching *batching = conn->worker->batching;
    struct gf_request *place = gf_request_acquire(conn->worker, conn);

    if (!batching->set)
        set_open(batching);
    if (conn->batched_count == 0)
        conn->order.long_partitions = 0;
    place->command = NULL;
    gf_list_push_back(&conn->requests, &place->link);
    conn->requests_count++;
    conn->has_hopped = true;
    batching->span = (struct gf_batch_span){
        .place = place,
        .first = slots_count(batching->set),
        .awaited = slots_count(batching->set),
    };
}

/* The span gets more commands. */
static void span_grow(struct gf_conn *conn, uint32_t keys_count)
{
    struct gf_batching *batching = conn->worker->batching;

    if (!batching->span.place)
        span_open(conn);
    batching->span.keys_count += keys_count;
    conn->batched_count += keys_count;
}

void gf_batching_close(struct gf_conn *conn)
{
    struct gf_batching *batching = conn->worker->batching;
    struct gf_batch_span *span = &batching->span;

    if (!span->place)
        return;
    span->end = slots_count(batching->set);
    if (span->holds)
        gf_conn_hold(conn);
    else
        span->held = span->end;
    batching->set->keys_count += span->keys_count;
    gf_buf_add(&batching->set->spans,
               (struct gf_bytes){.data = (const char *)span, .size = sizeof(*span)});
    *span = (struct gf_batch_span){0};
}

/* ---- commands -------------------------------------------------------------------------------- */

static inline bool has_room_at(const struct gf_worker *worker, uint16_t core)
{
    const struct gf_batch_set *set = worker->batching->set;

    return (set && set->batches[core]) || gf_multicast_can_add(worker->core, core);
}

static __attribute__((noinline)) struct gf_core_batch *batch_create(struct gf_batching *batching,
                                                                    uint16_t core)
{
    struct gf_core_batch *batch = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*batch));
    size_t share = 2 * SET_SIZE / batching->worker->core->count;
    size_t likely = batching->batch_size + batching->batch_size / 4;

    gf_multicast_add(batching->worker->core, &batching->set->multicast, &batch->part, core);
    (void)gf_buf_try_reserve(&batch->commands, likely < share ? likely : share);
    batching->set->batches[core] = batch;
    batching->set->away_count++;
    return batch;
}

static inline struct gf_core_batch *batch_of(struct gf_batching *batching, uint16_t core)
{
    struct gf_core_batch *batch = batching->set->batches[core];

    return GF_LIKELY(batch != NULL) ? batch : batch_create(batching, core);
}

/* Appends a command without its words, and makes room for them. */
static inline __attribute__((always_inline)) struct gf_batched *
command_begin(struct gf_core_batch *batch, const struct gf_conn *conn, const struct gf_ahead *ahead,
              union gf_batch_slot *ret_slot)
{
    struct gf_batched *batched =
        buf_room(&batch->commands, sizeof(*batched) + 8 + ahead->parsed.size +
                                       sizeof(uint16_t) * ahead->parsed.words_count);

    gf_batch_prefetch_to_write(batched->words + WRITE_AHEAD);
    *ret_slot = (union gf_batch_slot){.core = batch->part.to,
                                      .index = (uint16_t)batch->count++,
                                      .offset = (uint32_t)batch->commands.size};
    batched->command = ahead->command;
    batched->client = conn->session.id;
    batched->db = conn->session.db;
    batched->resp = conn->session.resp;
    return batched;
}

static inline void command_end(struct gf_core_batch *batch, const char *end, uint32_t keys_count)
{
    batch->commands.size = gf_batch_align((size_t)(end - batch->commands.data));
    batch->part.weight += keys_count;
}

/* Two moves of a constant `piece` copy a word of one to two times that size. */
static inline void ends_copy(char *to, struct gf_bytes word, size_t piece)
{
    memcpy(to, word.data, piece);
    memcpy(to + word.size - piece, word.data + word.size - piece, piece);
}

/* Returns where the next word goes. Most words are too short to pay for a call. */
static inline __attribute__((always_inline)) char *word_put(char *at, struct gf_bytes word)
{
    uint16_t size = (uint16_t)word.size;

    memcpy(at, &size, sizeof(size));
    at += sizeof(size);
    if (word.size > 32)
        memcpy(at, word.data, word.size);
    else if (word.size >= 16)
        ends_copy(at, word, 16);
    else if (word.size >= 8)
        ends_copy(at, word, 8);
    else if (word.size >= 4)
        ends_copy(at, word, 4);
    else if (word.size >= 2)
        ends_copy(at, word, 2);
    else if (word.size == 1)
        *at = *word.data;
    return at + word.size;
}

static inline bool may_join(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return ahead->parsed.words_count <= GF_BATCH_WORDS_MAX &&
           (gf_admit_may_skip(conn->worker->attention | conn->attention, ahead->command,
                              ahead->parsed.words_count) ||
            gf_admit_user(conn, ahead, &conn->worker->words.items[ahead->parsed.words_first]));
}

/* SMEMBERS or LRANGE; not GET or SET, which seldom ask for slices. */
static inline bool may_be_long(const struct gf_command *command)
{
    return (command->flags & (GF_SLICED | GF_FAST | GF_GROWS)) == GF_SLICED;
}

static inline uint64_t partition_bit(uint32_t partition)
{
    return UINT64_C(1) << partition % 64;
}

/* Returns how many of the first commands have one key, and are to join. */
static uint32_t one_keys_admit(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    const struct gf_worker *worker = conn->worker;
    uint32_t found = 0;

    for (; found < count; found++, ahead++) {
        if (!ahead->located || !may_join(conn, ahead) || ahead->parsed.size > GF_REQUEST_LARGE ||
            gf_command_is_strict(ahead->command) ||
            !has_room_at(worker, worker->homes[ahead->partition]) ||
            ((ahead->command->flags & GF_WRITE) && !gf_order_join(conn, ahead)))
            break;
    }
    return found;
}

static void one_keys_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;
    uint16_t first_core = worker->homes[ahead->partition], home = worker->core->id;
    uint32_t local_count = 0, other_cores = 0;
    union gf_batch_slot *slots;

    span_grow(conn, count);
    slots = slots_add(batching->set, count);
    for (uint32_t i = 0; i < count; i++, ahead++) {
        const struct gf_bytes *word = &worker->words.items[ahead->parsed.words_first];
        const struct gf_bytes *end = word + ahead->parsed.words_count;
        uint16_t core = worker->homes[ahead->partition];
        struct gf_core_batch *batch = batch_of(batching, core);
        struct gf_batched *batched = command_begin(batch, conn, ahead, &slots[i]);
        char *at = batched->words;

        batched->key_hash = ahead->key_hash;
        batched->partition = (uint16_t)ahead->partition;
        batched->words_count = (uint16_t)ahead->parsed.words_count;
        batched->is_part = false;
        while (word < end)
            at = word_put(at, *word++);
        command_end(batch, at, 1);
        if (GF_UNLIKELY(may_be_long(ahead->command)))
            conn->order.long_partitions |= partition_bit(ahead->partition);
        local_count += core == home;
        other_cores |= core ^ first_core;
    }
    worker->counters.commands_local += local_count;
    worker->counters.commands_remote += count - local_count;
    for (uint32_t i = 0; i < count && !other_cores; i++)
        gf_handover_note(conn, first_core);
    if (other_cores)
        conn->away_count = 0;
}

/* ---- split commands -------------------------------------------------------------------------- */

/* The keys of a split command, by core. */
struct split {
    uint32_t keys_count;
    uint32_t parts_count;
    uint64_t partitions; /* partition_bit of each key */
    struct part {
        char *at; /* where its next word goes */
        uint16_t keys_count;
        uint16_t first_key;
        uint16_t partition; /* of that key */
    } parts[GF_CORES_MAX];
    uint8_t key_parts[GF_BATCH_WORDS_MAX];
};

_Static_assert(GF_CORES_MAX <= UINT8_MAX + 1, "a byte names a part");

/* Its keys and what belongs to each are all of its words. */
static bool is_split(const struct gf_ahead *ahead)
{
    const struct gf_command *command = ahead->command;
    uint32_t count = ahead->parsed.words_count - 1;

    return (command->merge == GF_MERGE_KEYS || command->merge == GF_MERGE_SUM ||
            command->merge == GF_MERGE_OK) &&
           !(command->flags & (GF_SLICED | GF_BLOCKING)) && command->key_first == 1 &&
           command->key_last == -1 && !command->find_keys && !gf_command_is_strict(command) &&
           count > 0 && count % (uint32_t)command->key_step == 0 &&
           ahead->parsed.size <= (command->flags & GF_READ ? READ_SIZE_MAX : GF_REQUEST_LARGE);
}

/* The logs must have epochs, so that a crash keeps all parts or none. A client that tracks keys by
 * broadcast gets those of one command in one message. */
static bool may_split_writes(const struct gf_worker *worker)
{
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (atomic_load(&worker->server->workers[core].audience.bcast_trackers) > 0)
            return false;
    }
    return !worker->record.on || (gf_epochs_are_on(worker) && !gf_loading_is_on(worker));
}

/* With true, the set is open, and the command must join it. */
static bool set_latch(struct gf_batching *batching, bool writes)
{
    struct gf_worker *worker = batching->worker;
    const struct gf_batch_set *set = batching->set;
    bool is_first_write = writes && !(set && set->may_write);
    bool needs_epoch = is_first_write && worker->record.on;

    if ((is_first_write && !may_split_writes(worker)) ||
        (needs_epoch && gf_epoch_try_enter(worker) == 0))
        return false;
    if (!(set && set->is_latched) && !gf_latch_try_enter(worker)) {
        if (needs_epoch)
            gf_epoch_leave(worker);
        return false;
    }
    if (!set)
        set_open(batching);
    batching->set->is_latched = true;
    batching->set->may_write |= writes;
    batching->set->is_in_epoch |= needs_epoch;
    if (writes)
        worker->latch.wait_end_turn = 0;
    return true;
}

/* Returns false: one of the cores has no room. */
static bool split_plan(struct split *split, const struct gf_worker *worker,
                       const struct gf_ahead *ahead)
{
    const struct gf_bytes *keys = &worker->words.items[ahead->parsed.words_first + 1];
    size_t step = (size_t)ahead->command->key_step;
    uint32_t count = (ahead->parsed.words_count - 1) / (uint32_t)step;
    uint16_t numbers[GF_CORES_MAX]; /* by core: 1 + the index of its part; or 0 */

    memset(numbers, 0, worker->core->count * sizeof(*numbers));
    split->keys_count = count;
    split->parts_count = 0;
    split->partitions = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t partition = gf_router_partition(&worker->server->router, keys[i * step]);
        uint16_t core = worker->homes[partition];

        if (numbers[core] == 0) {
            if (!has_room_at(worker, core))
                return false;
            split->parts[split->parts_count++] =
                (struct part){.first_key = (uint16_t)i, .partition = (uint16_t)partition};
            numbers[core] = (uint16_t)split->parts_count;
        }
        split->partitions |= partition_bit(partition);
        split->key_parts[i] = (uint8_t)(numbers[core] - 1);
        split->parts[numbers[core] - 1].keys_count++;
    }
    return true;
}

static void split_put(struct gf_conn *conn, const struct gf_ahead *ahead, struct split *split)
{
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;
    const struct gf_bytes *word = &worker->words.items[ahead->parsed.words_first];
    size_t step = (size_t)ahead->command->key_step;
    union gf_batch_slot head = {.split = {.mark = GF_BATCH_SPLIT,
                                          .parts_count = (uint16_t)split->parts_count,
                                          .keys_count = split->keys_count}};
    union gf_batch_slot *slots = slots_add(batching->set, gf_batch_slots_count(&head));

    *slots++ = head;
    memcpy(slots + split->parts_count, split->key_parts, split->keys_count);
    for (uint32_t i = 0; i < split->parts_count; i++) {
        struct part *part = &split->parts[i];
        struct gf_core_batch *batch = batch_of(batching, worker->homes[part->partition]);
        struct gf_batched *batched = command_begin(batch, conn, ahead, &slots[i]);

        batched->key_hash =
            gf_keyspace_hash(worker->server->hash_seed, word[1 + part->first_key * step]);
        batched->partition = part->partition;
        batched->words_count = (uint16_t)(1 + part->keys_count * step);
        batched->is_part = true;
        batched->is_latched = !batching->span.holds;
        part->at = word_put(batched->words, *word);
    }
    for (uint32_t i = 0; i < split->keys_count; i++) {
        struct part *part = &split->parts[split->key_parts[i]];

        gf_batch_prefetch_to_write(part->at + WRITE_AHEAD);
        for (size_t k = 0; k < step; k++)
            part->at = word_put(part->at, *++word);
    }
    for (uint32_t i = 0; i < split->parts_count; i++)
        command_end(batching->set->batches[slots[i].core], split->parts[i].at,
                    split->parts[i].keys_count);
}

/* No part may be refused, so the home core checks memory for all. It sees only its own data grow.
 * Therefore a write to one core is left to that core if there is a limit. */
static bool split_has_room(struct gf_worker *worker, const struct gf_ahead *ahead,
                           const struct split *split)
{
    return !(ahead->command->flags & GF_GROWS) || worker->memory_ceiling == INT64_MAX ||
           (split->parts_count > 1 && gf_worker_has_room(worker, 0));
}

/* A part cannot wait, so an earlier command on its key would have to run without slices. */
static bool follows_long(const struct gf_conn *conn, const struct split *split)
{
    return conn->batched_count > 0 && (conn->order.long_partitions & split->partitions);
}

static bool split_add(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;
    struct gf_batch_span *span = &worker->batching->span;
    struct split split;
    bool writes, is_latched;

    if (!may_join(conn, ahead) || !is_split(ahead) || !split_plan(&split, worker, ahead) ||
        !split_has_room(worker, ahead, &split))
        return false;
    writes = !(ahead->command->flags & GF_READ);
    is_latched = !span->holds && !follows_long(conn, &split) && set_latch(worker->batching, writes);
    if (writes && !is_latched)
        return false;
    if (writes)
        gf_order_note(conn, ahead);
    span_grow(conn, split.keys_count);
    if (!is_latched && !span->holds) {
        span->holds = true;
        span->held = slots_count(worker->batching->set);
    }
    split_put(conn, ahead, &split);
    return true;
}

/* ---- the interface --------------------------------------------------------------------------- */

/* A reply would overtake the keyspace events of its command. */
static bool may_batch(const struct gf_conn *conn)
{
    return conn->worker->batching && !conn->order.waves && !conn->session.imports &&
           !((conn->worker->attention | conn->attention) & ~(uint32_t)GF_ATTENTION_USER) &&
           !conn->worker->audience.wants_events;
}

bool gf_batching_may_begin(const struct gf_conn *conn)
{
    return conn->requests_count == 0 && may_batch(conn);
}

bool gf_batching_wait(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    struct gf_worker *worker = conn->worker;

    if (!may_batch(conn) || (ahead->command->flags & GF_READ) || !may_join(conn, ahead) ||
        !is_split(ahead) || !may_split_writes(worker))
        return false;
    if (conn->requests_count == 0 || gf_latch_is_resting(worker))
        return gf_epochs_are_closing(worker) || gf_latch_may_wait(worker);
    gf_conn_drain(conn);
    return true;
}

/* How many more keys the connection may have under way. */
static uint32_t window_of(const struct gf_conn *conn)
{
    const struct gf_worker *worker = conn->worker;
    uint32_t most = worker->settings.pipeline_order == GF_PIPELINE_STRICT ? 1 : conn->requests_max;
    uint32_t used = conn->batched_count + conn->requests_count - (conn->batched_count > 0);

    return used < most && !worker->audience.wants_events ? most - used : 0;
}

/* The connection's next command cannot join. */
static void conn_wait(struct gf_conn *conn)
{
    gf_batching_close(conn);
    if (conn->held)
        return;
    if (conn->batched_count < SPAN_KEYS_MIN && !gf_borrow_is_usual(conn->worker))
        conn->batches_from = conn->session.commands + REST_COMMANDS;
    gf_conn_drain(conn);
}

/* Returns how many of the first commands have joined, all of one kind. */
static uint32_t some_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    uint32_t window = window_of(conn), joined = 0;

    if (!conn->worker->batching->span.holds && conn->session.commands >= conn->batches_from)
        joined = one_keys_admit(conn, ahead, count < window ? count : window);
    if (joined == 0)
        return window > 0 && split_add(conn, ahead);
    one_keys_add(conn, ahead, joined);
    return joined;
}

uint32_t gf_batching_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count)
{
    struct gf_batching *batching = conn->worker->batching;
    uint32_t joined = 0;

    if (conn->batched_count == 0 && !gf_batching_may_begin(conn))
        return 0;
    for (uint32_t more = 1; joined < count && more > 0; joined += more)
        more = some_add(conn, ahead + joined, count - joined);
    if (joined > 0) {
        const struct gf_ahead *last = &ahead[joined - 1];

        batching->set->requests_size += last->offset + last->parsed.size - ahead->offset;
        conn->session.last_command = last->command;
    }
    if (joined < count && conn->batched_count > 0)
        conn_wait(conn);
    return joined;
}

void gf_batching_tick(struct gf_worker *worker)
{
    const struct gf_batching *batching = worker->batching;

    for (struct gf_link *link = batching ? gf_list_peek_front(&batching->posted) : NULL; link;
         link = gf_list_next(&batching->posted, link))
        gf_batch_answer_early(worker, gf_container(link, struct gf_batch_set, posted_link));
}

void gf_batching_init(struct gf_worker *worker)
{
    static const struct gf_multicast_hooks hooks = {.run = gf_batch_run,
                                                    .returned = gf_batch_returned};

    if (worker->core->count == 1 || worker->settings.peers[0] != '\0' ||
        worker->settings.durability == GF_DURABILITY_SYNC)
        return;
    worker->batching = gf_alloc(GF_MEMORY_OTHER, sizeof(*worker->batching));
    *worker->batching = (struct gf_batching){.worker = worker, .post.done = set_post};
    gf_list_init(&worker->batching->posted);
    worker->core->multicast_hooks = &hooks;
    gf_latch_init(worker);
}

void gf_batching_deinit(struct gf_worker *worker)
{
    GF_ASSERT(!worker->batching || !worker->batching->set);
    gf_latch_deinit(worker);
    worker->core->multicast_hooks = NULL;
    gf_free(GF_MEMORY_OTHER, worker->batching);
    worker->batching = NULL;
}
