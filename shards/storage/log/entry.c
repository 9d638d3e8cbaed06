/* Commands as bytes of a log, and back. See entry.h. */
#include "shards/storage/log/entry.h"

#include <endian.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/error.h"
#include "core/extent.h"
#include "shards/base/partitions/hidden.h"
#include "shards/storage/log/compress.h"

#define NUMBER_SIZE_MAX 10 /* bytes of 64 bits, 7 at a time */
#define HEAD_SIZE_MAX 64   /* bytes of all steps in front of a command's words */
#define MOVE_PIECE (1u << 20)
#define MOVE_KEPT 4096u /* bytes at the start of a moved word that stay readable */
#define WORDS_FIRST 16
#define LIMITS_COUNT 12
#define STREAMS_COUNT 3
#define PIECE_FIRST 1u
#define PIECE_LAST 2u
#define GAIN_PART 8 /* a block is smaller by so much, or there is none */

enum entry_step {
    STEP_TIME = 1,
    STEP_DATABASE,
    STEP_LIMITS,
    STEP_SEED,
    STEP_COMMAND,
    STEP_VALUE,
    STEP_KEY,
    STEP_JOINT,
    STEP_DONE,
    STEP_ANEW,
    STEP_WALKED,
    STEP_WRITTEN,
    STEP_COMPRESSED,
    STEP_EPOCH,
    STEP_SAFE,
    STEP_VOID,
    STEP_ABORT,
    STEP_FORGET,
    STEP_CLOCK,
    STEP_USED,
    STEP_PIECE,
    STEP_DRAFT,
    STEP_STORE,
    STEP_STREAMS,
    STEP_DIGEST,
};

/* Of the steps that are written and read like some other. */
static const uint8_t steps_by_result[] = {
    [GF_ENTRY_DONE] = STEP_DONE,   [GF_ENTRY_ABORT] = STEP_ABORT, [GF_ENTRY_FORGET] = STEP_FORGET,
    [GF_ENTRY_EPOCH] = STEP_EPOCH, [GF_ENTRY_SAFE] = STEP_SAFE,   [GF_ENTRY_VOID] = STEP_VOID,
    [GF_ENTRY_CLOCK] = STEP_CLOCK, [GF_ENTRY_USED] = STEP_USED,   [GF_ENTRY_DIGEST] = STEP_DIGEST,
};

/* ---- writing ------------------------------------------------------------------------------- */

/* All of these write to `at`, where there is room, and return where it goes on. */
static inline char *put_byte(char *at, uint8_t byte)
{
    *at = (char)byte;
    return at + 1;
}

static inline char *put_number(char *at, uint64_t number)
{
    while (GF_UNLIKELY(number >= 0x80)) {
        at = put_byte(at, (uint8_t)(number | 0x80));
        number >>= 7;
    }
    return put_byte(at, (uint8_t)number);
}

static inline char *put_u64(char *at, uint64_t number)
{
    uint64_t bytes = htole64(number);

    memcpy(at, &bytes, sizeof(bytes));
    return at + sizeof(bytes);
}

static inline char *put_word(char *at, struct gf_bytes word)
{
    at = put_number(at, word.size);
    if (word.size > 0)
        memcpy(at, word.data, word.size);
    return at + word.size;
}

/* What a client chose the size of was admitted, and fits a second time: or the process ends, since
 * the command has run and cannot be kept. */
static inline char *entry_reserve(struct gf_buf *entry, size_t size)
{
    int error = gf_buf_reserve(entry, size);

    GF_ASSERT(error == GF_OK);
    return entry->data + entry->size;
}

/* What was written ends at `at`. */
static inline void entry_commit(struct gf_buf *entry, const char *at)
{
    entry->size = (size_t)(at - entry->data);
    GF_ASSERT(entry->size <= entry->capacity);
}

static inline char *put_begin(char *at, const struct gf_buf *entry, struct gf_entry_state *state)
{
    if (GF_LIKELY(entry->size > 0))
        return at;
    state->now_ms = 0;
    state->db = 0;
    return put_byte(at, GF_ENTRY_VERSION);
}

/* Clock and database of what follows, where they are not those of what came before. */
static inline char *put_seen(char *at, struct gf_entry_state *state,
                             const struct gf_entry_seen *seen)
{
    if (state->now_ms != seen->now_ms) {
        at = put_u64(put_byte(at, STEP_TIME), seen->now_ms);
        state->now_ms = seen->now_ms;
    }
    if (state->db != seen->db) {
        at = put_number(put_byte(at, STEP_DATABASE), seen->db);
        state->db = seen->db;
    }
    return at;
}

