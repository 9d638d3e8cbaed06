/* A part of a dict that does not depend on its history: the entries whose hashes end alike. */
#pragma once

#include "modules/shapes/dict.h"

struct gf_dict_class {
    uint32_t bits;  /* of the hash; below 32 */
    uint32_t value; /* ... and what they are */
};

/* gf_dict_class_visit - `visit` must not change the dict. */
void gf_dict_class_visit(const struct gf_dict *dict, struct gf_dict_class class,
                         void (*visit)(void *context, const struct gf_dict_entry *entry),
                         void *context);

/* gf_dict_class_random - like gf_dict_random, but the choice depends only on the keys and the
 * seeds. So copies agree on it, though each has purged in its own time. */
void gf_dict_class_random(const struct gf_dict *dict, uint64_t *seed,
                          struct gf_dict_entry *ret_entry);
