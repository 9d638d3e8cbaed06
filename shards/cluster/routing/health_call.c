/* Makes the lines of CLUSTER HEALTH in a spread cluster. See health_call.h. */
#include "shards/cluster/routing/health_call.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/worker.h"

struct part {
    bool has_answered;
    int64_t speaks; /* 0: its release lacks the command */
    struct gf_bytes troubles;
};

void gf_health_word_add(struct gf_buf *words, struct gf_bytes word)
{
    if (word.size == 0)
        return;
    if (words->size > 0)
        gf_buf_add_text(words, "+");
    gf_buf_add(words, word);
}

static struct part part_parse(struct gf_bytes reply)
{
    static const char unknown[] = "-ERR unknown subcommand";
    struct gf_bytes rest = gf_resp_is(reply, '*') ? gf_resp_body(reply) : GF_BYTES("");
    struct part part = {.speaks = gf_resp_number(gf_resp_next(&rest))};

    part.troubles = gf_resp_next_text(&rest);
    part.has_answered = part.speaks > 0 || (reply.size >= strlen(unknown) &&
                                            memcmp(reply.data, unknown, strlen(unknown)) == 0);
    return part;
}

static void line_write(struct gf_chain *text, const char *name, struct gf_bytes words)
{
    if (words.size == 0)
        return;
    gf_chain_append(text, gf_bytes_of(name));
    gf_chain_append(text, GF_BYTES(" "));
    gf_chain_append(text, words);
    gf_chain_append(text, GF_BYTES("\r\n"));
}

static void part_write(struct gf_chain *text, const char *name, struct part part, int64_t newest)
{
    struct gf_buf words = {0};

    gf_health_word_add(&words, part.troubles);
    if (part.speaks < newest)
        gf_health_word_add(&words, GF_BYTES("old-release"));
    line_write(text, name, gf_buf_bytes(&words));
    gf_buf_deinit(&words);
}

static struct gf_bytes absence_of(const struct gf_worker *worker, const struct gf_map_node *node)
{
    if (node->life == 0)
        return node->cut_life != 0 ? GF_BYTES("cut-off") : GF_BYTES("down");
    return gf_peers_life_is_busy(worker, node->life) ? GF_BYTES("busy") : GF_BYTES("silent");
}

/* The map may have changed while the round waited, so parties are found by their lives. A cache
 * forgets a node that is down, and only the list of voters still has its name. */
void gf_health_call_join(const struct gf_worker *worker, struct gf_bytes own,
                         struct gf_round_of_nodes *round, struct gf_chain *reply)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    const struct gf_identity *identity = worker->server->identity;
    const struct gf_membership *voters = &worker->peers->membership;
    struct part *parts = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1u) * sizeof(*parts));
    int64_t newest = part_parse(own).speaks;
    struct gf_chain text = {0};

    for (uint32_t i = 0; i < round->count; i++) {
        uint16_t node = gf_cluster_map_find_life(map, round->parties[i]->life);

        if (node == GF_NO_NODE)
            continue;
        parts[node] = part_parse(gf_party_reply(round->parties[i]));
        newest = parts[node].speaks > newest ? parts[node].speaks : newest;
    }
    part_write(&text, identity->self.text, part_parse(own), newest);
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];

        if (parts[i].has_answered)
            part_write(&text, node->name, parts[i], newest);
        else if (gf_map_node_exists(node) && strcmp(node->name, identity->self.text) != 0)
            line_write(&text, node->name, absence_of(worker, node));
    }
    for (uint32_t seat = 0; seat < voters->list.count - voters->has_leaver && map->version != 0;
         seat++) {
        const char *name = voters->list.seats[seat].text;

        if (gf_cluster_map_find(map, name) == GF_NO_NODE && strcmp(name, identity->self.text) != 0)
            line_write(&text, name, GF_BYTES("down"));
    }
    gf_free(GF_MEMORY_OTHER, parts);
    gf_resp_put_chain(reply, &text);
}
