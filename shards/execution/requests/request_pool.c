/* The memory of requests: the pool, and each request's words, partitions and reply. */
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_caller.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

/* Requests kept for reuse: a deep pipeline of every connection of a benchmark; more go back to
 * the allocator. */
#define REQUESTS_POOL_MAX 8192
#define REQUESTS_TRIM_MAX 512 /* freed by one call of gf_requests_trim */

#define WORDS_KEPT_MIN 16384u /* bytes of a buffer that is worth more than a copy of its words */

static void reply_start(struct gf_request *request)
{
    gf_chain_init_inside(&request->reply, gf_request_reply_chunk(request), GF_REQUEST_REPLY);
}

/* As a release leaves it. */
static void request_clear(struct gf_request *request)
{
    request->state = GF_REQUEST_IDLE;
    request->relay = NULL;
    request->errand = NULL;
    request->waiter = NULL;
    request->claim = (struct gf_claim){0};
    request->link = (struct gf_link){0};
    request->conn = NULL;
    request->block = NULL;
    request->partitions_block = NULL;
    request->holds = false;
    request->is_in_batch = false;
    request->settle = (struct gf_settle){0};
    reply_start(request);
}

static inline struct gf_request *pool_acquire(struct gf_worker *worker)
{
    struct gf_link *link = gf_list_pop_front(&worker->requests_free);
    struct gf_request *request;

    if (link) {
        request = gf_container(link, struct gf_request, link);
        if (--worker->requests_free_count > 0)
            gf_request_prefetch(
                gf_container(worker->requests_free.head.next, struct gf_request, link));
    } else {
        request = gf_alloc_aligned(GF_MEMORY_OTHER, sizeof(*request), GF_CACHE_LINE);
        request_clear(request);
    }
    worker->requests_live++;
    request->message = (struct gf_message){.home = worker->core->id};
    request->owner = worker->core->id;
    request->state = GF_REQUEST_QUEUED;
    request->duration_ns = 0;
    request->position = 0;
    request->answered = false;
    request->words_count = 0;
    request->partitions_count = 0;
    request->hashes = NULL;
    request->generation = worker->requests_generation;
    request->passed_ns = 0;
    request->row = (struct gf_row){0};
    request->is_counted = false;
    return request;
}

struct gf_request *gf_request_acquire(struct gf_conn *conn, const struct gf_command *command)
{
    struct gf_request *request = pool_acquire(conn->worker);

    request->command = command;
    request->caller = gf_conn_caller(conn, conn->worker->core->id);
    request->discard = conn->reply.discard;
    request->conn = conn;
    return request;
}

void gf_request_line_up(struct gf_request *request)
{
    gf_list_push_back(&request->conn->requests, &request->link);
    request->conn->requests_count++;
}

struct gf_request *gf_request_acquire_for(struct gf_worker *worker, const struct gf_caller *caller)
{
    struct gf_request *request = pool_acquire(worker);

    request->caller = *caller;
    request->discard = false;
    return request;
}

/* The words are more than half of the buffer, so only one request in it can have such words. */
static bool words_fill(const struct gf_buf *in, const struct gf_bytes *words, uint32_t count)
{
    uintptr_t begin = (uintptr_t)words[0].data - (uintptr_t)in->data;
    uintptr_t end = (uintptr_t)words[count - 1].data + words[count - 1].size - (uintptr_t)in->data;

    return in->size >= WORDS_KEPT_MIN && count * sizeof(*words) <= GF_REQUEST_INSIDE &&
           begin < end && end <= in->size && end - begin > in->size / 2;
}

void gf_request_keep_words(struct gf_request *request, const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = request->conn->worker;
    struct gf_buf *in = &request->conn->in;

    if (!words_fill(in, words, count)) {
        gf_request_set_words(request, words, count);
        return;
    }
    GF_ASSERT(!worker->keeper);
    request->words = memcpy(request->inside, words, count * sizeof(*words));
    request->words_count = count;
    request->block = in->data;
    worker->keeper = request;
}

void gf_request_set_words(struct gf_request *request, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes *copies = (struct gf_bytes *)(void *)request->inside;
    size_t size = gf_words_copy_size(words, count);

    if (size > GF_REQUEST_INSIDE) {
        GF_ASSERT(!request->block);
        request->block = gf_alloc(GF_MEMORY_BUFFERS, size);
        copies = request->block;
    }
    gf_words_copy_to(words, count, copies);
    request->words = copies;
    request->words_count = count;
}

void gf_request_set_key(struct gf_request *request, uint16_t partition, uint64_t hash)
{
    request->key_hash = hash;
    request->partition = partition;
    request->partitions = &request->partition;
    request->hashes = &request->key_hash;
    request->partitions_count = 1;
}

void gf_request_set_partitions(struct gf_request *request, const uint16_t *partitions,
                               const uint64_t *hashes, uint32_t count)
{
    size_t hashes_size = hashes ? count * sizeof(*hashes) : 0;
    char *block = gf_alloc(GF_MEMORY_OTHER, hashes_size + count * sizeof(*partitions));

    GF_ASSERT(!request->partitions_block);
    if (hashes) {
        memcpy(block, hashes, hashes_size);
        request->hashes = (uint64_t *)(void *)block;
    }
    memcpy(block + hashes_size, partitions, count * sizeof(*partitions));
    request->partitions_block = block;
    request->partitions = (uint16_t *)(void *)(block + hashes_size);
    request->partitions_count = count;
}

