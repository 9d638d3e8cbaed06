/* See vector_set.h. */
#include "protocol/rdb/vector_set.h"

#include <math.h>

#include "core/error.h"
#include "protocol/rdb/writer.h"

#define M_SHIFT 8
#define FLAG_PROJECTION 1u
#define FLAG_ATTRIBUTES 2u
#define NODE_VERSION (1u << 24)
#define LEVEL_MASK 0xffu
#define NODE_NUMBERS 3u  /* its id, its level, and its norm with its range */
#define LAYER_NUMBERS 3u /* beside the ids */
#define STEP_WEIGHTS 16u
#define STEP_NUMBERS 4u

const char *const gf_vset_quantization_words[] = {
    [GF_VSET_FLOATS] = "NOQUANT", [GF_VSET_BYTES] = "Q8", [GF_VSET_BITS] = "BIN"};

bool gf_vset_shape_is_valid(const struct gf_vset_shape *shape)
{
    return (uint32_t)shape->quantization < GF_VSET_QUANTIZATIONS_COUNT && shape->dim >= 1 &&
           shape->dim <= GF_VSET_DIM_MAX && shape->m >= GF_VSET_M_MIN &&
           shape->m <= GF_VSET_M_MAX && shape->input_dim <= GF_VSET_DIM_MAX &&
           (shape->input_dim == 0 || shape->input_dim >= shape->dim) &&
           (uint64_t)shape->input_dim * shape->dim <= GF_VSET_WEIGHTS_MAX;
}

size_t gf_vset_vector_size(const struct gf_vset_shape *shape)
{
    if (shape->quantization == GF_VSET_BITS)
        return (shape->dim + 63) / 64 * sizeof(uint64_t);
    return shape->dim * (shape->quantization == GF_VSET_FLOATS ? sizeof(float) : 1);
}

float gf_vset_weight_size(const struct gf_vset_shape *shape)
{
    return (float)(1 / sqrt(shape->input_dim)); /* in floats, one in five would round otherwise */
}

static uint32_t bits_of(float number)
{
    uint32_t bits;

    memcpy(&bits, &number, sizeof(bits));
    return bits;
}

static float float_of(uint64_t bits)
{
    float number;

    memcpy(&number, &(uint32_t){(uint32_t)bits}, sizeof(number));
    return number;
}

static uint32_t weight_bits(float size, uint32_t row, uint32_t column)
{
    return bits_of(gf_vset_weight_is_negative(row, column) ? -size : size);
}

/* ---- reading --------------------------------------------------------------------------------- */

static uint32_t small_read(struct gf_rdb_cursor *cursor)
{
    uint64_t number = gf_rdb_field_read_unsigned(cursor);

    return number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

static struct gf_bytes string_read(struct gf_rdb_cursor *cursor, struct gf_buf *room)
{
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_STRING);
    return gf_rdb_read_string(cursor, room);
}

static bool is_hadamard(const struct gf_vset_shape *shape, struct gf_bytes weights,
                        struct gf_pace *pace)
{
    float size = gf_vset_weight_size(shape);

    if (weights.size == 0 || weights.size != sizeof(float) * shape->dim * shape->input_dim)
        return false;
    for (uint32_t row = 0; row < shape->dim; row++) {
        for (uint32_t column = 0; column < shape->input_dim; column++) {
            uint32_t bits = weight_bits(size, row, column);

            if (memcmp(weights.data, &bits, sizeof(bits)) != 0)
                return false;
            weights.data += sizeof(float);
        }
        gf_pace_step(pace, 1 + shape->input_dim / STEP_WEIGHTS);
    }
    return true;
}

/* Reads what follows the count. Returns the flags. */
static uint32_t head_read(struct gf_rdb_reader *reader, struct gf_vset_shape *shape)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint32_t settings = small_read(cursor);
    uint32_t flags = small_read(cursor);

    shape->quantization = (enum gf_vset_quantization)(settings & 0xff);
    shape->m = settings >> M_SHIFT;
    if (flags & FLAG_PROJECTION)
        shape->input_dim = small_read(cursor);
    if (!gf_vset_shape_is_valid(shape) || flags > (FLAG_PROJECTION | FLAG_ATTRIBUTES))
        gf_rdb_fail(cursor, "a vector set of an unknown kind, or beyond the limits");
    else if ((flags & FLAG_PROJECTION) &&
             !is_hadamard(shape, string_read(cursor, &reader->block_room), cursor->pace))
        gf_rdb_fail(cursor, "a vector set with another projection than that of Redis 8.8");
    return flags;
}

