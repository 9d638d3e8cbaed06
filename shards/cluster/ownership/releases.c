/* Finds what the nodes have in common, and holds back the rest. See releases.h. */
#include "shards/cluster/ownership/releases.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/identity.h"
#include "shards/server.h"
#include "shards/worker.h"

/* From a node's last beat. */
struct gf_node_release {
    uint64_t life;
    uint64_t id;
    uint64_t heard_ns;
    uint8_t speaks;
    bool holds_version;
    struct gf_module_list modules;
};

void gf_releases_deinit(struct gf_releases *releases)
{
    for (uint32_t i = 0; i < GF_NODES_MAX; i++)
        gf_free(GF_MEMORY_OTHER, releases->nodes[i]);
}

void gf_releases_hear(struct gf_releases *releases, uint16_t node, const struct gf_beat *beat,
                      uint64_t now_ns)
{
    GF_ASSERT(node < GF_NODES_MAX);
    if (!releases->nodes[node])
        releases->nodes[node] = gf_alloc(GF_MEMORY_OTHER, sizeof(struct gf_node_release));
    *releases->nodes[node] = (struct gf_node_release){.life = beat->node.life,
                                                      .id = beat->node.id,
                                                      .heard_ns = now_ns,
                                                      .speaks = beat->speaks,
                                                      .holds_version = beat->holds_version,
                                                      .modules = beat->modules};
}

/* NULL: this leader has not heard the node that has the number now. */
static const struct gf_node_release *release_of(const struct gf_releases *releases,
                                                const struct gf_cluster_map *map, uint32_t number)
{
    const struct gf_node_release *it = releases->nodes[number];
    const struct gf_map_node *node = &map->nodes[number];

    return it && (gf_map_node_has_life(node, it->life) || (it->id != 0 && it->id == node->id))
               ? it
               : NULL;
}

/* ---- the version ----------------------------------------------------------------------------- */

/* The highest that all nodes speak; 0 unless all are there and well, and none holds it. The map of
 * a cache forgets a voter that is down. */
static uint8_t version_of_all(const struct gf_releases *releases, const struct gf_cluster_map *map,
                              const struct gf_worker *worker)
{
    const struct gf_membership *own = &worker->server->identity->membership;
    uint8_t version = gf_release_of(&worker->settings)->newest;

    for (uint32_t seat = 0; seat < gf_membership_founders(own)->count; seat++) {
        const char *name =
            map->voters.since != 0 ? map->voters.seats[seat].name : own->list.seats[seat].text;

        if (gf_cluster_map_find(map, name) == GF_NO_NODE)
            return 0;
    }
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_node_release *it = release_of(releases, map, i);

        if (!gf_map_node_exists(&map->nodes[i]))
            continue;
        if (!it || it->holds_version || !gf_map_node_stays(&map->nodes[i]) ||
            map->nodes[i].is_loading ||
            worker->core->now_ns > it->heard_ns + gf_directory_timeouts_ns(worker, 1))
            return 0;
        version = it->speaks < version ? it->speaks : version;
    }
    return version;
}

static bool version_raise(struct gf_cluster_map *map, uint8_t version)
{
    if (version < GF_MAP_VERSIONED || version <= map->cluster_version)
        return false;
    map->cluster_version = version;
    return true;
}

/* ---- modules --------------------------------------------------------------------------------- */

struct poll {
    const struct gf_module_list *lists[GF_NODES_MAX]; /* of the nodes that were heard */
    uint32_t count;
    struct gf_module_list usable;
};

