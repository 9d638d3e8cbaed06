/* Cuts lines into blocks, and finds them there. See rope.h. */
#include "shards/base/settings/rope.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/hash_paced.h"
#include "core/text.h"

#define BLOCK_SIZE ((size_t)4096) /* the aim; a megabyte then has a table of 8 KB */
#define FILTER_BITS 2048u         /* with two bits a name, 64 names give 0.4 % of false hits */
#define HASHED_SIZE_MAX 256u      /* bytes of a name */

struct gf_rope_block {
    _Atomic uint32_t holders_count;
    size_t size;
    uint64_t digest;
    uint64_t filter[FILTER_BITS / 64];
    char data[];
};

static const struct syntax {
    char end;                       /* of a line; 0: there are none */
    uint32_t first_name, last_name; /* the words that gf_rope_find takes */
    bool has_escapes;
} syntaxes[] = {
    [GF_ROPE_USERS] = {.end = '\t'},
    [GF_ROPE_DEFINITIONS] = {.end = ';', .first_name = 1, .last_name = 2, .has_escapes = true},
    [GF_ROPE_BYTES] = {0},
};

/* ---- names ----------------------------------------------------------------------------------- */

static struct gf_bytes word_at(struct gf_bytes line, uint32_t word)
{
    for (; word > 0; word--)
        (void)gf_text_cut(&line, ' ');
    return gf_text_cut(&line, ' ');
}

static char byte_take(struct gf_bytes *rest, bool has_escapes)
{
    const char *at = rest->data;
    bool is_escape = has_escapes && *at == '%' && rest->size > 2;

    *rest = gf_text_skip(*rest, is_escape ? 3 : 1);
    return (char)(is_escape ? gf_text_hex_value(at[1]) * 16 + gf_text_hex_value(at[2]) : *at);
}

static uint64_t name_hash(struct gf_bytes name, uint32_t word, bool has_escapes)
{
    char head[HASHED_SIZE_MAX] = {0};
    size_t size = 0;

    while (name.size > 0 && size < sizeof(head))
        head[size++] = byte_take(&name, has_escapes);
    return gf_hash64(head, size, word);
}

static bool name_is(struct gf_bytes written, struct gf_bytes name, bool has_escapes)
{
    for (size_t i = 0; i < name.size; i++) {
        if (written.size == 0 || byte_take(&written, has_escapes) != name.data[i])
            return false;
    }
    return written.size == 0;
}

/* Both bits of a name are in one word of the filter. */
static uint64_t filter_bits(uint64_t hash)
{
    return UINT64_C(1) << hash % 64 | UINT64_C(1) << hash / 64 % 64;
}

static size_t filter_index(uint64_t hash)
{
    return (hash >> 32) % (FILTER_BITS / 64);
}

/* ---- blocks ---------------------------------------------------------------------------------- */

static struct gf_rope_block *block_create(size_t capacity)
{
    struct gf_rope_block *block = gf_alloc(GF_MEMORY_OTHER, sizeof(*block) + capacity);

    *block = (struct gf_rope_block){0};
    return block;
}

static struct gf_bytes block_bytes(const struct gf_rope_block *block)
{
    return (struct gf_bytes){block->data, block->size};
}

static void block_add(struct gf_rope_block *block, struct gf_bytes bytes, struct gf_pace *pace)
{
    if (bytes.size > 0)
        gf_pace_copy(pace, block->data + block->size, bytes);
    block->size += bytes.size;
}

static bool is_long(size_t size)
{
    return size > 2 * BLOCK_SIZE;
}

static void block_seal(struct gf_rope_block *block, const struct syntax *syntax,
                       struct gf_pace *pace)
{
    for (struct gf_bytes rest = block_bytes(block); syntax->end && rest.size > 0;) {
        struct gf_bytes line = gf_text_cut(&rest, syntax->end);

        block->digest += gf_hash64_paced(pace, line);
        for (uint32_t word = syntax->first_name; word <= syntax->last_name; word++) {
            uint64_t hash = name_hash(word_at(line, word), word, syntax->has_escapes);

            block->filter[filter_index(hash)] |= filter_bits(hash);
        }
    }
}

/* The size of the first block of these lines. A short rest joins it, but a long line stays alone,
 * so that no edit of a neighbour copies it. */
static size_t cut_size(struct gf_bytes lines, char end)
{
    size_t size = 0;

    if (!end || lines.size <= BLOCK_SIZE + BLOCK_SIZE / 2)
        return lines.size;
    for (struct gf_bytes rest = lines; rest.size > 0; size = lines.size - rest.size) {
        (void)gf_text_cut(&rest, end);
        if (size > 0 && lines.size - rest.size > BLOCK_SIZE)
            break;
    }
    return size;
}

/* ---- ropes ----------------------------------------------------------------------------------- */

static struct gf_rope *rope_create(enum gf_rope_syntax syntax, size_t pieces_max)
{
    struct gf_rope *rope =
        gf_alloc(GF_MEMORY_OTHER, sizeof(*rope) + pieces_max * sizeof(*rope->pieces));

