/* The distinct vectors of a field. */
#pragma once

#include "modules/vectors/vectors_parts.h"

/* gf_vectors_node_intern - finds or adds the node with this vector. Returns 0 without memory. */
uint32_t gf_vectors_node_intern(struct gf_vectors *vectors, const char *data);

/* gf_vectors_node_release - the node has lost its last entry. */
void gf_vectors_node_release(struct gf_vectors *vectors, uint32_t number);

/* gf_vectors_nodes_clear - frees all nodes and their tables. They are gone before it pauses. */
void gf_vectors_nodes_clear(struct gf_vectors *vectors, struct gf_pace *pace);
