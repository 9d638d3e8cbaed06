/* tools/cluster: shows and steers a cluster through any one of its nodes.
 *
 * It reads INFO replication, and sends FAILOVER, or CLUSTER FORGET, SPREAD or RECOVER.
 * cluster_spread.h has the actions on a spread cluster.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tools/about.h"
#include "tools/cluster_ask.h"
#include "tools/cluster_notes.h"
#include "tools/cluster_spread.h"

#define NODES_MAX 5
#define SPREAD_VERSION 2 /* of a cluster whose nodes know CLUSTER SPREAD */
#define TIMEOUT_S 5
#define TIMEOUT_MAX_S 3600
#define PATIENCE_S 60

static const char usage[] =
    "[options] [ACTION]\n\n"
    "  status                 the nodes, and how they are (the default)\n"
    "  form                   start a new cluster, if the first of its peers is in none\n\n"
    "For a cluster with one leader:\n"
    "  hand-over [HOST:PORT]  make a follower the leader\n"
    "  forget HOST:PORT       take the vote from a node that is down\n"
    "  spread [--yes]         turn it into a spread cluster with copies, for good\n"
    "  recover                after the loss of a majority, go on with this node's data\n"
    "      --yes              do not ask for confirmation\n"
    "      --force            even if this node has no vote, or another one has more data\n\n"
    "For a spread cluster:\n"
    "  drain [NAME]           move all keys off a node, and wait until it is empty;\n"
    "                         with copies, this also replaces a node that is down\n"
    "      --patience SECONDS stop waiting after so long without progress (60)\n"
    "      --cancel           let it take keys again\n"
    "  partitions [PARTITION] their slots, owners, copies, bytes, load and moves\n"
    "      --of-key KEY       only the partition of this key\n"
    "  move PARTITION NAME    move it to that node, keep it there, and wait; takes --patience\n"
    "      --release          in place of NAME: let the cluster place it again\n"
    "  recover [PARTITION]    go on without a majority that is lost for good\n"
    "      --yes              do not ask for confirmation\n"
    "      --force            make a new map, if no voter has kept its directory\n\n"
    "Any node can be asked:\n"
    "  --host NAME        of the node (127.0.0.1)\n"
    "  --port NUMBER      its port (6379)\n"
    "  --user NAME        for AUTH (default)\n"
    "  --password TEXT    for AUTH; the variable REDISCLI_AUTH does the same, unseen by others\n"
    "  --timeout SECONDS  for its first answer (5)\n\n"
    "For a port with TLS:\n" CLIENT_TLS_USAGE "\n"
    "Exit status: 0 done, 1 failed, 2 wrong arguments.\n"
    "Of status also: 3 a node needs attention, 4 there is no leader, 5 partitions are moving.\n"
    "Of form also: 3 the nodes of an earlier cluster still run.\n"
    "Of drain and move also: 3 it makes no progress, 4 there is no leader.\n";

struct arguments {
    struct client_options server;
    const char *action;
    char *name; /* of the node that the action names; or NULL */
    char *host; /* its parts, but for drain */
    const char *port;
    const char *target; /* of a move */
    const char *key;
    unsigned timeout_s;
    unsigned patience_s;
    bool cancels;
    bool releases;
    bool yes;
    bool force;
};

struct node {
    char name[TEXT_MAX];
    char flags[TEXT_MAX];
    bool is_connected;
    bool votes;
    bool is_witness;
    int64_t behind; /* log entries */
    int64_t lag_ms;
    int64_t since_s;
    int64_t speaks; /* the newest version of a cluster that its release has */
    bool holds_version;
};

struct cluster {
    struct node nodes[NODES_MAX];
    int64_t count;
    int64_t own;
    int64_t leader; /* -1: none */
    int64_t leader_since_s;
    int64_t version;     /* 0: it has not formed */
    const char *refusal; /* of the own node; or NULL */
};

/* ---- reading ------------------------------------------------------------------------------- */

static struct node node_parse(struct gf_bytes line)
{
    struct gf_bytes host = text_after(line, "host=", ",");
    struct gf_bytes flags = text_after(line, "flags=", ",");
    struct node node = {
        .is_connected = number_after(line, "connected=") != 0,
        .votes = number_after(line, "votes=") != 0,
        .is_witness = gf_bytes_is(text_after(line, "witness=", ",\r"), "1"), /* 0.1.0 lacks it */
        .behind = number_after(line, "behind="),
        .lag_ms = number_after(line, "lag_ms="),
        .since_s = number_after(line, "since_seconds="),
        .speaks = number_after(line, "speaks="),
        .holds_version = text_after(line, "holds_version=", ",\r").size > 0,
    };

