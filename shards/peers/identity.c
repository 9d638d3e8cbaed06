/* Reconciles the options with the data directory. See identity.h. */
#include "shards/peers/identity.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "shards/map/release.h"
#include "shards/peers/host.h"
#include "shards/server.h"

struct why {
    char *text;
    size_t size;
};

struct choice {
    struct gf_settings *settings;
    struct gf_driver *driver;
    struct gf_identity *identity;
    struct why why;
};

__attribute__((format(printf, 2, 3))) static int refuse(struct why why, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(why.text, why.size, format, arguments);
    va_end(arguments);
    return GF_EINVAL;
}

/* ---- the seat ------------------------------------------------------------------------------ */

static const char *list_of_options(const struct gf_settings *settings, struct gf_peer_list *list)
{
    const char *wrong =
        gf_peer_list_parse(list, gf_bytes_of(settings->peers), (uint16_t)settings->port);

    if (!settings->peers[0])
        return "the option is missing";
    if (!wrong && settings->cluster_size != 1 && settings->cluster_size != list->count)
        return "their number differs from cluster-size";
    return wrong;
}

/* A blank node keeps its id, because seat 0 may have named it as a founder. */
static int choose_as_blank(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    struct gf_charter *charter = &membership->charter;
    const char *wrong = list_of_options(choice->settings, &membership->list);

    if (wrong)
        return refuse(choice->why, "peers: %s", wrong);
    membership->version = gf_release_of(choice->settings)->oldest;
    charter->seats_count = membership->list.count;
    charter->seat = gf_peer_list_find_self(&membership->list, choice->settings, choice->driver);
    if (charter->seat == GF_NO_SEAT)
        return refuse(choice->why,
                      "peers: cannot tell which of them this node is; name it with --node-name. A "
                      "node that is not in the list cannot join: the size of a cluster cannot "
                      "change");
    if (gf_seat_of(charter->id) != charter->seat)
        gf_membership_renew_id(membership, choice->driver);
    return GF_OK;
}

static const char *list_conflict(const struct gf_peer_list *stored,
                                 const struct gf_peer_list *given)
{
    if (given->count != stored->count)
        return "the size of a cluster cannot change";
    for (uint32_t seat = 0; seat < given->count; seat++) {
        uint32_t former = gf_peer_list_find(stored, &given->seats[seat]);

        if (former != GF_NO_SEAT && former != seat)
            return "their order cannot change";
    }
    return NULL;
}

static void overrule(const char *name, uint64_t *option, uint64_t value)
{
    if (*option != value && *option != gf_settings_find(gf_bytes_of(name))->initial.number)
        gf_log_line(GF_LOG_WARNING, "%s: %" PRIu64 " is ignored; the cluster has %" PRIu64, name,
                    *option, value);
    *option = value;
}

static void choose_as_member(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    struct gf_settings *settings = choice->settings;
    char stored[GF_PEER_LIST_TEXT_MAX];
    struct gf_peer_list given;
    const char *wrong = list_of_options(settings, &given);

    if (!wrong)
        wrong = list_conflict(&membership->list, &given);
    gf_peer_list_format(&membership->list, stored);
    choice->identity->is_stored = wrong || gf_peer_list_equal(&given, &membership->list);
    if (wrong) {
        gf_log_line(GF_LOG_WARNING, "peers: %s; this node stays a member of %s", wrong, stored);
    } else if (!choice->identity->is_stored) {
        gf_log_line(GF_LOG_WARNING, "peers: the addresses change; they were %s", stored);
        membership->list = given;
    }
    settings->partitions_is_chosen = settings->partitions == 0;
    overrule("partitions", &settings->partitions, membership->partitions);
    overrule("databases", &settings->databases, membership->databases);
}

/* ---- other options ------------------------------------------------------------------------- */

static int check_loopback(const struct choice *choice)
{
    const struct gf_peer_list *list = &choice->identity->membership.list;
    char ip[GF_NODE_NAME_MAX];

    for (uint32_t seat = 0; seat < list->count; seat++) {
        gf_host_resolve(choice->driver, list->seats[seat].host, ip);
        if (!gf_host_is_loopback(ip))
            return refuse(choice->why,
                          "peers: %s is not on a loopback address, so all nodes need the same "
                          "--cluster-secret-file",
                          list->seats[seat].text);
    }
    return GF_OK;
}

