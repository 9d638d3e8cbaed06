/* A big list in pieces (modules/keyspace/pieces.h), from its head on.
 *
 * Whoever changes a deque that has a tap tells it here: of an element when it is in, and of a
 * removal before it.
 */
#pragma once

#include "modules/keyspace/pieces.h"
#include "modules/lists/deque.h"

void gf_list_tell_inserted(const struct gf_deque *deque, uint64_t index, struct gf_bytes text);
void gf_list_tell_replaced(const struct gf_deque *deque, uint64_t index, struct gf_bytes text);
void gf_list_tell_dropping(const struct gf_deque *deque, uint64_t count, bool front);
/* gf_list_tell_removing - what gf_deque_remove_marked is about to remove. */
void gf_list_tell_removing(const struct gf_deque *deque, uint32_t block, const uint64_t *marks);

extern const struct gf_piece_type gf_list_pieces;
