/* Numbers multicasts, and runs their parts in order. See multicast.h. */
#include "core/multicast.h"

#include <string.h>

#include "core/core.h"
#include "core/ring.h"

#define PARTS_MAX 64u /* of one core at another */

#define TIME_SHIFT 16

/* Values of gf_multicast.number that no counter reaches. */
#define PUSHING UINT64_MAX
#define PUSHED (UINT64_MAX - 1)

struct peer {
    struct gf_ring in;   /* its parts, and those of this core that return */
    uint32_t lent_count; /* parts of this core that it has, or is about to get */
};

struct gf_multicasts {
    _Alignas(GF_CACHE_LINE) _Atomic uint64_t counter; /* that of core 0 is the node's */
    _Atomic uint64_t lead_ms;                         /* the counter is so far ahead of the clock */
    _Alignas(GF_CACHE_LINE) _Atomic bool has_news;    /* set by whoever pushes into a ring */

    _Alignas(GF_CACHE_LINE) uint64_t reached; /* all parts up to this number have run here */
    struct gf_list waiting;                   /* parts that have yet to run */
    bool is_catching_up;
    uint16_t count;
    struct peer peers[];
};

struct gf_multicasts *gf_multicasts_create(uint16_t count)
{
    size_t size = sizeof(struct gf_multicasts) + count * sizeof(struct peer);
    struct gf_multicasts *all = gf_alloc_aligned(GF_MEMORY_OTHER, size, GF_CACHE_LINE);

    memset(all, 0, size);
    gf_list_init(&all->waiting);
    all->count = count;
    for (uint16_t i = 0; i < count; i++)
        gf_ring_init(&all->peers[i].in, 2 * PARTS_MAX);
    return all;
}

void gf_multicasts_destroy(struct gf_multicasts *multicasts)
{
    for (uint16_t i = 0; multicasts && i < multicasts->count; i++)
        gf_ring_deinit(&multicasts->peers[i].in);
    gf_free(GF_MEMORY_OTHER, multicasts);
}

static _Atomic uint64_t *counter_of(const struct gf_core *core)
{
    return &core->peers[0]->multicasts->counter;
}

/* Returns PUSHING if it cannot have a number yet. */
static uint64_t number_of(const struct gf_core *core, struct gf_multicast *multicast)
{
    uint64_t number = atomic_load(&multicast->number);
    uint64_t drawn;

    if (number != PUSHED)
        return number;
    drawn = atomic_fetch_add(counter_of(core), 1) + 1;
    return atomic_compare_exchange_strong(&multicast->number, &number, drawn) ? drawn : number;
}

static _Atomic uint64_t *lead_of(const struct gf_core *core)
{
    return &core->peers[0]->multicasts->lead_ms;
}

uint64_t gf_multicast_time_ms(const struct gf_core *core, const struct gf_multicast *multicast)
{
    return (atomic_load(&multicast->number) >> TIME_SHIFT) - atomic_load(lead_of(core));
}

/* The clock is read last, so one that has not been lowered is not behind the counter. */
void gf_multicast_forget_time(struct gf_core *core)
{
    uint64_t counter_ms = atomic_load(counter_of(core)) >> TIME_SHIFT;
    uint64_t now_ms = gf_core_clock_ms(core);

    if (counter_ms > now_ms + atomic_load(lead_of(core)))
        atomic_store(lead_of(core), counter_ms - now_ms);
}

void gf_multicast_note_time(const struct gf_core *core)
{
    uint64_t floor, number;

    if (!core->multicast_hooks)
        return;
    floor = (gf_core_now_ms(core) + atomic_load(lead_of(core))) << TIME_SHIFT;
    number = atomic_load(counter_of(core));
    while (number < floor && !atomic_compare_exchange_weak(counter_of(core), &number, floor))
        continue;
}

/* The part is the other core's from here on. */
static void part_push(const struct gf_core *core, struct gf_multicast_part *part, uint16_t to)
{
    struct gf_multicasts *theirs = core->peers[to]->multicasts;
    bool pushed = gf_ring_push(&theirs->peers[core->id].in, part);

    GF_ASSERT(pushed); /* the ring holds PARTS_MAX of each direction */
    gf_ring_publish(&theirs->peers[core->id].in);
    atomic_store(&theirs->has_news, true);
}

/* ---- sending --------------------------------------------------------------------------------- */

void gf_multicast_init(struct gf_multicast *multicast)
{
    atomic_init(&multicast->number, PUSHING);
    gf_list_init(&multicast->parts);
}

bool gf_multicast_can_add(const struct gf_core *core, uint16_t to)
{
    return core->multicasts->peers[to].lent_count < PARTS_MAX;
}

void gf_multicast_add(struct gf_core *core, struct gf_multicast *multicast,
                      struct gf_multicast_part *part, uint16_t to)
{
    GF_ASSERT(gf_multicast_can_add(core, to));
    core->multicasts->peers[to].lent_count += to != core->id;
    *part = (struct gf_multicast_part){.multicast = multicast, .home = core->id, .to = to};
    gf_list_push_back(&multicast->parts, &part->link);
}

