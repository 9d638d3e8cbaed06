/* hnswlib behind a C interface: the yardstick of vectors_bench. Vectors have length 1. */
#pragma once

#include <stdint.h>

struct peer;

struct peer *peer_create(uint32_t dim, uint32_t capacity, uint32_t m, uint32_t ef_construction);
void peer_destroy(struct peer *peer);
void peer_add(struct peer *peer, uint32_t number, const float *vector);
void peer_search(struct peer *peer, const float *vector, uint32_t ef, uint32_t k,
                 uint32_t *ret_numbers);
