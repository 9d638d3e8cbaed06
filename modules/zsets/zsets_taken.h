/* Members and scores that a composed command (subcall.h) takes from a sorted set. */
#pragma once

#include "modules/subcall.h"

/* gf_zset_fetch_end - the lowest or highest `count` pairs, 1 or more: member, score, member … */
bool gf_zset_fetch_end(struct gf_exec *x, struct gf_bytes key, uint64_t count, bool highest,
                       struct gf_subcall_answer *pairs);

/* gf_zset_write_members - a subcall whose arguments are the members of `pairs`. */
bool gf_zset_write_members(struct gf_exec *x, const char *name, struct gf_bytes key,
                           const struct gf_subcall_answer *pairs);

/* gf_zset_score_of - of the index-th pair. */
double gf_zset_score_of(const struct gf_subcall_answer *pairs, uint32_t index);

/* gf_zset_reply_taken - [[member, score], …] */
void gf_zset_reply_taken(struct gf_exec *x, const struct gf_subcall_answer *pairs);
