/* Each reservation is as large as all earlier ones together, from 64 MiB up to 1 GiB: a system that
 * counts address space (ulimit -v, strict overcommit) charges a small server little. */
#include "core/chunks.h"

#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "core/assert.h"
#include "core/pages.h"
#include "core/reserve.h"

#define CHUNK_SIZE ((size_t)GF_PAGES_CHUNK_SIZE)
#define CHUNKS_MIN 32u
#define CHUNKS_MAX 512u
#define STRETCHES_MIN 2u        /* of a reservation may ask for huge pages, */
#define CHUNKS_PER_STRETCH 128u /* and one more for so many chunks */

enum chunk_state { CHUNK_FREE, CHUNK_TAKEN, CHUNK_HUGE };

/* Lies at the start of its mapping. Writing it before the mapping is ever split also lets the
 * kernel join the parts again: it cannot join parts that were first written to separately. */
struct gf_reservation {
    struct gf_link link; /* gf_chunks.available */
    char *first;         /* chunk */
    uint32_t count;
    uint32_t free_count;
    uint8_t states[CHUNKS_MAX]; /* enum chunk_state */
};

_Static_assert(sizeof(struct gf_reservation) <= GF_PAGE_SIZE, "alignment leaves a page at least");

/* One chunk more, for the header and the alignment. */
static size_t mapping_size(uint32_t count)
{
    return (count + 1) * CHUNK_SIZE;
}

static struct gf_reservation *reservation_create(uint32_t count)
{
    struct gf_reservation *reservation = mmap(NULL, mapping_size(count), PROT_READ | PROT_WRITE,
                                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (reservation == MAP_FAILED)
        return NULL;
    (void)madvise(reservation, mapping_size(count), MADV_NOHUGEPAGE); /* a wish */
    reservation->first = (char *)reservation + CHUNK_SIZE - (uintptr_t)reservation % CHUNK_SIZE;
    reservation->count = count;
    reservation->free_count = count;
    return reservation;
}

static uint32_t reservation_index(const struct gf_reservation *reservation, const char *chunk)
{
    size_t index = (size_t)(chunk - reservation->first) / CHUNK_SIZE;

    GF_ASSERT(index < reservation->count);
    GF_ASSERT(reservation->states[index] != CHUNK_FREE);
    return (uint32_t)index;
}

static void reservation_advise(struct gf_reservation *reservation, uint32_t index, uint32_t count,
                               bool huge)
{
    (void)madvise(reservation->first + index * CHUNK_SIZE, count * CHUNK_SIZE,
                  huge ? MADV_HUGEPAGE : MADV_NOHUGEPAGE); /* a wish */
    memset(&reservation->states[index], huge ? CHUNK_HUGE : CHUNK_TAKEN, count);
}

/* If one stretch too many asks for huge pages, the shortest one without chunk `spared` stops. */
static void reservation_limit_stretches(struct gf_reservation *reservation, uint32_t spared)
{
    uint32_t shortest_count = UINT32_MAX;
    uint32_t shortest = 0;
    uint32_t stretches = 0;

    for (uint32_t end = 0; end < reservation->count; end++) {
        uint32_t begin = end;

        while (end < reservation->count && reservation->states[end] == CHUNK_HUGE)
            end++;
        if (end == begin)
            continue;
        stretches++;
        if (end - begin < shortest_count && (spared < begin || spared >= end)) {
            shortest = begin;
            shortest_count = end - begin;
        }
    }
    if (stretches > STRETCHES_MIN + reservation->count / CHUNKS_PER_STRETCH)
        reservation_advise(reservation, shortest, shortest_count, false);
}

void gf_chunks_want_huge(struct gf_reservation *reservation, void *chunk, bool wanted)
{
    uint32_t index = reservation_index(reservation, chunk);

    if ((reservation->states[index] == CHUNK_HUGE) == wanted)
        return;
    reservation_advise(reservation, index, 1, wanted);
    reservation_limit_stretches(reservation, index);
}

void gf_chunks_init(struct gf_chunks *chunks)
{
    gf_list_init(&chunks->available);
    chunks->reserved_count = 0;
}

void gf_chunks_deinit(struct gf_chunks *chunks)
{
    struct gf_link *link;

    while ((link = gf_list_pop_front(&chunks->available)) != NULL) {
        struct gf_reservation *reservation = gf_container(link, struct gf_reservation, link);

        chunks->reserved_count -= reservation->free_count;
        (void)munmap(reservation, mapping_size(reservation->count)); /* addresses only */
    }
    GF_ASSERT(chunks->reserved_count == 0);
}

/* Settles for less when the system refuses. */
static bool chunks_reserve(struct gf_chunks *chunks)
{
    size_t wanted = chunks->reserved_count < CHUNKS_MIN ? CHUNKS_MIN : chunks->reserved_count;

    if (gf_reserve_is_open())
        wanted = 1;
    for (uint32_t count = wanted < CHUNKS_MAX ? (uint32_t)wanted : CHUNKS_MAX; count; count /= 2) {
        struct gf_reservation *reservation = reservation_create(count);

        if (reservation) {
            gf_list_push_front(&chunks->available, &reservation->link);
            chunks->reserved_count += count;
            return true;
        }
    }
    gf_reserve_note_refusal();
    return false;
}

void *gf_chunks_take(struct gf_chunks *chunks, struct gf_reservation **ret_reservation)
{
    struct gf_reservation *reservation;
    uint8_t *state;

    if (gf_list_empty(&chunks->available) && !chunks_reserve(chunks))
        return NULL;
    reservation = gf_container(gf_list_peek_front(&chunks->available), struct gf_reservation, link);
    state = memchr(reservation->states, CHUNK_FREE, reservation->count);
    GF_ASSERT(state != NULL);
    *state = CHUNK_TAKEN;
    if (--reservation->free_count == 0)
        gf_list_remove(&reservation->link);
    *ret_reservation = reservation;
    return reservation->first + (size_t)(state - reservation->states) * CHUNK_SIZE;
}

void gf_chunks_give(struct gf_chunks *chunks, struct gf_reservation *reservation, void *chunk)
{
    gf_chunks_want_huge(reservation, chunk, false);
    (void)madvise(chunk, CHUNK_SIZE, MADV_DONTNEED); /* on failure its next user has the memory */
    reservation->states[reservation_index(reservation, chunk)] = CHUNK_FREE;
    if (reservation->free_count++ == 0)
        gf_list_push_front(&chunks->available, &reservation->link);
}
