/* See couriers.h. */
#include "shards/services/courier/couriers.h"

#include "core/alloc.h"
#include "shards/services/courier/feed_courier.h"
#include "shards/services/courier/site_courier.h"
#include "shards/services/courier/site_dropper.h"
#include "shards/services/courier/sweeper.h"
#include "shards/worker.h"

#define SWEEP_TICKS 10u      /* between two looks for hints that nobody wants ... */
#define SWEEP_PARTITIONS 64u /* ... and one more for so many partitions */

static void courier_ensure(struct gf_courier *place, struct gf_worker *worker, uint32_t index,
                           void (*run)(struct gf_courier *courier))
{
    if (gf_routine_runs(&place->routine))
        return;
    *place = (struct gf_courier){.worker = worker};
    if (index < GF_DESTINATIONS_MAX) {
        place->index = index;
        place->number = gf_hints_destination(worker, index)->number;
    }
    if (gf_courier_goes_on(place))
        gf_courier_start(place, run);
}

void gf_couriers_tick(struct gf_worker *worker)
{
    struct gf_couriers *couriers = worker->couriers;
    uint32_t sweep_ticks = SWEEP_TICKS + worker->owned_count / SWEEP_PARTITIONS;

    for (uint32_t rest = gf_hints_defined(worker); rest != 0;) {
        uint32_t index = gf_destinations_pop(&rest);

        courier_ensure(&couriers->carriers[index], worker, index,
                       index == GF_SITE_INDEX ? gf_site_courier_run : gf_feed_courier_run);
    }
    if (gf_site_dropper_has_work(worker))
        courier_ensure(&couriers->dropper, worker, GF_DESTINATIONS_MAX, gf_site_dropper_run);
    if (worker->hints->overdue.size > 0 ||
        (couriers->ticks++ % sweep_ticks == 0 && gf_sweeper_has_work(worker)))
        courier_ensure(&couriers->sweeper, worker, GF_DESTINATIONS_MAX, gf_sweeper_run);
    if (!gf_couriers_are_quiet(worker))
        gf_routines_wake(&couriers->routines);
}

void gf_couriers_hurry(struct gf_worker *worker)
{
    for (uint32_t rest = gf_hints_defined(worker) & GF_ALL_FEEDS; rest != 0;)
        gf_courier_hurry(&worker->couriers->carriers[gf_destinations_pop(&rest)]);
}

void gf_couriers_leave(struct gf_worker *worker)
{
    worker->couriers->has_left = true;
}

bool gf_couriers_are_quiet(const struct gf_worker *worker)
{
    return gf_list_empty(&worker->couriers->routines.all);
}

void gf_couriers_init(struct gf_worker *worker)
{
    worker->couriers = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->couriers));
    gf_routines_init(&worker->couriers->routines, worker);
}

void gf_couriers_deinit(struct gf_worker *worker)
{
    gf_routines_deinit(&worker->couriers->routines);
    gf_free(GF_MEMORY_OTHER, worker->couriers);
    worker->couriers = NULL;
}
