/* The messages between the replicas of a group, and their bytes. Numbers are little-endian.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     type
 *   1       1     kind: of an entry (history.h), or enum gf_vote_flag; otherwise 0
 *   2       2     group
 *   4       8 n   the first n numbers of struct gf_rpc; n depends on the type
 *                 `size` bytes of payload, for ENTRY and RESET
 *
 * The nodes agree on the version of this format when they connect.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_RPC_HEADER_MAX 60u

/* In the `index` of a CONFIRM: the lower bits are an opinion (refresh.h). No question has such a
 * number, so release 0.3.0 ignores the message, and it needs no later version of the cluster. */
#define GF_RPC_OPINION (UINT64_C(1) << 61)

enum gf_rpc_type {
    GF_RPC_NONE,
    /* From a leader. `index` and `index_term` name the entry that the follower should have. */
    GF_RPC_ENTRY,     /* the entry behind that one                                  */
    GF_RPC_HEARTBEAT, /* no entry                                                   */
    GF_RPC_COMMIT,    /* the same, and it wants no answer                           */
    GF_RPC_RESET,     /* the leader's log begins there; the payload has the members */
    GF_RPC_TAKE_OVER, /* the follower is to stand for election now                  */
    GF_RPC_QUESTION,  /* is there a later term? `index` numbers the question        */
    /* To a leader. */
    GF_RPC_ACK,     /* the disk has the leader's log up to `index`                  */
    GF_RPC_REJECT,  /* the logs do not match; `index` is the follower's last commit */
    GF_RPC_CONFIRM, /* there is no later term than the question's                   */
    GF_RPC_REWRITE, /* the follower needs a later base than `index`; 0: its data is wrong */
    /* Elections. */
    GF_RPC_CANVASS, /* `index` and `index_term`: the candidate's last entry */
    GF_RPC_VOTE,
    /* Of the lane itself: `index` bytes of entries have found room, since it was opened. */
    GF_RPC_CREDIT,
    /* Only in a spread cluster. The first two are of the lane, and `index` numbers the poll. */
    GF_RPC_POLL,    /* poll.h                                                  */
    GF_RPC_POLLED,  /* all earlier changes of a term have been told            */
    GF_RPC_READY,   /* to a leader: this heir has played nearly all            */
    GF_RPC_DROPPED, /* to a leader: the log that was acknowledged is no more   */
    GF_RPC_NEED,    /* of the lane: need.h; `kind` has the flags, `index` the amount */
    /* Of the lane, in any cluster: vitals.h. `kind` has the flags, and four numbers the rest. */
    GF_RPC_VITALS,
    /* From version 4 of a cluster on: quiet.h. */
    GF_RPC_QUIET, /* from a leader: its log ends at `index`, and no more heartbeats come */
    GF_RPC_WAKE,  /* to or from a leader: the sender is not quiet                        */
    GF_RPC_TYPES_END
};

enum gf_vote_flag {
    GF_VOTE_PRE = 1u << 0,     /* a poll before the election: no term changes */
    GF_VOTE_INVITED = 1u << 1, /* CANVASS: the leader has asked for it        */
    GF_VOTE_GRANTED = 1u << 2, /* VOTE                                        */
};

struct gf_rpc {
    enum gf_rpc_type type;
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

/* gf_rpc_header_size - of a message that begins with this byte; 0: none does. */
size_t gf_rpc_header_size(uint8_t first);

/* gf_rpc_format - writes the header, and returns its size. */
size_t gf_rpc_format(const struct gf_rpc *message, char data[GF_RPC_HEADER_MAX]);

/* gf_rpc_parse - a whole header. false: no correct peer sends it. */
bool gf_rpc_parse(const char *data, struct gf_rpc *ret_message);
