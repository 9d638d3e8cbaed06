/* Keeps publications until they may be sent. See publish_held.h. */
#include "shards/execution/pubsub/publish_held.h"

#include "core/alloc.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/storage/log/embargo.h"
#include "shards/worker.h"

struct held {
    struct gf_named named; /* while it is its publisher's last one; the hash is the CLIENT ID */
    struct gf_settle settle;
    struct gf_publication *publication;
    struct held *behind; /* the publisher's next one */
    uint8_t waits;       /* for its commit, and perhaps for the one before it */
};

/* Even an empty message takes memory. */
static size_t held_size(const struct gf_publication *publication)
{
    return sizeof(struct held) + sizeof(*publication) + publication->size;
}

/* The readers of a key have been forgotten, so they get its invalidation in any case. A deposed
 * node of a spread cluster ends all waits, and does not know which writes will count. */
static void held_check(struct gf_worker *worker, struct held *held)
{
    struct gf_publication *publication = held->publication;
    bool is_in_doubt = worker->layout.mixes_leaders && worker->view.role == GF_ROLE_DEPOSED;

    if (publication->kind >= GF_PUBLICATION_INVALIDATE ||
        (!is_in_doubt && held->settle.position != GF_EMBARGO_VOID))
        return;
    publication->only_counts = true;
    publication->leaves_node = false;
    if (is_in_doubt && !publication->request)
        gf_publish_loss(worker);
}

static void held_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    struct held *held = gf_container(settle, struct held, settle);

    held_check(worker, held);
    while (held && --held->waits == 0) {
        struct held *behind = held->behind;

        if (!behind && held->named.hash != 0)
            gf_name_table_remove(&deliveries->publishers, &held->named);
        deliveries->held_count--;
        deliveries->messages.size -= held_size(held->publication);
        held->publication->embargo = NULL;
        gf_publication_send(worker, held->publication);
        gf_free(GF_MEMORY_BUFFERS, held);
        held = behind;
    }
}

static struct held *held_create(struct gf_worker *worker, struct gf_publication *publication)
{
    struct held *held = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*held));

    *held = (struct held){.settle.done = held_settled, .publication = publication, .waits = 1};
    publication->embargo = &held->settle;
    worker->pubsub->deliveries.held_count++;
    worker->pubsub->deliveries.messages.size += held_size(publication);
    return held;
}

static void held_line_up(struct gf_name_table *publishers, struct held *held, uint64_t publisher)
{
    struct gf_named *last = gf_name_table_find(publishers, publisher);

    gf_name_table_add(publishers, &held->named, publisher);
    if (!last)
        return;
    gf_name_table_remove(publishers, last);
    gf_container(last, struct held, named)->behind = held;
    held->waits++;
}

void gf_publication_hold(struct gf_worker *worker, struct gf_publication *publication,
                         uint64_t publisher)
{
    struct held *held = held_create(worker, publication);

    if (publisher != 0)
        held_line_up(&worker->pubsub->deliveries.publishers, held, publisher);
    gf_embargo_hold(worker, &held->settle);
}

void gf_publication_hold_until(struct gf_worker *worker, struct gf_publication *publication,
                               uint64_t position)
{
    struct held *held = held_create(worker, publication);

    held->settle.position = position;
    if (!gf_durable_wait(worker, &held->settle))
        held_settled(worker, &held->settle);
}
