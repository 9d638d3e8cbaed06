/* Calls the nodes that are suspect. See reach.h. */
#include "shards/cluster/ownership/reach.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/probe.h"
#include "shards/cluster/peers/recall.h"
#include "shards/worker.h"

#define CONTROLS_COUNT 2u /* other nodes that are probed when one does not answer */

/* Of the last call that has ended. */
enum result { NONE, ANSWERED, UNANSWERED, REFUSED };

struct suspect {
    struct gf_link link; /* gf_nodes.suspects */
    struct gf_worker *worker;
    uint64_t life;
    char name[GF_MAP_NAME_MAX];
    enum result result;
    struct gf_probe *probe; /* or NULL */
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
    gf_probe_cancel(suspect->probe);
    gf_list_remove(&suspect->link);
    gf_free(GF_MEMORY_OTHER, suspect);
}

/* The fault may be this node's. Then it has more cuts than its peer, and is the one to go. If the
 * peer keeps the map, the voters must find that out among themselves. */
static void controls_probe(struct gf_worker *worker, uint64_t life)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    uint32_t count = 0;

    for (uint16_t i = 0; i < map->nodes_count && count < CONTROLS_COUNT; i++) {
        if (i == worker->directory->self || map->nodes[i].life == 0 || map->nodes[i].life == life)
            continue;
        gf_reach_suspect(worker, map->nodes[i].life);
        count++;
    }
    for (uint32_t seat = 0; seat < map->voters.count && life == map->leader_life; seat++)
        gf_recall_soon(worker->peers, seat);
}

static void probe_done(void *owner, const struct gf_probe_result *result)
{
    struct suspect *suspect = owner;
    enum result before = suspect->result;

    suspect->probe = NULL;
    suspect->result = !result->why ? ANSWERED : result->is_refused ? REFUSED : UNANSWERED;
    if (suspect->result != UNANSWERED || before == UNANSWERED)
        return;
    gf_incident_log(suspect->worker, GF_INCIDENT_PEER, "cluster: %s cannot be called: %s",
                    suspect->name, result->why);
    controls_probe(suspect->worker, suspect->life);
}

/* A node is called once in an election timeout at most, however often it is suspected. */
static void suspect_look(struct gf_worker *worker, struct suspect *suspect)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t node = gf_cluster_map_find_any_life(map, suspect->life);
    struct gf_callee callee = {.purpose = GF_PURPOSE_RELAY, .life = suspect->life};

    if (suspect->probe ||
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
    memcpy(suspect->name, map->nodes[node].name, sizeof(suspect->name));
    suspect->probe = gf_probe_start(
        worker->peers,
        &(struct gf_probe_order){callee, suspect->result == UNANSWERED, probe_done, suspect});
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
