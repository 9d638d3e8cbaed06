/* Listpacks of stream entries (protocol/rdb/packed.h has their form). */
#include "protocol/rdb/stream_node.h"

#include "core/assert.h"
#include "core/error.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/packed.h"
#include "protocol/rdb/writer.h"

#define HEADER_SIZE 6
#define ELEMENT_END_MAX 5 /* bytes */
#define COUNT_UNKNOWN UINT16_MAX
#define PACK_SIZE_MAX (1u << 30) /* Redis takes no larger ones */

/* Behind an element, its size: seven bits a byte, high ones first, marked but for the first. */
static void element_end(struct gf_buf *pack, size_t start)
{
    uint64_t size = pack->size - start;
    uint32_t bytes = gf_rdb_listpack_size_size(size);
    char text[8];

    for (uint32_t i = 0; i < bytes; i++)
        text[i] = (char)((size >> 7 * (bytes - 1 - i) & 0x7f) | (i > 0 ? 0x80 : 0));
    gf_buf_add(pack, (struct gf_bytes){.data = text, .size = bytes});
}

/* A number in the shortest of its forms: 7 or 13 bits, or 2, 3, 4 or 8 bytes behind their kind. */
static void number_add(struct gf_buf *pack, uint64_t number)
{
    uint32_t bits = 64 - (uint32_t)__builtin_clrsbll((long long)number); /* with the sign */
    size_t start = pack->size;
    unsigned char bytes[9] = {(unsigned char)number};
    size_t size = 1;

    if (bits > 13) {
        uint32_t width = bits > 32 ? 8 : (bits + 7) / 8;

        bytes[0] = (unsigned char)(width == 8 ? 0xf4 : 0xf1 + width - 2);
        for (uint32_t i = 0; i < width; i++)
            bytes[size++] = (unsigned char)(number >> 8 * i);
    } else if (number >= 1u << 7) {
        bytes[0] = (unsigned char)(0xc0 | (number >> 8 & 0x1f));
        bytes[size++] = (unsigned char)number;
    }
    gf_buf_add(pack, (struct gf_bytes){.data = (const char *)bytes, .size = size});
    element_end(pack, start);
}

static void bytes_add(struct gf_buf *pack, struct gf_bytes bytes, struct gf_pace *pace)
{
    int error = gf_buf_reserve(pack, bytes.size + ELEMENT_END_MAX);

    GF_ASSERT(error == GF_OK);
    gf_pace_copy(pace, pack->data + pack->size, bytes);
    pack->size += bytes.size;
}

static void text_add(struct gf_buf *pack, struct gf_bytes text, struct gf_pace *pace)
{
    size_t start = pack->size;
    unsigned char head[5] = {0xf0, (unsigned char)text.size, (unsigned char)(text.size >> 8),
                             (unsigned char)(text.size >> 16), (unsigned char)(text.size >> 24)};
    size_t head_size = sizeof(head);

    if (text.size < 1u << 6) {
        head[0] = (unsigned char)(0x80 | text.size);
        head_size = 1;
    } else if (text.size < 1u << 12) {
        head[0] = (unsigned char)(0xe0 | text.size >> 8);
        head[1] = (unsigned char)text.size;
        head_size = 2;
    }
    gf_buf_add(pack, (struct gf_bytes){.data = (const char *)head, .size = head_size});
    bytes_add(pack, text, pace);
    element_end(pack, start);
}

static void word_add(struct gf_buf *pack, struct gf_bytes word, struct gf_pace *pace)
{
    int64_t number;

    if (gf_bytes_parse_i64(word, &number))
        number_add(pack, (uint64_t)number);
    else
        text_add(pack, word, pace);
    gf_pace_step(pace, 1 + (uint32_t)(word.size / GF_PACE_STEP_SIZE));
}

static struct gf_bytes view(const struct gf_buf *buf)
{
    return (struct gf_bytes){.data = buf->data, .size = buf->size};
}

void gf_rdb_stream_node_add(struct gf_rdb_stream_node *node, struct gf_rdb_id id,
                            const struct gf_bytes *words, uint32_t words_count)
{
    uint32_t fields = words_count / 2;
    bool is_same;

    GF_ASSERT(words_count > 0);
    GF_ASSERT(words_count % 2 == 0);
    node->own.size = 0;
    for (uint32_t i = 0; i < words_count; i += 2)
        word_add(&node->own, words[i], node->pace);
    if (node->entries++ == 0) {
        node->first = id;
        node->names_count = fields;
        bytes_add(&node->names, view(&node->own), node->pace);
    }
    is_same = gf_bytes_equal(view(&node->names), view(&node->own));
    number_add(&node->pack, is_same ? GF_RDB_ENTRY_SAME_FIELDS : 0);
    number_add(&node->pack, id.ms - node->first.ms);
    number_add(&node->pack, id.sequence - node->first.sequence);
    if (!is_same)
        number_add(&node->pack, fields);
    for (uint32_t i = is_same ? 1 : 0; i < words_count; i += is_same ? 2 : 1)
        word_add(&node->pack, words[i], node->pace);
    /* How many elements are before this one: for reading backwards. */
    number_add(&node->pack, is_same ? 3 + fields : 4 + words_count);
    node->elements += is_same ? 4 + fields : 5 + words_count;
}

bool gf_rdb_stream_node_write(struct gf_rdb_stream_node *node, struct gf_chain *chain)
{
    struct gf_buf head = {0};
    uint64_t elements = 4 + node->names_count + node->elements;
    uint64_t size;

    number_add(&head, node->entries);
    number_add(&head, 0); /* deleted */
    number_add(&head, node->names_count);
    bytes_add(&head, view(&node->names), node->pace);
    number_add(&head, 0); /* ends the fields */
    size = HEADER_SIZE + head.size + node->pack.size + 1;
    if (size <= PACK_SIZE_MAX) {
        gf_rdb_write_length(chain, sizeof(struct gf_rdb_id));
        gf_rdb_write_number_high(chain, node->first.ms, 8);
        gf_rdb_write_number_high(chain, node->first.sequence, 8);
        gf_rdb_write_length(chain, size);
        gf_rdb_write_number(chain, size, 4);
        gf_rdb_write_number(chain, elements < COUNT_UNKNOWN ? elements : COUNT_UNKNOWN, 2);
        gf_pace_append(node->pace, chain, view(&head));
        gf_pace_append(node->pace, chain, view(&node->pack));
        gf_rdb_write_number(chain, GF_RDB_PACKED_END, 1);
    }
    gf_buf_deinit(&head);
    node->entries = 0;
    node->elements = 0;
    node->names.size = 0;
    node->pack.size = 0;
    return size <= PACK_SIZE_MAX;
}

void gf_rdb_stream_node_deinit(struct gf_rdb_stream_node *node)
{
    gf_buf_deinit(&node->names);
    gf_buf_deinit(&node->pack);
    gf_buf_deinit(&node->own);
}
