/* Prints CLUSTER STATUS, and sends CLUSTER DRAIN and RECOVER. See cluster_spread.h. */
#include "tools/cluster_spread.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cluster_map.h"

#define SLOTS 16384
#define LISTED_MAX 12   /* partitions in one sentence */
#define LOOK_US 200000u /* between two looks at a drain */
#define WAIT_LOOKS 10
#define MB (1024.0 * 1024.0)

/* ---- status -------------------------------------------------------------------------------- */

/* NULL: it is well. A node without a lease may have an old map, or none. */
static const char *trouble_of(const struct cluster *cluster, const struct node *node)
{
    if (!node->is_member && !node->has_answered)
        return cluster->own->is_leased ? "MISSING" : "unknown";
    if (node->is_cut_off)
        return "CUT OFF";
    if (!node->has_answered)
        return node->is_down ? "DOWN" : "SILENT";
    if (!node->is_leased)
        return "NO LEASE";
    if (node->hears_twin)
        return "TWIN";
    if (node->is_broken)
        return "BROKEN";
    if (node->has_slow_disk)
        return "SLOW DISK";
    if (node->has_full_memory)
        return "FULL";
    if (node->is_loading)
        return "loading";
    return node->is_full && !node->is_drained ? "FULL" : NULL;
}

static const char *state_of(const struct cluster *cluster, const struct node *node)
{
    if (trouble_of(cluster, node))
        return trouble_of(cluster, node);
    if (node->is_leaving || node->is_given_up)
        return "leaving";
    if (node->is_drained)
        return node->copies > 0 ? "draining" : "drained";
    return "serving";
}

static const char *role_of(const struct cluster *cluster, const struct node *node)
{
    if (node->loses_vote)
        return "is replaced";
    if (!node->is_founder)
        return "-";
    if (node->has_answered && !node->votes)
        return "NO VOTE";
    return node->keeps_map && cluster->own->is_leased ? "keeps the map" : "yes";
}

/* Only a cluster with copies has these columns. */
static void copies_columns_print(const struct cluster *cluster, const char *copies,
                                 const char *zone)
{
    int width = (int)strlen("zone");

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        width = (int)strlen(node->zone) > width ? (int)strlen(node->zone) : width;
    if (cluster->copies > 1)
        printf("%6s  %-*s  ", copies, width, zone[0] ? zone : "-");
}

static void node_print(const struct cluster *cluster, const struct node *node, int width)
{
    char keys[TEXT_MAX] = "-", used[TEXT_MAX] = "-", limit[TEXT_MAX] = "-", copies[TEXT_MAX];

    if (node->has_answered) {
        snprintf(keys, sizeof(keys), "%" PRId64, node->keys);
        snprintf(used, sizeof(used), "%.1f", (double)node->counted_memory / MB);
    }
    if (node->maxmemory > 0)
        snprintf(limit, sizeof(limit), "%.0f", (double)node->maxmemory / MB);
    snprintf(copies, sizeof(copies), "%" PRId64, node->copies);
    printf("%-*s  %-8s  %10" PRId64 "  %3.0f %%  ", width, node->name, state_of(cluster, node),
           node->partitions, 100 * (double)node->partitions / (double)cluster->partitions);
    copies_columns_print(cluster, copies, node->zone);
    printf("%10s  %8s  %8s  %s\n", keys, used, limit, role_of(cluster, node));
}

static void nodes_print(const struct cluster *cluster)
{
    int width = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        width = (int)strlen(node->name) > width ? (int)strlen(node->name) : width;
    printf("%-*s  state     partitions  share  ", width, "node");
    copies_columns_print(cluster, "copies", "zone");
    puts("      keys   used MB  limit MB  voter");
    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        node_print(cluster, node, width);
}

static void missing_limits_print(const struct cluster *cluster)
{
    bool has_any = false;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        has_any |= node->maxmemory > 0;
    for (const struct node *node = cluster->nodes; has_any && node < end_of(cluster); node++) {
        if (node->has_answered && node->maxmemory == 0)
            printf("\n%s has no memory limit, unlike other nodes. Start it with their memory "
                   "options.\n",
                   node->name);
    }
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

/* Returns whether any copies change. */
static bool arrivals_print(const struct cluster *cluster)
{
    const char *gap = "\n";

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (node->arriving_count == 0)
            continue;
        printf("%s%s gets %" PRId64 " %s", gap, node->name, node->arriving_count,
               node->arriving_count == 1 ? "copy" : "copies");
        if (node->copy_entries_goal > 0)
            printf(": %" PRId64 " of %" PRId64 " log entries have arrived", node->copy_entries,
                   node->copy_entries_goal);
        puts(".");
        gap = "";
    }
    return cluster->copies_change;
}

