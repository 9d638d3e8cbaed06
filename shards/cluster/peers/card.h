/* This node's card, and whether the card of another node fits it. */
#pragma once

#include "shards/cluster/peers/frame.h"
#include "shards/cluster/peers/state.h"

/* gf_card_init - for the connection `handle`, without an intent or a refusal. */
void gf_card_init(struct gf_card *card, const struct gf_peers *peers, int handle);

/* gf_card_kinds_match - they have the same cluster-leaders and cluster-copies. */
bool gf_card_kinds_match(const struct gf_membership *own, const struct gf_membership *other);

/* gf_card_judge - whether the two nodes belong together. Both sides come to the same result. */
enum gf_refusal gf_card_judge(const struct gf_card *card, const struct gf_peers *peers);

/* gf_card_is_of_rival - CLUSTER RECOVER has split that node's cluster from this one, and that
 * cluster may take writes. */
bool gf_card_is_of_rival(const struct gf_card *card, const struct gf_peers *peers);

/* gf_card_is_to_follow - CLUSTER SPREAD has converted that node's cluster. This node is a member
 * that has missed that, or an empty one with the options of before. Or this node is empty, and the
 * voters of that node's map have changed. It is to take that charter. */
bool gf_card_is_to_follow(const struct gf_card *card, const struct gf_peers *peers);

/* gf_card_explain - a refusal by either side, for people. `card` is that of the other node. */
const char *gf_card_explain(const struct gf_card *card, enum gf_refusal refusal,
                            char text[GF_PEER_WHY_MAX]);

/* gf_refusal_lasts - trying again at once is of no use, and an operator should know. */
static inline bool gf_refusal_lasts(enum gf_refusal refusal)
{
    return refusal >= GF_REFUSAL_NAME_IN_USE;
}
