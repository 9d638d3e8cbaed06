/* A walk over the blocks of a dict, which may move them (core/defrag.h). */
#pragma once

#include "core/defrag.h"
#include "modules/shapes/dict.h"

/* Tells who borrows a long key of its new block. The old one is freed afterwards. */
typedef void gf_dict_key_moved(struct gf_dict *dict, const struct gf_dict_entry *entry,
                               struct gf_packed_far *far);

/* gf_dict_defrag - one step; true at the end. It uses cursor[0]. key_moved may be NULL. */
bool gf_dict_defrag(struct gf_dict *dict, struct gf_defrag_walk *walk,
                    gf_dict_key_moved *key_moved);