static inline char *put_command(char *at, const struct gf_entry_seen *seen, uint32_t words_count)
{
    if (seen->seed != 0)
        at = put_u64(put_byte(at, STEP_SEED), seen->seed);
    return put_number(put_byte(at, STEP_COMMAND), words_count);
}

void gf_entry_add(struct gf_buf *entry, struct gf_entry_state *state,
                  const struct gf_entry_seen *seen, uint32_t words_count)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX);

    at = put_seen(put_begin(at, entry, state), state, seen);
    entry_commit(entry, put_command(at, seen, words_count));
}

void gf_entry_add_word(struct gf_buf *entry, struct gf_bytes word)
{
    entry_commit(entry, put_word(entry_reserve(entry, NUMBER_SIZE_MAX + word.size), word));
}

size_t gf_entry_omit_word(struct gf_buf *entry, size_t size)
{
    entry_commit(entry, put_number(entry_reserve(entry, NUMBER_SIZE_MAX), size));
    return entry->size;
}

void gf_entry_move_word(struct gf_buf *entry, struct gf_bytes word)
{
    char *at = put_number(entry_reserve(entry, NUMBER_SIZE_MAX + word.size), word.size);

    for (size_t done = 0; done < word.size; done += MOVE_PIECE) {
        size_t size = word.size - done < MOVE_PIECE ? word.size - done : MOVE_PIECE;

        memcpy(at + done, word.data + done, size);
        if (size == MOVE_PIECE)
            gf_extent_discard(word.data + done + MOVE_KEPT, size - MOVE_KEPT);
    }
    entry_commit(entry, at + word.size);
}

void gf_entry_add_words(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, const struct gf_bytes *words,
                        uint32_t count)
{
    if (gf_entry_try_add_words(entry, state, seen, words, count))
        return;
    gf_entry_add(entry, state, seen, count);
    for (uint32_t i = 0; i < count; i++)
        gf_entry_add_word(entry, words[i]);
}

bool gf_entry_try_add_words(struct gf_buf *entry, struct gf_entry_state *state,
                            const struct gf_entry_seen *seen, const struct gf_bytes *words,
                            uint32_t count)
{
    size_t size = HEAD_SIZE_MAX;
    char *at;

    for (uint32_t i = 0; i < count; i++)
        size += NUMBER_SIZE_MAX + words[i].size;
    if (GF_UNLIKELY(entry->capacity - entry->size < size))
        return false;
    at = entry->data + entry->size;
    at = put_seen(put_begin(at, entry, state), state, seen);
    at = put_command(at, seen, count);
    for (uint32_t i = 0; i < count; i++)
        at = put_word(at, words[i]);
    entry_commit(entry, at);
    return true;
}

void gf_entry_add_chain(struct gf_buf *entry, const struct gf_chain *word)
{
    size_t size = gf_chain_size(word);
    char *at = put_number(entry_reserve(entry, NUMBER_SIZE_MAX + size), size);

    for (const struct gf_chunk *chunk = word->first; chunk; chunk = chunk->next) {
        memcpy(at, chunk->data, chunk->used);
        at += chunk->used;
    }
    entry_commit(entry, at);
}

/* The options one after another: their order is the format. */
static void limits_to_numbers(const struct gf_limits *limits, uint64_t *numbers)
{
    const uint64_t values[] = {
        limits->bulk_size_max,           limits->hash_max_listpack_entries,
        limits->hash_max_listpack_value, (uint64_t)limits->list_max_listpack_size,
        limits->set_max_intset_entries,  limits->set_max_listpack_entries,
        limits->set_max_listpack_value,  limits->zset_max_listpack_entries,
        limits->zset_max_listpack_value, limits->hll_sparse_max_bytes,
        limits->stream_node_max_bytes,   limits->stream_node_max_entries,
    };

    _Static_assert(sizeof(values) + STREAMS_COUNT * sizeof(uint64_t) == sizeof(struct gf_limits),
                   "every option is there");
    _Static_assert(GF_COUNT(values) == LIMITS_COUNT, "as many as are read");
    memcpy(numbers, values, sizeof(values));
}

