/* See filter.h. */
#include "modules/bloom/filter.h"

#include <math.h>

#include "core/alloc_paced.h"
#include "core/murmur.h"

/* These are RedisBloom's to the last digit: the size of a layer depends on them. */
#define HASH_SEED 0xc6a4a7935bd1e995u
#define LN2 0.693147180559945
#define LN2_SQUARED 0.480453013918201

#define SERIES_TERMS 13 /* each is below 3 % of the one before */

/* libm's log differs between processors, and replicas must not. This is the series of atanh. */
static double logarithm(double number)
{
    int exponent;
    double fraction = frexp(number, &exponent);
    double ratio, sum = 0;

    if (fraction < M_SQRT1_2) {
        fraction *= 2;
        exponent--;
    }
    ratio = (fraction - 1) / (fraction + 1);
    for (int i = SERIES_TERMS - 1; i >= 0; i--)
        sum = sum * ratio * ratio + 1.0 / (2 * i + 1);
    return exponent * M_LN2 + 2 * ratio * sum;
}

/* The result is not valid if no layer can be so. */
static struct gf_bloom_shape shape_for(double capacity, double error_rate)
{
    struct gf_bloom_shape shape = {.error_rate = error_rate,
                                   .bits_per_item = -logarithm(error_rate) / LN2_SQUARED};
    double bits = fmax(1, capacity * shape.bits_per_item);

    if (bits > 8.0 * GF_BLOOM_SIZE_MAX)
        return shape;
    shape.capacity = (uint64_t)capacity;
    shape.size = ((uint64_t)bits + 63) / 64 * 8;
    shape.bits = 8 * shape.size;
    shape.hashes = (uint32_t)ceil(LN2 * shape.bits_per_item);
    return shape;
}

static bool may_follow(const struct gf_bloom *bloom, const struct gf_bloom_shape *shape)
{
    return gf_bloom_shape_is_valid(shape) && bloom->allocated < GF_BLOOM_LAYERS_MAX &&
           bloom->size + shape->size <= GF_BLOOM_SIZE_MAX;
}

bool gf_bloom_allocate(struct gf_bloom *bloom, const struct gf_bloom_shape *shape,
                       struct gf_budget *budget)
{
    struct gf_bloom_layer *layers;
    char *bits;

    if (!may_follow(bloom, shape) || !gf_budget_take(budget, shape->size))
        return false;
    layers =
        gf_realloc_try(GF_MEMORY_DATA, bloom->layers, (bloom->allocated + 1) * sizeof(*layers));
    if (!layers)
        return false;
    bloom->layers = layers;
    bits = gf_alloc_zero_paced(GF_MEMORY_DATA, shape->size, budget->pace);
    if (!bits)
        return false;
    layers[bloom->allocated++] = (struct gf_bloom_layer){.shape = *shape, .bits = bits};
    bloom->size += shape->size;
    return true;
}

void gf_bloom_trim(struct gf_bloom *bloom)
{
    while (bloom->allocated > bloom->head.layers) {
        struct gf_bloom_layer *layer = &bloom->layers[--bloom->allocated];

        bloom->size -= layer->shape.size;
        gf_free(GF_MEMORY_DATA, layer->bits);
    }
}

void gf_bloom_destroy(struct gf_bloom *bloom)
{
    bloom->head.layers = 0;
    gf_bloom_trim(bloom);
    gf_free(GF_MEMORY_DATA, bloom->layers);
    gf_free(GF_MEMORY_DATA, bloom);
}

static struct gf_bloom *create(const struct gf_bloom_head *head,
                               const struct gf_bloom_shape *shapes, struct gf_budget *budget)
{
    struct gf_bloom *bloom = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*bloom));

    bloom->head = *head;
    for (uint32_t i = 0; i < head->layers; i++) {
        if (!gf_bloom_allocate(bloom, &shapes[i], budget)) {
            gf_bloom_destroy(bloom);
            return NULL;
        }
    }
    return bloom;
}

struct gf_bloom_shape gf_bloom_first_shape(const struct gf_bloom_options *options)
{
    return shape_for((double)options->capacity,
                     options->is_nonscaling ? options->error_rate : options->error_rate / 2);
}

struct gf_bloom *gf_bloom_create(const struct gf_bloom_options *options, struct gf_budget *budget)
{
    struct gf_bloom_shape shape = gf_bloom_first_shape(options);
    struct gf_bloom_head head = {.layers = 1,
                                 .options = GF_BLOOM_UNROUNDED | GF_BLOOM_HASH_64,
                                 .expansion = options->expansion};

    if (options->is_nonscaling)
        head.options |= GF_BLOOM_NONSCALING;
    return create(&head, &shape, budget);
}

