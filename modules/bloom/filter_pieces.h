/* A large filter in pieces (modules/keyspace/piece_type.h), and the patches of its changes. */
#pragma once

#include "modules/bloom/filter.h"
#include "modules/keyspace/piece_type.h"

extern const struct gf_piece_type gf_bloom_pieces;

/* Call these after gf_bloom_add and gf_bloom_write, for a filter that is under a key. */
void gf_bloom_tell_added(struct gf_bloom *bloom, struct gf_bloom_hash hash);
void gf_bloom_tell_written(struct gf_bloom *bloom, uint64_t offset, struct gf_bytes bytes);
