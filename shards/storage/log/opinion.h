/* What one copy of a partition has found in its leader's latest pass (scrub.h). It goes to the
 * leader as one number (raft/refresh.h), and is that copy's vote in a dispute (dispute.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_OPINION_PASS_MAX 0xffffffu

/* A *wish* names the keys that a copy lacks (supply.h), by the bits that all of their hashes share:
 * 28 bits say which are set, and 28 which are clear. It may name other keys too, so two wishes are
 * united by AND. 0 is no wish. */
#define GF_WISH_BITS 28u
#define GF_WISH_ALL (UINT64_C(1) << 59) /* every wish has this bit */
#define GF_WISH_EMPTY (GF_WISH_ALL | ((UINT64_C(1) << 2 * GF_WISH_BITS) - 1))

static inline uint64_t gf_wish_of(uint64_t hash)
{
    return GF_WISH_ALL | hash >> (64 - GF_WISH_BITS) << GF_WISH_BITS | ~hash >> (64 - GF_WISH_BITS);
}

/* gf_wish_covers - it names all keys that `other` names. */
static inline bool gf_wish_covers(uint64_t wish, uint64_t other)
{
    return wish != 0 && (wish & other) == wish;
}

/* These are numbers on the wire. */
enum gf_stance {
    GF_STANCE_CONTENT,  /* it knows of nothing wrong; or it has said nothing */
    GF_STANCE_ABSTAINS, /* its own data is wrong, or it has none */
    GF_STANCE_DISSENTS, /* it differs from the leader */
    GF_STANCE_INSISTS,  /* ... although it has been rebuilt from its log */
};

struct gf_opinion {
    uint32_t deviation; /* a hash of its digests that were not the leader's; 0: there were none */
    uint32_t pass;      /* 0: it has missed a step */
    bool is_complete;   /* the pass has ended */
    enum gf_stance stance;
    uint64_t wish; /* if there is one, the copy abstains, and tells nothing else */
};

/* gf_opinion_pass_of - a pass is named by the time of its first step. */
static inline uint32_t gf_opinion_pass_of(uint64_t now_ms)
{
    return 1 + (uint32_t)(now_ms % GF_OPINION_PASS_MAX);
}

/* gf_opinion_covers - the copy has compared all of that pass. */
static inline bool gf_opinion_covers(struct gf_opinion opinion, uint32_t pass)
{
    return opinion.is_complete && opinion.pass == pass && pass != 0;
}

static inline uint64_t gf_opinion_pack(struct gf_opinion opinion)
{
    if (opinion.wish != 0)
        return opinion.wish;
    return opinion.deviation | (uint64_t)opinion.pass << 32 | (uint64_t)opinion.is_complete << 56 |
           (uint64_t)opinion.stance << 57;
}

/* gf_opinion_unpack - takes any number. */
static inline struct gf_opinion gf_opinion_unpack(uint64_t number)
{
    if (number & GF_WISH_ALL)
        return (struct gf_opinion){.stance = GF_STANCE_ABSTAINS, .wish = number & GF_WISH_EMPTY};
    return (struct gf_opinion){.deviation = (uint32_t)number,
                               .pass = number >> 32 & GF_OPINION_PASS_MAX,
                               .is_complete = number >> 56 & 1,
                               .stance = (enum gf_stance)(number >> 57 & 3)};
}
