/* The cursor of SCAN and its relatives, and the state of one SCAN call that visits several
 * cores.
 *
 *     45              14 13          0
 *    +------------------+------------+
 *    |     position     |   place    |
 *    +------------------+------------+
 *
 * `position` is the upper 32 of the 48 bits of gf_keyspace_scan's cursor. So a cursor has at most
 * 14 digits, and survives in a double and in the text that Lua makes of a number. `place` is the
 * partition's in the order of the scan (shards/base/partitions/router.h: core by core). A finished
 * partition leads to position 0 of the next one, and only the last one leads to 0. Nobody keeps
 * state for a scan: the number is all of it, so any core can go on with it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/exec.h"

#define GF_SCAN_PLACE_BITS 14 /* there are at most as many partitions as slots */
#define GF_SCAN_POSITION_BITS 48
#define GF_SCAN_DROPPED_BITS 16 /* the lowest of a position, which clients do not get */

/* gf_scan_cursor_parse - a cursor as clients may write it: decimal, with leading zeroes or a sign,
 * and nothing at all is 0; Redis reads them with strtoul.
 *
 * Returns    false for anything else ("ERR invalid cursor")
 */
bool gf_scan_cursor_parse(struct gf_bytes text, uint64_t *ret_cursor);

/* gf_scan_cursor_place - of the partition where a scan goes on; may be one that does not exist when
 * a client made the cursor up (the scan is over then, wherever it runs). */
static inline uint32_t gf_scan_cursor_place(uint64_t cursor)
{
    return (uint32_t)(cursor & ((1u << GF_SCAN_PLACE_BITS) - 1));
}

/* gf_scan_cursor_position - for gf_keyspace_scan. Release 0.1 gave out whole positions, and a scan
 * that it began goes on after an update. */
static inline uint64_t gf_scan_cursor_position(uint64_t cursor)
{
    uint64_t position = cursor >> GF_SCAN_PLACE_BITS;

    return position > UINT32_MAX ? position : position << GF_SCAN_DROPPED_BITS;
}

/* gf_scan_cursor - rounds the position down. */
static inline uint64_t gf_scan_cursor(uint64_t position, uint32_t place)
{
    return position >> GF_SCAN_DROPPED_BITS << GF_SCAN_PLACE_BITS | place;
}

/* gf_scan_is_long - see gf_exec_is_long: one call of HSCAN, SSCAN or ZSCAN looks at `wanted` of
 * `count` elements. */
static inline bool gf_scan_is_long(struct gf_exec *x, uint64_t wanted, uint64_t count)
{
    return gf_exec_is_long(x, wanted < count ? wanted : count);
}

/* One call of SCAN that may go on later, or at another core: what it has done so far. Whoever sends
 * it around (shards/execution/batches/scan_relay.h) zeroes it, and puts the answers of all cores
 * together. */
struct gf_scan_trip {
    bool begun;       /* this is not the first core: `cursor` says where, not word 1             */
    bool answered;    /* written by SCAN: it gave keys and a cursor, no error                    */
    bool more;        /* written by SCAN: not enough yet, and it was not given what comes next   */
    bool paused;      /* ... or was, but others are to have their turn                           */
    uint64_t cursor;  /* of the last answer                                                      */
    uint64_t found;   /* keys in the last answer                                                 */
    uint64_t visited; /* keys seen on all cores, wanted or not                                   */
    uint64_t rounds;  /* calls of gf_keyspace_scan that are left for all cores                   */
};
