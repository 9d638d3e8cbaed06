/* Reads the records of an open write-ahead log again, while the log is being written.
 *
 * A scan gives every record at `position` (gf_wal_position) or behind it that was durable when the
 * scan was opened, in order and whole. It may begin a little earlier, and end later. Segments that
 * it has yet to read are not removed, even if they are released. Several scans may run at once.
 */
#pragma once

#include <stdint.h>

#include "raft/group_filter.h"
#include "raft/record.h"

struct gf_op;
struct gf_scan;
struct gf_segments_pin;
struct gf_wal;

enum gf_scan_result {
    GF_SCAN_RECORD, /* its payload is valid until the next call for this scan */
    GF_SCAN_WAIT,
    GF_SCAN_END,
    GF_SCAN_FAILED, /* see gf_scan_error */
};

/* gf_scan_open - `ready` is deferred (GF_PHASE_WORK, unless it already is) when a GF_SCAN_WAIT is
 * over. A position before the oldest segment means that segment. */
struct gf_scan *gf_scan_open(struct gf_wal *wal, uint64_t position, struct gf_op *ready);
/* gf_scan_open_pinned - the same, and it may begin in a released segment that `pin` keeps. */
struct gf_scan *gf_scan_open_pinned(struct gf_wal *wal, const struct gf_segments_pin *pin,
                                    uint64_t position, struct gf_op *ready);
/* gf_scan_open_groups - like gf_scan_open, but it owes only the records of these groups, and reads
 * no stretch that has none. It reads ahead only while the log's scans have few reads in flight:
 * many copies may be made at once, and each write would wait in the disk's queue behind them. */
struct gf_scan *gf_scan_open_groups(struct gf_wal *wal, struct gf_group_filter groups,
                                    uint64_t position, struct gf_op *ready);

enum gf_scan_result gf_scan_next(struct gf_scan *scan, struct gf_record *ret_record);

/* gf_scan_position - a scan from there gives the last record again. */
uint64_t gf_scan_position(const struct gf_scan *scan);

/* gf_scan_take - the payload of the last record, if it was larger than a frame; else NULL.
 *
 * Owner      the caller: a block of GF_MEMORY_LOG
 */
char *gf_scan_take(struct gf_scan *scan);

/* gf_scan_error - GF_OK; GF_ECORRUPT: a frame is damaged; GF_ENOMEM; or the driver's error. */
int gf_scan_error(const struct gf_scan *scan);

/* gf_scan_close - at any time; NULL is fine. `ready` is not touched again. The log is busy
 * (gf_wal_busy) until the reads in flight have ended. All scans are closed before their log. */
void gf_scan_close(struct gf_scan *scan);
