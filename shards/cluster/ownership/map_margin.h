/* How far the map's group is from stopping, as a voter sees it: in voters, and on its disk. */
#pragma once

#include <stdint.h>

struct gf_journal;
struct gf_worker;

struct gf_map_margin {
    uint32_t voters_count; /* that there are to be */
    uint32_t well_count;   /* that are connected, have a vote, and have room on their disks */
    uint32_t spare_count;  /* of those, beyond a majority */
};

/* gf_map_margin_of - on any core of any server; zeroes where the map is not kept. */
struct gf_map_margin gf_map_margin_of(const struct gf_worker *worker);

/* gf_map_margin_measure_disk - sets the node's room (log/disk_room.h), if the map's log is its only
 * one. The logs of data run out of room earlier. */
void gf_map_margin_measure_disk(struct gf_worker *worker, const struct gf_journal *journal,
                                uint64_t segment_size);