/* White space at the end of the file is not part of the secret. */
static int read_secret(const struct choice *choice)
{
    const char *path = choice->settings->cluster_secret_file;
    char *secret;
    size_t size;
    int error = choice->driver->ops->file_read(choice->driver, path, &secret, &size);

    if (error != GF_OK)
        return refuse(choice->why, "cluster-secret-file: cannot read %s: %s", path,
                      gf_error_text(error));
    while (size > 0 && isspace((unsigned char)secret[size - 1]))
        size--;
    if (size > 0)
        gf_proof_key_init(&choice->identity->key, (struct gf_bytes){.data = secret, .size = size});
    choice->identity->has_secret = true;
    gf_free(GF_MEMORY_OTHER, secret);
    return size > 0 ? GF_OK : refuse(choice->why, "cluster-secret-file: %s is empty", path);
}

static void set_text(char **option, const char *text)
{
    size_t size = strlen(text) + 1;

    gf_free(GF_MEMORY_OTHER, *option);
    *option = memcpy(gf_alloc(GF_MEMORY_OTHER, size), text, size);
}

/* The default of `bind` would shut the peers out. protected-mode still keeps strangers out. */
static void choose_bind(const struct choice *choice)
{
    const struct gf_membership *membership = &choice->identity->membership;
    const char *host = membership->list.seats[membership->charter.seat].host;
    char ip[GF_NODE_NAME_MAX];

    if (!choice->identity->has_secret || strcmp(host, "localhost") == 0) {
        gf_host_resolve(choice->driver, host, ip);
        host = ip;
    }
    if (!gf_host_is_in_bind(host, choice->settings->bind))
        set_text(&choice->settings->bind, gf_host_is_loopback(host) ? host : "* -::*");
}

static int choose_options(const struct choice *choice)
{
    const struct gf_peer_list *list = &choice->identity->membership.list;
    struct gf_settings *settings = choice->settings;
    char text[GF_PEER_LIST_TEXT_MAX];
    int error;

    if (settings->durability_is_implied)
        settings->durability = GF_DURABILITY_SYNC;
    if (settings->durability == GF_DURABILITY_NONE)
        return refuse(choice->why, "durability: a node of a cluster needs sync or async");
    if (settings->port == 0)
        return refuse(choice->why, "port: a node of a cluster needs a TCP port");
    error = settings->cluster_secret_file[0] ? read_secret(choice) : check_loopback(choice);
    if (error != GF_OK)
        return error;
    if (!settings->bind_is_given)
        choose_bind(choice);
    gf_peer_list_format(list, text);
    set_text(&settings->peers, text);
    settings->cluster_size = list->count;
    return GF_OK;
}

static int check_version(const struct choice *choice)
{
    const struct gf_release *release = gf_release_of(choice->settings);
    uint8_t version = choice->identity->membership.version;

    if (gf_release_speaks(release, version))
        return GF_OK;
    return refuse(choice->why,
                  "dir: %s belongs to a cluster of version %u, and this release of gofish speaks "
                  "%u to %u; %s",
                  choice->settings->dir, version, release->oldest, release->newest,
                  version > release->newest
                      ? "the version of a cluster never falls, so start a newer release"
                      : "first update all nodes to a release in between");
}

/* The process is short of something, or may not read: that says nothing about the file. */
static bool is_unknown(int error)
{
    return error != GF_OK && error != GF_ENOENT && error != GF_ECORRUPT;
}

/* Without its id, or without its logs, a member would break the promises that it has made. Other
 * trouble with the directory is reported when it is opened. */
static int read_directory(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    const char *dir = choice->settings->dir;
    struct gf_datadir datadir = {0};
    int error = gf_membership_read(membership, choice->driver, dir);
    int data_error = gf_datadir_read(choice->driver, dir, &datadir);
    bool is_member = error == GF_OK && membership->charter.cluster != 0;

    if (error == GF_EMFILE || error == GF_ENOMEM || (is_unknown(error) && data_error == GF_OK))
        return refuse(choice->why, "dir: cannot read %s/cluster: %s", dir, gf_error_text(error));
    if (error != GF_OK)
        *membership = (struct gf_membership){0};
    if (is_member && check_version(choice) != GF_OK)
        return GF_EINVAL;
    if (is_member ? data_error != GF_ENOENT : !datadir.is_member)
        return GF_OK;
    return refuse(choice->why, "dir: %s/%s is missing or damaged. " GF_DATADIR_MEMBER_ADVICE, dir,
                  is_member ? "gofish" : "cluster");
}