/* gf_chain_splice, where the first chunk of `from` may be borrowed. */
static void chain_move(struct gf_chain *chain, struct gf_chain *from)
{
    gf_chain_seal(from);
    if (from->first && from->first->borrowed && from->first->used > 0) {
        gf_chain_append(chain, gf_chunk_bytes(from->first));
        gf_chain_consume(from, from->first->used);
    }
    gf_chain_splice(chain, from);
}

void gf_request_take_reply(struct gf_request *request, struct gf_chain *chain)
{
    chain_move(&request->reply, chain);
}

void gf_request_move_reply(struct gf_request *request, struct gf_chain *chain)
{
    struct gf_chunk *inside = gf_request_reply_chunk(request);
    struct gf_chain *reply = &request->reply;

    if (GF_LIKELY(reply->last == inside && !request->discard)) {
        gf_chain_append(chain, (struct gf_bytes){.data = inside->data,
                                                 .size = (size_t)(reply->cursor - inside->data)});
        reply->cursor = inside->data;
        return;
    }
    if (!request->discard)
        chain_move(chain, reply);
    gf_request_drop_reply(request);
}

void gf_request_drop_reply(struct gf_request *request)
{
    gf_chain_clear(&request->reply);
    reply_start(request);
}

void gf_request_release(struct gf_worker *worker, struct gf_request *request)
{
    GF_ASSERT(request->message.home == worker->core->id);
    GF_ASSERT(gf_link_is_free(&request->link));

    /* Taken already: it is as it was, and its lines need not be written again. */
    if (request->reply.cursor != gf_request_reply_chunk(request)->data)
        gf_request_drop_reply(request);
    if (GF_UNLIKELY(request->relay != NULL))
        gf_scan_relay_end(request);
    if (request->block) {
        if (GF_UNLIKELY(worker->keeper == request))
            worker->keeper = NULL; /* the block is still its connection's */
        else
            gf_free(GF_MEMORY_BUFFERS, request->block);
        request->block = NULL;
    }
    if (request->partitions_block) {
        gf_free(GF_MEMORY_OTHER, request->partitions_block);
        request->partitions_block = NULL;
    }
    request->state = GF_REQUEST_IDLE;
    request->conn = NULL;
    worker->requests_live--;
    if (GF_UNLIKELY(request->generation != worker->requests_generation))
        --*(request->generation == 0 ? &worker->requests_retired : &worker->requests_older);
    if (worker->requests_free_count >= REQUESTS_POOL_MAX) {
        gf_free(GF_MEMORY_OTHER, request);
        return;
    }
    /* Front: the one used last is still in the cache. */
    gf_list_push_front(&worker->requests_free, &request->link);
    worker->requests_free_count++;
}

void gf_requests_begin_generation(struct gf_worker *worker, uint64_t generation)
{
    if (generation == worker->requests_generation)
        return;
    worker->requests_generation = generation;
    worker->requests_older = worker->requests_live - worker->requests_retired;
}

void gf_request_give(struct gf_worker *worker, struct gf_request *request)
{
    GF_ASSERT(request->generation == worker->requests_generation);
    worker->requests_live--;
    request->generation = 0;
    request->is_in_batch = true;
}

void gf_request_backdate(struct gf_worker *worker, struct gf_request *request, uint64_t generation)
{
    GF_ASSERT(request->generation == worker->requests_generation);
    GF_ASSERT(generation != 0);
    worker->requests_older += generation != worker->requests_generation;
    request->generation = generation;
}

void gf_request_adopt(struct gf_worker *worker, struct gf_request *request, uint64_t generation)
{
    GF_ASSERT(request->is_in_batch);
    worker->requests_live++;
    request->generation = worker->requests_generation;
    request->is_in_batch = false;
    gf_request_backdate(worker, request, generation);
}

void gf_request_retire(struct gf_worker *worker, struct gf_request *request)
{
    if (request->generation == 0)
        return;
    worker->requests_older -= request->generation != worker->requests_generation;
    worker->requests_retired++;
    request->generation = 0;
}

void gf_requests_trim(struct gf_worker *worker, size_t size)
{
    size_t count_max = size / sizeof(struct gf_request);

    for (uint32_t i = 0; i < REQUESTS_TRIM_MAX && worker->requests_free_count > count_max; i++) {
        struct gf_link *link = gf_list_pop_front(&worker->requests_free);

        worker->requests_free_count--;
        gf_free(GF_MEMORY_OTHER, gf_container(link, struct gf_request, link));
    }
}

void gf_requests_deinit(struct gf_worker *worker)
{
    struct gf_link *link;

    GF_ASSERT(worker->requests_live == 0);
    while ((link = gf_list_pop_front(&worker->requests_free)))
        gf_free(GF_MEMORY_OTHER, gf_container(link, struct gf_request, link));
}
