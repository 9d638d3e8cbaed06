/* The messages between the replicas of a group, and their bytes. Numbers are little-endian.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     type
 *   1       1     kind: of an entry (history.h), or enum gf_vote_flag; otherwise 0
 *   2       2     group
 *   4       8 n   the first n numbers of struct gf_wire; n depends on the type
 *                 `size` bytes of payload, for ENTRY and RESET
 *
 * The nodes agree on the version of this format when they connect.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_WIRE_HEADER_MAX 60u

enum gf_wire_type {
    GF_WIRE_NONE,
    /* From a leader. `index` and `index_term` name the entry that the follower should have. */
    GF_WIRE_ENTRY,     /* the entry behind that one                                  */
    GF_WIRE_HEARTBEAT, /* no entry                                                   */
    GF_WIRE_COMMIT,    /* the same, and it wants no answer                           */
    GF_WIRE_RESET,     /* the leader's log begins there; the payload has the members */
    GF_WIRE_TAKE_OVER, /* the follower is to stand for election now                  */
    GF_WIRE_QUESTION,  /* is there a later term? `index` numbers the question        */
    /* To a leader. */
    GF_WIRE_ACK,     /* the disk has the leader's log up to `index`                  */
    GF_WIRE_REJECT,  /* the logs do not match; `index` is the follower's last commit */
    GF_WIRE_CONFIRM, /* there is no later term than the question's                   */
    GF_WIRE_REWRITE, /* the follower's log is too large; `index` is its base         */
    /* Elections. */
    GF_WIRE_CANVASS, /* `index` and `index_term`: the candidate's last entry */
    GF_WIRE_VOTE,
    /* Of the lane itself: `index` bytes of entries have found room, since it was opened. */
    GF_WIRE_CREDIT,
    GF_WIRE_TYPES_END
};

enum gf_vote_flag {
    GF_VOTE_PRE = 1u << 0,     /* a poll before the election: no term changes */
    GF_VOTE_INVITED = 1u << 1, /* CANVASS: the leader has asked for it        */
    GF_VOTE_GRANTED = 1u << 2, /* VOTE                                        */
};

struct gf_wire {
    enum gf_wire_type type;
    uint8_t kind;
    uint16_t group;
    uint64_t term;
    uint64_t index;
    uint64_t index_term;
    uint64_t commit; /* the leader's commit index                   */
    uint64_t match;  /* the last index that the follower has ACKed  */
    uint64_t size;
    uint64_t entry_term;
};

/* gf_wire_header_size - of a message that begins with this byte; 0: none does. */
size_t gf_wire_header_size(uint8_t first);

/* gf_wire_format - writes the header, and returns its size. */
size_t gf_wire_format(const struct gf_wire *message, char data[GF_WIRE_HEADER_MAX]);

/* gf_wire_parse - a whole header. false: no correct peer sends it. */
bool gf_wire_parse(const char *data, struct gf_wire *ret_message);
