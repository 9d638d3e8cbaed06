/* What one copy of a partition has found in its leader's latest pass (scrub.h). It goes to the
 * leader as one number (raft/refresh.h), and is that copy's vote in a dispute (dispute.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_OPINION_PASS_MAX 0xffffffu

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
    return opinion.deviation | (uint64_t)opinion.pass << 32 | (uint64_t)opinion.is_complete << 56 |
           (uint64_t)opinion.stance << 57;
}

/* gf_opinion_unpack - takes any number. */
static inline struct gf_opinion gf_opinion_unpack(uint64_t number)
{
    return (struct gf_opinion){.deviation = (uint32_t)number,
                               .pass = number >> 32 & GF_OPINION_PASS_MAX,
                               .is_complete = number >> 56 & 1,
                               .stance = (enum gf_stance)(number >> 57 & 3)};
}