void gf_multicast_post(struct gf_core *core, struct gf_multicast *multicast)
{
    const struct gf_multicast_part *lent[GF_CORES_MAX];
    uint32_t count = 0;

    gf_core_assert_here(core->id);
    GF_ASSERT(atomic_load(&multicast->number) == PUSHING);
    for (struct gf_link *link; (link = gf_list_pop_front(&multicast->parts));) {
        struct gf_multicast_part *part = gf_container(link, struct gf_multicast_part, link);

        if (part->to == core->id) {
            gf_list_push_back(&core->multicasts->waiting, link);
        } else {
            lent[count++] = part;
            part_push(core, part, part->to);
        }
    }
    atomic_store(&multicast->number, PUSHED);
    (void)number_of(core, multicast);
    for (uint32_t i = 0; i < count; i++)
        gf_mesh_alert(core, lent[i]->to, lent[i]->weight, false);
}

/* ---- receiving ------------------------------------------------------------------------------- */

/* Returns how many parts have returned. */
static uint32_t rings_drain(struct gf_core *core, struct gf_list *returned)
{
    struct gf_multicasts *all = core->multicasts;
    uint32_t count = 0;

    atomic_store(&all->has_news, false);
    for (struct peer *peer = all->peers; peer < all->peers + all->count; peer++) {
        void *popped;

        while (gf_ring_waiting(&peer->in) > 0 && gf_ring_pop(&peer->in, &popped, 1) > 0) {
            struct gf_multicast_part *part = popped;
            bool is_home = part->home == core->id;

            gf_ring_release(&peer->in);
            gf_list_push_back(is_home ? returned : &all->waiting, &part->link);
            peer->lent_count -= is_home;
            count += is_home;
        }
    }
    return count;
}

static uint64_t link_number(const struct gf_core *core, struct gf_link *link)
{
    return number_of(core, gf_container(link, struct gf_multicast_part, link)->multicast);
}

/* Moves the waiting parts with numbers up to `limit` to `due`, in order. */
static void due_sort(struct gf_core *core, uint64_t limit, struct gf_list *due)
{
    struct gf_list *waiting = &core->multicasts->waiting;

    for (struct gf_link *link = gf_list_peek_front(waiting), *next; link; link = next) {
        uint64_t number = link_number(core, link);
        struct gf_link *place = &due->head;

        next = gf_list_next(waiting, link);
        if (number > limit)
            continue;
        GF_ASSERT(number > core->multicasts->reached);
        while (place->prev != &due->head && link_number(core, place->prev) > number)
            place = place->prev;
        gf_list_remove(link);
        gf_list_insert_before(place, link);
    }
}

static void part_run(struct gf_core *core, struct gf_multicast_part *part, struct gf_list *returned)
{
    uint16_t home = part->home;
    uint32_t weight = part->weight;
    uint64_t time_us = gf_multicast_time_ms(core, part->multicast) * 1000;

    if (time_us > core->wall_us)
        core->wall_us = time_us;
    core->multicasts->reached = atomic_load(&part->multicast->number);
    core->multicast_hooks->run(core, part);
    if (home == core->id) {
        gf_list_push_back(returned, &part->link);
        return;
    }
    part_push(core, part, home);
    gf_mesh_alert(core, home, weight, true);
}

static __attribute__((noinline)) uint32_t run_up_to(struct gf_core *core, uint64_t limit)
{
    struct gf_multicasts *all = core->multicasts;
    struct gf_list due, returned;
    uint32_t count;

    gf_core_assert_here(core->id);
    GF_ASSERT(!all->is_catching_up);
    all->is_catching_up = true;
    gf_list_init(&due);
    gf_list_init(&returned);
    count = rings_drain(core, &returned);
    due_sort(core, limit, &due);
    for (struct gf_link *link; (link = gf_list_pop_front(&due)); count++)
        part_run(core, gf_container(link, struct gf_multicast_part, link), &returned);
    if (!gf_list_empty(&returned))
        core->multicast_hooks->returned(core, &returned);
    all->is_catching_up = false;
    return count;
}

bool gf_multicast_is_idle(const struct gf_core *core)
{
    return !atomic_load(&core->multicasts->has_news) && gf_list_empty(&core->multicasts->waiting);
}

uint32_t gf_multicast_catch_up(struct gf_core *core)
{
    uint64_t limit;
    uint32_t count;

    if (!core->multicast_hooks)
        return 0;
    limit = atomic_load(counter_of(core));
    count = gf_multicast_is_idle(core) ? 0 : run_up_to(core, limit);
    core->multicasts->reached = limit;
    return count;
}

bool gf_multicast_has_caught_up(const struct gf_core *core)
{
    return !core->multicasts->is_catching_up && gf_multicast_is_idle(core);
}

uint64_t gf_multicast_position(const struct gf_core *core)
{
    return core->multicasts->reached;
}

bool gf_multicast_is_latest(const struct gf_core *core, uint64_t position)
{
    return atomic_load(counter_of(core)) == position;
}

bool gf_multicast_level(const struct gf_core *core, struct gf_core *peer)
{
    if (peer->multicasts->reached > core->multicasts->reached || !gf_multicast_is_idle(peer))
        return false;
    peer->multicasts->reached = core->multicasts->reached;
    return true;
}