/* The numbers behind a vector. */
struct numbers {
    struct gf_rdb_cursor *cursor;
    uint32_t left;
};

static uint64_t number_read(struct numbers *numbers)
{
    if (numbers->left == 0) {
        gf_rdb_fail(numbers->cursor, "a vector without a norm");
        return 0;
    }
    gf_pace_step(numbers->cursor->pace, numbers->left-- % STEP_NUMBERS == 0);
    return gf_rdb_field_read_unsigned(numbers->cursor);
}

static void layer_read(struct numbers *numbers, uint32_t layer, struct gf_buf *links)
{
    uint64_t count = number_read(numbers);

    (void)number_read(numbers); /* the room */
    for (; count > 0 && gf_rdb_ok(numbers->cursor); count--) {
        struct gf_rdb_vset_link link = {.id = number_read(numbers), .layer = layer};

        if (gf_buf_append(links, (struct gf_bytes){(const char *)&link, sizeof(link)}) != GF_OK)
            gf_rdb_fail(numbers->cursor, "no memory");
    }
    (void)number_read(numbers); /* the longest link */
}

static void node_read(struct numbers *numbers, struct gf_buf *links, struct gf_rdb_vector *into)
{
    uint64_t level;

    into->id = number_read(numbers);
    level = number_read(numbers);
    into->level = level & LEVEL_MASK;
    into->has_node = level - into->level == NODE_VERSION;
    links->size = 0;
    for (uint32_t layer = 0; into->has_node && layer <= into->level; layer++)
        layer_read(numbers, layer, links);
    into->links = (const void *)links->data;
    into->links_count = links->size / sizeof(*into->links);
}

static void vector_read(struct gf_rdb_cursor *cursor, struct gf_buf *room, struct gf_buf *links,
                        struct gf_rdb_vector *into)
{
    struct gf_bytes data = string_read(cursor, room);
    struct numbers numbers = {.cursor = cursor, .left = small_read(cursor)};
    uint64_t last;
    float norm, range;

    if (data.size != gf_vset_vector_size(&into->shape))
        gf_rdb_fail(cursor, "a vector of the wrong size");
    node_read(&numbers, links, into);
    do
        last = number_read(&numbers);
    while (numbers.left > 0 && gf_rdb_ok(cursor));
    norm = float_of(last);
    range = float_of(last >> 32);
    into->vector = (struct gf_vset_vector){
        .data = data.data,
        .norm = isnan(norm) ? INFINITY : norm,
        .range = into->shape.quantization == GF_VSET_BYTES && isfinite(range) ? range : 0};
}

void gf_rdb_vset_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_rdb_vector vector = {.shape.dim = small_read(cursor)};
    uint64_t left = gf_rdb_field_read_unsigned(cursor);
    uint32_t flags = head_read(reader, &vector.shape);
    struct gf_buf room = {0}, links = {0};

    for (; left > 0 && gf_rdb_ok(cursor); left--) {
        struct gf_rdb_element element = {.text = string_read(cursor, &reader->text_room),
                                         .value = GF_BYTES(""),
                                         .vector = &vector};

        if (flags & FLAG_ATTRIBUTES)
            element.value = string_read(cursor, &reader->block_room);
        vector_read(cursor, &room, &links, &vector);
        if (gf_rdb_ok(cursor))
            visit(context, &element);
    }
    gf_buf_deinit(&room);
    gf_buf_deinit(&links);
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_END);
}

/* ---- requests -------------------------------------------------------------------------------- */

struct filling {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
};

static void float_add(struct gf_rdb_requests *requests, float number)
{
    char text[GF_DOUBLE_TEXT_MAX];

    gf_rdb_request_add(requests, (struct gf_bytes){text, gf_double_format(text, number)});
}

static void request_add(void *context, const struct gf_rdb_element *element)
{
    const struct filling *filling = context;
    struct gf_rdb_requests *requests = filling->requests;
    const struct gf_vset_shape *shape = &element->vector->shape;
    struct gf_vset_vector vector = element->vector->vector;

    gf_rdb_request_begin(requests, "VADD", filling->reader->key);
    if (shape->input_dim > 0) {
        gf_rdb_request_add_text(requests, "REDUCE");
        gf_rdb_request_add_number(requests, shape->dim);
    }
    gf_rdb_request_add_text(requests, "RAW");
    gf_rdb_request_add_number(requests, shape->input_dim ?: shape->dim);
    gf_rdb_request_add(requests, (struct gf_bytes){vector.data, gf_vset_vector_size(shape)});
    float_add(requests, vector.norm);
    float_add(requests, vector.range);
    gf_rdb_request_add(requests, element->text);
    gf_rdb_request_add_text(requests, gf_vset_quantization_words[shape->quantization]);
    gf_rdb_request_add_text(requests, "M");
    gf_rdb_request_add_number(requests, shape->m);
    gf_rdb_request_add_text(requests, "SETATTR");
    gf_rdb_request_add(requests, element->value);
    gf_rdb_request_end(requests);
    if (requests->stopped)
        gf_rdb_fail(&filling->reader->cursor, GF_RDB_STOPPED);
}

