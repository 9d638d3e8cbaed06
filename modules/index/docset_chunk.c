/* A chunk as an array or as bits, and the changes between the two. */
#include "modules/index/docset_chunk.h"

#include "modules/index/held.h"
#include "modules/strings/bits.h"

#define WORDS GF_DOCSET_CHUNK_WORDS
#define BITS_SIZE (WORDS * sizeof(uint64_t))
#define ARRAY_MAX 4096u /* an array is then as large as the bits */
#define BITS_MIN 1024u  /* far lower, so that a chunk does not change its form back and forth */
#define UNION_MAX 256u  /* a larger union takes bits: it often has many more operands to come */
#define SEARCHES_MAX 32 /* for more look-ups in an array, it is spread into bits first */

static bool is_bits(const struct gf_docset_chunk *chunk)
{
    return chunk->capacity == 0;
}

static bool is_near(const struct gf_docset_chunk *chunk)
{
    return chunk->capacity == GF_DOCSET_CHUNK_NEAR;
}

static uint16_t *array_of(const struct gf_docset_chunk *chunk)
{
    return is_near(chunk) ? (uint16_t *)chunk->near : chunk->far;
}

static uint64_t bit_of(uint16_t low)
{
    return (uint64_t)1 << (low % 64);
}

static uint32_t bits_count(const uint64_t *bits)
{
    return (uint32_t)gf_bits_count((struct gf_bytes){(const char *)bits, BITS_SIZE}, 0,
                                   GF_DOCSET_CHUNK_RANGE - 1);
}

struct gf_docset_chunk gf_docset_chunk_over(uint16_t high, uint64_t *bits)
{
    return (struct gf_docset_chunk){.high = high, .count = bits_count(bits), .bits = bits};
}

/* ---- reading ------------------------------------------------------------------------------- */

uint32_t gf_docset_chunk_seek(const struct gf_docset_chunk *chunk, uint16_t low)
{
    const uint16_t *array = array_of(chunk);
    uint32_t first = 0;

    if (is_bits(chunk))
        return low;
    if (chunk->count == 0 || array[chunk->count - 1] < low)
        return chunk->count;
    for (uint32_t count = chunk->count; count > 1; count -= count / 2)
        first += array[first + count / 2 - 1] < low ? count / 2 : 0;
    return first;
}

static bool has_at(const struct gf_docset_chunk *chunk, uint16_t low, uint32_t at)
{
    if (is_bits(chunk))
        return (chunk->bits[low / 64] & bit_of(low)) != 0;
    return at < chunk->count && array_of(chunk)[at] == low;
}

bool gf_docset_chunk_has(const struct gf_docset_chunk *chunk, uint16_t low)
{
    return has_at(chunk, low, gf_docset_chunk_seek(chunk, low));
}

bool gf_docset_chunk_next(const struct gf_docset_chunk *chunk, uint32_t *at, uint32_t *ret_doc)
{
    uint32_t base = (uint32_t)chunk->high << 16;

    if (!is_bits(chunk)) {
        if (*at == chunk->count)
            return false;
        *ret_doc = base | array_of(chunk)[(*at)++];
        return true;
    }
    for (uint32_t low = *at; low < GF_DOCSET_CHUNK_RANGE; low = (low | 63) + 1) {
        uint64_t word = chunk->bits[low / 64] >> (low % 64);

        if (word != 0) {
            low += (uint32_t)__builtin_ctzll(word);
            *at = low + 1;
            *ret_doc = base | low;
            return true;
        }
    }
    return false;
}

