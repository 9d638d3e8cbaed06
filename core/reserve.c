/* The reserve as one mapping that grows and shrinks. See reserve.h. */
#include "core/reserve.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/assert.h"

#define STEP_SIZE ((size_t)1 << 20)   /* the mapping is a multiple of this */
#define NO_CAP_SIZE ((size_t)1 << 40) /* a process that may map this much has no cap */

struct reserve {
    pthread_mutex_t lock;
    void *mapping;
    size_t size;          /* of the mapping; less than the next two after a draw */
    size_t kept_size;     /* for all threads */
    size_t promised_size; /* the sum over all threads */
    _Atomic bool is_capped;
    _Atomic int needy_count; /* threads whose last gf_reserve_share_need said so */
};

/* tidy: allow mutable - the reserve of the one address space; guarded by its lock */
static struct reserve reserve = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* tidy: allow mutable - each thread's own part of reserve.promised_size */
static _Thread_local size_t promised_here;

/* tidy: allow mutable - each thread's own count */
static _Thread_local size_t refusals_here;

/* tidy: allow mutable - how often each thread has opened the reserve, and not closed it */
static _Thread_local size_t openings_here;

/* tidy: allow mutable - each thread's own part of reserve.needy_count */
static _Thread_local bool is_needy_here;

static size_t size_round(size_t size)
{
    return size < NO_CAP_SIZE ? (size + STEP_SIZE - 1) / STEP_SIZE * STEP_SIZE : NO_CAP_SIZE;
}

/* Writable, because ulimit -d and strict overcommit count only such mappings. */
static void *map(size_t size)
{
    return mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1,
                0);
}

/* Under the lock. False: nothing has changed. */
static bool mapping_resize(size_t size)
{
    void *mapping = NULL;

    if (size == reserve.size)
        return true;
    if (size == 0)
        (void)munmap(reserve.mapping, reserve.size); /* addresses only */
    else if (reserve.size == 0)
        mapping = map(size);
    else
        mapping = mremap(reserve.mapping, reserve.size, size, MREMAP_MAYMOVE);
    if (mapping == MAP_FAILED)
        return false;
    reserve.mapping = mapping;
    reserve.size = size;
    return true;
}

/* Under the lock. */
static size_t wanted_size(void)
{
    return reserve.kept_size + reserve.promised_size;
}

void gf_reserve_find_cap(void)
{
    void *probe = map(NO_CAP_SIZE);

    if (probe != MAP_FAILED)
        (void)munmap(probe, NO_CAP_SIZE); /* addresses only */
    atomic_store_explicit(&reserve.is_capped, probe == MAP_FAILED, memory_order_relaxed);
}

bool gf_reserve_is_capped(void)
{
    return atomic_load_explicit(&reserve.is_capped, memory_order_relaxed);
}

bool gf_reserve_keep(size_t size)
{
    bool is_kept;

    size = size_round(size);
    pthread_mutex_lock(&reserve.lock);
    is_kept = mapping_resize(size + reserve.promised_size);
    if (is_kept)
        reserve.kept_size = size;
    pthread_mutex_unlock(&reserve.lock);
    return is_kept;
}

size_t gf_reserve_kept_size(void)
{
    size_t size;

    pthread_mutex_lock(&reserve.lock);
    size = reserve.size < reserve.kept_size ? reserve.size : reserve.kept_size;
    pthread_mutex_unlock(&reserve.lock);
    return size;
}

/* Under the lock. The mapping only shrinks here, which the system never refuses. */
static void promise_set(size_t size)
{
    reserve.promised_size += size - promised_here; /* wraps where it falls */
    promised_here = size;
    if (reserve.size > wanted_size())
        (void)mapping_resize(wanted_size());
}

bool gf_reserve_promise(size_t size, size_t spare_size)
{
    bool is_granted;

    if (!gf_reserve_is_capped() || (size <= STEP_SIZE && spare_size <= STEP_SIZE))
        return true;
    size = size > promised_here ? size_round(size) : promised_here;
    pthread_mutex_lock(&reserve.lock);
    is_granted = mapping_resize(wanted_size() - promised_here + size + size_round(spare_size));
    if (is_granted)
        promise_set(size);
    else
        gf_reserve_note_refusal();
    pthread_mutex_unlock(&reserve.lock);
    return is_granted;
}

void gf_reserve_release(void)
{
    if (promised_here == 0)
        return;
    pthread_mutex_lock(&reserve.lock);
    promise_set(0);
    pthread_mutex_unlock(&reserve.lock);
}

void gf_reserve_open(void)
{
    if (openings_here++ > 0)
        return;
    pthread_mutex_lock(&reserve.lock);
    (void)mapping_resize(0); /* cannot fail */
}

void gf_reserve_close(void)
{
    size_t size = wanted_size();

    GF_ASSERT(openings_here > 0);
    if (--openings_here > 0)
        return;
    while (!mapping_resize(size))
        size = (size - size / 16 - 1) / STEP_SIZE * STEP_SIZE;
    pthread_mutex_unlock(&reserve.lock);
}

bool gf_reserve_is_open(void)
{
    return openings_here > 0;
}

bool gf_reserve_share_need(bool is_needy)
{
    if (is_needy != is_needy_here)
        atomic_fetch_add(&reserve.needy_count, is_needy ? 1 : -1);
    is_needy_here = is_needy;
    return atomic_load(&reserve.needy_count) > 0;
}

size_t gf_reserve_refusals(void)
{
    return refusals_here;
}

void gf_reserve_note_refusal(void)
{
    refusals_here++;
}

_Noreturn void gf_reserve_give_up(size_t size)
{
    GF_ASSERT(size < NO_CAP_SIZE); /* otherwise the size is at fault */
    fprintf(stderr,
            "gofish: out of memory: the system refuses %zu bytes more. No stored data is damaged; "
            "raise the limit on the process's memory, and start it again\n",
            size);
    _exit(1);
}