    *rope = (struct gf_rope){.holders_count = 1, .syntax = syntax};
    return rope;
}

static void rope_push(struct gf_rope *rope, struct gf_rope_block *block)
{
    GF_ASSERT(block->size > 0);
    atomic_fetch_add(&block->holders_count, 1);
    if (rope->size == 0)
        rope->initial[0] = block->data[0];
    rope->pieces[rope->pieces_count++] =
        (struct gf_rope_piece){.block = block, .bytes = block_bytes(block), .offset = rope->size};
    rope->size += block->size;
    rope->digest += block->digest;
}

/* Takes `lines`. Any two of its blocks in a row have more than BLOCK_SIZE bytes. */
static void rope_push_lines(struct gf_rope *rope, struct gf_rope_block *lines, struct gf_pace *pace)
{
    const struct syntax *syntax = &syntaxes[rope->syntax];
    struct gf_rope_block *block = NULL;

    for (struct gf_bytes rest = block_bytes(lines); rest.size > 0;) {
        size_t size = cut_size(rest, syntax->end);

        block = size == lines->size ? lines : block_create(size);
        if (block != lines)
            block_add(block, gf_text_head(rest, size), pace);
        block_seal(block, syntax, pace);
        rope_push(rope, block);
        rest = gf_text_skip(rest, size);
    }
    if (block != lines)
        gf_free(GF_MEMORY_OTHER, lines);
}

struct gf_rope *gf_rope_create(enum gf_rope_syntax syntax)
{
    return rope_create(syntax, 0);
}

struct gf_rope *gf_rope_acquire(struct gf_rope *rope)
{
    uint32_t before = atomic_fetch_add(&rope->holders_count, 1);

    GF_ASSERT(before > 0);
    return rope;
}

void gf_rope_release(struct gf_rope *rope)
{
    if (!rope || atomic_fetch_sub(&rope->holders_count, 1) > 1)
        return;
    for (uint32_t i = 0; i < rope->pieces_count; i++) {
        if (atomic_fetch_sub(&rope->pieces[i].block->holders_count, 1) == 1)
            gf_free(GF_MEMORY_OTHER, rope->pieces[i].block);
    }
    gf_free(GF_MEMORY_OTHER, atomic_load(&rope->flat));
    gf_free(GF_MEMORY_OTHER, rope);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* The last piece that begins at or before the offset; 0 if there is none. */
static uint32_t index_at(const struct gf_rope *rope, size_t offset)
{
    uint32_t low = 0, high = rope->pieces_count;

    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;

        *(rope->pieces[middle].offset <= offset ? &low : &high) = middle;
    }
    return low;
}

const struct gf_rope_piece *gf_rope_piece_at(const struct gf_rope *rope, size_t offset)
{
    GF_ASSERT(offset < rope->size);
    return &rope->pieces[index_at(rope, offset)];
}

static struct gf_rope_line line_from(const struct gf_rope_piece *piece, size_t start, char end)
{
    struct gf_bytes rest = gf_text_skip(piece->bytes, start);
    struct gf_bytes text = gf_text_cut(&rest, end);

    return (struct gf_rope_line){
        .text = text, .range = {piece->offset + start, piece->bytes.size - start - rest.size}};
}

struct gf_rope_line gf_rope_line_at(const struct gf_rope *rope, size_t offset)
{
    const struct gf_rope_piece *piece = gf_rope_piece_at(rope, offset);
    char end = syntaxes[rope->syntax].end;
    const char *before = memrchr(piece->bytes.data, end, offset - piece->offset);

    return line_from(piece, before ? (size_t)(before + 1 - piece->bytes.data) : 0, end);
}

bool gf_rope_find(const struct gf_rope *rope, uint32_t word, struct gf_bytes name,
                  struct gf_rope_line *line)
{
    const struct syntax *syntax = &syntaxes[rope->syntax];
    uint64_t hash = name_hash(name, word, false), bits = filter_bits(hash);
    size_t from = line->range.offset + line->range.size, index = filter_index(hash);

    GF_ASSERT(word >= syntax->first_name && word <= syntax->last_name);
    for (uint32_t i = index_at(rope, from); i < rope->pieces_count; i++) {
        const struct gf_rope_piece *piece = &rope->pieces[i];

        if ((piece->block->filter[index] & bits) != bits)
            continue;
        for (size_t at = from > piece->offset ? from - piece->offset : 0; at < piece->bytes.size;) {
            struct gf_rope_line it = line_from(piece, at, syntax->end);

            if (name_is(word_at(it.text, word), name, syntax->has_escapes)) {
                *line = it;
                return true;
            }
            at += it.range.size;
        }
    }
    return false;
}

/* Takes the bytes of one block off the front of a range. */
static struct gf_bytes range_take(const struct gf_rope *rope, struct gf_rope_range *range)
{
    const struct gf_rope_piece *piece = gf_rope_piece_at(rope, range->offset);
    struct gf_bytes bytes =
        gf_text_head(gf_text_skip(piece->bytes, range->offset - piece->offset), range->size);

    range->offset += bytes.size;
    range->size -= bytes.size;
    return bytes;
}

