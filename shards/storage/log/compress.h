/* LZ4 block compression. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "core/bytes.h"

/* Bytes of a block: that takes 0.15 ms, and gains nothing more by being larger. */
#define GF_COMPRESS_SIZE_MAX (128u << 10)

/* gf_compress - write a block of these bytes to `to`, if it takes no more than `room` there.
 *
 * Returns    its size; 0: it takes more
 */
size_t gf_compress(struct gf_bytes bytes, char *to, size_t room);

/* gf_decompress - a block back to `to`. Returns whether it was `size` bytes; nothing is written
 * behind those, whatever the block is. */
bool gf_decompress(struct gf_bytes block, char *to, size_t size);
