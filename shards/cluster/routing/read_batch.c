/* Checks and runs the parts of a batch, on the core that has their keys. See read_batch.h. */
#include "shards/cluster/routing/read_batch.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/strict.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/read_locks.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define REPLY_SIZE_MAX (1u << 20)    /* bytes of one part */
#define ANSWER_SIZE_MAX (256u << 10) /* bytes, after which no further part runs */
#define REPLY_INSIDE 4096u
#define AHEAD 8u /* words between the prefetch of a bucket, that of its object, and their use */

struct batch {
    struct gf_errand errand;
    struct gf_buf bytes; /* the batch, and then the answer */
    gf_read_batch_done *done;
    void *owner;
};

struct part {
    const struct gf_command *command;
    uint32_t db;
    uint32_t flags;
    uint32_t lock_us;
    uint32_t first; /* index of its first key among all words */
    uint32_t keys_count;
    uint32_t words_count; /* with its name */
    bool has_one_key;
};

/* A batch while it runs. The arrays are one block, and all but the last go by word. */
struct reading {
    struct gf_worker *worker;
    struct gf_request *request;
    struct gf_read_mark since;
    struct gf_bytes *words;
    const struct gf_keyspace **keyspaces; /* NULL: there is none to look into */
    uint64_t *hashes;
    uint16_t *partitions;
    struct part *parts;
    uint32_t words_count;
    uint32_t parts_count;
    uint32_t prefetched_count;
    struct gf_chain answer;
};

bool gf_read_batch_takes(const struct gf_command *command)
{
    uint32_t others = GF_WRITE | GF_HOME | GF_ALL_KEYS | GF_CURSOR | GF_BLOCKING | GF_SLICED;

    return (command->merge == GF_MERGE_KEYS || command->merge == GF_MERGE_SUM) &&
           (command->flags & (GF_READ | others)) == GF_READ && command->arity == -2 &&
           command->key_first == 1 && command->key_last == -1 && command->key_step == 1 &&
           !command->find_keys && !command->finds_more && command->run;
}

/* Like TTL or SRANDMEMBER. The tips are those of Redis, which has none for HTTL. But a read with a
 * block of FIELDS asks for their times. */
static bool may_vary(const struct gf_command *command)
{
    const char *tip = command->tips ? strstr(command->tips, "nondeterministic_output") : NULL;
    const char *token = command->args_count > 1 ? command->args[1].token : NULL;

    return (tip && strstr(tip, "nondeterministic_output_order") != tip) ||
           (token && strcmp(token, "FIELDS") == 0);
}

bool gf_read_batch_takes_one(const struct gf_command *command)
{
    uint32_t others = GF_WRITE | GF_MAY_REPLICATE | GF_HOME | GF_ALL_KEYS | GF_CURSOR;

    return gf_command_has_one_key(command) && command->key_first == 1 &&
           (command->flags & (GF_READ | others)) == GF_READ && command->run &&
           !command->finds_more && !gf_command_is_strict(command) && !may_vary(command);
}

/* ---- parsing --------------------------------------------------------------------------------- */

static void key_add(struct reading *r, uint32_t db, struct gf_bytes key)
{
    const struct gf_worker *worker = r->worker;
    uint32_t id = gf_router_partition(&worker->server->router, key);
    bool is_here = worker->homes[id] == worker->core->id && gf_locks_let_tidy(&worker->locks, id);

    r->keyspaces[r->words_count] = is_here ? worker->partitions[id]->databases[db] : NULL;
    r->hashes[r->words_count] = gf_keyspace_hash(worker->server->hash_seed, key);
    r->partitions[r->words_count] = (uint16_t)id;
    r->words[r->words_count++] = key;
}

static void part_parse(struct reading *r, struct gf_loader *loader, uint32_t words_left)
{
    struct part part = {.first = r->words_count + 1};
    uint32_t count;

    part.db = (uint32_t)gf_load_up_to(loader, r->worker->settings.databases - 1);
    part.flags = (uint32_t)gf_load_up_to(loader, UINT32_MAX);
    part.lock_us = (uint32_t)gf_load_up_to(loader, UINT32_MAX);
    count = (uint32_t)gf_load_up_to(loader, words_left);
    if (count < 2) {
        gf_loader_fail(loader);
        return;
    }
    r->keyspaces[r->words_count] = NULL;
    r->words[r->words_count] = gf_load_bytes(loader);
    part.command = gf_registry_find(r->worker->plugins->registry, r->words[r->words_count++]);
    part.has_one_key = part.command && gf_command_has_one_key(part.command);
    part.words_count = count;
    for (; part.keys_count < (part.has_one_key ? 1 : count - 1); part.keys_count++)
        key_add(r, part.db, gf_load_bytes(loader));
    for (uint32_t i = 1 + part.keys_count; i < count; i++) {
        r->keyspaces[r->words_count] = NULL;
        r->words[r->words_count++] = gf_load_bytes(loader);
    }
    r->parts[r->parts_count++] = part;
}

