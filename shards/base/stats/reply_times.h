/* How long clients wait for their replies: a histogram that is small enough to be sent to another
 * node, and to be added to the histograms of other nodes.
 *
 * It has the buckets of core/histogram.h, but only four for each doubling of the time. So a
 * bucket's limit is at most a quarter above its times. The last bucket has all longer times, too.
 */
#pragma once

#include <stdint.h>

#include "core/histogram.h"

#define GF_REPLY_TIME_SUB_BITS 2u
#define GF_REPLY_TIME_BUCKETS 100u /* up to 67 seconds */

static inline uint32_t gf_reply_time_bucket(uint64_t time_us)
{
    uint32_t bucket = gf_log_linear_bucket(time_us, GF_REPLY_TIME_SUB_BITS);

    return bucket < GF_REPLY_TIME_BUCKETS ? bucket : GF_REPLY_TIME_BUCKETS - 1;
}

/* gf_reply_time_limit_us - the times of the bucket are below this. */
static inline uint64_t gf_reply_time_limit_us(uint32_t bucket)
{
    return gf_log_linear_limit(bucket, GF_REPLY_TIME_SUB_BITS);
}
