/* Reads INFO or CLUSTER STATUS, and hands out the room in shrinking steps. See backup_room.h. */
#include "tools/backup_room.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "tools/backup_text.h"
#include "tools/progress.h"

/* Parts of a node's limit, or of its spare memory. */
#define MARGIN_PART 64   /* stays free */
#define OUTSIZE_PART 32  /* larger buffers evict nothing (shards/storage/memory/maxmemory.h) */
#define ALLOWANCE_PART 8 /* is sent between two looks: followers lag, and the log has copies */

#define PASSING_COPIES 3 /* of a request: as it arrives, in an entry, in a batch of the log */
#define ALLOWANCE_SIZE_MAX (64u << 20)
#define WAIT_MS 5000 /* for buffers and garbage to go */
#define PAUSE_MS 100

/* ---- looking --------------------------------------------------------------------------------- */

static struct backup_room_node *node_find(struct backup_room *room, struct gf_bytes name)
{
    struct backup_room_node *node;

    name = gf_text_head(name, sizeof(node->name) - 1);
    for (uint32_t i = 0; i < room->count; i++) {
        if (gf_bytes_equal(name, gf_bytes_of(room->nodes[i].name)))
            return &room->nodes[i];
    }
    room->nodes =
        gf_realloc_reserved(GF_MEMORY_OTHER, room->nodes, (room->count + 1) * sizeof(*node));
    GF_ASSERT(room->nodes != NULL);
    node = &room->nodes[room->count++];
    *node = (struct backup_room_node){.evicted_count = UINT64_MAX};
    memcpy(node->name, name.data, name.size);
    return node;
}

static void node_update(struct backup_room *room, struct backup_room_node *node,
                        uint64_t evicted_count)
{
    if (room->forbids_evictions && evicted_count > node->evicted_count) {
        room->evicted(room);
        client_stop("%s has evicted %" PRIu64 " keys during the restore: raise its maxmemory",
                    node->name, evicted_count - node->evicted_count);
    }
    node->evicted_count = evicted_count;
    node->has_answered = true;
}

/* Earlier releases have no free_capacity, which counts the room for values on disk; the first have
 * no free_memory either. */
static void info_take(struct backup_room *room, const char *host, const char *port,
                      struct gf_bytes info)
{
    uint64_t maxmemory = backup_field_number(info, "\nmaxmemory:");
    uint64_t resident = backup_field_number(info, "\nused_memory_rss:");
    struct backup_room_node *node;
    char name[sizeof(node->name)];

    snprintf(name, sizeof(name), "%s:%s", host, port);
    node = node_find(room, gf_bytes_of(name));
    node->limit = maxmemory > 0 ? maxmemory : backup_field_number(info, "\ntotal_system_memory:");
    node->free_size = node->limit > resident ? node->limit - resident : 0;
    if (maxmemory > 0 && backup_field(info, "\nfree_memory:").size > 0)
        node->free_size = backup_field_number(info, "\nfree_memory:");
    if (maxmemory > 0 && backup_field(info, "\nfree_capacity:").size > 0)
        node->free_size = backup_field_number(info, "\nfree_capacity:");
    node->share = !gf_bytes_is(backup_field(info, "\nreplica_announced:"), "0"); /* a witness */
    node_update(room, node, backup_field_number(info, "\nevicted_keys:"));
}

/* The last of the peers is the one that has described them. */
static void peers_look(struct backup_room *room)
{
    struct backup_nodes *peers = room->peers;

    if (!backup_nodes_describe(peers))
        return;
    for (struct backup_node *peer = peers->all; peer + 1 < peers->all + peers->count; peer++) {
        if (peer->runs && backup_node_ask_info(peer))
            info_take(room, peer->host, peer->port, peer->answer.text);
    }
}

static void status_take(struct backup_room *room, struct gf_bytes status)
{
    uint64_t partitions_count = backup_field_number(status, ",partitions=");

    while (status.size > 0) {
        struct gf_bytes line = gf_text_cut(&status, '\n');
        struct gf_bytes kind = gf_text_cut(&line, ':');
        struct backup_room_node *node;

        room->is_moving |= gf_bytes_is(kind, "move") || gf_bytes_is(kind, "copy");
        if (gf_bytes_is(kind, "node") && partitions_count > 0) {
            node = node_find(room, backup_field(line, "name="));
            node->share = (double)backup_field_number(line, ",copies=") / (double)partitions_count;
        } else if (gf_bytes_is(kind, "report")) {
            node = node_find(room, backup_field(line, "name="));
            node->limit = backup_field_number(line, ",maxmemory=");
            node->free_size = backup_field_number(line, ",free_capacity=")
                                  ?: backup_field_number(line, ",free_memory=");
            node_update(room, node, backup_field_number(line, ",evicted_keys="));
        }
    }
}

