/* Reads CLUSTER STATUS, and sends CLUSTER DRAIN. See cluster_spread.h. */
#include "tools/cluster_spread.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "tools/cluster_ask.h"

#define NODES_MAX (1024 + 5 + 1) /* of a map; founders that it lacks; the node that is asked */
#define LOOK_US 200000u          /* between two looks at a drain */
#define MB (1024.0 * 1024.0)

struct node {
    char name[TEXT_MAX];
    bool is_founder;
    /* From the map. */
    bool is_member;
    bool keeps_map;
    bool is_leaving;
    bool is_drained;
    int64_t partitions;
    const struct node *target; /* of the partition that it sends; or NULL */
    int64_t moving;            /* that partition */
    /* From the node itself. */
    bool has_answered;
    bool is_leased;
    bool votes;
    bool evicts;
    int64_t keys;
    int64_t used_memory;
    int64_t free_memory; /* for keys, if it has a maxmemory */
    int64_t maxmemory;
    int64_t move_keys_sent;
    int64_t move_keys;
};

struct cluster {
    struct node nodes[NODES_MAX]; /* the founders come first */
    int count;
    const struct node *own;
    int64_t version;
    int64_t partitions;
};

static const struct node *end_of(const struct cluster *cluster)
{
    return cluster->nodes + cluster->count;
}

/* ---- asking -------------------------------------------------------------------------------- */

/* A new name gets the next place. */
static struct node *node_after(struct cluster *cluster, struct gf_bytes line, const char *label)
{
    struct gf_bytes name = text_after(line, label, ",\r");
    struct node *node = cluster->nodes;

    while (node < end_of(cluster) && !gf_bytes_equal(name, gf_bytes_of(node->name)))
        node++;
    if (node < end_of(cluster))
        return node;
    if (cluster->count++ == NODES_MAX)
        client_fail(CLIENT_FAILED, "CLUSTER STATUS names too many nodes");
    *node = (struct node){0};
    snprintf(node->name, TEXT_MAX, "%.*s", (int)name.size, name.data);
    return node;
}

static void member_parse(struct node *node, struct gf_bytes line)
{
    node->is_member = true;
    node->partitions = number_after(line, ",partitions=");
    node->keeps_map = number_after(line, ",keeps_map=") != 0;
    node->is_leaving = number_after(line, ",leaving=") != 0;
    node->is_drained = number_after(line, ",drained=") != 0;
}

static const struct node *report_parse(struct node *node, struct gf_bytes line)
{
    if (node->has_answered) /* the node that is asked waits for a name that is in use */
        return node;
    node->has_answered = true;
    node->is_leased = number_after(line, ",leased=") != 0;
    node->votes = number_after(line, ",votes=") != 0;
    node->evicts = number_after(line, ",evicts=") != 0;
    node->keys = number_after(line, ",keys=");
    node->used_memory = number_after(line, ",used_memory=");
    node->maxmemory = number_after(line, ",maxmemory=");
    node->free_memory = number_after(line, ",free_memory=");
    node->move_keys_sent = number_after(line, ",move_keys_sent=");
    node->move_keys = number_after(line, ",move_keys=");
    return node;
}

static void line_parse(struct cluster *cluster, struct gf_bytes line)
{
    struct gf_bytes kind = text_after(line, "", ":");

    if (gf_bytes_is(kind, "map")) {
        cluster->version = number_after(line, "version=");
        cluster->partitions = number_after(line, "partitions=");
    } else if (gf_bytes_is(kind, "founder")) {
        node_after(cluster, line, "name=")->is_founder = true;
    } else if (gf_bytes_is(kind, "node")) {
        member_parse(node_after(cluster, line, "name="), line);
    } else if (gf_bytes_is(kind, "move")) {
        struct node *from = node_after(cluster, line, ",from=");

        from->target = node_after(cluster, line, ",to=");
        from->moving = number_after(line, "partition=");
    } else if (gf_bytes_is(kind, "report")) {
        const struct node *node = report_parse(node_after(cluster, line, "name="), line);

        cluster->own = cluster->own ? cluster->own : node;
    }
}

static void cluster_read(struct cluster *cluster, struct client *client,
                         const struct spread_options *options)
{
    struct gf_bytes rest;

    ask_limit(options->timeout_s);
    rest = ask(client, (const char *[]){"CLUSTER", "STATUS", NULL});
    ask_limit(0);
    cluster->count = 0;
    cluster->own = NULL;
    cluster->version = cluster->partitions = 0;
    while (rest.size > 0) {
        struct gf_bytes line = text_after(rest, "", "\n");
        size_t size = line.size + (line.size < rest.size);

        line_parse(cluster, line);
        rest = (struct gf_bytes){.data = rest.data + size, .size = rest.size - size};
    }
    if (!cluster->own || cluster->partitions <= 0)
        client_fail(CLIENT_FAILED, "CLUSTER STATUS lacks the map, or this node's report");
}

