/* The Raft library, for a group in a cluster.
 *
 * The library counts votes, matches logs and decides what is committed. Each function here is one
 * or two of its steps: it writes the new term, vote and entries to the group's history, and sends
 * the answers. gf_replica_update must follow.
 *
 * Two things are not left to it. It counts entries in flight instead of bytes, and goes back one
 * entry for each round trip, so feed.h decides what a leader sends. And its timers are random for
 * each group, so election.h says when they run out.
 */
#pragma once

#include "raft/replica.h"

void gf_consensus_open(struct gf_replica *replica);
void gf_consensus_close(struct gf_replica *replica);

bool gf_consensus_leads(const struct gf_replica *replica);
bool gf_consensus_campaigns(const struct gf_replica *replica);
/* gf_consensus_counts_votes - it campaigns, and has won the pre-vote. */
bool gf_consensus_counts_votes(const struct gf_replica *replica);
uint64_t gf_consensus_commit_index(const struct gf_replica *replica);

/* gf_consensus_committed - the history has taken over the commit index. */
void gf_consensus_committed(struct gf_replica *replica);
void gf_consensus_persisted(struct gf_replica *replica);

/* gf_consensus_learn_term - somebody has this term. If it is later, the group follows. */
void gf_consensus_learn_term(struct gf_replica *replica, uint64_t term);

/* ---- a leader -------------------------------------------------------------------------------- */

void gf_consensus_submit(struct gf_replica *replica, struct gf_kept *entry);
/* gf_consensus_acked - a follower is alive, and has the log up to `index`, which may be 0. */
void gf_consensus_acked(struct gf_replica *replica, uint64_t peer, uint64_t index);
/* gf_consensus_check_quorum - it steps down unless a majority has answered since the last call. */
void gf_consensus_check_quorum(struct gf_replica *replica);

/* ---- a follower; the messages are of its term ------------------------------------------------ */

/* gf_consensus_append - message->index is not below the commit index. entry: or NULL. */
void gf_consensus_append(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message,
                         struct gf_kept *entry);
/* gf_consensus_reset - the log begins again at `base`: beyond its commit index, or at entry 1. */
void gf_consensus_reset(struct gf_replica *replica, const struct gf_base *base);
void gf_consensus_take_over(struct gf_replica *replica, uint64_t peer,
                            const struct gf_rpc *message);

/* ---- elections ------------------------------------------------------------------------------- */

void gf_consensus_campaign(struct gf_replica *replica);
void gf_consensus_canvassed(struct gf_replica *replica, uint64_t peer,
                            const struct gf_rpc *message);
void gf_consensus_voted(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message);
