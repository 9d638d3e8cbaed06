/* See request.h. */
#include "modules/vectorsets/request.h"

#include <stdio.h>

#include "core/alloc.h"
#include "modules/vectorsets/quantize.h"

struct gf_vset_key gf_vset_key_next(struct gf_exec *x)
{
    struct gf_vset_key key = {.place = gf_place_next(x)};

    key.object = gf_place_find(x, &key.place);
    if (key.object && gf_object_type(key.object) == GF_TYPE_VECTOR_SET)
        key.set = gf_object_pointer(key.object);
    return key;
}

bool gf_vset_key_check(struct gf_exec *x, const struct gf_vset_key *key)
{
    if (key->set || !key->object)
        return true;
    gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
    return false;
}

bool gf_vset_refuse(struct gf_exec *x, const char *error)
{
    gf_reply_error_text(x->reply, error);
    return false;
}

bool gf_vset_refuse_dim(struct gf_exec *x, const struct gf_vset_shape *shape, uint32_t dim,
                        bool is_projected)
{
    char error[128];

    if (is_projected)
        snprintf(error, sizeof(error),
                 "ERR Input dimension mismatch for projection - got %u but projection expects %u",
                 dim, shape->input_dim);
    else
        snprintf(error, sizeof(error), "ERR Vector dimension mismatch - got %u but set has %u", dim,
                 shape->dim);
    return gf_vset_refuse(x, error);
}

bool gf_vset_next_within(struct gf_args *args, uint64_t max, uint64_t *ret_number)
{
    int64_t number;

    if (!gf_bytes_parse_i64(gf_args_next(args), &number) || number < 1 || (uint64_t)number > max)
        return false;
    *ret_number = (uint64_t)number;
    return true;
}

bool gf_vset_skip_option(struct gf_args *args, const char *option)
{
    return gf_args_left(args) >= 2 && gf_args_skip_if(args, option);
}

/* The numbers, their projection, and the stored data, which has at least one word. */
bool gf_vset_input_create(struct gf_exec *x, struct gf_vset_input *input, uint32_t dim)
{
    input->dim = dim;
    input->numbers = gf_alloc_try(GF_MEMORY_BUFFERS, 3 * dim * sizeof(float) + sizeof(uint64_t));
    if (!input->numbers)
        gf_reply_error(x->reply, GF_MSG_OOM);
    return input->numbers != NULL;
}

static bool blob_read(struct gf_exec *x, struct gf_vset_input *input)
{
    struct gf_bytes blob = gf_args_next(x->args);
    size_t dim = blob.size / sizeof(float);

    if (dim == 0 || dim > GF_VSET_DIM_MAX || blob.size % sizeof(float) != 0)
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    if (!gf_vset_input_create(x, input, (uint32_t)dim))
        return false;
    memcpy(input->numbers, blob.data, blob.size);
    return true;
}

bool gf_vset_input_read(struct gf_exec *x, struct gf_vset_input *input)
{
    uint64_t dim;
    double number;

    if (gf_args_skip_if(x->args, "FP32"))
        return blob_read(x, input);
    if (!gf_args_skip_if(x->args, "VALUES") ||
        !gf_vset_next_within(x->args, GF_VSET_DIM_MAX, &dim) || dim > gf_args_left(x->args))
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    if (!gf_vset_input_create(x, input, (uint32_t)dim))
        return false;
    for (uint32_t i = 0; i < dim; i++) {
        if (!gf_bytes_parse_double(gf_args_next(x->args), &number))
            return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
        input->numbers[i] = (float)number;
        gf_exec_pause(x, 1);
    }
    return true;
}

struct gf_vset_vector gf_vset_input_quantize(struct gf_exec *x, struct gf_vset_input *input,
                                             const struct gf_vset_shape *shape, bool is_projected)
{
    float *projected = input->numbers + input->dim;

    if (is_projected)
        gf_vset_project(shape, input->numbers, projected, &x->pace);
    return gf_vset_quantize(shape, is_projected ? projected : input->numbers,
                            (char *)(projected + input->dim));
}

void gf_vset_input_deinit(struct gf_vset_input *input)
{
    gf_free(GF_MEMORY_BUFFERS, input->numbers);
}

void gf_vset_reply_bytes(struct gf_exec *x, struct gf_bytes bytes)
{
    gf_reply_bulk(x->reply, bytes);
    gf_exec_pause(x, 2 + (uint32_t)(bytes.size / GF_PACE_STEP_SIZE));
}

void gf_vset_reply_score(struct gf_exec *x, double distance)
{
    gf_reply_double(x->reply, 1 - distance / 2);
}
