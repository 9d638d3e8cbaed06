/* The table of the commands that a follower answers itself. All others go to the leader. */
#include "shards/cluster/one_leader/place.h"

#include <string.h>

#include "modules/calls.h"
#include "modules/module.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/settings/scope.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

struct request {
    const struct gf_conn *conn;
    const struct gf_command *command;
    const struct gf_bytes *words;
    uint32_t count;
    uint32_t *partition; /* of the keys that it, or its transaction, has read so far */
};

static bool is_sentinel_channel(struct gf_bytes name)
{
    static const char *const channels[] = {
        "+switch-master",
        "+sentinel",
        "+slave",
        "+sdown",
        "-sdown",
        "+odown",
        "-odown",
        "+reboot",
        "+failover-end",
        "+convert-to-slave",
        "+slave-reconf-done",
        "+replica-reconf-done",
    };

    for (size_t i = 0; i < GF_COUNT(channels); i++) {
        if (gf_bytes_equal(name, gf_bytes_of(channels[i])))
            return true;
    }
    return false;
}

bool gf_place_only_hears_sentinel(const struct gf_conn *conn)
{
    const struct gf_list *channels;

    if (!conn->subscriber || conn->session.on_sentinel_port)
        return true;
    channels = &conn->subscriber->subscriptions[GF_SUBSCRIPTION_CHANNEL];
    for (struct gf_link *link = gf_list_peek_front(channels); link;
         link = gf_list_next(channels, link)) {
        if (!is_sentinel_channel(
                gf_container(link, struct gf_subscription, conn_link)->channel->name))
            return false;
    }
    return gf_pubsub_count(conn, GF_SUBSCRIPTION_PATTERN) == 0 &&
           gf_pubsub_count(conn, GF_SUBSCRIPTION_SHARD) == 0;
}

/* ---- commands whose place varies ----------------------------------------------------------- */

static enum gf_place leader_if(bool condition)
{
    return condition ? GF_PLACE_LEADER : GF_PLACE_HERE;
}

static enum gf_place of_unsubscribe(const struct request *r)
{
    return leader_if(r->conn->upstream_state & GF_STATE_SUBSCRIBED);
}

static enum gf_place of_subscribe(const struct request *r)
{
    for (uint32_t i = 1; i < r->count; i++) {
        if (!is_sentinel_channel(r->words[i]))
            return GF_PLACE_LEADER;
    }
    return of_unsubscribe(r);
}

/* A client that gets pushes from the leader uses PING to learn that it has had them all. HELLO
 * changes their format, and AUTH which of them it may get. */
static enum gf_place with_pushes(const struct request *r)
{
    return leader_if(r->conn->upstream_state != 0 && r->conn->session.authenticated);
}

/* The client may be about to become the target of a REDIRECT, so the leader has to know it. */
static enum gf_place of_client_id(const struct request *r)
{
    return leader_if(r->conn->worker->view.leader != GF_NO_SEAT);
}

/* In a transaction it is only an error. */
static enum gf_place of_watch(const struct request *r)
{
    return leader_if(!r->conn->transaction);
}

/* A feed runs on the node that has the replica, and taps the leader (to_redis/tap.h). */
static enum gf_place of_replconf(const struct request *r)
{
    return leader_if(r->count > 1 &&
                     (gf_bytes_is(r->words[1], "tap") || gf_bytes_is(r->words[1], "count")));
}

/* A client must see its own CONFIG SET, which this node may not have applied yet. */
static enum gf_place of_config_get(const struct request *r)
{
    for (uint32_t i = 2; i < r->count; i++) {
        if (!gf_settings_is_shared(gf_settings_find(r->words[i])))
            return GF_PLACE_HERE;
    }
    return leader_if(r->conn->upstream && r->conn->worker->view.leader != GF_NO_SEAT);
}

static enum gf_place of_config_set(const struct request *r)
{
    bool of_cluster = false;
    bool of_node = false;

