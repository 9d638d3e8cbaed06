/* Calls the nodes that are suspect. See reach.h. */
#include "shards/cluster/ownership/reach.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/lines.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/wire.h"
#include "shards/worker.h"

/* Of the last call that has ended. */
enum result { NONE, ANSWERED, UNANSWERED, REFUSED };

struct suspect {
    struct gf_link link; /* gf_nodes.suspects */
    struct gf_worker *worker;
    uint64_t life;
    enum result result;
    struct gf_peer_call *call; /* or NULL */
    uint64_t called_ns;
};

static struct suspect *suspect_next(const struct gf_worker *worker, const struct suspect *suspect)
{
    const struct gf_list *list = &worker->nodes->suspects;
    struct gf_link *link = suspect ? gf_list_next(list, &suspect->link) : gf_list_peek_front(list);

    return link ? gf_container(link, struct suspect, link) : NULL;
}

static struct suspect *suspect_find(const struct gf_worker *worker, uint64_t life)
{
    struct suspect *suspect = NULL;

    while ((suspect = suspect_next(worker, suspect)) && suspect->life != life)
        continue;
    return suspect;
}

static void suspect_destroy(struct suspect *suspect)
{
    gf_peer_call_cancel(suspect->call);
    gf_list_remove(&suspect->link);
    gf_free(GF_MEMORY_OTHER, suspect);
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct suspect *suspect = owner;

    suspect->call = NULL;
    if (!result->wire && !result->is_refused && gf_lines_are_busy(suspect->worker, suspect->life))
        return; /* the silence says nothing about the network */
    suspect->result = result->wire ? ANSWERED : result->is_refused ? REFUSED : UNANSWERED;
    gf_wire_close(result->wire);
}

/* A node is called once in an election timeout at most, however often it is suspected. */
static void suspect_look(struct gf_worker *worker, struct suspect *suspect)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t node = gf_cluster_map_find_any_life(map, suspect->life);
    struct gf_callee callee = {.purpose = GF_PURPOSE_RELAY, .life = suspect->life};

    if (suspect->call ||
        (suspect->called_ns != 0 &&
         worker->core->now_ns < suspect->called_ns + gf_directory_timeouts_ns(worker, 1)))
        return;
    if (node == GF_NO_NODE || node == worker->directory->self || suspect->result == ANSWERED) {
        suspect_destroy(suspect);
        return;
    }
    callee.ip = map->nodes[node].ip;
    callee.port = map->nodes[node].port;
    suspect->called_ns = worker->core->now_ns;
    suspect->call = gf_peer_call_start(worker->peers, &callee, call_done, suspect);
}

void gf_reach_suspect(struct gf_worker *worker, uint64_t life)
{
    struct suspect *suspect;

    if (suspect_find(worker, life))
        return;
    suspect = gf_alloc(GF_MEMORY_OTHER, sizeof(*suspect));
    *suspect = (struct suspect){.worker = worker, .life = life};
    gf_list_push_back(&worker->nodes->suspects, &suspect->link);
    suspect_look(worker, suspect);
}

void gf_reach_tick(struct gf_worker *worker)
{
    for (struct suspect *suspect = suspect_next(worker, NULL), *next; suspect; suspect = next) {
        next = suspect_next(worker, suspect);
        suspect_look(worker, suspect);
    }
}

void gf_reach_leave(struct gf_worker *worker)
{
    while (!gf_list_empty(&worker->nodes->suspects))
        suspect_destroy(suspect_next(worker, NULL));
}

struct gf_missed gf_reach_missed(const struct gf_worker *worker)
{
    const struct suspect *suspect = NULL;
    struct gf_missed missed = {0};

    while (missed.count < GF_MISSED_MAX && (suspect = suspect_next(worker, suspect))) {
        if (suspect->result == UNANSWERED || suspect->result == REFUSED)
            missed.lives[missed.count++] = suspect->life;
    }
    return missed;
}

bool gf_reach_is_refused(const struct gf_worker *worker, uint64_t life)
{
    const struct suspect *suspect = suspect_find(worker, life);

    return suspect && suspect->result == REFUSED;
}