/* Returns how many partitions are in that state. */
static int partitions_print(const struct cluster *cluster, unsigned state, const char *what)
{
    int count = 0, listed_count = 0;

    for (int id = 0; id < cluster->partitions; id++)
        count += cluster->by_id[id].state == state;
    if (count == 0)
        return 0;
    printf("\n%d of %" PRId64 " partitions %s:", count, cluster->partitions, what);
    for (int id = 0; id < cluster->partitions && listed_count < LISTED_MAX; id++) {
        if (cluster->by_id[id].state == state)
            printf("%s %d", listed_count++ > 0 ? "," : "", id);
    }
    puts(count > LISTED_MAX ? " ..." : ".");
    return count;
}

/* Returns whether all of them vote. */
static bool founders_print(const struct cluster *cluster)
{
    const struct node *first = NULL; /* that votes */
    int count = 0, voters = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        count += node->is_founder;
        voters += node->is_founder && node->votes;
        first = !first && node->is_founder && node->votes ? node : first;
    }
    if (!cluster->own->is_leased && 2 * voters < count)
        printf(
            "\nIf no node gets a lease, start the voters that are down. If most have lost their\n"
            "directories, run gofish-cluster recover on %s.\n",
            first ? first->name : "one that has kept its own");
    if (voters < count && cluster->own->is_leased)
        printf(
            "\nOnly %d of the %d voters are there and vote. No node serves with fewer than %d.\n",
            voters, count, count / 2 + 1);
    return voters == count;
}

/* Only during a rolling update. */
static void version_print(const struct cluster *cluster)
{
    int64_t newest = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        newest = node->speaks > newest ? node->speaks : newest;
    if (cluster->cluster_version == 0 || newest <= cluster->cluster_version)
        return;
    printf("\nThe cluster has version %" PRId64 ". It rises to %" PRId64
           " for good when all nodes are updated and well.\n",
           cluster->cluster_version, newest);
    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (node->has_answered && node->speaks < newest)
            printf("%s is not updated.\n", node->name);
        if (node->holds_version)
            printf("The version is held by %s, until it starts without cluster-hold-version.\n",
                   node->name);
    }
}

int spread_status(struct client *client, const struct spread_options *options)
{
    static struct cluster cluster;
    bool has_moves, is_well, has_lost;
    int64_t members = 0, keys = 0;

    cluster_read(&cluster, client, options->timeout_s);
    for (const struct node *node = cluster.nodes; node < end_of(&cluster); node++) {
        members += node->is_member && !node->is_down;
        keys += node->keys;
    }
    if (!cluster.own->is_leased && cluster.version == 0)
        printf("NO LEASE: %s has no map yet. A new cluster forms once all founders are up,\n"
               "with the same --peers. This node's log says for whom it waits, and why.\n\n",
               cluster.own->name);
    else if (cluster.own->is_leased)
        printf("%" PRId64 " nodes hold %" PRId64 " keys, by version %" PRId64
               " of the map, as %s sees it.\n\n",
               members, keys, cluster.version, cluster.own->name);
    else
        printf("NO LEASE: %s does not serve, and its map may be old. Its log says why.\n\n",
               cluster.own->name);
    nodes_print(&cluster);
    missing_limits_print(&cluster);
    version_print(&cluster);
    has_moves = moves_print(&cluster);
    has_moves |= arrivals_print(&cluster);
    is_well = partitions_print(&cluster, PARTITION_SHORT, "are short of copies") == 0;
    has_lost = partitions_print(&cluster, PARTITION_LOST, "have NO MAJORITY, and do not serve") > 0;
    (void)cluster_print_waits(&cluster);
    if (cluster.advice[0])
        printf("\n%s\n", cluster.advice);
    is_well &= founders_print(&cluster);
    for (const struct node *node = cluster.nodes; node < end_of(&cluster); node++)
        is_well &= !notes_print_refusal(node->name, node->refusal) && !trouble_of(&cluster, node);
    if (!cluster.own->is_leased || has_lost)
        return STATUS_NO_LEADER;
    if (!is_well)
        return STATUS_DEGRADED;
    return has_moves ? STATUS_MOVING : 0;
}

/* ---- drain --------------------------------------------------------------------------------- */

