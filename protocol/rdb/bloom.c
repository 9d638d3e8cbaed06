/* In an RDB file, shapes and bits take turns. So the reader goes through a filter twice: first for
 * its header, then for its bits. */
#include "protocol/rdb/bloom.h"

#include "core/text.h"
#include "protocol/rdb/lzf.h"

#define VERSION 4u                    /* the first with `expansion`, which was 2 before */
#define HASHES_MAX 1100u              /* enough for the smallest error rate that a double can be */
#define COUNT_MAX ((uint64_t)1 << 48) /* of a layer, so that no sum overflows */
#define WRONG_BITS "a Bloom filter with the wrong number of bits"
#define KNOWN_OPTIONS (GF_BLOOM_UNROUNDED | GF_BLOOM_HASH_64 | GF_BLOOM_NONSCALING)

bool gf_bloom_shape_is_valid(const struct gf_bloom_shape *shape)
{
    return shape->size <= GF_BLOOM_SIZE_MAX && shape->bits == 8 * shape->size &&
           shape->log2_bits < 64 && shape->bits >> shape->log2_bits > 0 && shape->error_rate > 0 &&
           shape->error_rate < 1 && shape->hashes > 0 && shape->hashes <= HASHES_MAX &&
           shape->capacity > 0 && shape->capacity <= COUNT_MAX && shape->count <= COUNT_MAX;
}

uint64_t gf_bloom_header_check(struct gf_bytes header)
{
    const struct gf_bloom_head *head = (const struct gf_bloom_head *)header.data;
    uint64_t size = 0, count = 0;

    if (header.size < sizeof(*head) || head->layers > GF_BLOOM_LAYERS_MAX ||
        header.size != sizeof(*head) + head->layers * sizeof(struct gf_bloom_shape) ||
        (head->options & ~KNOWN_OPTIONS) || !(head->options & GF_BLOOM_HASH_64))
        return 0;
    for (uint32_t i = 0; i < head->layers; i++) {
        const struct gf_bloom_shape *shape = &gf_bloom_header_shapes(header)[i];

        if (!gf_bloom_shape_is_valid(shape))
            return 0;
        size += shape->size;
        count += shape->count;
    }
    return count == head->count && size <= GF_BLOOM_SIZE_MAX ? size : 0;
}

static uint32_t small_read(struct gf_rdb_cursor *cursor, uint32_t max)
{
    uint64_t number = gf_rdb_field_read_unsigned(cursor);

    if (number <= max)
        return (uint32_t)number;
    gf_rdb_fail(cursor, "a Bloom filter with a number out of range");
    return 0;
}

static struct gf_bloom_head head_read(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_bloom_head head = {.count = gf_rdb_field_read_unsigned(cursor)};

    head.layers = small_read(cursor, GF_BLOOM_LAYERS_MAX);
    head.options = small_read(cursor, UINT32_MAX);
    head.expansion = reader->module_version >= VERSION ? small_read(cursor, UINT32_MAX) : 2;
    return head;
}

/* With `ret_bits` NULL, the bits are passed over. */
static struct gf_bloom_shape layer_read(struct gf_rdb_reader *reader, struct gf_bytes *ret_bits)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_bloom_shape shape = {.capacity = gf_rdb_field_read_unsigned(cursor)};

    shape.error_rate = gf_rdb_field_read_double(cursor);
    shape.hashes = small_read(cursor, HASHES_MAX);
    shape.bits_per_item = gf_rdb_field_read_double(cursor);
    shape.bits = gf_rdb_field_read_unsigned(cursor);
    shape.log2_bits = (uint8_t)small_read(cursor, 63);
    if (shape.bits == 0) /* older versions left it out for a power of two */
        shape.bits = (uint64_t)1 << shape.log2_bits;
    shape.size = shape.bits / 8;
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_STRING);
    if (ret_bits)
        *ret_bits = gf_rdb_read_string(cursor, &reader->block_room);
    else
        gf_rdb_skip_string(cursor);
    shape.count = gf_rdb_field_read_unsigned(cursor);
    return shape;
}

static struct gf_bytes header_read(struct gf_rdb_reader *reader)
{
    struct gf_bloom_head head = head_read(reader);
    struct gf_buf *header = &reader->text_room;

    header->size = 0;
    gf_buf_add(header, (struct gf_bytes){(const char *)&head, sizeof(head)});
    for (uint32_t i = 0; i < head.layers; i++) {
        struct gf_bloom_shape shape = layer_read(reader, NULL);

        gf_buf_add(header, (struct gf_bytes){(const char *)&shape, sizeof(shape)});
    }
    if (gf_bloom_header_check(gf_buf_bytes(header)) == 0)
        gf_rdb_fail(&reader->cursor,
                    "a Bloom filter that is damaged, above 2 GB, or of RedisBloom 1");
    return gf_buf_bytes(header);
}

void gf_rdb_bloom_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    const char *start = cursor->at;
    struct gf_rdb_element chunk = {.text = header_read(reader), .iterator = 1};

    /* The visitor allocates what the header claims. */
    if (gf_bloom_header_check(chunk.text) / GF_RDB_LZF_GROWTH_MAX > (size_t)(cursor->at - start))
        gf_rdb_fail(cursor, WRONG_BITS);
    if (!gf_rdb_ok(cursor))
        return;
    cursor->at = start;
    visit(context, &chunk);
    for (uint32_t left = head_read(reader).layers; left > 0; left--) {
        struct gf_bytes bits;
        struct gf_bloom_shape shape = layer_read(reader, &bits);

        if (shape.size != bits.size)
            gf_rdb_fail(cursor, WRONG_BITS);
        for (; bits.size > 0 && gf_rdb_ok(cursor); bits = gf_text_skip(bits, chunk.text.size)) {
            chunk.text = gf_text_head(bits, GF_BLOOM_CHUNK_SIZE);
            chunk.iterator += chunk.text.size;
            visit(context, &chunk);
        }
    }
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_END);
}

void gf_rdb_bloom_write_head(struct gf_chain *chain, const struct gf_bloom_head *head)
{
    gf_rdb_module_write_begin(chain, GF_RDB_BLOOM_NAME, VERSION);
    gf_rdb_field_write_unsigned(chain, head->count);
    gf_rdb_field_write_unsigned(chain, head->layers);
    gf_rdb_field_write_unsigned(chain, head->options);
    gf_rdb_field_write_unsigned(chain, head->expansion);
}

void gf_rdb_bloom_write_layer(struct gf_chain *chain, const struct gf_bloom_shape *shape,
                              const char *bits, struct gf_pace *pace)
{
    gf_rdb_field_write_unsigned(chain, shape->capacity);
    gf_rdb_field_write_double(chain, shape->error_rate);
    gf_rdb_field_write_unsigned(chain, shape->hashes);
    gf_rdb_field_write_double(chain, shape->bits_per_item);
    gf_rdb_field_write_unsigned(chain, shape->bits);
    gf_rdb_field_write_unsigned(chain, shape->log2_bits);
    gf_rdb_field_write_string(chain, (struct gf_bytes){bits, shape->size}, pace);
    gf_rdb_field_write_unsigned(chain, shape->count);
}
