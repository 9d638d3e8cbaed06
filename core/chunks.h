/* Aligned chunks of 2 MiB for core/pages.h, cut from large reservations of address space.
 *
 * Linux allows a process 65,530 mappings (vm.max_map_count). It splits a mapping wherever a part is
 * unmapped, or differs from its neighbour in whether huge pages are wanted. So a free chunk gives
 * up its memory but stays mapped, and only a few stretches of a reservation ask for huge pages. A
 * reservation of 1 GiB is 3 mappings as a rule, and 13 at most.
 *
 * Not thread-safe: the caller holds a lock.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "core/list.h"

struct gf_reservation;

struct gf_chunks {
    struct gf_list available; /* reservations that have a free chunk */
    size_t reserved_count;    /* chunks in all reservations */
};

void gf_chunks_init(struct gf_chunks *chunks);
/* gf_chunks_deinit - every chunk must have been given back. */
void gf_chunks_deinit(struct gf_chunks *chunks);

/* gf_chunks_take - a chunk with no memory behind it yet, or NULL when the system refuses.
 *
 * ret_reservation  where it is from, for the calls below
 */
void *gf_chunks_take(struct gf_chunks *chunks, struct gf_reservation **ret_reservation);
/* gf_chunks_give - the chunk's memory goes back to the system. */
void gf_chunks_give(struct gf_chunks *chunks, struct gf_reservation *reservation, void *chunk);

/* gf_chunks_want_huge - ask for a huge page behind the chunk, or stop asking. The request may be
 * withdrawn later in favour of other chunks; a huge page that exists by then stays. */
void gf_chunks_want_huge(struct gf_reservation *reservation, void *chunk, bool wanted);