uint32_t gf_docset_chunk_take(const struct gf_docset_chunk *chunk, uint32_t *at, uint16_t low,
                              uint32_t width, uint32_t *docs)
{
    uint32_t base = (uint32_t)chunk->high << 16, end = low + width, count = 0, i = *at;
    const uint16_t *array = array_of(chunk);

    if (is_bits(chunk)) {
        for (i = low; i < end; i += 64)
            for (uint64_t word = chunk->bits[i / 64]; word != 0; word &= word - 1)
                docs[count++] = base | i | (uint32_t)__builtin_ctzll(word);
    } else {
        if (i < chunk->count && array[i] < low)
            i = gf_docset_chunk_seek(chunk, low);
        for (; i < chunk->count && array[i] < end; i++)
            docs[count++] = base | array[i];
    }
    *at = i;
    return count;
}

size_t gf_docset_chunk_memory(const struct gf_docset_chunk *chunk)
{
    return is_near(chunk) ? 0 : gf_alloc_size(chunk->far);
}

/* ---- forms --------------------------------------------------------------------------------- */

void gf_docset_chunk_deinit(struct gf_docset_chunk *chunk, size_t *held)
{
    if (!is_near(chunk))
        gf_held_free(held, chunk->far);
}

/* The same numbers as bits. Those of an array are written to `room`. */
static struct gf_docset_chunk spread(const struct gf_docset_chunk *chunk, uint64_t *room)
{
    const uint16_t *array = array_of(chunk);

    if (is_bits(chunk))
        return *chunk;
    memset(room, 0, BITS_SIZE);
    for (uint32_t i = 0; i < chunk->count; i++)
        room[array[i] / 64] |= bit_of(array[i]);
    return (struct gf_docset_chunk){.high = chunk->high, .count = chunk->count, .bits = room};
}

static bool become_bits(struct gf_docset_chunk *chunk, size_t *held)
{
    struct gf_docset_chunk old = *chunk;
    uint64_t *bits = gf_held_resize(held, NULL, BITS_SIZE);

    if (!bits)
        return false;
    *chunk = spread(&old, bits);
    gf_docset_chunk_deinit(&old, held);
    return true;
}

/* Replaces the chunk by an array with the numbers of `source`, and room for `capacity`. */
static bool become_array(struct gf_docset_chunk *chunk, const struct gf_docset_chunk *source,
                         uint32_t capacity, size_t *held)
{
    struct gf_docset_chunk array = gf_docset_chunk_empty(source->high);
    uint32_t doc;

    if (capacity > GF_DOCSET_CHUNK_NEAR) {
        size_t room;

        array.far = gf_held_resize(held, NULL, capacity * sizeof(uint16_t));
        if (!array.far)
            return false;
        room = gf_alloc_size(array.far) / sizeof(uint16_t);
        array.capacity = (uint16_t)(room < ARRAY_MAX ? room : ARRAY_MAX);
    }
    if (is_bits(source)) {
        for (uint32_t at = 0; gf_docset_chunk_next(source, &at, &doc);)
            array_of(&array)[array.count++] = (uint16_t)doc;
    } else {
        array.count = source->count;
        memcpy(array_of(&array), array_of(source), array.count * sizeof(uint16_t));
    }
    gf_docset_chunk_deinit(chunk, held);
    *chunk = array;
    return true;
}

static bool make_room(struct gf_docset_chunk *chunk, size_t *held)
{
    uint32_t capacity = chunk->count + chunk->count / 4;

    if (is_bits(chunk) || chunk->count < chunk->capacity)
        return true;
    return capacity > ARRAY_MAX ? become_bits(chunk, held)
                                : become_array(chunk, chunk, capacity, held);
}

/* Without memory, the larger form stays. */
static void shrink(struct gf_docset_chunk *chunk, size_t *held)
{
    if (chunk->count < (is_bits(chunk) ? BITS_MIN : chunk->capacity / 2u) && !is_near(chunk))
        (void)become_array(chunk, chunk, chunk->count, held);
}

/* ---- changes ------------------------------------------------------------------------------- */

