/* A set of batches, and the bytes in it. Private to batching.c and batch_*.c.
 *
 *     span      the commands of one connection, as a range of slots
 *      '-> slot     which batch has a command, and where
 *            '-> commands   [gf_batched, words][gf_batched, words] ...     written at home
 *                results    [gf_batch_result] ... [reply][reply] ...       written by the owner
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "core/buf.h"
#include "core/driver.h"
#include "core/mesh.h"
#include "core/multicast.h"
#include "shards/base/partitions/caller.h"
#include "shards/storage/log/durable.h"

struct gf_command;
struct gf_conn;
struct gf_request;
struct gf_transaction;
struct gf_worker;

#define GF_BATCH_WORDS_MAX 1025u  /* of one command */
#define GF_BATCH_SPLIT UINT16_MAX /* in place of a core */

enum gf_batched_mark {
    GF_BATCHED_PART = 1u << 0,    /* of a split command */
    GF_BATCHED_TIED = 1u << 1,    /* if it writes, then in the epoch of its set */
    GF_BATCHED_IN_EXEC = 1u << 2, /* so nothing may refuse it */
};

/* A row: a command in a batch, or its part for that core; aligned to 8 bytes. */
struct gf_batched {
    const struct gf_command *command;
    uint64_t key_hash; /* of its first key */
    struct gf_caller caller;
    uint32_t step; /* of its moment (partitions/moment.h) */
    uint16_t keys_count;
    uint16_t words_count;
    uint8_t marks;         /* enum gf_batched_mark */
    uint8_t others_count;  /* of a part: the other parts of its command */
    uint16_t partitions[]; /* of each key; the words follow */
};

enum gf_batch_outcome {
    GF_BATCH_REPLY,   /* the bytes are the reply */
    GF_BATCH_REQUEST, /* they are the address of a request, which has the reply or will get it */
};

struct gf_batch_result {
    uint32_t offset; /* of its bytes, in gf_core_batch.results */
    uint16_t size;
    uint8_t outcome; /* enum gf_batch_outcome */
    bool is_early;   /* it waits for the batch's message */
};

/* A request or a participant that travels with a batch, and runs behind its rows. */
struct gf_rider {
    struct gf_message *message;
    uint64_t sender;     /* its client or transaction: all of one are turned back, or none */
    uint32_t keys_first; /* in gf_core_batch.rider_hashes; of those that must meet no intent */
    uint32_t keys_count;
    uint32_t step;  /* as in a row */
    bool wants_all; /* ... or all keys */
    bool is_back;   /* set by the owner: it has ended, and comes home with the batch */
};

/* The commands for one owner. If some of its results are early, it comes home twice: at once for
 * the others, and later as a message. That leaves when the disk has all that they speak of, and
 * in a spread cluster behind their keyspace events. */
struct gf_core_batch {
    struct gf_message message;     /* first */
    struct gf_multicast_part part; /* its weight is the number of keys */
    uint32_t count;
    bool is_back;            /* the home core's */
    bool is_early;           /* set by the owner, and cleared at home */
    uint32_t queued_count;   /* rows that have left it, and that the set waits for ... */
    uint32_t writes_count;   /* ... and those of them that need the set's epoch */
    struct gf_settle settle; /* the owner's */
    struct gf_op leave;      /* the same */
    uint32_t riders_count;
    struct gf_buf riders;       /* struct gf_rider */
    struct gf_buf rider_hashes; /* uint64_t */
    struct gf_buf commands;
    struct gf_buf results; /* `count` of struct gf_batch_result, and then their bytes */
};

/* A split command has one `split` slot, one slot for each part, and then one byte for each key: the
 * index of its part. */
union gf_batch_slot {
    struct {
        uint16_t core;
        uint16_t index;  /* among the batch's commands */
        uint32_t offset; /* in gf_core_batch.commands */
    };
    struct {
        uint16_t mark; /* GF_BATCH_SPLIT */
        uint16_t parts_count;
        uint32_t keys_count;
    } split;
};

struct gf_batch_span {
    struct gf_request *place; /* stands for the replies in gf_conn.requests; NULL: answered */
    uint32_t first, end;      /* the slots that are not answered yet */
    uint32_t awaited;         /* the results of all slots before this one may be used */
    uint32_t untied;          /* the rows before this slot have GF_BATCHED_TIED */
    uint32_t keys_count;
    /* Until the set is posted: */
    struct gf_conn *conn;               /* pinned */
    struct gf_transaction *transaction; /* whose rows are its first; or NULL; owned */
    bool is_rider;                      /* `place` is that request, and there are no slots */
};

struct gf_batch_set {
    struct gf_multicast multicast;
    struct gf_link posted_link;
    struct gf_link link;   /* while some of its batches have just returned */
    struct gf_buf spans;   /* struct gf_batch_span */
    struct gf_buf slots;   /* union gf_batch_slot */
    uint32_t away_count;   /* batches that are not back, or are early; and queued rows */
    uint32_t keys_count;   /* of closed spans */
    uint32_t last_step;    /* of its rows and riders */
    struct gf_buf sharers; /* uint64_t: clients whose commands are to share a commit */
    size_t requests_size;  /* bytes that the clients have sent */
    _Atomic(const struct gf_buf *) turned_back; /* gf_batch_verdict; NULL: it is not decided yet */
    bool has_joint_write;
    bool is_in_epoch;                /* it keeps the epoch open until its tied writes have run */
    bool lingers;                    /* ... for which some were queued */
    uint32_t unwritten_count;        /* batches that are not back, and those queued rows */
    bool is_feeding;                 /* it counts in gf_server.feeding_count */
    struct gf_core_batch *batches[]; /* by core; owned; NULL: there is none */
};

