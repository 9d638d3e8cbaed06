/* Describes a node or a cluster to a backup. See archive_source.h. */
#include "shards/admin/commands/archive_source.h"

#include "shards/base/placement/directory.h"
#include "shards/base/placement/shared_list.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/list_option.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/library_record.h"
#include "shards/server.h"
#include "shards/storage/log/archive_format.h"
#include "shards/worker.h"

static void seats_save(struct gf_saver *saver, const struct gf_view *view)
{
    gf_save_u64(saver, view->seats_count);
    for (const struct gf_seat_view *seat = view->seats; seat < view->seats + view->seats_count;
         seat++) {
        gf_save_bytes(saver, gf_bytes_of(seat->announced[0] ? seat->announced : seat->host));
        gf_save_u64(saver, seat->connected ? gf_seat_core_port(seat, 0) : 0);
    }
}

/* A name rather than an address, because certificates have names. */
static struct gf_bytes host_of(const struct gf_map_node *node)
{
    struct gf_bytes name = gf_bytes_of(node->name);

    if (node->announced[0])
        return gf_bytes_of(node->announced);
    return gf_text_cut(&name, gf_text_take(&name, "[") ? ']' : ':');
}

static void map_save(struct gf_saver *saver, const struct gf_cluster_map *map)
{
    gf_save_u64(saver, map->nodes_count);
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        gf_save_bytes(saver, host_of(&map->nodes[i]));
        gf_save_u64(saver, map->nodes[i].life != 0 ? map->nodes[i].client_port : 0);
    }
    for (uint32_t i = 0; i < map->partitions_count; i++)
        gf_save_u64(saver, map->partitions[i].owner);
}

/* A single node that moves its data to new logs numbers their entries anew. */
static uint64_t origin_id(const struct gf_server *server)
{
    if (server->layout.has_peers)
        return server->identity->membership.charter.cluster;
    return server->datadir.node + server->datadir.layout + (server->move != GF_MOVE_NONE);
}

void gf_archive_describe(const struct gf_worker *worker, struct gf_chain *description)
{
    const struct gf_server *server = worker->server;
    struct gf_saver saver = {.chain = description};
    const struct gf_archive_origin origin = {
        .format = GF_ARCHIVE_FORMAT_FIRST,
        .id = origin_id(server),
        .hash_seed = server->hash_seed,
        .partitions_count = server->router.partitions_count,
        .cores_count = server->cores_count,
        .is_spread = worker->layout.splits_keys,
        .is_standalone = server->datadir.is_standalone,
    };

    gf_archive_save_origin(&saver, &origin);
    if (origin.is_spread)
        map_save(&saver, &worker->directory->map);
    else
        seats_save(&saver, &worker->view);
}

/* One record of config_log.h for each option of a CONFIG SET. */
static void settings_add(struct gf_buf *entry, struct gf_entry_state *state,
                         struct gf_bytes request)
{
    struct gf_bytes rest = gf_resp_body(request);
    struct gf_bytes words[4] = {GF_BYTES("CONFIG"), GF_BYTES("SET")};

    (void)gf_resp_next(&rest);
    (void)gf_resp_next(&rest);
    for (uint64_t i = 2; i + 1 < gf_resp_count(request); i += 2) {
        words[2] = gf_resp_next_text(&rest);
        words[3] = gf_resp_next_text(&rest);
        gf_entry_add_words(entry, state, &(struct gf_entry_seen){0}, words, GF_COUNT(words));
    }
}

static void adopted_add(struct gf_buf *entry, const struct gf_worker *worker)
{
    const struct gf_shared_list *list = gf_adoption_list(worker);
    struct gf_entry_state state = {0};

    gf_library_record_into(entry, &state, &worker->catalog->libraries);
    for (uint32_t i = 0; i < gf_shared_list_count(list); i++) {
        struct gf_bytes subject = list->items[i]->subject;
        struct gf_buf request = {0};

        if (!gf_text_take(&subject, GF_SHARED_SETTINGS))
            continue;
        gf_shared_item_format(list->items[i], &request);
        settings_add(entry, &state, gf_buf_bytes(&request));
        gf_buf_deinit(&request);
    }
}

static void indexes_add(struct gf_buf *entry, const struct gf_worker *worker)
{
    const struct gf_bytes words[] = {GF_BYTES("CONFIG"), GF_BYTES("SET"),
                                     GF_BYTES("search-indexes"),
                                     gf_rope_flatten(gf_settings_indexes(&worker->settings))};

    gf_entry_add_words(entry, &(struct gf_entry_state){0}, &(struct gf_entry_seen){0}, words,
                       GF_COUNT(words));
}

void gf_archive_shared(const struct gf_worker *worker, struct gf_chain *entry)
{
    struct gf_buf steps = {0};

    if (worker->layout.logs_shared_state)
        indexes_add(&steps, worker);
    else
        adopted_add(&steps, worker);
    gf_chain_append(entry, gf_buf_bytes(&steps));
    gf_buf_deinit(&steps);
}
