/* Reads the lines of CLUSTER STATUS. See cluster_map.h. */
#include "tools/cluster_map.h"

#include <stdio.h>
#include <string.h>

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
    struct gf_bytes zone = text_after(line, ",zone=", ",\r");

    node->is_member = true;
    node->partitions = number_after(line, ",partitions=");
    node->keeps_map = number_after(line, ",keeps_map=") != 0;
    node->is_leaving = number_after(line, ",leaving=") != 0;
    node->is_drained = number_after(line, ",drained=") != 0;
    node->is_down = number_after(line, ",down=") != 0;
    node->is_cut_off = number_after(line, ",cut_off=") != 0;
    node->is_loading = number_after(line, ",loading=") != 0;
    node->is_full = number_after(line, ",full=") != 0;
    node->is_given_up = number_after(line, ",given_up=") != 0;
    node->copies = number_after(line, ",copies=");
    snprintf(node->zone, TEXT_MAX, "%.*s", (int)zone.size, zone.data);
}

/* Release 0.2 names no version, and speaks 2. */
static int64_t version_after(struct gf_bytes line, const char *label)
{
    return text_after(line, label, ",\r").size > 0 ? number_after(line, label) : 2;
}

static const struct node *report_parse(struct node *node, struct gf_bytes line)
{
    struct gf_bytes flags = text_after(line, ",flags=", ",\r");

    if (node->has_answered) /* the node that is asked waits for a name that is in use */
        return node;
    node->has_answered = true;
    node->is_leased = number_after(line, ",leased=") != 0;
    node->votes = number_after(line, ",votes=") != 0;
    node->evicts = number_after(line, ",evicts=") != 0;
    node->hears_twin = memmem(flags.data, flags.size, "twin", strlen("twin")) != NULL;
    node->is_broken = memmem(flags.data, flags.size, "broken", strlen("broken")) != NULL;
    node->has_slow_disk = memmem(flags.data, flags.size, "slow-disk", strlen("slow-disk")) != NULL;
    node->has_full_memory =
        memmem(flags.data, flags.size, "full-memory", strlen("full-memory")) != NULL;
    node->speaks = version_after(line, ",speaks=");
    node->holds_version = text_after(line, ",holds_version=", ",\r").size > 0;
    node->refusal = notes_refusal(text_after(line, ",refuses_writes=", ",\r"));
    node->keys = number_after(line, ",keys=");
    node->used_memory = number_after(line, ",used_memory=");
    node->counted_memory = figure_after(line, ",used_memory_counted=") ?: node->used_memory;
    node->maxmemory = number_after(line, ",maxmemory=");
    node->free_memory = number_after(line, ",free_memory=");
    node->move_keys_sent = number_after(line, ",move_keys_sent=");
    node->move_keys = number_after(line, ",move_keys=");
    node->copy_entries = number_after(line, ",copy_entries=");
    node->copy_entries_goal = number_after(line, ",copy_entries_goal=");
    if (number_after(line, ",copies=") > node->copies)
        node->copies = number_after(line, ",copies=");
    return node;
}

/* NULL: the name is empty. */
static struct node *node_if_named(struct cluster *cluster, struct gf_bytes line, const char *label)
{
    return text_after(line, label, ",\r").size > 0 ? node_after(cluster, line, label) : NULL;
}

static struct partition *partition_of(struct cluster *cluster, struct gf_bytes line)
{
    int64_t id = number_after(line, "partition=");

    if (id < 0 || id >= PARTITIONS_MAX)
        client_fail(CLIENT_FAILED, "CLUSTER STATUS names a partition that cannot be");
    return &cluster->by_id[id];
}

static void wait_parse(struct cluster *cluster, struct gf_bytes line)
{
    struct gf_bytes what = text_after(line, "what=", ","), name = text_after(line, ",name=", ",");
    struct gf_bytes why = text_after(line, ",why=", "\r");
    size_t size = strlen(cluster->waits);
    char of[TEXT_MAX] = "";
    int added;

    if (number_after(line, ",partition=") >= 0)
        snprintf(of, sizeof(of), " of partition %d to ", (int)number_after(line, ",partition="));
    else if (name.size > 0)
        strcpy(of, " of ");
    added =
        snprintf(cluster->waits + size, WAITS_SIZE - size, "The %.*s%s%.*s waits: %.*s.\n",
                 (int)what.size, what.data, of, (int)name.size, name.data, (int)why.size, why.data);
    if (size + (size_t)added >= WAITS_SIZE)
        cluster->waits[size] = '\0';
}