    snprintf(node.name, TEXT_MAX, "%.*s:%" PRId64, (int)host.size, host.data,
             number_after(line, "port="));
    snprintf(node.flags, TEXT_MAX, "%.*s", (int)flags.size, flags.data);
    return node;
}

static struct cluster cluster_parse(struct gf_bytes info)
{
    struct cluster cluster = {
        .own = number_after(info, "own_node:"),
        .leader = number_after(info, "leader_node:"),
        .leader_since_s = number_after(info, "leader_since_seconds:"),
        .version = number_after(info, "cluster_version:"),
        .refusal = notes_parse(info).refusal,
    };

    for (; cluster.count < NODES_MAX; cluster.count++) {
        struct gf_bytes line;
        char label[32];

        snprintf(label, sizeof(label), "\nnode%" PRId64 ":", cluster.count);
        line = text_after(info, label, "\r");
        if (line.size == 0)
            break;
        cluster.nodes[cluster.count] = node_parse(line);
    }
    if (cluster.own < 0 || cluster.own >= cluster.count || cluster.leader >= cluster.count)
        client_fail(CLIENT_FAILED, "INFO replication names a node that it does not list");
    return cluster;
}

/* ---- status -------------------------------------------------------------------------------- */

static const char *duration_text(int64_t seconds, char text[TEXT_MAX])
{
    if (seconds < 120)
        snprintf(text, TEXT_MAX, "%" PRId64 " s", seconds);
    else if (seconds < 7200)
        snprintf(text, TEXT_MAX, "%" PRId64 " min", seconds / 60);
    else
        snprintf(text, TEXT_MAX, "%" PRId64 " h", seconds / 3600);
    return text;
}

static void nodes_print(const struct cluster *cluster)
{
    const char *role = cluster->leader < 0 ? "waiting" : "follower";
    char since[TEXT_MAX];
    int width = 0;

    for (int64_t i = 0; i < cluster->count; i++) {
        int size = (int)strlen(cluster->nodes[i].name);

        width = size > width ? size : width;
    }
    printf("%-*s  state         for  votes      behind  lag ms  trouble\n", width, "node");
    for (int64_t i = 0; i < cluster->count; i++) {
        const struct node *node = &cluster->nodes[i];
        const char *state = i == cluster->leader ? "leader" : role;

        if (node->is_witness)
            state = "witness";
        printf("%-*s  %-8s  %7s  %-5s  %10" PRId64 "  %6" PRId64 "  %s\n", width, node->name,
               node->is_connected ? state : "DOWN", duration_text(node->since_s, since),
               node->votes ? "yes" : "no", node->behind, node->lag_ms,
               node->is_connected || strcmp(node->flags, "none") != 0 ? node->flags
                                                                      : "unreachable");
    }
}

/* Only during a rolling update. */
static void version_print(const struct cluster *cluster)
{
    int64_t newest = 0;

    for (int64_t i = 0; i < cluster->count; i++)
        newest = cluster->nodes[i].speaks > newest ? cluster->nodes[i].speaks : newest;
    if (cluster->version == 0 || newest <= cluster->version)
        return;
    printf("\nThe cluster has version %" PRId64 ". It rises to %" PRId64
           " for good when all nodes are updated and well.\n",
           cluster->version, newest);
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (node->is_connected && node->speaks < newest)
            printf("%s is not updated.\n", node->name);
        if (node->holds_version)
            printf("The version is held by %s, until it starts without cluster-hold-version.\n",
                   node->name);
    }
}

/* Returns whether there are too many. */
static bool witnesses_print(const struct cluster *cluster)
{
    int64_t count = 0;

    for (int64_t i = 0; i < cluster->count; i++)
        count += cluster->nodes[i].is_witness;
    if (count <= cluster->count / 2)
        return false;
    printf("\n%" PRId64 " of %" PRId64 " nodes are witnesses, so %s.\n"
           "Restart %" PRId64 " of them with --cluster-witness no.\n",
           count, cluster->count,
           count == cluster->count ? "NO NODE CAN LEAD"
                                   : "losing a minority of the nodes can stop the cluster",
           count - cluster->count / 2);
    return true;
}