/* Sends CLUSTER DRAIN, and returns the node as it was before. */
static struct node drain_send(struct cluster *cluster, struct client *client,
                              const struct spread_options *options, const char *word)
{
    const struct node *node;

    cluster_read(cluster, client, options->timeout_s);
    if (!cluster->own->is_leased)
        client_fail(STATUS_NO_LEADER, "this node has no lease; ask another one");
    node = options->name ? cluster_find(cluster, options->name) : cluster->own;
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
        if (!node->has_answered || node->is_given_up || node->is_drained || node->is_leaving ||
            strcmp(node->name, drained->name) == 0)
            continue;
        if (node->maxmemory == 0 || !node->evicts)
            return;
        lack_size -= node->free_memory;
    }
    if (lack_size > 0 && drained->keys > 0)
        puts("The other nodes have too little room for its keys, and will evict some.");
}

/* A node drops a log only when the partition has committed members without it. One that cannot say
 * so may be a member of any partition whose copies change. NULL: the map has forgotten it. */
static bool is_empty(const struct cluster *cluster, const struct node *node)
{
    if (node && (node->copies > 0 || node->loses_vote))
        return false;
    return (node && node->has_answered) || !cluster->copies_change;
}

static void rest_print(const struct cluster *cluster, const struct node *node)
{
    if (node->copies == 0 && node->loses_vote)
        puts("Its vote for the map is left.");
    else if (cluster->copies > 1)
        printf("%" PRId64 " copies are left.\n", node->copies);
    else
        printf("%" PRId64 " partitions and %" PRId64 " keys are left.\n", node->partitions,
               node->keys);
    fflush(stdout);
}

/* What waited at the last look, and for how many looks it has. */
struct waits {
    char text[WAITS_SIZE];
    uint32_t looks_count;
};

/* Each reason is printed once, when it has lasted a while. */
static void waits_follow(const struct cluster *cluster, struct waits *waits)
{
    if (strcmp(waits->text, cluster->waits) != 0)
        waits->looks_count = 0;
    memcpy(waits->text, cluster->waits, sizeof(waits->text));
    if (++waits->looks_count == WAIT_LOOKS) {
        fputs(waits->text, stdout);
        fflush(stdout);
    }
}

static void drain_give_up(const struct cluster *cluster, const char *name)
{
    if (cluster_print_waits(cluster))
        client_fail(STATUS_DEGRADED, "the drain makes no progress, but stays in force");
    client_fail(STATUS_DEGRADED,
                "the drain makes no progress, but stays in force; see the log of %s", name);
}

/* The map of the node that is asked may be behind the answer to CLUSTER DRAIN. So a drain counts as
 * cancelled only after it was seen. There is at most one line a second. */
static void drain_wait(struct cluster *cluster, struct client *client,
                       const struct spread_options *options, const char *name)
{
    struct progress progress = progress_begin();
    time_t shown_s = -1;
    struct waits waits = {0};
    bool has_begun = false;
    bool was_there = cluster_find(cluster, name) && cluster_find(cluster, name)->is_member;

    for (;; usleep(LOOK_US)) {
        const struct node *node;

        cluster_read(cluster, client, options->timeout_s);
        node = cluster_find(cluster, name);
        if (cluster->copies == 1 && was_there && (!node || !node->is_member || node->is_down))
            client_fail(CLIENT_FAILED, "%s has stopped or is lost", name);
        if (has_begun && node && node->is_member && !node->is_drained)
            client_fail(CLIENT_FAILED, "the drain was cancelled");
        has_begun |= !node || !node->is_member || node->is_drained;
        if (has_begun && is_empty(cluster, node))
            return;
        if (progress_has_stalled(&progress, cluster, options->patience_s))
            drain_give_up(cluster, name);
        if (has_begun && node && shown_s != progress.since_s) {
            rest_print(cluster, node);
            shown_s = progress.since_s;
        }
        if (has_begun)
            waits_follow(cluster, &waits);
    }
}

int spread_drain(struct client *client, const struct spread_options *options)
{
    static struct cluster cluster;
    struct node node = drain_send(&cluster, client, options, NULL);
    const struct node *rest;

    printf("%s is being drained. That goes on without this program; --cancel ends it.\n",
           node.name);
    evictions_warn(&cluster, &node);
    drain_wait(&cluster, client, options, node.name);
    rest = cluster_find(&cluster, node.name);
    printf(node.is_down || !node.is_member ? "%s is replaced.\n" : "%s is empty.\n", node.name);
    if (rest && rest->is_founder)
        printf("It still votes for the map, because no other node can take over its vote%s.\n",
               cluster.cluster_version < 3 ? " before all are updated" : ". Add one");
    else if (node.is_founder)
        puts("Another node votes for the map in its place.");
    return 0;
}

