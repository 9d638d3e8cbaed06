/* See expiry_share.h. */
#include "shards/storage/hints/expiry_share.h"

#include <string.h>

#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

/* Of the backlog for which writers wait: */
#define FREE_PART 2u   /* needs no credit */
#define CREDIT_PART 4u /* the credits of all cores together */

static uint32_t feeds_with_backlog(const struct gf_worker *worker)
{
    uint64_t size = gf_survey_backlog_limit(worker);

    return size == 0 ? 0 : gf_survey_above(worker, size / FREE_PART) & GF_ALL_FEEDS;
}

/* Whatever the credits, the other half of the limit is for clients. */
static uint32_t feeds_without_room(const struct gf_worker *worker)
{
    uint32_t set = gf_survey_above(worker, gf_survey_limit(worker) / 2);

    for (uint32_t rest = feeds_with_backlog(worker); rest != 0;) {
        uint32_t feed = gf_destinations_pop(&rest);

        set |= (uint32_t)(worker->hints->expiry_credits[feed] <= 0) << feed;
    }
    return set;
}

bool gf_expiry_share_is_spent(struct gf_worker *worker, uint32_t feeds, uint32_t classes)
{
    feeds &= feeds_without_room(worker);
    if (!gf_feed_hints_wanted(worker, feeds, classes))
        return false;
    worker->hints->expiry_awaits |= feeds;
    return true;
}

void gf_expiry_share_add(struct gf_key_edit *edit, const struct gf_feed_change *change)
{
    struct gf_worker *worker = edit->cause.worker;
    const int64_t *sizes = edit->partition->hint_sizes;
    int64_t before[GF_FEEDS_MAX];

    memcpy(before, sizes, sizeof(before));
    (void)gf_feed_hints_add(edit, gf_hints_covering(worker, edit->key), change);
    for (uint32_t feed = 0; feed < GF_FEEDS_MAX && edit->cause.is_background; feed++)
        worker->hints->expiry_credits[feed] -= sizes[feed] - before[feed];
}

void gf_expiry_share_spend(struct gf_worker *worker, uint32_t feeds, uint64_t size)
{
    for (feeds &= GF_ALL_FEEDS; feeds != 0;) {
        uint32_t feed = gf_destinations_pop(&feeds);

        if (gf_feed_hints_want_values(worker, 1u << feed, GF_EVENT_EXPIRED))
            worker->hints->expiry_credits[feed] -= (int64_t)size;
    }
}

/* The search looks at its credit only between batches of keys, so it can leave a debt. A courier
 * that is not behind earns a whole credit: the backlog is that of other cores. */
void gf_expiry_share_renew(struct gf_worker *worker, uint32_t feed, uint64_t size, bool is_behind)
{
    struct gf_hints *hints = worker->hints;
    uint64_t whole = gf_survey_backlog_limit(worker) / CREDIT_PART / worker->server->cores_count;

    GF_ASSERT(feed < GF_FEEDS_MAX);
    if (hints->expiry_credits[feed] > 0 || !(feeds_with_backlog(worker) >> feed & 1))
        hints->expiry_credits[feed] = 0;
    hints->expiry_credits[feed] += (int64_t)(is_behind ? gf_lesser(size / 2, whole) : whole);
    if ((hints->expiry_awaits & ~feeds_without_room(worker)) >> feed & 1) {
        hints->expiry_awaits &= ~(1u << feed);
        gf_background_poke(worker);
    }
}