/* Each core needs a partition, and a member cannot ask for more of them. */
static void limit_cores(struct gf_server *server)
{
    if (server->cores_count <= server->settings.partitions)
        return;
    server->cores_count = (uint16_t)server->settings.partitions;
    gf_log_line(GF_LOG_WARNING, "cores: this node uses only %u, one per partition of the cluster",
                server->cores_count);
}

int gf_identity_choose(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                       size_t why_size)
{
    struct gf_settings *settings = &server->settings;
    struct gf_identity identity = {0};
    struct choice choice = {
        .settings = settings,
        .driver = driver,
        .identity = &identity,
        .why = {.text = ret_why, .size = why_size},
    };
    int error = read_directory(&choice);

    if (error != GF_OK)
        return error;
    if (identity.membership.charter.cluster != 0)
        choose_as_member(&choice);
    else if (settings->peers[0] || settings->cluster_size != 1)
        error = choose_as_blank(&choice);
    else
        return GF_OK;
    if (error == GF_OK)
        error = choose_options(&choice);
    if (error != GF_OK)
        return error;
    if (identity.membership.charter.cluster != 0)
        limit_cores(server);
    server->identity = gf_alloc(GF_MEMORY_OTHER, sizeof(identity));
    *server->identity = identity;
    return GF_OK;
}

/* ---- the open directory -------------------------------------------------------------------- */

static int store(const struct gf_server *server, const struct gf_membership *membership,
                 struct gf_driver *driver, struct why why)
{
    int error = gf_membership_write(membership, driver, server->settings.dir);

    if (error != GF_OK)
        return refuse(why, "dir: cannot write %s/cluster: %s", server->settings.dir,
                      gf_error_text(error));
    return GF_OK;
}

/* What a cluster gets if this node founds it. */
static void propose_terms(const struct gf_server *server, struct gf_membership *membership)
{
    membership->hash_seed = server->datadir.hash_seed;
    membership->partitions = server->settings.partitions;
    membership->databases = server->settings.databases;
    membership->charter.alone = gf_identity_must_grow(server);
    if (!membership->charter.alone)
        return;
    membership->version = gf_release_of(&server->settings)->newest; /* as its data may need */
    gf_log_line(GF_LOG_NOTICE,
                "cluster: the data in %s becomes the cluster's, once all other nodes are up with "
                "empty directories",
                server->settings.dir);
}

bool gf_identity_must_grow(const struct gf_server *server)
{
    return server->identity && server->identity->membership.charter.cluster == 0 &&
           !server->datadir.is_new;
}

/* A start removes only the layouts next to the current one, so the old logs stay where they are. */
static void set_logs_aside(struct gf_server *server)
{
    struct gf_datadir *datadir = &server->datadir;

    gf_log_line(GF_LOG_WARNING,
                "cluster: %s/logs-%" PRIu64 " is no longer used, and may be removed",
                server->settings.dir, datadir->layout);
    datadir->layout += 2;
    datadir->partitions = server->settings.partitions;
    datadir->cores = server->cores_count;
    datadir->has_logs = false;
    datadir->is_new = true;
}

int gf_identity_store(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                      size_t why_size)
{
    struct gf_membership *membership = &server->identity->membership;
    struct gf_datadir *datadir = &server->datadir;
    bool was_stale = membership->is_stale;
    int error = GF_OK;

    if (was_stale && !datadir->is_new)
        set_logs_aside(server);
    membership->is_stale = false;
    if (membership->charter.cluster == 0) {
        propose_terms(server, membership);
    } else if (was_stale || !datadir->is_member) {
        datadir->is_member = true;
        datadir->hash_seed = membership->hash_seed;
        error = gf_datadir_change(&server->settings, datadir, driver, ret_why, why_size);
    }
    if (error == GF_OK && (was_stale || !server->identity->is_stored))
        error = store(server, membership, driver, (struct why){.text = ret_why, .size = why_size});
    if (error != GF_OK)
        return error;
    server->charter = membership->charter;
    atomic_init(&server->identity->version, membership->version);
    gf_log_line(GF_LOG_NOTICE, "cluster: this is %s, one of %u nodes, with id %" PRIu64,
                membership->list.seats[server->charter.seat].text, membership->list.count,
                server->charter.id);
    return GF_OK;
}