/* ---- status -------------------------------------------------------------------------------- */

/* NULL: it is well. A node without a lease may have an old map, or none. */
static const char *trouble_of(const struct cluster *cluster, const struct node *node)
{
    if (!node->is_member && !node->has_answered)
        return cluster->own->is_leased ? "MISSING" : "unknown";
    if (!node->has_answered)
        return "SILENT";
    return node->is_leased ? NULL : "NO LEASE";
}

static const char *state_of(const struct cluster *cluster, const struct node *node)
{
    if (trouble_of(cluster, node))
        return trouble_of(cluster, node);
    if (node->is_leaving)
        return "leaving";
    if (node->is_drained)
        return node->partitions > 0 ? "draining" : "drained";
    return "serving";
}

static const char *role_of(const struct cluster *cluster, const struct node *node)
{
    if (!node->is_founder)
        return "-";
    if (node->has_answered && !node->votes)
        return "NO VOTE";
    return node->keeps_map && cluster->own->is_leased ? "keeps the map" : "yes";
}

static void node_print(const struct cluster *cluster, const struct node *node, int width)
{
    char keys[TEXT_MAX] = "-", used[TEXT_MAX] = "-", limit[TEXT_MAX] = "-";

    if (node->has_answered) {
        snprintf(keys, sizeof(keys), "%" PRId64, node->keys);
        snprintf(used, sizeof(used), "%.1f", (double)node->used_memory / MB);
    }
    if (node->maxmemory > 0)
        snprintf(limit, sizeof(limit), "%.0f", (double)node->maxmemory / MB);
    printf("%-*s  %-8s  %10" PRId64 "  %3.0f %%  %10s  %8s  %8s  %s\n", width, node->name,
           state_of(cluster, node), node->partitions,
           100 * (double)node->partitions / (double)cluster->partitions, keys, used, limit,
           role_of(cluster, node));
}

static void nodes_print(const struct cluster *cluster)
{
    int width = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        width = (int)strlen(node->name) > width ? (int)strlen(node->name) : width;
    printf("%-*s  state     partitions  share        keys   used MB  limit MB  founder\n", width,
           "node");
    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        node_print(cluster, node, width);
}

/* Returns whether there are any. */
static bool moves_print(const struct cluster *cluster)
{
    bool has_moves = false;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (!node->target)
            continue;
        printf("%sPartition %" PRId64 " moves from %s to %s", has_moves ? "" : "\n", node->moving,
               node->name, node->target->name);
        if (node->move_keys > 0)
            printf(": %" PRId64 " of %" PRId64 " keys are sent", node->move_keys_sent,
                   node->move_keys > node->move_keys_sent ? node->move_keys : node->move_keys_sent);
        puts(".");
        has_moves = true;
    }
    return has_moves;
}

/* Returns whether all of them vote. */
static bool founders_print(const struct cluster *cluster)
{
    int count = 0, voters = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        count += node->is_founder;
        voters += node->is_founder && node->votes;
    }
    if (voters < count && cluster->own->is_leased)
        printf(
            "\nOnly %d of the %d founders are there and vote. No node serves with fewer than %d.\n",
            voters, count, count / 2 + 1);
    return voters == count;
}

int spread_status(struct client *client, const struct spread_options *options)
{
    struct cluster cluster;
    bool has_moves, is_well;
    int64_t members = 0, keys = 0;

    cluster_read(&cluster, client, options);
    for (const struct node *node = cluster.nodes; node < end_of(&cluster); node++) {
        members += node->is_member;
        keys += node->keys;
    }
    if (cluster.own->is_leased)
        printf("%" PRId64 " nodes hold %" PRId64 " keys, by version %" PRId64
               " of the map, as %s sees it.\n\n",
               members, keys, cluster.version, cluster.own->name);
    else
        printf("NO LEASE: %s does not serve, and its map may be old. Its log says why.\n\n",
               cluster.own->name);
    nodes_print(&cluster);
    has_moves = moves_print(&cluster);
    is_well = founders_print(&cluster);
    for (const struct node *node = cluster.nodes; node < end_of(&cluster); node++)
        is_well &= !trouble_of(&cluster, node);
    if (!cluster.own->is_leased)
        return STATUS_NO_LEADER;
    if (!is_well)
        return STATUS_DEGRADED;
    return has_moves ? STATUS_MOVING : 0;
}

