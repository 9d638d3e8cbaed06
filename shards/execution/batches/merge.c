/* Adding up answers. The bytes are our own (protocol/reply.c wrote them), so they are walked, not
 * checked. A part's chunks are freed as they are copied, so a long answer is in memory once. */
#include "shards/execution/batches/merge.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "protocol/reply_budget.h"

#define LINE_SIZE_MAX 72 /* a digest is the longest */

/* One part's answer, read from front to back. */
struct part {
    struct gf_chain *chain;
    size_t offset; /* into its first chunk */
};

/* The first line of an element, without CR and LF. */
struct line {
    char text[LINE_SIZE_MAX];
    size_t size;
};

static size_t part_left(const struct part *part)
{
    return gf_chain_size(part->chain) - part->offset;
}

/* The next line, which stays unread; of an error only the beginning. */
static void part_peek(const struct part *part, struct line *line)
{
    const struct gf_chunk *chunk = part->chain->first;

    line->size = 0;
    for (size_t at = part->offset; line->size < LINE_SIZE_MAX; at++) {
        if (at == chunk->used) {
            chunk = chunk->next;
            at = 0;
        }
        if (chunk->data[at] == '\r')
            break;
        line->text[line->size++] = chunk->data[at];
    }
}

/* Moves the next `size` bytes, which are `elements` elements, to the reply. NULL skips them. */
static void part_move(struct part *part, size_t size, struct gf_reply *reply, uint64_t elements)
{
    GF_ASSERT(size <= part_left(part));
    while (size > 0) {
        const struct gf_chunk *chunk = part->chain->first;
        size_t rest = chunk->used - part->offset;
        struct gf_bytes piece = {.data = gf_chunk_bytes(chunk).data + part->offset,
                                 .size = size < rest ? size : rest};

        size -= piece.size;
        if (reply)
            gf_reply_raw(reply, piece, size == 0 ? elements : 0);
        part->offset += piece.size;
        if (piece.size == rest) {
            gf_chain_consume(part->chain, chunk->used);
            part->offset = 0;
        }
    }
}

/* Of "$12", "*3" or ":7". A line without a number gives 0: +OK, _, #t. */
static int64_t line_number(const struct line *line)
{
    struct gf_bytes digits = {.data = line->text + 1, .size = line->size - 1};
    int64_t value = 0;

    return gf_bytes_parse_i64(digits, &value) ? value : 0;
}

/* Reads the next line, and returns its number. */
static int64_t part_take_number(struct part *part)
{
    struct line line;

    part_peek(part, &line);
    part_move(part, line.size + 2, NULL, 0);
    return line_number(&line);
}

/* Of the next line, however long, without CR and LF. */
static size_t part_line_size(const struct part *part)
{
    size_t size = 0, at = part->offset;

    for (const struct gf_chunk *chunk = part->chain->first;; chunk = chunk->next, at = 0) {
        const char *end = memchr(chunk->data + at, '\r', chunk->used - at);

        if (end)
            return size + (size_t)(end - chunk->data) - at;
        size += chunk->used - at;
    }
}

/* Only the flat kinds of element that parts answer. */
static void part_move_element(struct part *part, struct gf_reply *reply)
{
    struct line line;
    size_t size;

    part_peek(part, &line);
    size = (line.text[0] == '-' ? part_line_size(part) : line.size) + 2;
    if (line.text[0] == '$' && line.text[1] != '-')
        size += (size_t)line_number(&line) + 2;
    part_move(part, size, reply, 1);
}

static bool part_is_null(const struct part *part)
{
    struct line line;

    part_peek(part, &line);
    return line.text[0] == '_' || (line.text[0] == '$' && line.text[1] == '-');
}

static void merge_sum(struct gf_reply *reply, struct part *parts, uint32_t count)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < count; i++) {
        GF_ASSERT(parts[i].chain->first->data[0] == ':');
        sum += part_take_number(&parts[i]);
    }
    gf_reply_int(reply, sum);
}

static void merge_concat(struct gf_reply *reply, struct part *parts, uint32_t count)
{
    uint64_t total = 0;
    struct line line;

    for (uint32_t i = 0; i < count; i++) {
        part_peek(&parts[i], &line);
        total += (uint64_t)line_number(&line);
    }
    gf_reply_array(reply, total);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t elements = (uint64_t)part_take_number(&parts[i]);

        part_move(&parts[i], part_left(&parts[i]), reply, elements);
    }
}

static void merge_keys(struct gf_reply *reply, const struct gf_merge_input *input,
                       struct part *parts)
{
    for (uint32_t i = 0; i < input->replies_count; i++)
        (void)part_take_number(&parts[i]);
    gf_reply_array(reply, input->keys_count);
    for (uint32_t i = 0; i < input->keys_count; i++)
        part_move_element(&parts[input->key_parts[i]], reply);
}

