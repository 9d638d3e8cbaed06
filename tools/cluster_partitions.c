/* Prints CLUSTER PARTITIONS, and sends CLUSTER MOVE. See cluster_spread.h. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cluster_map.h"
#include "tools/cluster_spread.h"

#define LOOK_US 200000u /* between two looks at a move */
#define MOVE_VERSION 3  /* of a cluster that knows CLUSTER MOVE */

/* The lines of one partition; valid until the next request. Empty: there is none. */
struct row {
    struct gf_bytes place;
    struct gf_bytes usage;
};

static struct row rows[PARTITIONS_MAX];

static struct gf_bytes field_of(struct gf_bytes line, const char *label)
{
    return line.size > 0 ? text_after(line, label, ",\r") : GF_BYTES("");
}

/* Returns the last row that has a place; or NULL. `second` and `first` may be NULL. */
static const struct row *rows_read(struct client *client, unsigned timeout_s, const char *first,
                                   const char *second)
{
    const struct row *last = NULL;
    struct gf_bytes rest;

    ask_limit(timeout_s);
    rest = ask(client, (const char *[]){"CLUSTER", "PARTITIONS", first, second, NULL});
    ask_limit(0);
    memset(rows, 0, sizeof(rows));
    while (rest.size > 0) {
        struct gf_bytes line = text_after(rest, "", "\n");
        struct gf_bytes kind = text_after(line, "", ":");
        size_t size = line.size + (line.size < rest.size);
        int64_t id = number_after(line, "partition=");

        if (id < 0 || id >= PARTITIONS_MAX)
            client_fail(CLIENT_FAILED, "CLUSTER PARTITIONS names a partition that cannot be");
        if (gf_bytes_is(kind, "usage"))
            rows[id].usage = line;
        if (gf_bytes_is(kind, "partition")) {
            rows[id].place = line;
            last = &rows[id];
        }
        rest = (struct gf_bytes){.data = rest.data + size, .size = rest.size - size};
    }
    if (!last)
        client_fail(STATUS_NO_LEADER, "this node has no map yet; ask another one");
    return last;
}

/* ---- partitions ---------------------------------------------------------------------------- */

/* A width below 0 aligns to the left. */
static void cell_print(struct gf_bytes text, int width)
{
    if (text.size == 0)
        text = GF_BYTES("-");
    printf("%*.*s  ", width, (int)text.size, text.data);
}

static int width_of(const char *label, const char *heading)
{
    size_t width = strlen(heading);

    for (const struct row *row = rows; row < rows + PARTITIONS_MAX; row++)
        width = field_of(row->place, label).size > width ? field_of(row->place, label).size : width;
    return (int)width;
}

static void state_print(struct gf_bytes place)
{
    static const char *const notes[][2] = {
        {",moves_to=", "moves to"},
        {",arriving=", "gets a copy on"},
        {",leaving=", "leaves"},
        {",pinned_to=", "pinned to"},
    };
    const char *separator = "";

    for (size_t i = 0; i < GF_COUNT(notes); i++) {
        struct gf_bytes name = field_of(place, notes[i][0]);

        if (name.size == 0)
            continue;
        printf("%s%s %.*s", separator, notes[i][1], (int)name.size, name.data);
        separator = "; ";
    }
    if (gf_bytes_is(field_of(place, ",pinned_by="), "load"))
        fputs(" for its load", stdout);
    puts(separator[0] ? "" : "-");
}

int spread_partitions(struct client *client, const struct spread_options *options)
{
    const struct row *last =
        rows_read(client, options->timeout_s, options->key ? "KEY" : options->name, options->key);
    bool has_copies = field_of(last->place, ",copies=").size > 0;
    int owner_width = width_of(",owner=", "owner"), copies_width = width_of(",copies=", "copies");

    printf("partition  slots        %-*s  core         bytes  accesses/s  ", owner_width, "owner");
    if (has_copies)
        printf("%-*s  ", copies_width, "copies");
    puts("state");
    for (const struct row *row = rows; row <= last; row++) {
        if (row->place.size == 0)
            continue;
        cell_print(field_of(row->place, "partition="), 9);
        cell_print(field_of(row->place, ",slots="), -11);
        cell_print(field_of(row->place, ",owner="), -owner_width);
        cell_print(field_of(row->usage, ",core="), 4);
        cell_print(field_of(row->usage, ",bytes="), 12);
        cell_print(field_of(row->usage, ",load="), 10);
        if (has_copies)
            cell_print(field_of(row->place, ",copies="), -copies_width);
        state_print(row->place);
    }
    return 0;
}

/* ---- move ---------------------------------------------------------------------------------- */

static bool names(const struct row *row, const char *label, const char *name)
{
    return gf_bytes_equal(field_of(row->place, label), gf_bytes_of(name));
}

/* The map of the node that is asked may be behind the answer to CLUSTER MOVE. So a pin counts as
 * ended only after it was seen. */
static void move_wait(struct cluster *cluster, struct client *client,
                      const struct spread_options *options, const char *target)
{
    struct progress progress = progress_begin();
    bool has_begun = false;

    for (;; usleep(LOOK_US)) {
        const struct row *row = rows_read(client, options->timeout_s, options->name, NULL);
        bool is_pinned = names(row, ",pinned_to=", target);

        if (is_pinned && names(row, ",owner=", target))
            return;
        if (has_begun && !is_pinned)
            client_fail(CLIENT_FAILED,
                        "the move is called off: it was released, or %s is full, down or drained",
                        target);
        has_begun |= is_pinned;
        cluster_read(cluster, client, options->timeout_s);
        if (progress_has_stalled(&progress, cluster, options->patience_s)) {
            (void)cluster_print_waits(cluster);
            client_fail(STATUS_DEGRADED, "the move makes no progress, but stays in force");
        }
    }
}

int spread_move(struct client *client, const struct spread_options *options)
{
    static struct cluster cluster;
    char target[TEXT_MAX];
    const struct node *node;

    cluster_read(&cluster, client, options->timeout_s);
    if (!cluster.own->is_leased)
        client_fail(STATUS_NO_LEADER, "this node has no lease; ask another one");
    if (cluster.cluster_version < MOVE_VERSION)
        client_fail(CLIENT_FAILED,
                    "the cluster's version is too low: update all of its nodes first");
    if (!options->target) {
        ask(client, (const char *[]){"CLUSTER", "MOVE", options->name, "RELEASE", NULL});
        printf("Partition %s is released, and goes where the cluster needs it.\n", options->name);
        return 0;
    }
    node = cluster_find(&cluster, options->target);
    if (!node)
        client_fail(CLIENT_FAILED, "no node is named %s; the action status lists them",
                    options->target);
    memcpy(target, node->name, sizeof(target));
    ask(client, (const char *[]){"CLUSTER", "MOVE", options->name, target, NULL});
    printf("Partition %s moves to %s. That goes on without this program.\n", options->name, target);
    fflush(stdout);
    move_wait(&cluster, client, options, target);
    printf("It is there, and stays until move %s --release.\n", options->name);
    return 0;
}
