/* What the commands share: their key, and a vector as clients write it. */
#pragma once

#include "modules/place.h"
#include "modules/vectorsets/set.h"

#define GF_VSET_BAD_VECTOR "ERR invalid vector specification"
#define GF_VSET_EF_MAX 1000000

/* clang-format off */
#define GF_VSET_ROW                                                                                \
    .group = "module", .categories = "@vectorset", .more_flags = GF_REPLACEABLE,                   \
    .key_first = 1, .key_last = 1, .key_step = 1
#define GF_VSET_READS GF_VSET_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS
#define GF_VSET_ARG(name_, type_) {.name = (name_), .type = (type_)}
#define GF_VSET_ARG_KEY GF_VSET_ARG("key", GF_ARG_KEY)
#define GF_VSET_ARG_ELEMENT GF_VSET_ARG("element", GF_ARG_STRING)
#define GF_VSET_ARG_TOKEN(name_, token_) {.name = (name_), .type = GF_ARG_TOKEN, .token = (token_)}
#define GF_VSET_ARG_OPTION(name_, type_, token_)                                                   \
    {.name = (name_), .type = (type_), .token = (token_), .flags = GF_ARG_OPTIONAL}
/* clang-format on */

/* A command's key. */
struct gf_vset_key {
    struct gf_place place;
    struct gf_object *object; /* NULL: it does not exist */
    struct gf_vset *set;      /* NULL, too, for another type */
};

/* gf_vset_key_next - looks the first word up. */
struct gf_vset_key gf_vset_key_next(struct gf_exec *x);

/* gf_vset_key_check - returns false if it has answered WRONGTYPE. */
bool gf_vset_key_check(struct gf_exec *x, const struct gf_vset_key *key);

/* gf_vset_refuse - answers the error, and returns false. */
bool gf_vset_refuse(struct gf_exec *x, const char *error);

/* gf_vset_refuse_dim - the same for a vector of `dim` numbers that does not fit the set, or its
 * projection. */
bool gf_vset_refuse_dim(struct gf_exec *x, const struct gf_vset_shape *shape, uint32_t dim,
                        bool is_projected);

/* gf_vset_next_within - takes the next word. Returns whether it is an integer from 1 to `max`. */
bool gf_vset_next_within(struct gf_args *args, uint64_t max, uint64_t *ret_number);

/* gf_vset_skip_option - takes the next word if it is this option, and another word follows. */
bool gf_vset_skip_option(struct gf_args *args, const char *option);

/* A vector on its way from words to its stored form. Zeroed at first. */
struct gf_vset_input {
    uint32_t dim;
    float *numbers; /* owned, with room behind them for what is made of them */
};

/* gf_vset_input_create - room for `dim` numbers. Returns false if it has answered an error. */
bool gf_vset_input_create(struct gf_exec *x, struct gf_vset_input *input, uint32_t dim);

/* gf_vset_input_read - "FP32 bytes", or "VALUES count number ...". Returns the same. */
bool gf_vset_input_read(struct gf_exec *x, struct gf_vset_input *input);

/* gf_vset_input_quantize - the result is good until gf_vset_input_deinit. */
struct gf_vset_vector gf_vset_input_quantize(struct gf_exec *x, struct gf_vset_input *input,
                                             const struct gf_vset_shape *shape, bool is_projected);

void gf_vset_input_deinit(struct gf_vset_input *input);

/* gf_vset_reply_bytes - a name or attributes; it may pause. */
void gf_vset_reply_bytes(struct gf_exec *x, struct gf_bytes bytes);

/* gf_vset_reply_score - from 1 for the same direction to 0 for the opposite one. */
void gf_vset_reply_score(struct gf_exec *x, double distance);