static inline size_t gf_batch_align(size_t size)
{
    return (size + 7) & ~(size_t)7;
}

/* gf_batch_prefetch_to_write - another core has read the line when the block was last used. For
 * x86-64, the compiler's own prefetch would not take it from that core. */
static inline void gf_batch_prefetch_to_write(const char *address)
{
#ifdef __x86_64__
    __asm__("prefetchw (%0)" : : "r"(address));
#else
    __builtin_prefetch(address, 1);
#endif
}

/* gf_batch_slots_count - of the command that begins with this slot. */
static inline uint32_t gf_batch_slots_count(const union gf_batch_slot *slot)
{
    if (slot->core != GF_BATCH_SPLIT)
        return 1;
    return 1 + slot->split.parts_count + (uint32_t)gf_batch_align(slot->split.keys_count) / 8;
}

/* gf_batched_words - each is its size as a uint16_t, and its bytes. */
static inline char *gf_batched_words(const struct gf_batched *batched)
{
    return (char *)&batched->partitions[batched->keys_count];
}

/* gf_batch_word_next - the word at `*at`, which moves behind it. */
static inline struct gf_bytes gf_batch_word_next(const char **at)
{
    uint16_t size;

    memcpy(&size, *at, sizeof(size));
    *at += sizeof(size) + size;
    return (struct gf_bytes){.data = *at - size, .size = size};
}

/* gf_batched_hashes - of the keys of a row. Returns its size, up to the next row. */
size_t gf_batched_hashes(const struct gf_batched *batched, uint64_t seed, uint64_t *ret_hashes);

static inline struct gf_batched *gf_batched_at(const struct gf_batch_set *set,
                                               const union gf_batch_slot *slot)
{
    return (void *)(set->batches[slot->core]->commands.data + slot->offset);
}

static inline struct gf_rider *gf_batch_riders(const struct gf_core_batch *batch)
{
    return (void *)batch->riders.data;
}

static inline struct gf_batch_set *gf_batch_set_of(const struct gf_core_batch *batch)
{
    return gf_container(batch->part.multicast, struct gf_batch_set, multicast);
}

static inline struct gf_batch_result *gf_batch_results(const struct gf_core_batch *batch)
{
    return (void *)batch->results.data;
}

/* gf_batch_result_of - of a slot whose batch is back. */
static inline enum gf_batch_outcome gf_batch_result_of(const struct gf_batch_set *set,
                                                       const union gf_batch_slot *slot,
                                                       struct gf_bytes *ret_bytes)
{
    const struct gf_core_batch *batch = set->batches[slot->core];
    struct gf_batch_result result = gf_batch_results(batch)[slot->index];

    *ret_bytes =
        (struct gf_bytes){.data = batch->results.data + result.offset, .size = result.size};
    return (enum gf_batch_outcome)result.outcome;
}

static inline void gf_batch_append_reply(struct gf_chain *out, struct gf_bytes reply)
{
    char *at = gf_chain_reserve(out, reply.size);

    gf_chain_commit(out, reply.size);
    memcpy(at, reply.data, reply.size);
}

/* The hooks of the multicast: batch_run.c and batch_answer.c. */
void gf_batch_run(struct gf_core *core, struct gf_multicast_part *part);
void gf_batch_returned(struct gf_core *core, struct gf_list *parts);

/* gf_batch_settled - the message of a batch is home. */
void gf_batch_settled(struct gf_worker *worker, struct gf_message *message);

/* gf_batch_answer_early - hands out the first replies of spans that still wait for some core. */
void gf_batch_answer_early(struct gf_worker *worker, const struct gf_batch_set *set);

/* gf_batch_insert - the next reply of a span is that of `request`. */
void gf_batch_insert(struct gf_request *place, struct gf_request *request);

/* gf_batch_request - for the command that begins at `slot`, with the words that its client has
 * sent. It is the next reply of the span, if that still has a connection. */
struct gf_request *gf_batch_request(struct gf_worker *worker, const struct gf_batch_set *set,
                                    const union gf_batch_slot *slot, struct gf_request *place);

/* gf_batch_span_end - all its replies are handed out. */
void gf_batch_span_end(struct gf_worker *worker, struct gf_batch_span *span);

/* gf_batch_riders_run - on the owner, behind the rows. gf_batch_riders_home - when it is back.
 * gf_batch_riders_retry - batches are back, so there may be room for requests that wait for it. */
void gf_batch_riders_retry(struct gf_worker *worker);
void gf_batch_riders_run(struct gf_worker *worker, struct gf_core_batch *batch,
                         const struct gf_buf *turned_back);
void gf_batch_riders_home(struct gf_worker *worker, const struct gf_core_batch *batch);
