/* A vector set of Redis 8, as Redis 8.8 is seen to write it: module fields that are all unsigned
 * numbers or strings.
 *
 *   head      dim, count, quantization | M << 8, flags, [input dim, the projection's floats]
 *   element   name, [attributes], vector, the count of the numbers that follow:
 *               id, level | 1 << 24,
 *               for each layer from 0: links, room for links, their ids, the longest one,
 *               the bits of the norm | the bits of the range << 32
 */
#pragma once

#include "protocol/rdb/requests.h"
#include "protocol/rdb/values.h"

#define GF_RDB_VSET_NAME "vectorset"

#define GF_VSET_DIM_MAX 65536u
#define GF_VSET_M_MIN 4u
#define GF_VSET_M_MAX 4096u
#define GF_VSET_WEIGHTS_MAX (1u << 24) /* of a projection: a dump has them all, in 64 MiB */

enum gf_vset_quantization {
    GF_VSET_FLOATS,
    GF_VSET_BYTES, /* signed; 127 stands for the range */
    GF_VSET_BITS,  /* set for a positive number; in words of 64 */
};
#define GF_VSET_QUANTIZATIONS_COUNT 3

/* What is decided when a set is made. */
struct gf_vset_shape {
    enum gf_vset_quantization quantization;
    uint32_t dim;
    uint32_t input_dim; /* of the vectors that are projected to `dim`; 0: there is no projection */
    uint32_t m;
};

/* A vector as it is stored: its direction, quantized, and its length. */
struct gf_vset_vector {
    const char *data;
    float norm;  /* never NaN */
    float range; /* of GF_VSET_BYTES: the largest magnitude in the direction; otherwise 0 */
};

/* Any numbers may come. */
struct gf_rdb_vset_link {
    uint64_t id; /* of the other element */
    uint32_t layer;
};

/* What gf_rdb_element.vector points at. Its text is the name, and its value the attributes. */
struct gf_rdb_vector {
    struct gf_vset_shape shape;
    struct gf_vset_vector vector;
    bool has_node; /* false: the graph has another form, and the rest is not set */
    uint64_t id;
    uint32_t level;
    const struct gf_rdb_vset_link *links;
    size_t links_count;
};

/* VADD's word for each quantization. */
extern const char *const gf_vset_quantization_words[GF_VSET_QUANTIZATIONS_COUNT];

bool gf_vset_shape_is_valid(const struct gf_vset_shape *shape);

/* gf_vset_vector_size - the bytes of a stored vector's data. */
size_t gf_vset_vector_size(const struct gf_vset_shape *shape);

/* A projection is the corner of a Hadamard matrix: its weights differ only in their sign. */
float gf_vset_weight_size(const struct gf_vset_shape *shape);

static inline bool gf_vset_weight_is_negative(uint32_t row, uint32_t column)
{
    return __builtin_parity(row & column);
}

/* gf_rdb_vset_read - what follows the module's id. */
void gf_rdb_vset_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);

/* gf_rdb_vset_requests - for each element, the VADD that stores exactly its bits in go-fish. */
void gf_rdb_vset_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests);

struct gf_rdb_vset_writer {
    struct gf_chain *chain;
    struct gf_pace *pace;
    struct gf_vset_shape shape;
    bool has_attributes;
};

/* Writing: the head; for each element its beginning, each of its layers and its end; and then
 * gf_rdb_module_write_end. Each link must be written at both of its ends. */
void gf_rdb_vset_write_head(const struct gf_rdb_vset_writer *writer, uint64_t count);

struct gf_rdb_vset_node {
    uint32_t id;
    uint32_t level;
    uint32_t links_count; /* on all layers */
};

void gf_rdb_vset_write_begin(const struct gf_rdb_vset_writer *writer,
                             const struct gf_rdb_element *element, struct gf_rdb_vset_node node);

struct gf_rdb_vset_layer {
    uint32_t number;
    const uint32_t *ids; /* the farthest is last */
    uint32_t count;
    float farthest; /* its distance, from 0 to 2 */
};

void gf_rdb_vset_write_layer(const struct gf_rdb_vset_writer *writer,
                             const struct gf_rdb_vset_layer *layer);
void gf_rdb_vset_write_end(const struct gf_rdb_vset_writer *writer, struct gf_vset_vector vector);