static void limits_from_numbers(const uint64_t *numbers, struct gf_limits *limits)
{
    *limits = (struct gf_limits){
        .bulk_size_max = numbers[0],
        .hash_max_listpack_entries = numbers[1],
        .hash_max_listpack_value = numbers[2],
        .list_max_listpack_size = (int64_t)numbers[3],
        .set_max_intset_entries = numbers[4],
        .set_max_listpack_entries = numbers[5],
        .set_max_listpack_value = numbers[6],
        .zset_max_listpack_entries = numbers[7],
        .zset_max_listpack_value = numbers[8],
        .hll_sparse_max_bytes = numbers[9],
        .stream_node_max_bytes = numbers[10],
        .stream_node_max_entries = numbers[11],
    };
}

void gf_entry_add_limits(struct gf_buf *entry, struct gf_entry_state *state,
                         const struct gf_limits *limits)
{
    char *at =
        entry_reserve(entry, HEAD_SIZE_MAX + (LIMITS_COUNT + 1 + STREAMS_COUNT) * NUMBER_SIZE_MAX);
    uint64_t numbers[LIMITS_COUNT];

    limits_to_numbers(limits, numbers);
    at = put_byte(put_begin(at, entry, state), STEP_LIMITS);
    for (uint32_t i = 0; i < LIMITS_COUNT; i++)
        at = put_number(at, numbers[i]);
    if (limits->stream_counts_trimmed) {
        at = put_number(put_byte(at, STEP_STREAMS), limits->stream_idmp_duration);
        at = put_number(at, limits->stream_idmp_maxsize);
        at = put_number(at, limits->stream_counts_trimmed);
    }
    entry_commit(entry, at);
}

void gf_entry_append(struct gf_buf *entry, struct gf_entry_state *state, struct gf_bytes other)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX + other.size);

    GF_ASSERT(other.size > 0);
    GF_ASSERT((uint8_t)other.data[0] == GF_ENTRY_VERSION);
    at = put_begin(at, entry, state);
    if (state->db != 0)
        at = put_number(put_byte(at, STEP_DATABASE), 0);
    memcpy(at, other.data + 1, other.size - 1);
    entry_commit(entry, at + other.size - 1);
    /* Not known here: all of it is said again. */
    state->now_ms = 0;
    state->db = UINT32_MAX;
    state->limits = 0;
}

static char *put_place(char *at, const struct gf_entry_value *piece)
{
    return put_number(at, piece->is_first * PIECE_FIRST + piece->is_last * PIECE_LAST);
}

void gf_entry_add_draft(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_value *piece, const struct gf_chain *bytes)
{
    char *at = put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state);

    entry_commit(entry, put_place(put_u64(put_byte(at, STEP_DRAFT), piece->draft), piece));
    gf_entry_add_chain(entry, bytes);
}

void gf_entry_add_value(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, const struct gf_entry_value *value)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX + NUMBER_SIZE_MAX + value->key.size);

    at = put_seen(put_begin(at, entry, state), state, seen);
    if (value->is_piece)
        at = put_place(put_byte(at, STEP_PIECE), value);
    else if (value->draft != 0)
        at = put_u64(put_byte(at, STEP_STORE), value->draft);
    else
        at = put_byte(at, value->anew ? STEP_KEY : STEP_VALUE);
    entry_commit(entry, put_word(put_number(at, value->expire_ms), value->key));
}

void gf_entry_add_joint(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_joint *joint)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX + joint->partitions_count * NUMBER_SIZE_MAX);

    at = put_u64(put_byte(put_begin(at, entry, state), STEP_JOINT), joint->number);
    at = put_number(at, joint->partitions_count);
    for (uint32_t i = 0; i < joint->partitions_count; i++)
        at = put_number(at, joint->partitions[i]);
    entry_commit(entry, at);
    gf_entry_add_word(entry, joint->entry);
}

void gf_entry_add_outcome(struct gf_buf *entry, struct gf_entry_state *state,
                          enum gf_entry_result what, uint64_t number)
{
    char *at = put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state);

    entry_commit(entry, put_u64(put_byte(at, steps_by_result[what]), number));
}

void gf_entry_add_epoch(struct gf_buf *entry, struct gf_entry_state *state,
                        enum gf_entry_result what, uint64_t epoch)
{
    char *at = put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state);

    entry_commit(entry, put_number(put_byte(at, steps_by_result[what]), epoch));
}