/* The caller frees r->words in any case. */
static bool batch_parse(struct reading *r, struct gf_bytes bytes)
{
    struct gf_loader loader = gf_loader_of(bytes);
    size_t word_size = sizeof(*r->words) + sizeof(void *) + sizeof(uint64_t) + sizeof(uint16_t);
    uint32_t count;

    r->since.stamp = gf_load_u64(&loader);
    r->since.time_ms = gf_load_u64(&loader);
    count = (uint32_t)gf_load_up_to(&loader, UINT64_C(2) * GF_READ_WORDS_MAX);
    r->words = gf_alloc(GF_MEMORY_OTHER, count * word_size + count / 2 * sizeof(*r->parts));
    r->keyspaces = (const struct gf_keyspace **)(void *)(r->words + count);
    r->hashes = (uint64_t *)(void *)(r->keyspaces + count);
    r->parts = (struct part *)(void *)(r->hashes + count);
    r->partitions = (uint16_t *)(void *)(r->parts + count / 2);
    while (gf_loader_left(&loader) > 0)
        part_parse(r, &loader, count - r->words_count);
    return gf_loader_ok(&loader);
}

/* ---- one part -------------------------------------------------------------------------------- */

/* A command prefetches only its own keys, and among many nodes a part has one or two. */
static void part_prefetch(struct reading *r, const struct part *part)
{
    uint32_t i = r->prefetched_count > part->first ? r->prefetched_count : part->first;
    uint32_t end = part->first + 3 * AHEAD;

    for (; i < end && i < r->words_count + AHEAD; i++) {
        if (i < r->words_count && r->keyspaces[i])
            gf_keyspace_prefetch_bucket(r->keyspaces[i], r->hashes[i]);
        if (i >= part->first + AHEAD && r->keyspaces[i - AHEAD])
            gf_keyspace_prefetch_object(r->keyspaces[i - AHEAD], r->hashes[i - AHEAD]);
    }
    r->prefetched_count = i;
}

/* A batch runs in one step, so only a transaction can wait for the disk. */
static bool part_is_cold(const struct reading *r, const struct part *part)
{
    const struct gf_cold_command command = {.row = part->command,
                                            .words = r->words + part->first - 1,
                                            .words_count = part->words_count,
                                            .db = part->db};

    return gf_cold_command_would_block(r->worker, command);
}

static bool part_is_known(const struct part *part)
{
    if (!part->has_one_key)
        return part->command && gf_read_batch_takes(part->command);
    return gf_read_batch_takes_one(part->command) &&
           gf_command_arity_ok(part->command, part->words_count);
}

/* Whether it may look at its keys. Those who only wait for one have not changed anything yet. */
static enum gf_read_verdict part_admit(const struct reading *r, const struct part *part)
{
    const struct gf_worker *worker = r->worker;

    if (!part_is_known(part))
        return GF_READ_REFUSED;
    if (gf_chain_size(&r->answer) > ANSWER_SIZE_MAX)
        return GF_READ_PUT_OFF;
    for (uint32_t i = part->first; i < part->first + part->keys_count; i++) {
        if (worker->homes[r->partitions[i]] != worker->core->id)
            return GF_READ_REFUSED;
        if (!gf_locks_let_tidy(&worker->locks, r->partitions[i]) ||
            gf_locks_has_writer(&worker->locks, r->hashes[i]))
            return GF_READ_HELD;
    }
    return worker->cold && part_is_cold(r, part) ? GF_READ_REFUSED : GF_READ_GOOD;
}

/* An expired key gets its stamp only when it is removed. */
static bool part_has_expired(const struct reading *r, const struct part *part)
{
    uint64_t now_ms = gf_core_now_ms(r->worker->core);

    if (now_ms <= r->since.time_ms)
        return false;
    for (uint32_t i = part->first; i < part->first + part->keys_count; i++) {
        const struct gf_keyspace *keyspace = r->keyspaces[i];

        if (keyspace &&
            gf_keyspace_volatile_count(keyspace) + gf_keyspace_going_count(keyspace) > 0 &&
            !gf_keyspace_peek_key(keyspace, r->hashes[i], r->words[i], now_ms) &&
            gf_keyspace_peek_key(keyspace, r->hashes[i], r->words[i], r->since.time_ms))
            return true;
    }
    return false;
}