int spread_drain_cancel(struct client *client, const struct spread_options *options)
{
    static struct cluster cluster;
    struct node node = drain_send(&cluster, client, options, "CANCEL");

    printf("%s takes partitions again.\n", node.name);
    return 0;
}

/* ---- recover ------------------------------------------------------------------------------- */

static void map_recover(const struct cluster *cluster, struct client *client,
                        const struct spread_options *options)
{
    if (!cluster->own->is_founder)
        client_fail(CLIENT_FAILED,
                    "this node has no lease. If no node has one, recover on a founder "
                    "or later voter that has kept its directory. If none has, use --force");
    printf("WARNING: %s is to go on with its own copy of the map. This cannot be undone.\n"
           "  * The last changes of settings and function libraries may be LOST.\n"
           "  * If the missing founders still run elsewhere, there will be two clusters.\n",
           cluster->own->name);
    if (cluster->copies == 1)
        puts("  * The nodes that still run keep their keys. If the lost founders went on serving\n"
             "    while cut off from all of these, some values may be OLD: then send FLUSHALL.");
    puts("If enough founders can return with their disks, start them instead: that loses nothing.");
    if (!options->yes)
        ask_to_confirm("recover");
    ask(client, (const char *[]){"CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "MAP", NULL});
    puts("\nThe map has a leader again, and the other founders can join it.");
    if (cluster->copies > 1)
        puts("If the action status then shows partitions without a majority, recover once more.");
}

static void map_rebuild(const struct cluster *cluster, struct client *client,
                        const struct spread_options *options)
{
    printf(
        "WARNING: %s is to make a new map. This cannot be undone.\n"
        "  * If a voter with its directory can return, recover there instead.\n"
        "  * If this node is only cut off, the new map REPLACES that of the healthy nodes when\n"
        "    they meet again. A cache is then emptied, and a database stops or loses writes.\n"
        "  * Settings, users and libraries are LOST if this node has restarted since the loss.\n",
        cluster->own->name);
    if (cluster->copies == 1)
        puts("  * ALL KEYS of the cache are LOST.");
    if (!options->yes)
        ask_to_confirm("recover");
    ask(client, (const char *[]){"CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "FORCE", NULL});
    puts("\nThere is a new map.");
    if (cluster->copies > 1)
        puts("Wait until the action status lists ALL nodes that have kept their directories.\n"
             "Then recover once more: each partition goes on with the latest of their logs.");
}

/* Returns how many it has listed. */
static int losses_print(const struct cluster *cluster, const char *only)
{
    int slots_count = SLOTS / (int)cluster->partitions;
    int count = 0;

    for (int id = 0; id < cluster->partitions; id++) {
        const struct node *survivor = cluster->by_id[id].survivor;
        char number[TEXT_MAX];

        snprintf(number, sizeof(number), "%d", id);
        if (cluster->by_id[id].state != PARTITION_LOST || (only && strcmp(only, number) != 0))
            continue;
        printf("Partition %d, slots %d-%d: %s%s%s.\n", id, id * slots_count,
               (id + 1) * slots_count - 1,
               survivor ? "goes on with the copy of "
                        : "no whole copy runs, so ALL KEYS may be LOST",
               survivor ? survivor->name : "", survivor ? ", or with a later one that runs" : "");
        count++;
    }
    return count;
}

int spread_recover(struct client *client, const struct spread_options *options)
{
    static struct cluster cluster;

    cluster_read(&cluster, client, options->timeout_s);
    if (cluster.copies == 1 && options->name)
        client_fail(CLIENT_USAGE, "a cache recovers only its map, and no single partition");
    if (!cluster.own->is_leased) {
        (options->force ? map_rebuild : map_recover)(&cluster, client, options);
        return 0;
    }
    if (losses_print(&cluster, options->name) == 0)
        client_fail(CLIENT_FAILED, "the majority is there, so there is nothing to recover");
    puts("\nWARNING: this cannot be undone.\n"
         "  * Acknowledged writes to these slots that have not reached that copy are LOST.\n"
         "  * A transaction, script or command that wrote these slots together with others may be\n"
         "    TORN: only a part of it remains. Writes to other slots alone are safe.\n"
         "  * Nodes that return later drop their copies of these partitions.\n"
         "If the nodes that are down can return with their disks, start them: that loses nothing.");
    if (!options->yes)
        ask_to_confirm("recover");
    ask(client, (const char *[]){"CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS",
                                 options->name ? "PARTITION" : NULL, options->name, NULL});
    puts(
        "\nThey serve again, from one disk until they have more copies. Now drain the lost nodes.");
    return 0;
}
