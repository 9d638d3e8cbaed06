/* The room that is left on a node's disk until writes are refused, as operators see it.
 *
 * That is far less than the free space: the log keeps a reserve for its next rewrite
 * (compact_reserve.h). Old entries count as room, because a rewrite removes them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* The alert and the console have the same number. */
#define GF_DISK_WARNING_PERCENT 80u

/* Of a node. Core 0 writes it. */
struct gf_disk_room {
    _Atomic bool is_known;         /* the node has a log, and has read it */
    _Atomic uint64_t size;         /* bytes of the disk beyond what is needed */
    _Atomic uint32_t full_percent; /* 100 exactly if that is 0 */
    bool has_warned;
};

/* gf_disk_room_tick - for the logs of the data, after gf_durable_tick. */
void gf_disk_room_tick(struct gf_worker *worker);

/* gf_disk_room_set - on core 0: a log can have `capacity` bytes, and can spare `size` of them. */
void gf_disk_room_set(struct gf_worker *worker, uint64_t size, uint64_t capacity);