void gf_rdb_vset_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    gf_rdb_elements_read(reader, request_add, &(struct filling){reader, requests});
}

/* ---- writing --------------------------------------------------------------------------------- */

static void projection_write(const struct gf_rdb_vset_writer *writer)
{
    const struct gf_vset_shape *shape = &writer->shape;
    float size = gf_vset_weight_size(shape);

    gf_rdb_field_write_unsigned(writer->chain, shape->input_dim);
    gf_rdb_write_length(writer->chain, GF_RDB_FIELD_STRING);
    gf_rdb_write_length(writer->chain, sizeof(float) * shape->dim * shape->input_dim);
    for (uint32_t row = 0; row < shape->dim; row++) {
        for (uint32_t column = 0; column < shape->input_dim; column++)
            gf_rdb_write_number(writer->chain, weight_bits(size, row, column), sizeof(float));
        gf_pace_step(writer->pace, 1 + shape->input_dim / STEP_NUMBERS);
    }
}

void gf_rdb_vset_write_head(const struct gf_rdb_vset_writer *writer, uint64_t count)
{
    const struct gf_vset_shape *shape = &writer->shape;

    gf_rdb_module_write_begin(writer->chain, GF_RDB_VSET_NAME, 0);
    gf_rdb_field_write_unsigned(writer->chain, shape->dim);
    gf_rdb_field_write_unsigned(writer->chain, count);
    gf_rdb_field_write_unsigned(writer->chain, shape->m << M_SHIFT | shape->quantization);
    gf_rdb_field_write_unsigned(writer->chain, (shape->input_dim > 0 ? FLAG_PROJECTION : 0) |
                                                   (writer->has_attributes ? FLAG_ATTRIBUTES : 0));
    if (shape->input_dim > 0)
        projection_write(writer);
}

void gf_rdb_vset_write_begin(const struct gf_rdb_vset_writer *writer,
                             const struct gf_rdb_element *element, struct gf_rdb_vset_node node)
{
    struct gf_bytes data = {element->vector->vector.data, gf_vset_vector_size(&writer->shape)};
    uint32_t count = NODE_NUMBERS + (node.level + 1) * LAYER_NUMBERS + node.links_count;

    gf_rdb_field_write_string(writer->chain, element->text, writer->pace);
    if (writer->has_attributes)
        gf_rdb_field_write_string(writer->chain, element->value, writer->pace);
    gf_rdb_field_write_string(writer->chain, data, writer->pace);
    gf_rdb_field_write_unsigned(writer->chain, count);
    gf_rdb_field_write_unsigned(writer->chain, node.id);
    gf_rdb_field_write_unsigned(writer->chain, NODE_VERSION | node.level);
    gf_pace_step(writer->pace, 1 + count / STEP_NUMBERS);
}

void gf_rdb_vset_write_layer(const struct gf_rdb_vset_writer *writer,
                             const struct gf_rdb_vset_layer *layer)
{
    uint32_t room = layer->number == 0 ? 2 * writer->shape.m : writer->shape.m;

    gf_rdb_field_write_unsigned(writer->chain, layer->count);
    gf_rdb_field_write_unsigned(writer->chain, layer->count > room ? layer->count : room);
    for (uint32_t i = 0; i < layer->count; i++)
        gf_rdb_field_write_unsigned(writer->chain, layer->ids[i]);
    gf_rdb_field_write_unsigned(writer->chain, (uint64_t)bits_of(layer->farthest) << 32 |
                                                   (layer->count > 0 ? layer->count - 1 : 0));
}

void gf_rdb_vset_write_end(const struct gf_rdb_vset_writer *writer, struct gf_vset_vector vector)
{
    gf_rdb_field_write_unsigned(writer->chain,
                                (uint64_t)bits_of(vector.range) << 32 | bits_of(vector.norm));
}