bool gf_docset_chunk_add(struct gf_docset_chunk *chunk, uint16_t low, size_t *held)
{
    uint32_t at = gf_docset_chunk_seek(chunk, low);

    if (has_at(chunk, low, at))
        return true;
    if (!make_room(chunk, held))
        return false;
    if (is_bits(chunk)) {
        chunk->bits[low / 64] |= bit_of(low);
    } else {
        uint16_t *place = array_of(chunk) + at;

        memmove(place + 1, place, (chunk->count - at) * sizeof(*place));
        *place = low;
    }
    chunk->count++;
    return true;
}

void gf_docset_chunk_remove(struct gf_docset_chunk *chunk, uint16_t low, size_t *held)
{
    uint32_t at = gf_docset_chunk_seek(chunk, low);

    if (!has_at(chunk, low, at))
        return;
    chunk->count--;
    if (is_bits(chunk)) {
        chunk->bits[low / 64] &= ~bit_of(low);
    } else {
        uint16_t *place = array_of(chunk) + at;

        memmove(place, place + 1, (chunk->count - at) * sizeof(*place));
    }
    shrink(chunk, held);
}

/* ---- two chunks ---------------------------------------------------------------------------- */

static uint32_t bits_or(uint64_t *restrict bits, const uint64_t *restrict other)
{
    for (uint32_t i = 0; i < WORDS; i++)
        bits[i] |= other[i];
    return bits_count(bits);
}

static uint32_t bits_and(uint64_t *restrict bits, const uint64_t *restrict other, uint64_t flip)
{
    for (uint32_t i = 0; i < WORDS; i++)
        bits[i] &= other[i] ^ flip;
    return bits_count(bits);
}

bool gf_docset_chunk_unite(struct gf_docset_chunk *chunk, const struct gf_docset_chunk *other)
{
    bool needs_bits = is_bits(other) || chunk->count + other->count > UNION_MAX;

    if (chunk->count == 0 && (!is_bits(other) || other->count <= UNION_MAX))
        return become_array(chunk, other, other->count, NULL);
    if (needs_bits && !is_bits(chunk) && !become_bits(chunk, NULL))
        return false;
    if (is_bits(other)) {
        chunk->count = bits_or(chunk->bits, other->bits);
        return true;
    }
    for (uint32_t i = 0; i < other->count; i++) {
        if (!gf_docset_chunk_add(chunk, array_of(other)[i], NULL))
            return false;
    }
    return true;
}

/* Writes what the filter keeps of an array to `kept`, which may be that array. Returns how many. */
static uint32_t array_filter(const struct gf_docset_chunk *chunk,
                             const struct gf_docset_chunk *other, bool keeps_common, uint16_t *kept)
{
    uint64_t room[WORDS];
    struct gf_docset_chunk filter = chunk->count > SEARCHES_MAX ? spread(other, room) : *other;
    const uint16_t *array = array_of(chunk);
    uint32_t count = 0;

    for (uint32_t i = 0; i < chunk->count; i++) {
        uint16_t low = array[i];

        kept[count] = low;
        count += gf_docset_chunk_has(&filter, low) == keeps_common;
    }
    return count;
}

void gf_docset_chunk_filter(struct gf_docset_chunk *chunk, const struct gf_docset_chunk *other,
                            bool keeps_common)
{
    uint64_t room[WORDS];

    if (is_bits(chunk))
        chunk->count = bits_and(chunk->bits, spread(other, room).bits, keeps_common ? 0 : ~0ull);
    else
        chunk->count = array_filter(chunk, other, keeps_common, array_of(chunk));
    if (chunk->count <= UNION_MAX)
        shrink(chunk, NULL);
}

uint32_t gf_docset_chunk_count_common(const struct gf_docset_chunk *a,
                                      const struct gf_docset_chunk *b)
{
    union {
        uint64_t bits[WORDS];
        uint16_t array[ARRAY_MAX];
    } room;

    if (!is_bits(a))
        return array_filter(a, b, true, room.array);
    if (!is_bits(b))
        return array_filter(b, a, true, room.array);
    memcpy(room.bits, a->bits, BITS_SIZE);
    return bits_and(room.bits, b->bits, 0);
}