static int status(const struct cluster *cluster)
{
    const char *own = cluster->nodes[cluster->own].name;
    char since[TEXT_MAX];
    bool is_degraded;

    duration_text(cluster->leader_since_s, since);
    if (cluster->leader < 0)
        printf("NO LEADER for %s, as %s sees it.\n\n", since, own);
    else
        printf("%s has led for %s, as %s sees it.\n\n", cluster->nodes[cluster->leader].name, since,
               own);
    nodes_print(cluster);
    is_degraded = witnesses_print(cluster);
    is_degraded |= notes_print_refusal(own, cluster->refusal);
    version_print(cluster);
    if (cluster->leader < 0)
        return STATUS_NO_LEADER;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->count; node++)
        is_degraded |= !node->is_connected || !node->votes || strcmp(node->flags, "none") != 0;
    return is_degraded ? STATUS_DEGRADED : 0;
}

/* ---- changes ------------------------------------------------------------------------------- */

static void hand_over(struct client *client, const struct arguments *arguments,
                      const struct cluster *cluster)
{
    char name[TEXT_MAX] = "";

    if (arguments->host)
        snprintf(name, sizeof(name), "%s:%s", arguments->host, arguments->port);
    if (cluster->leader >= 0 && strcmp(name, cluster->nodes[cluster->leader].name) == 0) {
        printf("%s leads already.\n", name);
        return;
    }
    ask(client, (const char *[]){"FAILOVER", arguments->host ? "TO" : NULL, arguments->host,
                                 arguments->port, NULL});
    puts("The new leader is in office.");
}

static void forget(struct client *client, const struct arguments *arguments)
{
    char name[TEXT_MAX];

    snprintf(name, sizeof(name), "%s:%s", arguments->host, arguments->port);
    ask(client, (const char *[]){"CLUSTER", "FORGET", name, NULL});
    printf("%s has no vote now. It gets one again when it returns and has caught up.\n", name);
}

static void form_ask(void *client)
{
    ask(client, (const char *[]){"CLUSTER", "FORM", NULL});
}

/* A script must not try again beside an earlier cluster: it would form a twin later. */
static int form(struct client *client)
{
    char why[CLIENT_WHY_MAX];

    if (!client_try(form_ask, client, why))
        client_fail(strstr(why, "earlier cluster") ? STATUS_DEGRADED : CLIENT_FAILED, "%s", why);
    puts("The cluster has formed.");
    return 0;
}

static bool can_recover(const struct node *node)
{
    return node->is_connected && node->votes && !strstr(node->flags, "incomplete") &&
           !strstr(node->flags, "broken");
}

static const struct node *best_survivor(const struct cluster *cluster)
{
    const struct node *best = &cluster->nodes[cluster->own];

    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (can_recover(node) && (!can_recover(best) || node->behind < best->behind))
            best = node;
    }
    return best;
}

/* The leader checks all conditions, unless it is too old to know the command. */
static void spread(struct client *client, const struct arguments *arguments,
                   const struct cluster *cluster)
{
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (node->is_connected && node->speaks < SPREAD_VERSION)
            client_fail(CLIENT_FAILED, "%s runs an older release; update it first", node->name);
    }
    printf(
        "The cluster is to spread, with %" PRId64 " copies of each key. This cannot be undone.\n"
        "  * Clients wait for about a second. Those that subscribe, watch, cache or are blocked\n"
        "    lose their connections. Nodes of go-fish 0.2.0 restart.\n"
        "  * Sentinel clients stop working, because there will be no master.\n"
        "  * Keys, settings and function libraries stay.\n",
        cluster->count);
    if (!arguments->yes)
        ask_to_confirm("spread");
    ask(client, (const char *[]){"CLUSTER", "SPREAD", NULL});
    puts("\nIt is decided. The action status tells when all nodes serve.");
}

static void recover(struct client *client, const struct arguments *arguments,
                    const struct cluster *cluster)
{
    const struct node *own = &cluster->nodes[cluster->own];
    const struct node *best = best_survivor(cluster);

    if (status(cluster) != STATUS_NO_LEADER)
        client_fail(CLIENT_FAILED, "the cluster has a leader: there is nothing to recover");
    if (best != own && !arguments->force)
        client_fail(CLIENT_FAILED, "%s has more of the data: recover there", best->name);
    if (own->is_witness)
        client_fail(CLIENT_FAILED,
                    "%s is a witness: restart it with --cluster-witness no, and recover then",
                    own->name);
    printf("\nWARNING: %s is to found a new cluster from its own data. This cannot be undone.\n"
           "  * Acknowledged writes that have not reached this node are LOST.\n"
           "  * Of the last writes over several partitions, only a part may remain.\n"
           "  * If the missing nodes still run elsewhere, there will be two databases.\n"
           "If enough nodes can return with their disks, start them instead: that loses nothing.\n",
           own->name);
    if (!arguments->yes)
        ask_to_confirm("recover");
    ask(client, (const char *[]){"CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS",
                                 arguments->force ? "FORCE" : NULL, NULL});
    printf("\n%s restarts, and serves when it has read its log.\n"
           "Now stop ALL other nodes. Then empty their data directories, and start them.\n"
           "Keep a copy of each: writes that only those nodes have are otherwise LOST.\n",
           own->name);
}