void gf_entry_add_expired(struct gf_buf *entry, struct gf_entry_state *state, uint64_t until_ms,
                          uint64_t feeds_mark)
{
    char *at = put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state);

    if (feeds_mark != 0)
        at = put_u64(put_byte(at, STEP_SEED), feeds_mark);
    at = put_u64(put_byte(at, STEP_TIME), until_ms);
    entry_commit(entry, put_u64(put_byte(at, STEP_TIME), until_ms));
    state->now_ms = until_ms;
}

void gf_entry_add_bytes(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, enum gf_entry_result what,
                        struct gf_bytes bytes)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX + bytes.size);

    at = put_seen(put_begin(at, entry, state), state, seen);
    entry_commit(entry, put_word(put_byte(at, steps_by_result[what]), bytes));
}

void gf_entry_add_anew(struct gf_buf *entry, struct gf_entry_state *state)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX);

    entry_commit(entry, put_byte(put_begin(at, entry, state), STEP_ANEW));
}

void gf_entry_add_walked(struct gf_buf *entry, struct gf_entry_state *state,
                         const struct gf_entry_walk *walk)
{
    char *at = entry_reserve(entry, HEAD_SIZE_MAX);

    at = put_number(put_byte(put_begin(at, entry, state), STEP_WALKED), walk->db);
    entry_commit(entry, put_number(at, walk->cursor));
}

void gf_entry_add_written(struct gf_buf *entry, struct gf_entry_state *state, uint64_t ratio_ppm)
{
    char *at = put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state);

    if (ratio_ppm != 0)
        at = put_u64(put_byte(at, STEP_SEED), ratio_ppm);
    entry_commit(entry, put_byte(at, STEP_WRITTEN));
}

size_t gf_entry_mark(struct gf_buf *entry, struct gf_entry_state *state)
{
    entry_commit(entry, put_begin(entry_reserve(entry, HEAD_SIZE_MAX), entry, state));
    return entry->size;
}

/* The block is made behind the entry, and then takes the place of what it holds. */
void gf_entry_compress(struct gf_buf *entry, size_t mark)
{
    size_t size = entry->size - mark;
    size_t room, block_size;
    char *block, *at;

    GF_ASSERT(mark <= entry->size);
    if (size < HEAD_SIZE_MAX || size > GF_COMPRESS_SIZE_MAX)
        return;
    room = size - size / GAIN_PART - 2 * NUMBER_SIZE_MAX;
    block = entry_reserve(entry, room);
    at = entry->data + mark;
    block_size = gf_compress((struct gf_bytes){.data = at, .size = size}, block, room);
    if (block_size == 0)
        return;
    at = put_number(put_number(put_byte(at, STEP_COMPRESSED), size), block_size);
    memmove(at, block, block_size);
    entry_commit(entry, at + block_size);
}

/* ---- reading ------------------------------------------------------------------------------- */

static uint8_t load_byte(struct gf_loader *loader)
{
    if (gf_loader_left(loader) == 0) {
        gf_loader_fail(loader);
        return 0;
    }
    return (uint8_t)*loader->at++;
}

static uint64_t load_fixed(struct gf_loader *loader)
{
    uint64_t number = 0;

    for (int i = 0; i < 8; i++)
        number |= (uint64_t)load_byte(loader) << (8 * i);
    return number;
}

static void load_limits(struct gf_entry_reader *reader)
{
    uint64_t numbers[LIMITS_COUNT];

    for (uint32_t i = 0; i < LIMITS_COUNT; i++)
        numbers[i] = gf_load_u64(&reader->loader);
    if (gf_loader_ok(&reader->loader))
        limits_from_numbers(numbers, reader->limits);
}

static void load_stream_limits(struct gf_entry_reader *reader)
{
    reader->limits->stream_idmp_duration = gf_load_u64(&reader->loader);
    reader->limits->stream_idmp_maxsize = gf_load_u64(&reader->loader);
    reader->limits->stream_counts_trimmed = gf_load_u64(&reader->loader);
}

static uint32_t load_database(struct gf_entry_reader *reader)
{
    uint32_t db = (uint32_t)gf_load_u64(&reader->loader);

    return reader->databases > 0 ? gf_hidden_exchange(reader->databases, db) : db;
}

/* A walk through databases that are gone since has not reached the hidden ones. */
static enum gf_entry_result load_walked(struct gf_entry_reader *reader)
{
    reader->walk.db = load_database(reader);
    reader->walk.cursor = gf_load_u64(&reader->loader);
    if (reader->databases > 0 && reader->walk.db >= reader->databases + GF_HIDDEN_COUNT)
        reader->walk = (struct gf_entry_walk){.db = reader->databases};
    return gf_loader_ok(&reader->loader) ? GF_ENTRY_WALKED : GF_ENTRY_DAMAGED;
}

