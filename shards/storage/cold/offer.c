/* The partitions that replays offer. See offer.h. */
#include "shards/storage/cold/offer.h"

#include "shards/storage/cold/state.h"
#include "shards/worker.h"

void gf_cold_offer_open(struct gf_worker *worker, struct gf_cold_offer *offer)
{
    gf_core_assert_here(offer->partition->owner);
    gf_list_push_back(&worker->cold->offers, &offer->link);
    gf_spill_retry(worker->cold);
}

void gf_cold_offer_close(struct gf_cold_offer *offer)
{
    gf_list_remove(&offer->link);
}

struct gf_partition *gf_cold_offered(const struct gf_worker *worker, uint16_t id, bool is_served)
{
    struct gf_partition *served = worker->partitions[id];
    struct gf_link *link = worker->cold ? gf_list_peek_front(&worker->cold->offers) : NULL;

    for (; link; link = gf_list_next(&worker->cold->offers, link)) {
        const struct gf_cold_offer *offer = gf_container(link, struct gf_cold_offer, link);

        if (offer->has_all && is_served && served->owner == worker->core->id)
            return served;
        if (offer->partition->id == id && (offer->partition == served) == is_served)
            return offer->partition;
    }
    return NULL;
}

bool gf_cold_key_is_free(const struct gf_worker *worker, uint16_t partition, uint64_t hash)
{
    return gf_locks_free_key(&worker->locks, partition, hash) ||
           gf_cold_offered(worker, partition, true);
}
