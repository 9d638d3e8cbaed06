/* Whether a source's JSON.MSET is sure to give the same documents here.
 *
 * RedisJSON resolves all paths before it sets any, while here each triple sees the ones before it.
 * That makes no difference if the paths of each key part at a plain name or index.
 */
#pragma once

#include "core/bytes.h"
#include "core/pace.h"

/* gf_triples_may_overlap - `words` are the whole command. Also true without memory.
 * `pace` may be NULL. */
bool gf_triples_may_overlap(const struct gf_bytes *words, uint32_t count, struct gf_pace *pace);