static void words_reserve(struct gf_entry_reader *reader, uint32_t count)
{
    if (count <= reader->words_capacity)
        return;
    gf_free(GF_MEMORY_OTHER, reader->words);
    reader->words_capacity = count > WORDS_FIRST ? count : WORDS_FIRST;
    reader->words = gf_alloc(GF_MEMORY_OTHER, reader->words_capacity * sizeof(*reader->words));
}

/* Most words have a size of one byte. */
static inline struct gf_bytes load_word(struct gf_loader *loader)
{
    size_t left = gf_loader_left(loader);
    size_t size = left > 0 ? (uint8_t)*loader->at : 0;

    if (GF_UNLIKELY(size >= 0x80 || size >= left))
        return gf_load_bytes(loader);
    loader->at += 1 + size;
    return (struct gf_bytes){.data = loader->at - size, .size = size};
}

/* Every word takes a byte at least, so `count` is no more than there are bytes. */
static void load_words(struct gf_entry_reader *reader)
{
    const char *step = reader->loader.at - 1;
    uint64_t count = gf_load_count(&reader->loader, 1);

    if (count == 0 || count > UINT32_MAX)
        gf_loader_fail(&reader->loader);
    if (!gf_loader_ok(&reader->loader))
        return;
    words_reserve(reader, (uint32_t)count);
    reader->words_count = (uint32_t)count;
    for (uint64_t i = 0; i < count; i++)
        reader->words[i] = load_word(&reader->loader);
    reader->command = (struct gf_bytes){.data = step, .size = (size_t)(reader->loader.at - step)};
}

static enum gf_entry_result load_value(struct gf_entry_reader *reader, enum entry_step step)
{
    struct gf_loader *loader = &reader->loader;
    struct gf_entry_value *value = &reader->value;
    bool has_draft = step == STEP_DRAFT || step == STEP_STORE;
    uint64_t place;

    *value = (struct gf_entry_value){
        .draft = has_draft ? load_fixed(loader) : 0,
        .anew = step == STEP_KEY || step == STEP_PIECE,
        .is_piece = step == STEP_PIECE || step == STEP_DRAFT,
    };
    place = value->is_piece ? gf_load_u64(loader) : 0;
    value->is_first = place & PIECE_FIRST;
    value->is_last = place & PIECE_LAST;
    if (step != STEP_DRAFT) {
        value->expire_ms = gf_load_u64(loader);
        value->key = gf_load_bytes(loader);
    }
    if (step != STEP_STORE)
        value->bytes = gf_load_bytes(loader);
    if (!gf_loader_ok(loader) || (has_draft && value->draft == 0))
        return GF_ENTRY_DAMAGED;
    return step == STEP_DRAFT ? GF_ENTRY_DRAFT : GF_ENTRY_VALUE;
}

static void partitions_reserve(struct gf_entry_reader *reader, uint32_t count)
{
    if (count <= reader->partitions_capacity)
        return;
    gf_free(GF_MEMORY_OTHER, reader->partitions);
    reader->partitions_capacity = count;
    reader->partitions = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*reader->partitions));
}

static void load_joint(struct gf_entry_reader *reader)
{
    struct gf_loader *loader = &reader->loader;
    struct gf_entry_joint *joint = &reader->joint;
    uint64_t count;

    joint->number = load_fixed(loader);
    count = gf_load_count(loader, 1);
    if (count > UINT16_MAX)
        gf_loader_fail(loader);
    if (!gf_loader_ok(loader))
        return;
    partitions_reserve(reader, (uint32_t)count);
    for (uint64_t i = 0; i < count; i++)
        reader->partitions[i] = (uint16_t)gf_load_u64(loader);
    joint->partitions = reader->partitions;
    joint->partitions_count = (uint32_t)count;
    joint->entry = gf_load_bytes(loader);
}

/* Of a step in steps_by_result that has just been read. */
static enum gf_entry_result result_of(const struct gf_loader *loader, enum entry_step step)
{
    const uint8_t *found = memchr(steps_by_result, step, sizeof(steps_by_result));

    return gf_loader_ok(loader) ? (enum gf_entry_result)(found - steps_by_result)
                                : GF_ENTRY_DAMAGED;
}