void gf_rope_copy(const struct gf_rope *rope, struct gf_rope_range range, struct gf_buf *out)
{
    while (range.size > 0)
        gf_buf_add(out, range_take(rope, &range));
}

struct gf_bytes gf_rope_flatten(struct gf_rope *rope)
{
    if (rope->size == 0)
        return GF_BYTES("");
    if (!atomic_load(&rope->flat)) {
        char *flat = gf_alloc(GF_MEMORY_OTHER, rope->size + 1), *none = NULL;

        for (const struct gf_rope_piece *it = rope->pieces; it < rope->pieces + rope->pieces_count;
             it++)
            memcpy(flat + it->offset, it->bytes.data, it->bytes.size);
        flat[rope->size] = '\0';
        if (!atomic_compare_exchange_strong(&rope->flat, &none, flat))
            gf_free(GF_MEMORY_OTHER, flat); /* another thread was faster */
    }
    return (struct gf_bytes){atomic_load(&rope->flat), rope->size};
}

/* ---- edits ----------------------------------------------------------------------------------- */

/* The pieces that an edit makes anew. */
struct span {
    uint32_t first, end;
};

static size_t offset_of(const struct gf_rope *rope, uint32_t index)
{
    return index < rope->pieces_count ? rope->pieces[index].offset : rope->size;
}

static size_t span_size(const struct gf_rope *rope, struct span span)
{
    return offset_of(rope, span.end) - offset_of(rope, span.first);
}

/* The byte behind the range counts unless the text ends a line. A short result takes in its
 * neighbours, so that removals leave no crumbs. */
static struct span span_of(const struct gf_rope *rope, struct gf_rope_range range,
                           struct gf_bytes text)
{
    size_t end = range.offset + range.size;
    struct span span = {index_at(rope, range.offset), index_at(rope, end)};
    bool ends_line = text.size > 0 && text.data[text.size - 1] == syntaxes[rope->syntax].end;

    if (rope->pieces_count > 0 && !(ends_line && offset_of(rope, span.end) == end))
        span.end++;
    if (span_size(rope, span) - range.size + text.size >= BLOCK_SIZE / 4)
        return span;
    if (span.first > 0 && !is_long(rope->pieces[span.first - 1].bytes.size))
        span.first--;
    if (span.end < rope->pieces_count && !is_long(rope->pieces[span.end].bytes.size))
        span.end++;
    return span;
}

void gf_rope_replace(struct gf_rope **rope, struct gf_rope_range range, struct gf_bytes text,
                     struct gf_pace *pace)
{
    struct gf_rope *old = *rope, *next;
    struct span span = span_of(old, range, text);
    size_t start = offset_of(old, span.first), end = range.offset + range.size;
    struct gf_rope_range head = {start, range.offset - start};
    struct gf_rope_range tail = {end, offset_of(old, span.end) - end};
    struct gf_rope_block *lines;

    GF_ASSERT(range.offset <= old->size && range.size <= old->size - range.offset);
    lines = block_create(head.size + text.size + tail.size);
    while (head.size > 0)
        block_add(lines, range_take(old, &head), pace);
    block_add(lines, text, pace);
    while (tail.size > 0)
        block_add(lines, range_take(old, &tail), pace);
    next = rope_create(old->syntax, old->pieces_count + 2 * (lines->size / BLOCK_SIZE) + 1);
    for (uint32_t i = 0; i < span.first; i++)
        rope_push(next, old->pieces[i].block);
    rope_push_lines(next, lines, pace);
    for (uint32_t i = span.end; i < old->pieces_count; i++)
        rope_push(next, old->pieces[i].block);
    *rope = next;
    gf_rope_release(old);
}

void gf_rope_append(struct gf_rope **rope, struct gf_bytes lines)
{
    struct gf_bytes end = {&syntaxes[(*rope)->syntax].end, 1};
    size_t size = (*rope)->size;

    if (size > 0 && !gf_bytes_equal(range_take(*rope, &(struct gf_rope_range){size - 1, 1}), end))
        gf_rope_replace(rope, (struct gf_rope_range){.offset = size++}, end, NULL);
    gf_rope_replace(rope, (struct gf_rope_range){.offset = size}, lines, NULL);
}

void gf_rope_assign(struct gf_rope **rope, struct gf_bytes text)
{
    const struct gf_rope *old = *rope;
    struct span span = {.end = old->pieces_count};

    for (; span.first < span.end; span.first++) {
        struct gf_bytes block = old->pieces[span.first].bytes;

        if (!gf_bytes_equal(gf_text_head(text, block.size), block))
            break;
        text = gf_text_skip(text, block.size);
    }
    for (; span.first < span.end; span.end--) {
        struct gf_bytes block = old->pieces[span.end - 1].bytes;

        if (block.size > text.size ||
            !gf_bytes_equal(gf_text_skip(text, text.size - block.size), block))
            break;
        text.size -= block.size;
    }
    if (span.first < span.end || text.size > 0)
        gf_rope_replace(rope,
                        (struct gf_rope_range){offset_of(old, span.first), span_size(old, span)},
                        text, NULL);
}
