/* The thresholds for a slow disk, and their hysteresis. See slow_disk.h. */
#include "shards/cluster/tenure/slow_disk.h"

#include "core/assert.h"

#define SUSPECT_PART 5u /* of an election timeout */
#define OUTRUN_FACTOR 4u
#define RELAPSES_MAX 5u
/* In election timeouts: */
#define SLOW_TIMEOUTS 2u
#define FAST_TIMEOUTS 10u
#define FORGIVEN_TIMEOUTS 1200u /* of health, after which a slow disk is no relapse */

bool gf_slow_disk_is_suspect(uint64_t usual_ms, uint64_t timeout_ms)
{
    return usual_ms > 0 && usual_ms >= timeout_ms / SUSPECT_PART;
}

bool gf_slow_disk_is_outrun(uint64_t usual_ms, uint64_t peer_worst_ms)
{
    return usual_ms / OUTRUN_FACTOR >= peer_worst_ms;
}

void gf_slow_disk_declare(struct gf_slow_disk *disk, uint64_t now_ms, uint64_t timeout_ms)
{
    GF_ASSERT(now_ms >= disk->agreed_ms);
    disk->agreed_ms = now_ms;
    if (disk->is_slow)
        return;
    disk->is_slow = true;
    if (disk->healed_ms == 0 || now_ms - disk->healed_ms > FORGIVEN_TIMEOUTS * timeout_ms)
        disk->relapses_count = 0;
    else if (disk->relapses_count < RELAPSES_MAX)
        disk->relapses_count++;
}

void gf_slow_disk_follow(struct gf_slow_disk *disk, bool looks_slow, uint64_t now_ms,
                         uint64_t timeout_ms)
{
    uint64_t timeouts = disk->is_slow ? FAST_TIMEOUTS << disk->relapses_count : SLOW_TIMEOUTS;

    GF_ASSERT(now_ms >= disk->agreed_ms);
    if (looks_slow == disk->is_slow || disk->agreed_ms == 0)
        disk->agreed_ms = now_ms;
    if (now_ms - disk->agreed_ms < timeouts * timeout_ms)
        return;
    GF_ASSERT(looks_slow != disk->is_slow);
    if (looks_slow) {
        gf_slow_disk_declare(disk, now_ms, timeout_ms);
        return;
    }
    disk->is_slow = false;
    disk->healed_ms = disk->agreed_ms = now_ms;
}