static void merge_any(struct gf_reply *reply, struct part *parts, uint32_t count, uint64_t seed)
{
    /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): there is at least one part */
    uint32_t first = (uint32_t)(gf_random_next(&seed) % count);
    uint32_t chosen = first;

    for (uint32_t i = 0; i < count; i++) {
        chosen = (first + i) % count;
        if (!part_is_null(&parts[chosen]))
            break;
    }
    part_move(&parts[chosen], part_left(&parts[chosen]), reply, 1);
}

static uint32_t hex_digit(char digit)
{
    return digit <= '9' ? (uint32_t)(digit - '0') : (uint32_t)(digit - 'a') + 10;
}

/* Status lines of lower case hex digits. */
static void merge_xor(struct gf_reply *reply, const struct part *parts, uint32_t count)
{
    struct line sum;
    struct line line;

    part_peek(&parts[0], &sum);
    GF_ASSERT(sum.size < LINE_SIZE_MAX);
    for (uint32_t part = 1; part < count; part++) {
        part_peek(&parts[part], &line);
        GF_ASSERT(line.size == sum.size);
        for (size_t i = 1; i < sum.size; i++)
            sum.text[i] =
                "0123456789abcdef"[(hex_digit(sum.text[i]) ^ hex_digit(line.text[i])) & 15];
    }
    gf_reply_status(reply, (struct gf_bytes){.data = sum.text + 1, .size = sum.size - 1});
}

static void merge_parts(struct gf_reply *reply, const struct gf_merge_input *input,
                        struct part *parts)
{
    for (uint32_t i = 0; i < input->replies_count; i++) {
        if (gf_chain_is_cut(parts[i].chain)) {
            gf_reply_cut(reply);
            return;
        }
        if (parts[i].chain->first->data[0] == '-') {
            part_move(&parts[i], part_left(&parts[i]), reply, 1);
            reply->failed = true;
            return;
        }
    }
    switch (input->kind) {
    case GF_MERGE_SUM:
        merge_sum(reply, parts, input->replies_count);
        break;
    case GF_MERGE_KEYS:
        merge_keys(reply, input, parts);
        break;
    case GF_MERGE_CONCAT:
        merge_concat(reply, parts, input->replies_count);
        break;
    case GF_MERGE_XOR:
        merge_xor(reply, parts, input->replies_count);
        break;
    case GF_MERGE_ANY:
        merge_any(reply, parts, input->replies_count, input->seed);
        break;
    case GF_MERGE_OK:
        part_move(&parts[0], part_left(&parts[0]), reply, 1);
        break;
    case GF_MERGE_NONE:
        GF_ASSERT(input->kind != GF_MERGE_NONE);
        break;
    }
}

void gf_merge(struct gf_reply *reply, const struct gf_merge_input *input)
{
    uint32_t count = input->replies_count;
    struct part *parts = gf_alloc(GF_MEMORY_BUFFERS, count * sizeof(*parts));

    for (uint32_t i = 0; i < count; i++) {
        GF_ASSERT(!gf_chain_empty(input->replies[i]));
        gf_chain_seal(input->replies[i]);
        parts[i] = (struct part){.chain = input->replies[i]};
    }
    merge_parts(reply, input, parts);
    for (uint32_t i = 0; i < count; i++)
        gf_chain_clear(input->replies[i]);
    gf_free(GF_MEMORY_BUFFERS, parts);
}

/* ---- short replies --------------------------------------------------------------------------- */

/* The size of the element at `data`; of an array only its header. */
static inline size_t element_size(const char *data)
{
    const char *end = data + 1;
    size_t number = 0;

    for (; *end != '\r'; end++)
        number = number * 10 + (size_t)(*end - '0');
    return (size_t)(end + 2 - data) + (data[0] == '$' && data[1] != '-' ? number + 2 : 0);
}

static inline void element_move(struct gf_bytes *from, struct gf_chain *out)
{
    size_t size = element_size(from->data);

    memcpy(gf_chain_reserve(out, size), from->data, size);
    gf_chain_commit(out, size);
    from->data += size;
}

void gf_merge_short(struct gf_chain *out, uint8_t resp, const struct gf_merge_short *input)
{
    struct gf_bytes *replies = input->replies;
    struct gf_reply reply;
    int64_t sum = 0;

    if (input->kind == GF_MERGE_OK) {
        gf_chain_append(out, replies[0]);
        return;
    }
    gf_reply_init(&reply, out, resp);
    if (input->kind == GF_MERGE_SUM) {
        for (uint32_t i = 0; i < input->replies_count; i++) {
            struct gf_bytes digits = {.data = replies[i].data + 1, .size = replies[i].size - 3};
            int64_t number = 0;

            (void)gf_bytes_parse_i64(digits, &number);
            sum += number;
        }
        gf_reply_int(&reply, sum);
        return;
    }
    GF_ASSERT(input->kind == GF_MERGE_KEYS);
    gf_reply_array(&reply, input->keys_count);
    for (uint32_t i = 0; i < input->replies_count; i++)
        replies[i].data += element_size(replies[i].data);
    for (uint32_t i = 0; i < input->keys_count; i++)
        element_move(&replies[input->key_parts[i]], out);
}
