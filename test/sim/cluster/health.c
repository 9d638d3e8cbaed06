/* Looks at the views, the keys and the logs of all nodes. See health.h. */
#include "sim/cluster/health.h"

#include "core/hash.h"
#include "modules/hashes/hashes.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "raft/journal.h"
#include "shards/base/partitions/partition.h"
#include "sim/clock.h"
#include "sim/stubs.h"

#define CLOCK_ERROR_MAX_MS 3000
#define LOG_SEGMENTS_MAX 16 /* of one core, beside ... */
#define LOG_DATA_SIZE_MAX (1u << 20)

static const char *view_judge(const struct gf_view *view, uint32_t leader)
{
    if (!view)
        return "a node does not come up";
    if (view->leader != leader)
        return "a node does not follow the leader";
    if (view->voters != (1u << view->seats_count) - 1)
        return "a node has no vote";
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        uint32_t flags =
            view->seats[seat].status.flags &
            ~(uint32_t)(GF_NODE_LEADS | GF_NODE_WANTS_SYNC | GF_NODE_SERVES_SYNC | GF_NODE_WITNESS);

        if (!view->seats[seat].connected)
            return "two nodes are not connected";
        if (flags & GF_NODE_LOADING)
            return "a node is loading";
        if (flags != (GF_NODE_VOTES | GF_NODE_CURRENT))
            return "a node is unfit";
    }
    return NULL;
}

static uint64_t now_ms_of(const struct sim_member *member)
{
    return gf_core_now_ms(&member->node.server.cores[0]);
}

const char *sim_health_of_nodes(struct sim_cluster *cluster)
{
    const struct sim_member *leader = sim_cluster_leader(cluster);
    uint64_t true_ms = sim_clock_wall_us(cluster->world->clock, cluster->world->now_ns) / 1000;

    if (!leader)
        return "there is no leader";
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];
        const char *wrong = view_judge(sim_member_view(member), leader->seat);

        if (member->runs && sim_node_is_stopping(&member->node))
            return "a node does not stop";
        if (member->is_old_copy)
            return "an old copy of a disk is accepted";
        if (wrong)
            return wrong;
    }
    if (now_ms_of(leader) > true_ms + CLOCK_ERROR_MAX_MS ||
        now_ms_of(leader) < true_ms - CLOCK_ERROR_MAX_MS)
        return "the leader's clock is wrong";
    return NULL;
}

struct digest {
    const struct gf_type *const *types;
    uint64_t now_ms;
    uint64_t db;
    uint64_t sum;
};

/* Each node frees expired keys and fields when it likes, so they do not count. */
static void digest_visit(void *context, struct gf_object *object)
{
    struct digest *digest = context;
    const struct gf_type *type = digest->types[gf_object_type(object)];
    struct gf_bytes key = gf_object_key(object);
    uint64_t expire_ms = gf_object_expire_ms(object);
    uint64_t value = strcmp(type->name, "hash") == 0
                         ? gf_hash_digest(object, digest->db, digest->now_ms)
                         : type->digest(object, digest->db);

    if (value != 0 && (expire_ms == 0 || expire_ms > digest->now_ms))
        digest->sum += gf_hash64(key.data, key.size, value + expire_ms);
}

static uint64_t digest_of(const struct gf_server *server, uint64_t now_ms)
{
    struct digest digest = {.types = gf_registry_types(server->plugins->registry),
                            .now_ms = now_ms};

    for (uint32_t p = 0; p < server->router.partitions_count; p++) {
        const struct gf_partition *partition = server->partitions[p];

        for (digest.db = 0; digest.db < partition->databases_count; digest.db++)
            sim_stubs_scan(partition->databases[digest.db], digest_visit, &digest);
    }
    return digest.sum;
}

static uint64_t setting_of(const struct gf_server *server)
{
    return server->workers[server->cores_count - 1].settings.slowlog_max_len;
}

/* A value may be in pieces while a command pauses. */
static bool is_working(const struct gf_server *server)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (!gf_locks_idle(&server->workers[core].locks))
            return true;
    }
    return false;
}

static bool has_draft(const struct gf_server *server)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (server->workers[core].replay.drafts)
            return true;
    }
    return false;
}

static const char *copy_judge(const struct gf_server *server, const struct sim_member *leader)
{
    uint64_t digest = digest_of(server, now_ms_of(leader));

    if (setting_of(server) != setting_of(&leader->node.server))
        return "the replicas have different digests of their settings";
    if (server->settings.cluster_witness)
        return digest != 0 ? "a witness holds keys" : NULL;
    return digest != digest_of(&leader->node.server, now_ms_of(leader))
               ? "the replicas have different digests"
               : NULL;
}

const char *sim_health_of_data(struct sim_cluster *cluster)
{
    const char *wrong = sim_health_of_nodes(cluster);
    const struct sim_member *leader = sim_cluster_leader(cluster);

    for (uint32_t seat = 0; seat < cluster->size && !wrong; seat++) {
        const struct gf_server *server = &cluster->members[seat].node.server;

        if (is_working(server))
            return "a lock is never released";
        if (has_draft(server))
            return "a draft is never stored or discarded";
    }
    for (uint32_t seat = 0; seat < cluster->size && !wrong; seat++) {
        if (seat != leader->seat)
            wrong = copy_judge(&cluster->members[seat].node.server, leader);
    }
    return wrong;
}

const char *sim_health_of_logs(struct sim_cluster *cluster)
{
    uint64_t size_max =
        LOG_SEGMENTS_MAX * (uint64_t)cluster->world->kind.segment_size + LOG_DATA_SIZE_MAX;
    const char *wrong = sim_health_of_nodes(cluster);

    for (uint32_t seat = 0; seat < cluster->size && !wrong; seat++) {
        const struct gf_server *server = &cluster->members[seat].node.server;

        for (uint16_t core = 0; core < server->cores_count; core++) {
            if (gf_journal_size(server->workers[core].durable.journal) > size_max)
                return "a log stays too large";
        }
    }
    return wrong;
}