    for (uint32_t i = 2; i < r->count; i += 2) {
        const struct gf_option *row = gf_settings_find(r->words[i]);

        if (gf_settings_is_shared(row))
            of_cluster = true;
        else if (row && row->when == GF_OPTION_LIVE)
            of_node = true;
    }
    return of_cluster && of_node ? GF_PLACE_SPLIT : leader_if(of_cluster);
}

/* CLUSTER EACH asks a node about itself, through a stream without a client, or from within. */
static enum gf_place of_hotkeys(const struct request *r)
{
    const struct gf_session *session = &r->conn->session;

    return leader_if(!session->is_internal && (!session->from_peer || gf_conn_is_tunnel(r->conn)));
}

/* ---- the table ----------------------------------------------------------------------------- */

/* The first row that fits decides. Its place is GF_PLACE_HERE unless it says otherwise. */
static const struct row {
    const char *name;
    const char *subcommand; /* NULL: any */
    enum gf_place place;
    enum gf_place (*choose)(const struct request *r);
} table[] = {
    /* The connection. */
    {.name = "PING", .choose = with_pushes},
    {.name = "HELLO", .choose = with_pushes},
    {.name = "ECHO"},
    {.name = "AUTH", .choose = with_pushes},
    {.name = "SELECT"},
    {.name = "RESET"},
    {.name = "QUIT"},
    {.name = "READONLY"},
    {.name = "READWRITE"},
    {.name = "ASKING"},
    {.name = "SYNC"},
    {.name = "PSYNC"},
    {.name = "REPLCONF", .choose = of_replconf},
    {.name = "MULTI"},
    {.name = "DISCARD"},
    {.name = "EXEC"}, /* without MULTI */
    {.name = "WATCH", .choose = of_watch},
    {.name = "SUBSCRIBE", .choose = of_subscribe},
    {.name = "UNSUBSCRIBE", .choose = of_unsubscribe},
    {.name = "PUNSUBSCRIBE", .choose = of_unsubscribe},
    {.name = "SUNSUBSCRIBE", .choose = of_unsubscribe},
    {.name = "CLIENT", .subcommand = "ID", .choose = of_client_id},
    {.name = "CLIENT", .subcommand = "TRACKING", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "TRACKINGINFO", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "CACHING", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "GETREDIR", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "UNBLOCK", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "PAUSE", .place = GF_PLACE_LEADER},
    {.name = "CLIENT", .subcommand = "UNPAUSE", .place = GF_PLACE_LEADER},
    {.name = "CLIENT"},
    /* The node. */
    {.name = "CLUSTER", .subcommand = "COMPARE", .place = GF_PLACE_LEADER},
    {.name = "CLUSTER", .subcommand = "FAILOVER", .place = GF_PLACE_LEADER},
    {.name = "CLUSTER", .subcommand = "FORGET", .place = GF_PLACE_LEADER},
    {.name = "CLUSTER", .subcommand = "SPREAD", .place = GF_PLACE_LEADER},
    {.name = "CLUSTER", .subcommand = "COUNTKEYSINSLOT", .place = GF_PLACE_OWN_DATA},
    {.name = "CLUSTER", .subcommand = "GETKEYSINSLOT", .place = GF_PLACE_OWN_DATA},
    {.name = "CLUSTER", .subcommand = "SLOT-STATS", .place = GF_PLACE_OWN_DATA},
    {.name = "CLUSTER"},
    {.name = "CONFIG", .subcommand = "SET", .choose = of_config_set},
    {.name = "CONFIG", .subcommand = "GET", .choose = of_config_get},
    {.name = "CONFIG"},
    {.name = "INFO"},
    {.name = "ROLE"},
    {.name = "HEALTH"},
    {.name = "ARCHIVE", .subcommand = "STORED"},
    {.name = "SENTINEL", .subcommand = "FAILOVER", .place = GF_PLACE_LEADER},
    {.name = "SENTINEL"},
    {.name = "SHUTDOWN"},
    {.name = "DEBUG"},
    {.name = "HOTKEYS", .choose = of_hotkeys},
    {.name = "SLOWLOG"},
    {.name = "COMMANDLOG"},
    {.name = "LATENCY"},
    {.name = "MEMORY"},
    {.name = "MODULE"},
    {.name = "COMMAND"},
    {.name = "ACL"},
    {.name = "TIME"},
};

