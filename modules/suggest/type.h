/* A dictionary of suggestions as a value of the keyspace. */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/keyspace/type.h"
#include "modules/suggest/dictionary.h"

extern const struct gf_type gf_suggestions_type;
extern const struct gf_piece_type gf_suggestions_pieces;

/* A command calls these after its change, because the dictionary may be on its way to the log. */
void gf_suggestions_tell_put(struct gf_suggestions *dictionary,
                             const struct gf_rdb_element *content, bool is_new);
void gf_suggestions_tell_removed(struct gf_suggestions *dictionary, struct gf_bytes text);
