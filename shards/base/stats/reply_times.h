/* How long clients wait for their replies: a histogram that is small enough to be sent to another
 * node, and to be added to the histograms of other nodes.
 *
 * Each doubling of the time has four buckets, so a bucket's limit is at most a quarter above its
 * times. Below 4 microseconds, each microsecond has one. The last bucket has all longer times, too.
 */
#pragma once

#include <stdint.h>

#define GF_REPLY_TIME_BUCKETS 100u /* up to 67 seconds */

static inline uint32_t gf_reply_time_bucket(uint64_t time_us)
{
    uint32_t shift = 61 - (uint32_t)__builtin_clzll(time_us | 4); /* leaves three bits at most */
    uint64_t bucket = 4 * shift + (time_us >> shift);

    return bucket < GF_REPLY_TIME_BUCKETS ? (uint32_t)bucket : GF_REPLY_TIME_BUCKETS - 1;
}

/* gf_reply_time_limit_us - the times of the bucket are below this. */
static inline uint64_t gf_reply_time_limit_us(uint32_t bucket)
{
    return bucket < 4 ? bucket + 1 : (uint64_t)(5 + bucket % 4) << (bucket / 4 - 1);
}
