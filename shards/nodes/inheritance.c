/* One inquiry for each inherited joint, and its verdict into the logs. See inheritance.h. */
#include "shards/nodes/inheritance.h"

#include "core/alloc.h"
#include "raft/spread.h"
#include "shards/log/replay_joint.h"
#include "shards/nodes/inquiry.h"
#include "shards/nodes/ownership.h"
#include "shards/nodes/state.h"
#include "shards/placement/directory.h"
#include "shards/placement/wire_format.h"
#include "shards/worker.h"

struct inherited {
    struct gf_link link; /* gf_nodes.inherited */
    struct gf_worker *worker;
    uint64_t number;
    struct gf_inquiry *inquiry; /* NULL: it has ended, and `counts` is known */
    bool counts;
};

static void inquiry_done(void *owner, bool counts)
{
    struct inherited *it = owner;

    gf_inquiry_destroy(it->inquiry);
    it->inquiry = NULL;
    it->counts = counts;
    gf_ownership_poke(it->worker);
}

static struct inherited *inherited_of(struct gf_worker *worker, const struct gf_aside *part)
{
    struct gf_list *list = &worker->nodes->inherited;
    struct inherited *it;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (gf_container(link, struct inherited, link)->number == part->number)
            return gf_container(link, struct inherited, link);
    }
    it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));
    *it = (struct inherited){.worker = worker, .number = part->number};
    it->inquiry = gf_inquiry_start(worker, part->number, part->partitions, part->partitions_count,
                                   inquiry_done, it);
    gf_list_push_back(list, &it->link);
    return it;
}

/* A verdict is wrong only if the others have forgotten the joint. Then a later leader has decided
 * this part, and the entry will never be committed. */
void gf_inheritance_look(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_list *parts = &worker->replay.aside;
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    if (!gf_replay_first_aside(&worker->replay, partition) ||
        !gf_serving_is_applied(worker, partition))
        return;
    for (struct gf_link *link = gf_list_peek_front(parts); link; link = gf_list_next(parts, link)) {
        const struct gf_aside *part = gf_container(link, struct gf_aside, link);
        const struct inherited *it =
            part->partition == partition ? inherited_of(worker, part) : NULL;

        if (it && !it->inquiry)
            gf_entry_add_outcome(&entry, &state, it->counts ? GF_ENTRY_DONE : GF_ENTRY_ABORT,
                                 it->number);
    }
    if (entry.size > 0)
        gf_replicas_propose(worker->durable.replicas, partition, gf_buf_bytes(&entry));
    gf_buf_deinit(&entry);
}

static bool is_awaited(const struct gf_worker *worker, uint64_t number)
{
    for (uint32_t i = 0; i < worker->owned_count && !worker->nodes->has_left; i++) {
        if (worker->directory->states[worker->owned[i]] == GF_PARTITION_CLOSED &&
            gf_replay_has_aside(&worker->replay, worker->owned[i], number))
            return true;
    }
    return false;
}

void gf_inheritance_tidy(struct gf_worker *worker)
{
    struct gf_list *list = &worker->nodes->inherited;

    for (struct gf_link *link = gf_list_peek_front(list), *next; link; link = next) {
        struct inherited *it = gf_container(link, struct inherited, link);

        next = gf_list_next(list, link);
        if (is_awaited(worker, it->number))
            continue;
        gf_inquiry_destroy(it->inquiry);
        gf_list_remove(link);
        gf_free(GF_MEMORY_OTHER, it);
    }
}
