/* The links between the nodes of an HNSW field. */
#pragma once

#include "modules/vectors/vectors_parts.h"

/* Where a link leads. */
struct gf_vectors_end {
    uint32_t node;
    uint32_t layer;
};

/* gf_vectors_graph_add - links a new node. Returns false without memory; remove the node then. */
bool gf_vectors_graph_add(struct gf_vectors *vectors, uint32_t node, struct gf_pace *pace);

/* gf_vectors_graph_link - links two nodes of a layer, unless `node` is too full for that. */
void gf_vectors_graph_link(struct gf_vectors *vectors, uint32_t node, struct gf_vectors_end other,
                           struct gf_pace *pace);

/* gf_vectors_graph_remove - unlinks a node, and links its neighbours with each other. */
void gf_vectors_graph_remove(struct gf_vectors *vectors, uint32_t node, struct gf_pace *pace);
