/* A dict in pieces (modules/keyspace/pieces.h): what gf_piece_type of hashes, sets and sorted sets
 * is made of.
 *
 * The draft gets the same buckets, with their entries in the same order, because SPOP chooses by
 * that order. So operations name a bucket and a position, and the reader hashes nothing until the
 * end. A split is a removal from the old bucket, since the new one lies behind the cursor.
 */
#pragma once

#include "modules/keyspace/pieces.h"
#include "modules/shapes/dict.h"

/* gf_dict_attach, gf_dict_save_piece - of a value that is a dict, or begins with one. The last
 * piece ends with the value's encoding. */
void gf_dict_attach(void *value, struct gf_tap *tap);
bool gf_dict_save_piece(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                        size_t end);

/* gf_dict_create_draft - an empty dict in a block of its own. */
struct gf_dict *gf_dict_create_draft(enum gf_dict_kind kind, uint64_t hash_seed);

/* gf_dict_load_operation, gf_dict_load_long - for a draft that is a dict, or begins with one. */
bool gf_dict_load_operation(struct gf_value *draft, uint64_t number, struct gf_loader *loader);
bool gf_dict_load_long(struct gf_value *draft, struct gf_long_string *strings,
                       struct gf_loader *loader);

/* gf_dict_finish - checks all entries, and sets the draft's encoding, which the caller checks. */
bool gf_dict_finish(struct gf_loader *loader, struct gf_value *draft);
