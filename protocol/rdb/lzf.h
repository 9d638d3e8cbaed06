/* Texts compressed with LZF, as RDB files hold long ones. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "core/bytes.h"
#include "core/pace.h"

/* Three bytes stand for at most 264: a text that claims to be larger is none. */
#define GF_RDB_LZF_GROWTH_MAX 88

/* gf_rdb_lzf_expand - the text that `packed` stands for.
 *
 * text       `size` bytes; unspecified when it fails
 * pace       or NULL
 * Returns    whether `packed` makes exactly that many.
 */
bool gf_rdb_lzf_expand(struct gf_bytes packed, char *text, size_t size, struct gf_pace *pace);