/* ---- the command line ---------------------------------------------------------------------- */

static void target_parse(struct arguments *arguments, char *word)
{
    char *colon = strrchr(word, ':');

    if (!colon || colon == word)
        client_fail(CLIENT_USAGE, "'%s' is not HOST:PORT", word);
    *colon = '\0';
    if (word[0] == '[' && colon[-1] == ']') {
        colon[-1] = '\0';
        word++;
    }
    arguments->host = word;
    arguments->port = colon + 1;
}

static unsigned seconds_parse(const char *option, const char *word)
{
    uint64_t seconds;

    if (!gf_bytes_parse_u64(gf_bytes_of(word), &seconds) || seconds < 1 || seconds > TIMEOUT_MAX_S)
        client_fail(CLIENT_USAGE, "%s takes a number from 1 to %d", option, TIMEOUT_MAX_S);
    return (unsigned)seconds;
}

static bool is_action(const struct arguments *arguments, const char *name)
{
    return strcmp(arguments->action ? arguments->action : "status", name) == 0;
}

static bool is_about_partitions(const struct arguments *arguments)
{
    return is_action(arguments, "partitions") || is_action(arguments, "move");
}

static void partitions_check(const struct arguments *arguments)
{
    uint64_t id;

    if (arguments->key && (!is_action(arguments, "partitions") || arguments->name))
        client_fail(CLIENT_USAGE, "--of-key is for the action partitions, in place of a number");
    if (is_action(arguments, "move")
            ? !arguments->name || (arguments->target != NULL) == arguments->releases
            : arguments->releases)
        client_fail(CLIENT_USAGE, "it is move PARTITION NAME, or move PARTITION --release");
    if (is_about_partitions(arguments) && arguments->cancels)
        client_fail(CLIENT_USAGE, "--cancel is for drain; move PARTITION --release ends a move");
    if (is_about_partitions(arguments) && arguments->name &&
        !gf_bytes_parse_u64(gf_bytes_of(arguments->name), &id))
        client_fail(
            CLIENT_USAGE,
            "'%s' is not the number of a partition; partitions --of-key finds that of a key",
            arguments->name);
}

static struct arguments arguments_parse(int argc, char **argv)
{
    struct arguments arguments = {
        .server = CLIENT_OPTIONS_DEFAULT, .timeout_s = TIMEOUT_S, .patience_s = PATIENCE_S};
    bool fits;

    for (int i = 1; i < argc; i++) {
        about_answer(argv, i, usage);
        if (client_option(&arguments.server, argv, &i))
            continue;
        if (i + 1 < argc && strcmp(argv[i], "--timeout") == 0)
            arguments.timeout_s = seconds_parse("--timeout", argv[++i]);
        else if (i + 1 < argc && strcmp(argv[i], "--patience") == 0)
            arguments.patience_s = seconds_parse("--patience", argv[++i]);
        else if (strcmp(argv[i], "--cancel") == 0)
            arguments.cancels = true;
        else if (strcmp(argv[i], "--yes") == 0)
            arguments.yes = true;
        else if (strcmp(argv[i], "--force") == 0)
            arguments.force = true;
        else if (i + 1 < argc && strcmp(argv[i], "--of-key") == 0)
            arguments.key = argv[++i];
        else if (strcmp(argv[i], "--release") == 0)
            arguments.releases = true;
        else if (argv[i][0] != '-' && arguments.name && !arguments.target &&
                 is_action(&arguments, "move"))
            arguments.target = argv[i];
        else if (argv[i][0] == '-' || arguments.name)
            client_fail(CLIENT_USAGE, "unexpected argument '%s'; try --help", argv[i]);
        else if (arguments.action)
            arguments.name = argv[i];
        else
            arguments.action = argv[i];
    }
    partitions_check(&arguments);
    if (is_about_partitions(&arguments) || is_action(&arguments, "drain") ||
        (is_action(&arguments, "recover") && !arguments.cancels))
        return arguments;
    if (arguments.name)
        target_parse(&arguments, arguments.name);
    fits = arguments.host ? is_action(&arguments, "forget")
                          : is_action(&arguments, "status") || is_action(&arguments, "spread") ||
                                is_action(&arguments, "form");
    if (arguments.cancels || (!fits && !is_action(&arguments, "hand-over")))
        client_fail(CLIENT_USAGE, "no such action, or not with these arguments; try --help");
    return arguments;
}