/* ---- drain --------------------------------------------------------------------------------- */

/* By its whole name, or by a beginning that ends at a dot or the port. NULL: there is none. */
static const struct node *member_find(const struct cluster *cluster, const char *name)
{
    const struct node *found = NULL;
    size_t size = strlen(name);

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (!node->is_member || strncmp(node->name, name, size) != 0 ||
            !strchr(".:", node->name[size]))
            continue;
        if (found)
            client_fail(CLIENT_FAILED, "both %s and %s begin with %s", found->name, node->name,
                        name);
        found = node;
    }
    return found;
}

/* Sends CLUSTER DRAIN, and returns the node as it was before. */
static struct node drain_send(struct cluster *cluster, struct client *client,
                              const struct spread_options *options, const char *word)
{
    const struct node *node;

    cluster_read(cluster, client, options);
    if (!cluster->own->is_leased)
        client_fail(STATUS_NO_LEADER, "this node has no lease; ask another one");
    node = options->name ? member_find(cluster, options->name) : cluster->own;
    if (!node)
        client_fail(CLIENT_FAILED, "no node is named %s; the action status lists them",
                    options->name);
    ask(client, (const char *[]){"CLUSTER", "DRAIN", node->name, word, NULL});
    return *node;
}

static void evictions_warn(const struct cluster *cluster, const struct node *drained)
{
    int64_t lack_size = drained->used_memory;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (!node->has_answered || node->is_drained || node->is_leaving ||
            strcmp(node->name, drained->name) == 0)
            continue;
        if (node->maxmemory == 0 || !node->evicts)
            return;
        lack_size -= node->free_memory;
    }
    if (lack_size > 0 && drained->keys > 0)
        puts("The other nodes have too little room for its keys, and will evict some.");
}

/* How far all moves have come: a node's own may have to wait for others. */
struct progress {
    int64_t version;
    int64_t keys_sent; /* the most in that version, because a move that fails begins again */
    time_t since_s;
};

static time_t now_s(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* cannot fail for this clock */
    return now.tv_sec;
}

static void progress_renew(struct progress *progress, const struct cluster *cluster)
{
    int64_t keys_sent = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        keys_sent += node->move_keys_sent;
    if (cluster->version != progress->version || keys_sent > progress->keys_sent)
        *progress = (struct progress){cluster->version, keys_sent, now_s()};
}

/* The map of the node that is asked may be behind the answer to CLUSTER DRAIN. So a drain counts as
 * cancelled only after it was seen. There is at most one line a second. */
static void drain_wait(struct cluster *cluster, struct client *client,
                       const struct spread_options *options, const char *name)
{
    struct progress progress = {.since_s = now_s()};
    time_t shown_s = -1;
    bool has_begun = false;

    for (;; usleep(LOOK_US)) {
        const struct node *node;

        cluster_read(cluster, client, options);
        node = member_find(cluster, name);
        if (!node)
            client_fail(CLIENT_FAILED, "%s has stopped or is lost", name);
        if (has_begun && !node->is_drained)
            client_fail(CLIENT_FAILED, "the drain was cancelled");
        has_begun |= node->is_drained;
        if (has_begun && node->partitions == 0)
            return;
        progress_renew(&progress, cluster);
        if (has_begun && shown_s != progress.since_s) {
            printf("%" PRId64 " partitions and %" PRId64 " keys are left.\n", node->partitions,
                   node->keys);
            fflush(stdout);
            shown_s = progress.since_s;
        }
        if (now_s() > progress.since_s + options->patience_s)
            client_fail(STATUS_DEGRADED,
                        "the drain makes no progress, but stays in force; see the log of %s", name);
    }
}

int spread_drain(struct client *client, const struct spread_options *options)
{
    struct cluster cluster;
    struct node node = drain_send(&cluster, client, options, NULL);

    printf("%s is being drained. That goes on without this program; --cancel ends it.\n",
           node.name);
    evictions_warn(&cluster, &node);
    drain_wait(&cluster, client, options, node.name);
    printf("%s is empty.\n", node.name);
    if (node.is_founder)
        puts("It is a founder, and still helps to keep the map. Keep it running, or replace it.");
    return 0;
}

int spread_drain_cancel(struct client *client, const struct spread_options *options)
{
    struct cluster cluster;
    struct node node = drain_send(&cluster, client, options, "CANCEL");

    printf("%s takes partitions again.\n", node.name);
    return 0;
}
