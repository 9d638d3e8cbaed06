/* Putting commands into the open set of batches. Private to batching.c and batch_*.c. */
#pragma once

#include "core/reserve.h"
#include "shards/base/partitions/moment.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/batches/batch_set.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/clients/conn.h"

struct gf_ahead;

#define GF_BATCH_WRITE_AHEAD 512u /* bytes */

/* Of one core. */
struct gf_batching {
    struct gf_worker *worker;
    struct gf_batch_set *set;  /* that is being filled; or NULL */
    struct gf_batch_span span; /* that is being filled, if it has a place */
    size_t batch_size;         /* of the last batch; the next ones will be alike */
    struct gf_op post;
    struct gf_buf waiting;           /* requests to carry, whose cores have no room */
    const struct gf_command *barren; /* the last write that feeds no blocked pop */
    struct gf_list posted;           /* gf_batch_set.posted_link, oldest first */
    uint64_t serial;                 /* of the set that is being filled, or will be next */
};

/* A command that is to join. */
struct gf_batch_command {
    const struct gf_command *row;
    const struct gf_bytes *words;
    uint32_t words_count;
    size_t size; /* bytes of the words, at least */
};

/* gf_batch_set_open - unless it is open. Something must join it. */
void gf_batch_set_open(struct gf_batching *batching);

struct gf_core_batch *gf_batch_create(struct gf_batching *batching, uint16_t core);

/* gf_batch_is_allowed - the connection may use batches, those bits of its attention aside.
 * gf_batch_admits - the command needs no further check. */
bool gf_batch_is_allowed(const struct gf_conn *conn, uint32_t harmless);
bool gf_batch_admits(const struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_batch_begin_joint_write - rows of one write may go to several cores. With true, the set is
 * open, and such a write must join it. */
bool gf_batch_begin_joint_write(struct gf_batching *batching);

/* gf_batch_note_write - it has joined the open set. A blocked pop must not see two keys of one
 * connection appear in another order. */
void gf_batch_note_write(struct gf_conn *conn, const struct gf_command *command, uint64_t key_hash);

/* gf_batch_span_grow - the connection's span gets more commands. It is opened if need be. */
void gf_batch_span_grow(struct gf_conn *conn, uint32_t keys_count);

/* gf_batch_is_split - it treats each key on its own, as MGET does.
 * gf_batch_split_fits - such a command cannot have too many parts.
 * gf_batch_split_put - it joins. Its cores have room. */
bool gf_batch_is_split(const struct gf_batch_command *command);
bool gf_batch_split_fits(const struct gf_worker *worker, const struct gf_batch_command *command);
void gf_batch_split_put(struct gf_conn *conn, const struct gf_batch_command *command,
                        uint8_t marks);

/* gf_batch_split_add - returns false: it is no split command, or cannot join now. */
bool gf_batch_split_add(struct gf_conn *conn, const struct gf_ahead *ahead);

/* Returns where the next bytes go. */
static inline void *gf_batch_room(struct gf_buf *buf, size_t size)
{
    if (GF_UNLIKELY(buf->capacity - buf->size < size) && gf_buf_reserve(buf, size) != GF_OK)
        gf_reserve_give_up(size);
    return buf->data + buf->size;
}

static inline uint32_t gf_batch_next_slot(const struct gf_batch_set *set)
{
    return (uint32_t)(set->slots.size / sizeof(union gf_batch_slot));
}

static inline union gf_batch_slot *gf_batch_add_slots(struct gf_batch_set *set, uint32_t count)
{
    union gf_batch_slot *slots = gf_batch_room(&set->slots, count * sizeof(*slots));

    set->slots.size += count * sizeof(*slots);
    return slots;
}

static inline struct gf_core_batch *gf_batch_of(struct gf_batching *batching, uint16_t core)
{
    struct gf_core_batch *batch = batching->set->batches[core];

    return GF_LIKELY(batch != NULL) ? batch : gf_batch_create(batching, core);
}

/* Appends a command without its words, and makes room for them. */
static inline __attribute__((always_inline)) struct gf_batched *
gf_batched_begin(struct gf_core_batch *batch, const struct gf_caller *caller,
                 const struct gf_batch_command *command, union gf_batch_slot *ret_slot)
{
    size_t words_size = command->size + 2 * sizeof(uint16_t) * command->words_count;
    struct gf_batched *batched = gf_batch_room(&batch->commands, sizeof(*batched) + 8 + words_size);

    gf_batch_prefetch_to_write((char *)batched + GF_BATCH_WRITE_AHEAD);
    *ret_slot = (union gf_batch_slot){.core = batch->part.to,
                                      .index = (uint16_t)batch->count++,
                                      .offset = (uint32_t)batch->commands.size};
    batched->command = command->row;
    batched->caller = *caller;
    batched->step = gf_batch_set_of(batch)->last_step += GF_MOMENT_STRIDE;
    return batched;
}

static inline void gf_batched_end(struct gf_core_batch *batch, const char *end, uint32_t keys_count)
{
    batch->commands.size = gf_batch_align((size_t)(end - batch->commands.data));
    batch->part.weight += keys_count;
}

/* Two moves of a constant `piece` copy a word of one to two times that size. */
static inline void gf_batch_copy_ends(char *to, struct gf_bytes word, size_t piece)
{
    memcpy(to, word.data, piece);
    memcpy(to + word.size - piece, word.data + word.size - piece, piece);
}

/* Returns where the next word goes. Most words are too short to pay for a call. */
static inline __attribute__((always_inline)) char *gf_batch_word_put(char *at, struct gf_bytes word)
{
    uint16_t size = (uint16_t)word.size;

    memcpy(at, &size, sizeof(size));
    at += sizeof(size);
    if (word.size > 32)
        memcpy(at, word.data, word.size);
    else if (word.size >= 16)
        gf_batch_copy_ends(at, word, 16);
    else if (word.size >= 8)
        gf_batch_copy_ends(at, word, 8);
    else if (word.size >= 4)
        gf_batch_copy_ends(at, word, 4);
    else if (word.size >= 2)
        gf_batch_copy_ends(at, word, 2);
    else if (word.size == 1)
        *at = *word.data;
    return at + word.size;
}

/* Appends a command with one key. The caller sets its hash and its marks. */
static inline __attribute__((always_inline)) struct gf_batched *
gf_batch_put(struct gf_core_batch *batch, const struct gf_caller *caller,
             const struct gf_batch_command *command, uint16_t partition,
             union gf_batch_slot *ret_slot)
{
    struct gf_batched *batched = gf_batched_begin(batch, caller, command, ret_slot);
    char *at;

    batched->keys_count = 1;
    batched->partitions[0] = partition;
    batched->words_count = (uint16_t)command->words_count;
    at = gf_batched_words(batched);
    for (uint32_t i = 0; i < command->words_count; i++)
        at = gf_batch_word_put(at, command->words[i]);
    gf_batched_end(batch, at, 1);
    return batched;
}

/* gf_batch_command_of - a macro, because this header cannot see the worker. */
#define gf_batch_command_of(worker, ahead)                                                         \
    ((struct gf_batch_command){.row = (ahead)->command,                                            \
                               .words = &(worker)->words.items[(ahead)->parsed.words_first],       \
                               .words_count = (ahead)->parsed.words_count,                         \
                               .size = (ahead)->parsed.size})