static bool reply_may_grow(struct gf_reply_budget *budget, size_t size)
{
    (void)budget; /* all have the same limit */
    return size <= REPLY_SIZE_MAX;
}

/* Returns GOOD, or why there is no reply. A long command counts only when a transaction runs it.
 *
 * look_ms    the time of a run that is only a look; otherwise 0
 */
static enum gf_read_verdict part_run(struct reading *r, const struct part *part, uint64_t look_ms,
                                     struct gf_reply_budget *budget)
{
    const struct gf_lookups lookups = r->worker->key_counts.lookups;
    struct gf_reply reply;
    const struct gf_caller caller = {.db = part->db,
                                     .resp = part->flags & GF_READ_RESP3 ? 3 : 2,
                                     .budget = GF_BUDGET_CHAIN,
                                     .no_touch = part->flags & GF_READ_NO_TOUCH};
    struct gf_run run = gf_run_of(&r->worker->space.space, &caller, part->command,
                                  r->words + part->first - 1, part->words_count, &reply);

    run.partition = r->partitions[part->first];
    run.key_hash = r->hashes[part->first];
    run.now_ms = look_ms;
    run.part = (part->flags & GF_READ_REPEATED) || look_ms != 0; /* it is no further call */
    run.may_postpone = gf_command_may_postpone(part->command);
    if (run.part)
        gf_run_make_probe(&run);
    gf_caller_reply(&caller, &reply, &budget->chain);
    gf_run_command(r->worker, &run);
    gf_request_wait_for(r->request, run.position);
    if (run.postponed) {
        r->worker->key_counts.lookups = lookups;
        return GF_READ_REFUSED;
    }
    if ((run.failure == GF_MSG_NONE || part->has_one_key) && !gf_chain_is_cut(&budget->chain))
        return GF_READ_GOOD;
    return gf_view_has_version(&r->worker->view, GF_READ_DROPPED_VERSION) ? GF_READ_DROPPED
                                                                          : GF_READ_REFUSED;
}

static void part_look(struct reading *r, const struct part *part, uint64_t time_ms,
                      struct gf_buf *ret_reply)
{
    struct gf_reply_budget reply = {.allows = reply_may_grow};

    if (part_run(r, part, time_ms, &reply) == GF_READ_GOOD)
        gf_buf_take_chain(ret_reply, &reply.chain);
    gf_chain_clear(&reply.chain);
}

/* Nor does a field that has expired get a stamp. So the command is asked at both times. */
static bool part_has_lost_fields(struct reading *r, const struct part *part)
{
    const struct gf_keyspace *keyspace = r->keyspaces[part->first];
    uint64_t now_ms = gf_core_now_ms(r->worker->core);
    struct gf_buf then = {0}, now = {0};
    const struct gf_object *object;
    bool has_lost;

    if (!part->has_one_key || !keyspace || gf_keyspace_going_count(keyspace) == 0 ||
        now_ms <= r->since.time_ms)
        return false;
    object = gf_keyspace_peek_key(keyspace, r->hashes[part->first], r->words[part->first], 0);
    if (!object || !gf_object_goes(object))
        return false;
    part_look(r, part, r->since.time_ms + (r->since.time_ms == 0), &then);
    part_look(r, part, now_ms, &now);
    has_lost = !gf_bytes_equal(gf_buf_bytes(&then), gf_buf_bytes(&now));
    gf_buf_deinit(&then);
    gf_buf_deinit(&now);
    return has_lost;
}

static bool part_is_unchanged(struct reading *r, const struct part *part)
{
    return gf_stamps_are_below(r->worker, r->partitions + part->first, r->hashes + part->first,
                               part->keys_count, r->since.stamp) &&
           !part_has_expired(r, part) && !part_has_lost_fields(r, part);
}