static bool is_limited(const struct backup_room_node *node)
{
    return node->has_answered && node->limit > 0 && node->share > 0;
}

static uint64_t node_spare(const struct backup_room_node *node)
{
    uint64_t margin = node->limit / MARGIN_PART;

    return node->free_size > margin ? node->free_size - margin : 0;
}

void backup_room_look(struct backup_room *room)
{
    const struct client_options *options = &room->link->options;

    room->is_moving = false;
    for (uint32_t i = 0; i < room->count; i++)
        room->nodes[i].has_answered = false;
    if (room->is_spread)
        status_take(room, backup_link_ask(room->link, "CLUSTER STATUS").text);
    else
        info_take(room, options->host, options->port, backup_link_ask(room->link, "INFO").text);
    if (room->peers)
        peers_look(room);
    room->spare_size = UINT64_MAX;
    for (uint32_t i = 0; i < room->count; i++) {
        if (is_limited(&room->nodes[i]) && node_spare(&room->nodes[i]) < room->spare_size)
            room->spare_size = node_spare(&room->nodes[i]);
    }
}

void backup_room_deinit(struct backup_room *room)
{
    gf_free(GF_MEMORY_OTHER, room->nodes);
}

/* ---- judging --------------------------------------------------------------------------------- */

uint64_t backup_room_limit_min(const struct backup_room *room)
{
    uint64_t limit = UINT64_MAX;

    for (uint32_t i = 0; i < room->count; i++) {
        if (is_limited(&room->nodes[i]) && room->nodes[i].limit < limit)
            limit = room->nodes[i].limit;
    }
    return limit;
}

void backup_room_demand(struct backup_room *room, uint64_t size)
{
    backup_room_look(room);
    for (uint32_t i = 0; i < room->count; i++) {
        const struct backup_room_node *node = &room->nodes[i];
        uint64_t needed = (uint64_t)((double)size * node->share);
        char why[CLIENT_WHY_MAX + sizeof(node->name)];

        if (!is_limited(node) || needed <= node_spare(node))
            continue;
        snprintf(why, sizeof(why),
                 "the data does not fit: %s would get %s of keys, and has room for %s. Raise "
                 "maxmemory%s",
                 node->name, backup_size_text(needed).text, backup_size_text(node_spare(node)).text,
                 room->is_spread ? ", or add nodes" : "");
        if (room->is_moving)
            client_fail(CLIENT_FAILED, "%s", why);
        client_stop("%s", why);
    }
}

/* A node that cannot take keys of this size; or NULL. Any node may get them. */
static const struct backup_room_node *full_find(const struct backup_room *room, uint64_t size)
{
    for (uint32_t i = 0; i < room->count; i++) {
        const struct backup_room_node *node = &room->nodes[i];
        uint64_t outsize = node->limit / OUTSIZE_PART;

        if (is_limited(node) &&
            size + PASSING_COPIES * (size < outsize ? size : outsize) > node_spare(node))
            return node;
    }
    return NULL;
}

void backup_room_take(struct backup_room *room, uint64_t size)
{
    for (uint32_t waited_ms = 0; size > room->allowance_size; waited_ms += PAUSE_MS) {
        const struct backup_room_node *full;
        uint64_t allowed;

        backup_room_look(room);
        full = full_find(room, size);
        if (full && waited_ms >= WAIT_MS)
            client_stop("%s has no room for more keys: raise its maxmemory%s", full->name,
                        room->is_spread ? ", or add nodes" : "");
        if (full) {
            progress_rest(PAUSE_MS);
            continue;
        }
        allowed = room->spare_size < backup_room_limit_min(room) ? room->spare_size
                                                                 : backup_room_limit_min(room);
        allowed /= ALLOWANCE_PART;
        allowed = allowed < ALLOWANCE_SIZE_MAX ? allowed : ALLOWANCE_SIZE_MAX;
        room->allowance_size = allowed > size ? allowed : size;
    }
    room->allowance_size -= size;
}
