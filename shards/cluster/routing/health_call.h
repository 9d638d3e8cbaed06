/* Joins the nodes' answers to CLUSTER HEALTH (admin/commands/cluster_health.h), and adds the nodes
 * that give none. A node's part is an array: the version that it speaks, and its troubles. */
#pragma once

#include "shards/cluster/routing/round.h"

/* gf_health_word_add - troubles are joined by '+'. */
void gf_health_word_add(struct gf_buf *words, struct gf_bytes word);

/* gf_health_call_join - appends the reply. `round` has asked all other nodes. */
void gf_health_call_join(const struct gf_worker *worker, struct gf_bytes own,
                         struct gf_round_of_nodes *round, struct gf_chain *reply);