static void line_parse(struct cluster *cluster, struct gf_bytes line)
{
    struct gf_bytes kind = text_after(line, "", ":");

    if (gf_bytes_is(kind, "map")) {
        cluster->version = number_after(line, "version=");
        cluster->cluster_version = version_after(line, ",cluster_version=");
        cluster->partitions = number_after(line, "partitions=");
        cluster->copies = number_after(line, "copies=");
    } else if (gf_bytes_is(kind, "founder")) {
        node_after(cluster, line, "name=")->is_founder = true;
    } else if (gf_bytes_is(kind, "voter")) {
        node_after(cluster, line, "name=")->loses_vote = number_after(line, ",leaves=");
    } else if (gf_bytes_is(kind, "node")) {
        member_parse(node_after(cluster, line, "name="), line);
    } else if (gf_bytes_is(kind, "move")) {
        struct node *from = node_after(cluster, line, ",from=");

        from->target = node_after(cluster, line, ",to=");
        from->moving = number_after(line, "partition=");
    } else if (gf_bytes_is(kind, "copy")) {
        struct node *to = node_if_named(cluster, line, ",to=");

        cluster->copies_change = true;
        if (to)
            to->arriving_count++;
    } else if (gf_bytes_is(kind, "short")) {
        partition_of(cluster, line)->state = PARTITION_SHORT;
    } else if (gf_bytes_is(kind, "lost")) {
        *partition_of(cluster, line) =
            (struct partition){PARTITION_LOST, node_if_named(cluster, line, ",survivor=")};
    } else if (gf_bytes_is(kind, "wait")) {
        wait_parse(cluster, line);
    } else if (gf_bytes_is(kind, "advice")) {
        struct gf_bytes text = text_after(line, "text=", "\r");

        snprintf(cluster->advice, TEXT_MAX, "%.*s", (int)text.size, text.data);
    } else if (gf_bytes_is(kind, "report")) {
        const struct node *node = report_parse(node_after(cluster, line, "name="), line);

        cluster->own = cluster->own ? cluster->own : node;
    }
}

void cluster_read(struct cluster *cluster, struct client *client, unsigned timeout_s)
{
    struct gf_bytes rest;

    ask_limit(timeout_s);
    rest = ask(client, (const char *[]){"CLUSTER", "STATUS", NULL});
    ask_limit(0);
    memset(cluster, 0, sizeof(*cluster));
    while (rest.size > 0) {
        struct gf_bytes line = text_after(rest, "", "\n");
        size_t size = line.size + (line.size < rest.size);

        line_parse(cluster, line);
        rest = (struct gf_bytes){.data = rest.data + size, .size = rest.size - size};
    }
    if (!cluster->own || cluster->partitions <= 0 || cluster->partitions > PARTITIONS_MAX)
        client_fail(CLIENT_FAILED, "CLUSTER STATUS lacks the map, or this node's report");
}

const struct node *cluster_find(const struct cluster *cluster, const char *name)
{
    const struct node *found = NULL;
    size_t size = strlen(name);

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++) {
        if (!(node->is_member || node->is_founder || node->loses_vote) ||
            strncmp(node->name, name, size) != 0 || !strchr(".:", node->name[size]))
            continue;
        if (found)
            client_fail(CLIENT_FAILED, "both %s and %s begin with %s", found->name, node->name,
                        name);
        found = node;
    }
    return found;
}

bool cluster_print_waits(const struct cluster *cluster)
{
    if (cluster->waits[0])
        printf("\n%s", cluster->waits);
    fflush(stdout);
    return cluster->waits[0] != '\0';
}

static time_t now_s(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* cannot fail for this clock */
    return now.tv_sec;
}

struct progress progress_begin(void)
{
    return (struct progress){.since_s = now_s()};
}

bool progress_has_stalled(struct progress *progress, const struct cluster *cluster,
                          unsigned patience_s)
{
    int64_t keys_sent = 0;

    for (const struct node *node = cluster->nodes; node < end_of(cluster); node++)
        keys_sent += node->move_keys_sent + node->copy_entries;
    if (cluster->version != progress->version || keys_sent > progress->keys_sent)
        *progress = (struct progress){cluster->version, keys_sent, now_s()};
    return now_s() > progress->since_s + patience_s;
}
