/* Packs samples into bits, without loss.
 *
 * Most measured values are short decimal numbers. So a value is kept as an integer n, for one
 * exponent e of all samples, and as the distance of its bits from those of n / 10^e. That distance
 * is 0 for 45.212, and -1 for 45.211999999999996. It can also make any other double, such as NaN.
 *
 *     1 | first time | column of time steps | e | column of n | distances
 *     0 | the samples as they are, from the next byte on
 *
 * A column has its least number and a common factor. Then come the multiples of the factor, or the
 * differences between those. Each group of 32 has the Exp-Golomb code that suits it.
 */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"
#include "modules/series/sample.h"

/* Packing notices only at the end of a group that it gains nothing. */
#define GF_CODEC_ROOM (GF_BLOCK_SAMPLES * sizeof(struct gf_sample) + 1024)

/* gf_codec_pack - 1 to GF_BLOCK_SAMPLES samples. Returns a view of `room`.
 *
 * is_raw     they are not to be compressed
 */
struct gf_bytes gf_codec_pack(const struct gf_sample *samples, uint32_t count, bool is_raw,
                              char room[GF_CODEC_ROOM]);

/* gf_codec_unpack - any bytes may come. false: they are not that many samples. The order of the
 * times is not checked. */
bool gf_codec_unpack(struct gf_bytes bytes, uint32_t count, struct gf_sample *ret_samples);