/* A follower applies each partition on its own, so a read of several could see half of a write. */
static bool keeps_to_partition(const struct request *r)
{
    const struct gf_router *router = &r->conn->worker->server->router;
    bool keeps = !r->command->finds_more || !r->command->finds_more(r->words, r->count);
    struct gf_keys keys;

    gf_keys_init(&keys, r->command, r->words, r->count);
    for (uint32_t i = 0; i < keys.count && keeps; i++) {
        uint32_t partition = gf_router_partition(router, r->words[keys.indexes[i]]);

        keeps = *r->partition == GF_NO_PARTITION || *r->partition == partition;
        *r->partition = partition;
    }
    gf_keys_deinit(&keys);
    return keeps;
}

/* Only the leader has the latest scripts, waiters, and the readers of keys. */
static enum gf_place of_read(const struct request *r)
{
    uint32_t flags = r->command->flags;

    if (r->command->traits & GF_TELLS_USE)
        return GF_PLACE_LEADER; /* only the leader sees the reads of all clients */
    if (flags & GF_ADMIN)
        return GF_PLACE_OWN_DATA; /* DEBUG DIGEST */
    if ((flags & (GF_HOME | GF_BLOCKING)) || r->conn->upstream_state != 0 ||
        gf_command_may_call(r->command, r->words, r->count))
        return GF_PLACE_LEADER;
    if (gf_conn_sees_one_core(r->conn) && (flags & (GF_ALL_KEYS | GF_CURSOR)))
        return GF_PLACE_OWN_DATA; /* the leader may not have such a core */
    if (!r->conn->session.read_only)
        return GF_PLACE_LEADER;
    if (gf_command_has_one_key(r->command) && !r->conn->transaction)
        return GF_PLACE_ANY_DATA;
    return keeps_to_partition(r) ? GF_PLACE_ANY_DATA : GF_PLACE_LEADER;
}

static enum gf_place of_command(const struct request *r)
{
    if ((r->command->flags & (GF_WRITE | GF_MAY_REPLICATE)) ||
        (r->command->traits & GF_CHANGES_USERS))
        return GF_PLACE_LEADER;
    if (r->command->flags & GF_READ)
        return of_read(r);
    for (const struct row *row = table; row < table + GF_COUNT(table); row++) {
        if (gf_bytes_is(r->words[0], row->name) &&
            (!row->subcommand || strcmp(r->command->name, row->subcommand) == 0))
            return row->choose ? row->choose(r) : row->place;
    }
    return GF_PLACE_LEADER;
}

static enum gf_place of_transaction(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;
    enum gf_place last = leader_if(conn->upstream_state != 0);
    uint32_t partition = GF_NO_PARTITION;

    if (transaction->broken)
        return GF_PLACE_HERE; /* none of it runs */
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        struct request r = {conn, queued->command, queued->words, queued->words_count, &partition};
        enum gf_place place = of_command(&r);

        last = place > last ? place : last;
    }
    return last;
}

enum gf_place gf_place_of(const struct gf_conn *conn, const struct gf_command *command,
                          const struct gf_bytes *words, uint32_t count)
{
    if (conn->session.on_sentinel_port)
        return leader_if(command->traits & GF_MOVES_LEADER);
    if (gf_transaction_takes(conn, command))
        return GF_PLACE_HERE; /* it is only queued */
    if (conn->transaction && gf_command_is_exec(command))
        return of_transaction(conn);
    return of_command(&(struct request){conn, command, words, count, &(uint32_t){GF_NO_PARTITION}});
}
