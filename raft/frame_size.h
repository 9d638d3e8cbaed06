/* How large the frames of a segment are (raft/segment.h).
 *
 * A frame lies in one segment. So almost a frame's size may stay unused at the end of each, which
 * must be a small part of it.
 */
#pragma once

#include <stdint.h>

#include "core/driver.h"

#define GF_FRAME_SIZE_MAX (1u << 20)  /* bytes, whole blocks */
#define GF_FRAME_SIZE_LOW (64u << 10) /* smaller frames would lose more in their last blocks */
#define GF_FRAME_PART 16u             /* of a segment */

/* gf_frame_size_in - bytes of the largest frame that is written to segments of this size. */
static inline uint32_t gf_frame_size_in(uint32_t segment_size)
{
    uint32_t all = segment_size - 2 * GF_FILE_BLOCK; /* the header and the mark */
    uint32_t size = segment_size / GF_FRAME_PART / GF_FILE_BLOCK * GF_FILE_BLOCK;

    if (size < GF_FRAME_SIZE_LOW)
        return all < GF_FRAME_SIZE_LOW ? all : GF_FRAME_SIZE_LOW;
    return size < GF_FRAME_SIZE_MAX ? size : GF_FRAME_SIZE_MAX;
}
