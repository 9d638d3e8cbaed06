/* Decides whether a core's disk is so much slower than its peers' that the node should stand aside.
 *
 * A disk is slow when its writes usually take a fifth of an election timeout, and four times as
 * long as the worst of a majority of its peers, for two timeouts on end. So equally slow disks are
 * never slow. It stays so until it has been fast for 10 timeouts; twice as long after each relapse.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Zeroed at first. */
struct gf_slow_disk {
    bool is_slow;
    uint32_t relapses_count;
    uint64_t agreed_ms; /* when the evidence last agreed with is_slow; 0: there was none yet */
    uint64_t healed_ms; /* when it last ceased to be slow; or 0 */
};

/* gf_slow_disk_is_suspect - by its own times alone. gf_slow_disk_is_outrun - by one peer. */
bool gf_slow_disk_is_suspect(uint64_t usual_ms, uint64_t timeout_ms);
bool gf_slow_disk_is_outrun(uint64_t usual_ms, uint64_t peer_worst_ms);

/* gf_slow_disk_follow - at each look.
 *
 * looks_slow   it is suspect, and most peers outrun it
 * now_ms       monotonic, above 0
 */
void gf_slow_disk_follow(struct gf_slow_disk *disk, bool looks_slow, uint64_t now_ms,
                         uint64_t timeout_ms);

/* gf_slow_disk_declare - in place of that, if one write has already hung for longer than the two
 * timeouts. When it ends, the usual time may be short again until several more have hung. */
void gf_slow_disk_declare(struct gf_slow_disk *disk, uint64_t now_ms, uint64_t timeout_ms);