/* What follows is read from the block, up to its end. */
static void load_block(struct gf_entry_reader *reader)
{
    uint64_t size = gf_load_u64(&reader->loader);
    struct gf_bytes block = gf_load_bytes(&reader->loader);

    if (size > GF_COMPRESS_SIZE_MAX || gf_buf_reserve(&reader->block, size) != GF_OK ||
        !gf_decompress(block, reader->block.data, size))
        gf_loader_fail(&reader->loader);
    if (!gf_loader_ok(&reader->loader))
        return;
    reader->outer = reader->loader;
    reader->loader.at = reader->block.data;
    reader->loader.end = reader->block.data + size;
}

/* Behind the last step of a block, the entry goes on. */
static bool has_more(struct gf_entry_reader *reader)
{
    if (gf_loader_ok(&reader->loader) && gf_loader_left(&reader->loader) == 0 &&
        reader->outer.end) {
        reader->loader = reader->outer;
        reader->outer.end = NULL;
    }
    return gf_loader_left(&reader->loader) > 0;
}

/* 0: it is none, or must not be in a block. */
static int load_step(struct gf_entry_reader *reader)
{
    int step = load_byte(&reader->loader);

    if (reader->outer.end && step != STEP_TIME && step != STEP_DATABASE && step != STEP_KEY &&
        step != STEP_PIECE)
        return 0;
    return step;
}

void gf_entry_read(struct gf_entry_reader *reader, struct gf_bytes entry, struct gf_limits *limits)
{
    reader->loader = (struct gf_loader){.at = entry.data, .end = entry.data + entry.size};
    reader->outer.end = NULL;
    reader->limits = limits;
    reader->seen = (struct gf_entry_seen){0};
    if (load_byte(&reader->loader) != GF_ENTRY_VERSION)
        gf_loader_fail(&reader->loader);
}

enum gf_entry_result gf_entry_next(struct gf_entry_reader *reader)
{
    struct gf_loader *loader = &reader->loader;
    bool has_time = false;

    reader->seen.seed = 0;
    while (has_more(reader)) {
        enum entry_step step = (enum entry_step)load_step(reader);

        switch (step) {
        case STEP_TIME:
            reader->seen.now_ms = load_fixed(loader);
            if (has_time)
                return gf_loader_ok(loader) ? GF_ENTRY_EXPIRED : GF_ENTRY_DAMAGED;
            has_time = true;
            break;
        case STEP_DATABASE:
            reader->seen.db = load_database(reader);
            break;
        case STEP_LIMITS:
            load_limits(reader);
            break;
        case STEP_STREAMS:
            load_stream_limits(reader);
            break;
        case STEP_SEED:
            reader->seen.seed = load_fixed(loader);
            break;
        case STEP_COMMAND:
            load_words(reader);
            return gf_loader_ok(loader) ? GF_ENTRY_RAN : GF_ENTRY_DAMAGED;
        case STEP_VALUE:
        case STEP_KEY:
        case STEP_PIECE:
        case STEP_DRAFT:
        case STEP_STORE:
            return load_value(reader, step);
        case STEP_JOINT:
            load_joint(reader);
            return gf_loader_ok(loader) ? GF_ENTRY_JOINT : GF_ENTRY_DAMAGED;
        case STEP_DONE:
        case STEP_ABORT:
        case STEP_FORGET:
            reader->joint.number = load_fixed(loader);
            return result_of(loader, step);
        case STEP_EPOCH:
        case STEP_SAFE:
        case STEP_VOID:
        case STEP_CLOCK:
            reader->epoch = gf_load_u64(loader);
            return result_of(loader, step);
        case STEP_USED:
        case STEP_DIGEST:
            reader->value.bytes = gf_load_bytes(loader);
            return result_of(loader, step);
        case STEP_ANEW:
            return GF_ENTRY_ANEW;
        case STEP_WALKED:
            return load_walked(reader);
        case STEP_WRITTEN:
            return GF_ENTRY_WRITTEN;
        case STEP_COMPRESSED:
            load_block(reader);
            break;
        default:
            gf_loader_fail(loader);
        }
    }
    return gf_loader_ok(loader) ? GF_ENTRY_END : GF_ENTRY_DAMAGED;
}

void gf_entry_reader_deinit(struct gf_entry_reader *reader)
{
    gf_free(GF_MEMORY_OTHER, reader->words);
    gf_free(GF_MEMORY_OTHER, reader->partitions);
    gf_buf_deinit(&reader->block);
    *reader = (struct gf_entry_reader){0};
}
