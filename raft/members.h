/* Who holds copies of a group: the payload of its configuration entries, read strictly.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     1, the format
 *   1       8     how many members, little-endian as all numbers here
 *   9             of each member:
 *           8       id of the node, not 0
 *           …       its address and a zero byte; here the id as text
 *           1       role: 0 standby, 1 voter, 2 spare
 *           0-7   zeroes, up to a multiple of 8
 *
 * The format is the Raft library's, which writes it. It reads it, too, but believes every byte: so
 * nothing is given to it that did not pass here.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

#define GF_MEMBERS_MAX 10        /* a voter and a learner in each seat */
#define GF_MEMBERS_SIZE_MAX 320u /* bytes of their payload */

struct gf_members {
    uint32_t count;
    uint32_t voters_count;
    bool has_vote; /* the node that was asked about is a voter */
    bool votes[GF_MEMBERS_MAX];
    uint64_t ids[GF_MEMBERS_MAX];
};

/* gf_members_parse - what such a payload says, to the node `node`.
 *
 * Returns    GF_OK, or GF_ECORRUPT (ret_members is then untouched).
 */
int gf_members_parse(struct gf_bytes payload, uint64_t node, struct gf_members *ret_members);

/* gf_members_parse_exact - accepts only what gf_members_format writes, with a voter in it. */
bool gf_members_parse_exact(struct gf_bytes payload, struct gf_members *ret_members);

/* gf_members_format - returns a view of `data`. */
struct gf_bytes gf_members_format(const struct gf_members *members, char data[GF_MEMBERS_SIZE_MAX]);

bool gf_members_has(const struct gf_members *members, uint64_t id);
bool gf_members_votes(const struct gf_members *members, uint64_t id);

/* gf_members_put - adds a member, or changes one. The others keep their order. */
void gf_members_put(struct gf_members *members, uint64_t id, bool votes);
void gf_members_remove(struct gf_members *members, uint64_t id);