struct gf_bloom *gf_bloom_create_from_header(struct gf_bytes header, struct gf_budget *budget)
{
    if (gf_bloom_header_check(header) == 0)
        return NULL;
    return create((const struct gf_bloom_head *)header.data, gf_bloom_header_shapes(header),
                  budget);
}

struct gf_buf gf_bloom_header(const struct gf_bloom *bloom)
{
    struct gf_buf header = {0};

    gf_buf_add(&header, (struct gf_bytes){(const char *)&bloom->head, sizeof(bloom->head)});
    for (uint32_t i = 0; i < bloom->head.layers; i++) {
        const struct gf_bloom_shape *shape = &bloom->layers[i].shape;

        gf_buf_add(&header, (struct gf_bytes){(const char *)shape, sizeof(*shape)});
    }
    return header;
}

/* ---- items ----------------------------------------------------------------------------------- */

struct gf_bloom_hash gf_bloom_hash(struct gf_bytes item, struct gf_pace *pace)
{
    uint64_t first = gf_murmur64_paced(item, HASH_SEED, pace);

    return (struct gf_bloom_hash){.first = first, .step = gf_murmur64_paced(item, first, pace)};
}

uint64_t gf_bloom_bit_of(const struct gf_bloom_shape *shape, struct gf_bloom_hash hash, uint32_t i)
{
    return (hash.first + i * hash.step) %
           (shape->log2_bits > 0 ? (uint64_t)1 << shape->log2_bits : shape->bits);
}

bool gf_bloom_layer_has(const struct gf_bloom_layer *layer, struct gf_bloom_hash hash)
{
    for (uint32_t i = 0; i < layer->shape.hashes; i++) {
        uint64_t bit = gf_bloom_bit_of(&layer->shape, hash, i);

        if (!((uint8_t)layer->bits[bit / 8] >> bit % 8 & 1))
            return false;
    }
    return true;
}

void gf_bloom_layer_set(struct gf_bloom_layer *layer, struct gf_bloom_hash hash)
{
    for (uint32_t i = 0; i < layer->shape.hashes; i++) {
        uint64_t bit = gf_bloom_bit_of(&layer->shape, hash, i);

        ((uint8_t *)layer->bits)[bit / 8] |= 1u << bit % 8;
    }
}

/* The last layer has the most items. */
bool gf_bloom_has(const struct gf_bloom *bloom, struct gf_bloom_hash hash)
{
    for (uint32_t i = bloom->head.layers; i > 0; i--) {
        if (gf_bloom_layer_has(&bloom->layers[i - 1], hash))
            return true;
    }
    return false;
}

uint64_t gf_bloom_room(const struct gf_bloom *bloom)
{
    const struct gf_bloom_shape *last = &bloom->layers[bloom->head.layers - 1].shape;

    return last->capacity > last->count ? last->capacity - last->count : 0;
}

bool gf_bloom_reserve(struct gf_bloom *bloom, uint64_t count, struct gf_budget *budget)
{
    GF_ASSERT(bloom->allocated == bloom->head.layers);
    for (uint64_t room = gf_bloom_room(bloom); room < count;) {
        const struct gf_bloom_shape *last = &bloom->layers[bloom->allocated - 1].shape;
        struct gf_bloom_shape next =
            shape_for((double)last->capacity * bloom->head.expansion, last->error_rate / 2);

        if ((bloom->head.options & GF_BLOOM_NONSCALING) || !may_follow(bloom, &next))
            break;
        if (!gf_bloom_allocate(bloom, &next, budget))
            return false;
        room += next.capacity;
    }
    return true;
}

bool gf_bloom_add(struct gf_bloom *bloom, struct gf_bloom_hash hash)
{
    struct gf_bloom_layer *layer;

    if (gf_bloom_room(bloom) == 0) {
        if (bloom->head.layers == bloom->allocated)
            return false;
        bloom->head.layers++;
    }
    layer = &bloom->layers[bloom->head.layers - 1];
    gf_bloom_layer_set(layer, hash);
    layer->shape.count++;
    bloom->head.count++;
    return true;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

struct gf_bytes gf_bloom_bytes_from(const struct gf_bloom *bloom, uint64_t offset)
{
    for (uint32_t i = 0; i < bloom->head.layers; i++) {
        const struct gf_bloom_layer *layer = &bloom->layers[i];

        if (offset < layer->shape.size)
            return (struct gf_bytes){layer->bits + offset, layer->shape.size - offset};
        offset -= layer->shape.size;
    }
    return GF_BYTES("");
}

bool gf_bloom_write(struct gf_bloom *bloom, uint64_t offset, struct gf_bytes bytes,
                    struct gf_pace *pace)
{
    struct gf_bytes room = gf_bloom_bytes_from(bloom, offset);

    if (room.size == 0 || bytes.size > room.size)
        return false;
    gf_pace_copy(pace, (char *)room.data, bytes);
    return true;
}
