/* Collects beats and the answers to a poll. See survivors.h. */
#include "shards/cluster/ownership/survivors.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/beat.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/storage/log/partial.h"
#include "shards/worker.h"

#define SURVIVORS_MAX (2 * GF_NODES_MAX) /* the lives of a map, and as many after restarts */
#define VERSION_MAX (INT64_MAX / 4)      /* of a map; a recovery must be able to exceed it */

/* One life of a node. */
struct survivor {
    struct gf_link link;
    uint64_t life;
    struct gf_circuit *poll; /* until it has answered; or NULL */
    bool has_vouched;
    /* From its last beat: */
    uint64_t heard_ns; /* 0: there was none */
    char name[GF_MAP_NAME_MAX];
    uint64_t map_version;
    uint64_t shared_version;
    bool has_handed; /* the target of a move has all keys of ... */
    uint16_t handed_partition;
};

static struct survivor *survivor_next(const struct gf_survivors *survivors,
                                      const struct survivor *survivor)
{
    struct gf_link *link = survivor ? gf_list_next(&survivors->list, &survivor->link)
                                    : gf_list_peek_front(&survivors->list);

    return link ? gf_container(link, struct survivor, link) : NULL;
}

static struct survivor *survivor_find(const struct gf_survivors *survivors, uint64_t life)
{
    struct survivor *survivor = NULL;

    while ((survivor = survivor_next(survivors, survivor)) && survivor->life != life)
        continue;
    return survivor;
}

static void survivor_remove(struct gf_survivors *survivors, struct survivor *survivor)
{
    GF_ASSERT(survivors->count > 0);
    gf_circuit_close(survivor->poll);
    gf_list_remove(&survivor->link);
    gf_free(GF_MEMORY_OTHER, survivor);
    survivors->count--;
}

/* Finds or adds that life. It goes to the end of the list, so the first is the one to drop. */
static struct survivor *survivor_touch(struct gf_survivors *survivors, uint64_t life)
{
    struct survivor *survivor = survivor_find(survivors, life);

    GF_ASSERT(life != 0);
    if (survivor) {
        gf_list_remove(&survivor->link);
    } else {
        if (survivors->count == SURVIVORS_MAX)
            survivor_remove(survivors, survivor_next(survivors, NULL));
        survivor = gf_alloc(GF_MEMORY_OTHER, sizeof(*survivor));
        *survivor = (struct survivor){.life = life};
        survivors->count++;
    }
    gf_list_push_back(&survivors->list, &survivor->link);
    return survivor;
}

void gf_survivors_init(struct gf_survivors *survivors, struct gf_worker *worker)
{
    *survivors = (struct gf_survivors){.worker = worker};
    gf_list_init(&survivors->list);
}

void gf_survivors_clear(struct gf_survivors *survivors)
{
    while (!gf_list_empty(&survivors->list))
        survivor_remove(survivors, survivor_next(survivors, NULL));
    GF_ASSERT(survivors->count == 0);
}

/* ---- learning -------------------------------------------------------------------------------- */

void gf_survivors_hear(struct gf_survivors *survivors, const struct gf_beat *beat)
{
    struct survivor *survivor;

    if (beat->map_version > VERSION_MAX)
        return;
    survivor = survivor_touch(survivors, beat->node.life);
    survivor->heard_ns = survivors->worker->core->now_ns;
    memcpy(survivor->name, beat->node.name, sizeof(survivor->name));
    survivor->map_version = beat->map_version;
    survivor->shared_version = beat->shared_version;
    survivor->has_handed = beat->handed != 0;
    survivor->handed_partition = beat->handed_partition;
}

static void poll_answered(void *owner, struct gf_bytes reply)
{
    struct survivor *survivor = owner;

    GF_ASSERT(survivor->poll);
    survivor->has_vouched = gf_resp_is(reply, '+') || gf_partial_is_reply(reply);
    survivor->poll = NULL;
}

/* Every release answers HEALTH with OK only under a lease, and a relay reaches only one life. */
void gf_survivors_poll(struct gf_survivors *survivors)
{
    struct gf_worker *worker = survivors->worker;
    const struct gf_cluster_map *map = &worker->directory->map;

    for (struct survivor *it = NULL; (it = survivor_next(survivors, it));) {
        gf_circuit_close(it->poll);
        it->poll = NULL;
        it->has_vouched = false;
    }
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        struct survivor *survivor;

        if (map->nodes[node].life == 0)
            continue;
        survivor = survivor_touch(survivors, map->nodes[node].life);
        if (survivor->poll)
            continue;
        survivor->poll = gf_circuit_ask(gf_relay_to(worker, node), &(struct gf_circuit_terms){0},
                                        poll_answered, survivor);
        gf_resp_put_request(gf_circuit_out(survivor->poll), &GF_BYTES("HEALTH"), 1);
    }
}

/* ---- concluding ------------------------------------------------------------------------------ */

static bool is_heard(const struct survivor *survivor, uint64_t since_ns)
{
    return survivor->heard_ns != 0 && survivor->heard_ns >= since_ns;
}

struct gf_survey gf_survivors_survey(const struct gf_survivors *survivors, uint64_t since_ns)
{
    struct gf_survey survey = {.is_vouched = true};

    for (const struct survivor *it = NULL; (it = survivor_next(survivors, it));) {
        if (it->map_version > survey.map_version)
            survey.map_version = it->map_version;
        if (it->shared_version > survey.shared_version)
            survey.shared_version = it->shared_version;
        if (is_heard(it, since_ns) && it->map_version != 0)
            survey.is_vouched &= it->has_vouched;
    }
    return survey;
}

bool gf_survivors_have(const struct gf_survivors *survivors, const char *name, uint64_t since_ns)
{
    for (const struct survivor *it = NULL; (it = survivor_next(survivors, it));) {
        if (is_heard(it, since_ns) && strcmp(it->name, name) == 0)
            return true;
    }
    return false;
}

void gf_survivors_select(struct gf_survivors *survivors, uint64_t since_ns, bool needs_vouch)
{
    for (struct survivor *it = survivor_next(survivors, NULL), *next; it; it = next) {
        next = survivor_next(survivors, it);
        if (!is_heard(it, since_ns) || (needs_vouch && !it->has_vouched))
            survivor_remove(survivors, it);
    }
}

void gf_survivors_forget(struct gf_survivors *survivors, uint64_t life)
{
    struct survivor *survivor = survivor_find(survivors, life);

    if (survivor)
        survivor_remove(survivors, survivor);
}

/* The log may end with a hand-over that was never committed, so the owner must know its ownership.
 * A target may have served a partition that was handed to it, before its owner has heard so. */
static bool holds_latest(const struct gf_survivors *survivors, const struct gf_cluster_map *map,
                         uint32_t id, uint64_t known)
{
    const struct gf_map_partition *it = &map->partitions[id];
    const struct survivor *owner = survivor_find(survivors, map->nodes[it->owner].life);

    return owner && owner->map_version >= known && owner->map_version >= it->since &&
           !(owner->has_handed && owner->handed_partition == id);
}

uint32_t gf_survivors_amend(const struct gf_survivors *survivors, struct gf_cluster_map *map,
                            uint64_t known)
{
    uint32_t kept_count = 0;

    GF_ASSERT(map->copies_count == 0);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_partition *it = &map->partitions[id];

        gf_map_move_call_off(it);
        if (it->owner == GF_NO_NODE)
            continue;
        GF_ASSERT(it->since < map->version);
        if (holds_latest(survivors, map, id, known)) {
            kept_count++;
        } else {
            it->since = map->version;
            it->came_by = 0;
        }
    }
    return kept_count;
}