/* Adds those of the candidates that at least `needed` nodes have. */
static void poll_take(struct poll *poll, const struct gf_module_list *candidates, int needed)
{
    struct gf_module_list *usable = &poll->usable;

    for (uint32_t i = 0; i < candidates->count && usable->count < GF_PLUGINS_MAX; i++) {
        const struct gf_listed_module *module = &candidates->modules[i];
        int count = 0;

        for (uint32_t k = 0; k < poll->count; k++)
            count += gf_module_list_find(poll->lists[k], module) != NULL;
        if (count >= needed && !gf_module_list_find(usable, module))
            usable->modules[usable->count++] = *module;
    }
    for (uint32_t i = 0;
         i < candidates->writes_count && usable->writes_count < GF_PLUGIN_WRITES_MAX; i++) {
        uint32_t write = candidates->writes[i];
        int count = 0;

        for (uint32_t k = 0; k < poll->count; k++)
            count += gf_module_list_has_write(poll->lists[k], write);
        if (count >= needed && !gf_module_list_has_write(usable, write))
            usable->writes[usable->writes_count++] = write;
    }
}

static bool modules_judge(const struct gf_releases *releases, struct gf_cluster_map *map)
{
    struct gf_module_list before = gf_module_list_parse(gf_buf_bytes(&map->modules));
    struct poll poll = {.usable.is_known = true};
    int minority = map->copies_count / 2, nodes_count = 0;
    char text[GF_MODULE_LIST_TEXT_MAX];
    struct gf_bytes bytes;

    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_node_release *it = release_of(releases, map, i);

        nodes_count += gf_map_node_exists(&map->nodes[i]);
        if (it)
            poll.lists[poll.count++] = &it->modules;
    }
    poll_take(&poll, &before, (int)poll.count - minority);
    for (int i = 0; i <= minority && i < (int)poll.count; i++) /* what these all lack is held */
        poll_take(&poll, poll.lists[i], nodes_count - minority);
    bytes = gf_module_list_format(&poll.usable, text);
    if (gf_bytes_equal(bytes, gf_buf_bytes(&map->modules)))
        return false;
    map->modules.size = 0;
    gf_buf_add(&map->modules, bytes);
    return true;
}

/* The disk is ahead of the map in a cluster that is new, converted or recovered. */
bool gf_releases_judge(const struct gf_releases *releases, struct gf_cluster_map *map,
                       const struct gf_worker *worker)
{
    bool has_risen = version_raise(map, atomic_load(&worker->server->identity->version));

    has_risen |= version_raise(map, version_of_all(releases, map, worker));
    return (map->cluster_version != 0 && modules_judge(releases, map)) || has_risen;
}

/* ---- on any node ----------------------------------------------------------------------------- */

static void modules_hold(struct gf_view *view, const struct gf_module_list *loaded,
                         const struct gf_module_list *usable)
{
    struct gf_seat_view *own = &view->seats[view->self];

    view->held_writes = gf_module_list_lacked_writes(loaded, usable);
    view->held_modules = 0;
    for (uint32_t i = 0; i < loaded->count; i++)
        view->held_modules |= (uint32_t)!gf_module_list_find(usable, &loaded->modules[i]) << i;
    own->lacked_modules = view->held_modules;
    own->other_module[0] = '\0';
    for (uint32_t i = 0; i < usable->count; i++) {
        if (!gf_module_list_find(loaded, &usable->modules[i]))
            memcpy(own->other_module, usable->modules[i].name, sizeof(own->other_module));
    }
}

void gf_releases_follow(struct gf_worker *worker)
{
    const struct gf_identity *identity = worker->server->identity;
    const struct gf_cluster_map *map = &worker->directory->map;
    struct gf_module_list loaded = gf_module_list_of(worker->plugins);
    struct gf_module_list usable = gf_module_list_parse(gf_buf_bytes(&map->modules));
    struct gf_view *view = &worker->view;
    struct gf_seat_view *own = &view->seats[view->self];
    uint8_t stored = atomic_load(&identity->version);

    GF_ASSERT(!gf_view_is_cluster(view));
    view->version = map->cluster_version != 0 ? map->cluster_version : GF_RELEASE_OLDEST;
    if (stored > view->version)
        view->version = stored;
    own->connected = true;
    own->version = identity->membership.charter.cluster != 0 ? view->version : 0;
    own->speaks = gf_release_of(&worker->settings)->newest;
    own->holds_version = gf_release_is_held(&worker->settings);
    if (usable.is_known)
        modules_hold(view, &loaded, &usable);
    gf_release_follow_view(worker);
}