/* The statistics count the first run, which therefore happens on changed keys too. */
static void part_answer(struct reading *r, const struct part *part)
{
    _Alignas(struct gf_chunk) char inside[sizeof(struct gf_chunk) + REPLY_INSIDE];
    struct gf_reply_budget reply = {.allows = reply_may_grow};
    struct gf_saver saver = {.chain = &r->answer};
    enum gf_read_verdict verdict = part_admit(r, part);

    gf_chain_init_inside(&reply.chain, (struct gf_chunk *)(void *)inside, REPLY_INSIDE);
    if (verdict == GF_READ_GOOD) {
        bool is_unchanged = part_is_unchanged(r, part);

        if (is_unchanged || !(part->flags & GF_READ_REPEATED))
            verdict = part_run(r, part, 0, &reply);
        if (verdict == GF_READ_GOOD && !is_unchanged)
            verdict = GF_READ_CHANGED;
        if (verdict < GF_READ_REFUSED && part->lock_us > 0)
            gf_read_locks_take(r->worker, r->partitions + part->first, r->hashes + part->first,
                               part->keys_count, part->lock_us);
    }
    gf_save_u64(&saver, verdict);
    if (verdict == GF_READ_GOOD) {
        gf_save_u64(&saver, gf_chain_size(&reply.chain));
        gf_chain_seal(&reply.chain);
        for (const struct gf_chunk *chunk = reply.chain.first; chunk; chunk = chunk->next)
            gf_chain_append(&r->answer, gf_chunk_bytes(chunk));
    }
    gf_chain_clear(&reply.chain);
}

/* ---- the batch ------------------------------------------------------------------------------- */

/* This core's own directory admits the keys. A partition leaves only after all cores have ceased to
 * admit requests for it, and the batch runs in one step. */
static bool batch_run(struct gf_worker *worker, struct gf_request *request)
{
    struct batch *batch = gf_container(request->errand, struct batch, errand);
    struct reading r = {.worker = worker, .request = request};
    struct gf_saver saver = {.chain = &r.answer};
    struct gf_timing_span span;

    gf_timing_begin(worker, &span);
    (void)gf_directory_look(worker);
    if (batch_parse(&r, gf_buf_bytes(&batch->bytes)) && worker->view.role == GF_ROLE_LEADER) {
        gf_save_u64(&saver, gf_stamps_advance(worker));
        gf_save_u64(&saver, gf_core_now_ms(worker->core));
        for (const struct part *part = r.parts; part < r.parts + r.parts_count; part++) {
            part_prefetch(&r, part);
            part_answer(&r, part);
        }
        (void)gf_timing_batch(worker);
    }
    gf_free(GF_MEMORY_OTHER, r.words);
    gf_buf_deinit(&batch->bytes);
    if (gf_buf_try_reserve(&batch->bytes, gf_chain_size(&r.answer)) == GF_OK)
        gf_buf_take_chain(&batch->bytes, &r.answer);
    gf_chain_clear(&r.answer);
    return true;
}

/* A deposed node ends all waits for its logs, though no majority has confirmed them. */
static void batch_done(struct gf_worker *worker, struct gf_errand *errand)
{
    struct batch *batch = gf_container(errand, struct batch, errand);
    bool is_valid = worker->view.role == GF_ROLE_LEADER && batch->bytes.size > 0;

    batch->done(batch->owner, is_valid ? gf_buf_bytes(&batch->bytes) : GF_BYTES(""));
    gf_buf_deinit(&batch->bytes);
    gf_free(GF_MEMORY_OTHER, batch);
}

void gf_read_batch_start(struct gf_worker *worker, uint16_t core, struct gf_buf *bytes,
                         gf_read_batch_done *done, void *owner)
{
    struct batch *batch = gf_alloc(GF_MEMORY_OTHER, sizeof(*batch));
    struct gf_request *request;

    *batch = (struct batch){{.run = batch_run, .done = batch_done}, *bytes, done, owner};
    *bytes = (struct gf_buf){0};
    request = gf_request_acquire_for(worker, &(struct gf_caller){.resp = 2});
    request->command = gf_registry_find(worker->plugins->registry, GF_BYTES("PING"));
    request->errand = &batch->errand;
    request->owner = core;
    gf_batching_start(worker, request);
}

static void answer_send(void *owner, struct gf_bytes answer)
{
    struct gf_conn *conn = owner;

    if (conn->state <= GF_CONN_DRAINING)
        gf_resp_put_word(&conn->out, answer);
    gf_conn_flush_later(conn);
    if (conn->held)
        gf_conn_release(conn);
    gf_conn_unpin(conn);
}

/* A circuit that is answered at once is not held, because its release would cost another turn. */
void gf_read_batch_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    uint32_t pins = conn->pins;
    struct gf_buf bytes = {0};
    uint64_t core;

    if (count != 3 || !gf_bytes_parse_u64(words[1], &core) || core >= conn->worker->core->count ||
        words[2].size == 0 || gf_buf_append(&bytes, words[2]) != GF_OK) {
        gf_served_refuse(conn);
        return;
    }
    gf_conn_pin(conn);
    gf_read_batch_start(conn->worker, (uint16_t)core, &bytes, answer_send, conn);
    if (conn->pins > pins)
        gf_conn_hold(conn);
}