static int run_with_leader(struct client *client, const struct arguments *arguments,
                           struct gf_bytes info)
{
    struct cluster cluster = cluster_parse(info);

    if (is_action(arguments, "drain"))
        client_fail(CLIENT_FAILED, "drain is for a spread cluster; here each node has all keys");
    if (is_about_partitions(arguments))
        client_fail(CLIENT_FAILED, "%s is for a spread cluster; here each node has all keys",
                    arguments->action);
    if (is_action(arguments, "recover") && arguments->name)
        client_fail(CLIENT_USAGE, "only a spread cluster recovers single partitions; try --help");
    if (is_action(arguments, "hand-over"))
        hand_over(client, arguments, &cluster);
    else if (is_action(arguments, "forget"))
        forget(client, arguments);
    else if (is_action(arguments, "spread"))
        spread(client, arguments, &cluster);
    else if (is_action(arguments, "recover"))
        recover(client, arguments, &cluster);
    else
        return status(&cluster);
    return 0;
}

static int run_spread(struct client *client, const struct arguments *arguments)
{
    struct spread_options options = {arguments->name, arguments->timeout_s, arguments->patience_s,
                                     arguments->yes,  arguments->force,     arguments->target,
                                     arguments->key};

    if (is_action(arguments, "hand-over"))
        client_fail(CLIENT_FAILED, "in a spread cluster all nodes lead; drain empties one");
    if (is_action(arguments, "forget"))
        client_fail(CLIENT_FAILED,
                    "a spread cluster forgets a lost node by itself, and at once "
                    "with drain; a lost founder is replaced by an empty node of its name");
    if (is_action(arguments, "recover"))
        return spread_recover(client, &options);
    if (is_about_partitions(arguments))
        return (is_action(arguments, "move") ? spread_move : spread_partitions)(client, &options);
    if (is_action(arguments, "spread")) {
        puts("The cluster is spread already.");
        return 0;
    }
    if (!is_action(arguments, "drain"))
        return spread_status(client, &options);
    return arguments->cancels ? spread_drain_cancel(client, &options)
                              : spread_drain(client, &options);
}

/* Returns whether it has any trouble. */
static bool single_print(const struct notes *notes)
{
    bool has_trouble = notes_print_refusal("This single node", notes->refusal);

    return notes_print_disk("This single node", notes) || has_trouble || notes->is_partial;
}

/* CLUSTER FIGURES waits a second for a node that hangs. */
static void disks_print(struct client *client, const struct notes *notes, unsigned timeout_s)
{
    fflush(stdout);
    ask_limit(timeout_s + 2);
    notes_print_disks(client, notes);
    ask_limit(0);
}

/* A node that hangs or is cut off is a common reason to run this program. The limit also covers the
 * name lookup and the connect. */
int main(int argc, char **argv)
{
    struct arguments arguments = arguments_parse(argc, argv);
    struct client client;
    struct gf_bytes info;
    struct notes notes;
    bool is_spread, is_single;
    int exit_status;

    ask_limit(arguments.timeout_s);
    client_open_as_probe(&client, &arguments.server);
    info = ask(&client, (const char *[]){"INFO", "replication", "cluster", "persistence", NULL});
    ask_limit(0);
    notes = notes_parse(info);
    is_spread = text_after(info, "cluster_map_version:", "\r").size > 0;
    is_single = !is_spread && text_after(info, "own_node:", "\r").size == 0;
    if (is_action(&arguments, "form"))
        exit_status = form(&client);
    else if (is_spread)
        exit_status = run_spread(&client, &arguments);
    else if (is_action(&arguments, "status") && is_single && single_print(&notes))
        exit_status = STATUS_DEGRADED;
    else
        exit_status = run_with_leader(&client, &arguments, info);
    if (is_action(&arguments, "status")) {
        notes_print_twin(&notes);
        if (!is_single)
            disks_print(&client, &notes, arguments.timeout_s);
        if (notes_print_restore(&notes) && exit_status != STATUS_NO_LEADER)
            exit_status = STATUS_DEGRADED;
        notes_print_backup(&notes);
    }
    client_close(&client);
    return exit_status;
}
