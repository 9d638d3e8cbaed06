/* What the commands of all sketches share. A function that fails has answered the error. */
#pragma once

#include "modules/place.h"
#include "modules/sketches/sketch.h"

/* The parts of a row that most of these commands have. */
#define GF_SKETCH_ROW(group_)                                                                      \
    .group = (group_), .since = "8.0.0", .key_first = 1, .key_last = 1, .key_step = 1
#define GF_SKETCH_READS(more) .flags = GF_READ | (more), .key_flags = GF_KEY_RO | GF_KEY_ACCESS
#define GF_SKETCH_WRITES(more)                                                                     \
    .flags = GF_WRITE | (more), .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE
#define GF_SKETCH_CREATES(more)                                                                    \
    .flags = GF_WRITE | GF_GROWS | (more), .key_flags = GF_KEY_RW | GF_KEY_INSERT
#define GF_SKETCH_MERGES                                                                           \
    .flags = GF_WRITE | GF_GROWS | GF_MOVABLE | GF_SLICED | GF_POSTPONES, .arity = -4,             \
    .find_keys = gf_sketch_merge_keys, .key_specs = gf_sketch_merge_specs, .key_specs_count = 2

/* clang-format off */
#define GF_SKETCH_ARG(name_, type_) {.name = (name_), .type = GF_ARG_##type_}
#define GF_SKETCH_ARGS(name_, type_)                                                               \
    {.name = (name_), .type = GF_ARG_##type_, .flags = GF_ARG_MULTIPLE}
#define GF_SKETCH_OPTION(name_, type_, token_)                                                     \
    {.name = (name_), .type = GF_ARG_##type_, .token = (token_), .flags = GF_ARG_OPTIONAL}
#define GF_SKETCH_KEY GF_SKETCH_ARG("key", KEY)
#define GF_SKETCH_INCREMENTS                                                                       \
    {.name = "items", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,                              \
     GF_ARGS(GF_SKETCH_ARG("item", STRING), GF_SKETCH_ARG("increment", INTEGER))}
/* clang-format on */

/* Of a merge: the destination, and the sources that word 2 counts. */
extern const struct gf_key_spec gf_sketch_merge_specs[2];
uint32_t gf_sketch_merge_keys(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                              uint32_t max);

/* gf_sketch_passes - answers `error`, unless that is NULL. */
bool gf_sketch_passes(struct gf_exec *x, const char *error);

/* gf_sketch_wrong_arity - answers so. `name` is the command's, in lower case. */
void gf_sketch_wrong_arity(struct gf_exec *x, const char *name);

/* gf_sketch_next_within - reads an integer. False, and no answer: it is none, or out of range. */
bool gf_sketch_next_within(struct gf_args *args, int64_t min, int64_t max, uint64_t *ret_number);

/* gf_sketch_find - the sketch of a key, or NULL. It fails for another type. */
bool gf_sketch_find(struct gf_exec *x, const struct gf_place *place,
                    const struct gf_sketch_kind *kind, void **ret_sketch);

/* gf_sketch_existing - the same, but NULL is a failure. */
void *gf_sketch_existing(struct gf_exec *x, const struct gf_place *place,
                         const struct gf_sketch_kind *kind);

/* gf_sketch_of_word - gf_sketch_existing for the key in this word. */
void *gf_sketch_of_word(struct gf_exec *x, uint32_t word, const struct gf_sketch_kind *kind);

/* gf_sketch_may_create - the key does not exist, and a sketch of `size` bytes can fit. It is also
 * false if the command is postponed. */
bool gf_sketch_may_create(struct gf_exec *x, const struct gf_place *place,
                          const struct gf_sketch_kind *kind, uint64_t size);

/* gf_sketch_store - puts a sketch under a key, which keeps its expiry; or frees it. NULL stands for
 * one that found no memory. */
bool gf_sketch_store(struct gf_exec *x, const struct gf_place *place, void *sketch);

/* gf_sketch_store_merged - the same for a command with several keys, and it answers OK. */
void gf_sketch_store_merged(struct gf_exec *x, const struct gf_place *place, void *sketch);

/* gf_sketch_is_long - gf_exec_is_long for the words that are left, and `steps` besides. */
bool gf_sketch_is_long(struct gf_exec *x, uint64_t word_steps, uint64_t steps);

/* gf_sketch_table_is_long - gf_exec_is_long for making a table of `size` bytes. */
bool gf_sketch_table_is_long(struct gf_exec *x, uint64_t size);

/* gf_sketch_hash - gf_sketch_hash_of the item in this word. */
uint64_t gf_sketch_hash(struct gf_exec *x, uint32_t word);

/* gf_sketch_seed - the chance of the item in this word. */
uint64_t gf_sketch_seed(const struct gf_exec *x, uint32_t word);

struct gf_sketch_fact {
    const char *name;
    uint64_t value;
};

/* gf_sketch_reply_facts - pairs of a map. */
void gf_sketch_reply_facts(struct gf_reply *reply, const struct gf_sketch_fact *facts,
                           size_t count);
