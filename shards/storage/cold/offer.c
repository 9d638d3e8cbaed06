/* What replays and scripts offer. See offer.h. */
#include "shards/storage/cold/offer.h"

#include "shards/storage/cold/state.h"
#include "shards/worker.h"

void gf_cold_search_again(struct gf_worker *worker)
{
    if (worker->cold->credit <= 0)
        worker->cold->credit = 1;
    atomic_store_explicit(&worker->maxmemory.may_spill, true, memory_order_relaxed);
    if (atomic_exchange(&worker->cold->is_held_up, false) && !worker->cold->is_leaving)
        gf_cold_poke(worker->cold);
}

bool gf_cold_is_held_up(const struct gf_worker *worker)
{
    return worker->cold && worker->cold->is_held_up;
}

void gf_cold_offer_open(struct gf_worker *worker, struct gf_cold_offer *offer)
{
    if (offer->partition)
        gf_core_assert_here(offer->partition->owner);
    gf_cold_file_lock(&worker->cold->file);
    offer->guests_end = worker->cold->guests_in;
    gf_cold_file_unlock(&worker->cold->file);
    gf_list_push_back(&worker->cold->offers, &offer->link);
    if (offer->partition)
        gf_spill_retry(worker->cold);
    else
        gf_cold_search_again(worker);
}

void gf_cold_offer_close(struct gf_cold_offer *offer)
{
    gf_list_remove(&offer->link);
}

bool gf_cold_offer_step(struct gf_worker *worker, const struct gf_cold_offer *offer)
{
    struct gf_cold *cold = worker->cold;

    (void)gf_cold_guests_leave(cold);
    return cold->guests_out < offer->guests_end ||
           (gf_cold_is_short(worker) && gf_cold_room_is_coming(worker));
}

struct gf_partition *gf_cold_offered(const struct gf_worker *worker, uint16_t id, bool is_served)
{
    struct gf_partition *served = worker->partitions[id];
    struct gf_link *link = worker->cold ? gf_list_peek_front(&worker->cold->offers) : NULL;

    for (; link; link = gf_list_next(&worker->cold->offers, link)) {
        const struct gf_cold_offer *offer = gf_container(link, struct gf_cold_offer, link);

        if (offer->has_all && is_served && served->owner == worker->core->id)
            return served;
        if (offer->partition && offer->partition->id == id &&
            (offer->partition == served) == is_served)
            return offer->partition;
    }
    return NULL;
}

bool gf_cold_is_second(const struct gf_worker *worker, uint16_t partition,
                       const struct gf_keyspace *keyspace)
{
    const struct gf_partition *second = keyspace ? gf_cold_offered(worker, partition, false) : NULL;

    for (uint32_t db = 0; second && db < second->databases_count; db++) {
        if (second->databases[db] == keyspace)
            return true;
    }
    return false;
}

static bool key_is_offered(const struct gf_worker *worker, uint64_t hash)
{
    struct gf_link *link = worker->cold ? gf_list_peek_front(&worker->cold->offers) : NULL;

    for (; link; link = gf_list_next(&worker->cold->offers, link)) {
        const struct gf_cold_offer *offer = gf_container(link, struct gf_cold_offer, link);

        if (offer->has_key && offer->has_key(offer, hash))
            return true;
    }
    return false;
}

bool gf_cold_key_is_free(const struct gf_worker *worker, uint16_t partition, uint64_t hash)
{
    return gf_locks_free_key(&worker->locks, partition, hash) ||
           gf_cold_offered(worker, partition, true) ||
           (gf_locks_let_tidy(&worker->locks, partition) && key_is_offered(worker, hash));
}
