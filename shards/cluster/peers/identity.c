/* Reconciles the options with the data directory. See identity.h. */
#include "shards/cluster/peers/identity.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/text.h"
#include "core/tls_context.h"
#include "core/tls_psk.h"
#include "shards/base/placement/client_ids.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/cluster_map.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/location.h"
#include "shards/cluster/peers/relocation.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"

#define IDS_PER_SEAT UINT64_C(1000000000000)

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
        gf_peer_list_parse(list, gf_bytes_of(settings->peers), gf_settings_main_port(settings));

    if (!settings->peers[0])
        return "the option is missing";
    if (!wrong && settings->cluster_size != 1 && settings->cluster_size != list->count)
        return "their number differs from cluster-size";
    return wrong;
}

/* The options ask for more than one copy of a key in memory; the defaults do not count. */
static bool wants_copies(const struct gf_settings *settings)
{
    return settings->cluster_copies > 1 ||
           (settings->durability != GF_DURABILITY_NONE && !settings->durability_is_implied);
}

static bool wants_spread(const struct gf_settings *settings)
{
    return settings->cluster_leaders == GF_LEADERS_SPREAD || settings->join[0];
}

static int check_for_one_leader(const struct choice *choice)
{
    const struct gf_membership *membership = &choice->identity->membership;
    uint64_t copies = choice->settings->cluster_copies;

    if (membership->charter.seat == GF_NO_SEAT)
        return refuse(choice->why,
                      "peers: cannot tell which of them this node is; name it with --node-name. A "
                      "node that is not in the list cannot join: the size of a cluster cannot "
                      "change. For a spread cluster, add --cluster-leaders spread");
    if (copies != 0 && copies != membership->list.count)
        return refuse(choice->why,
                      "cluster-copies: with cluster-leaders one, each of the peers has "
                      "a copy; for fewer, use --cluster-leaders spread");
    return GF_OK;
}

/* A node that joins learns the copies from its cluster. */
static int choose_for_spread(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    struct gf_settings *settings = choice->settings;
    bool has_logs = settings->durability != GF_DURABILITY_NONE;

    if (settings->partitions == 0)
        settings->partitions = GF_PARTITIONS_TO_SPREAD;
    if (membership->charter.seat == GF_NO_SEAT && !settings->join[0])
        gf_log_line(GF_LOG_NOTICE, "peers: this node is none of them, so it joins once they have "
                                   "formed; if it is to be one, check its port and node-name");
    if (membership->charter.seat == GF_NO_SEAT)
        return GF_OK;
    if (has_logs ? settings->cluster_copies % 2 == 0 && settings->cluster_copies != 0
                 : settings->cluster_copies != 1)
        return refuse(choice->why,
                      "cluster-copies: a spread cluster has 3 or 5, or 1 with --durability none");
    if (has_logs && settings->cluster_copies == 1)
        return refuse(choice->why,
                      "cluster-copies: one copy is kept in memory; say so with --durability none");
    if (has_logs)
        membership->copies = settings->cluster_copies != 0 ? (uint8_t)settings->cluster_copies : 3;
    return GF_OK;
}

/* A blank node keeps its id, because seat 0 may have named it as a founder. */
static int choose_as_blank(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    struct gf_charter *charter = &membership->charter;
    struct gf_settings *settings = choice->settings;
    const char *wrong = list_of_options(settings, &membership->list);

    if (wrong && (settings->peers[0] || !settings->join[0]))
        return refuse(choice->why, "peers: %s", wrong);
    choice->identity->given = membership->list;
    membership->version = gf_release_of(settings)->oldest;
    membership->is_spread = wants_spread(settings);
    charter->seats_count = membership->list.count;
    charter->seat = gf_peer_list_find_self(&membership->list, settings, choice->driver);
    if (charter->id == 0 || gf_seat_of(charter->id) != charter->seat)
        gf_membership_renew_id(membership, choice->driver);
    membership->copies = 0;
    return membership->is_spread ? choose_for_spread(choice) : check_for_one_leader(choice);
}

static void overrule(const char *name, uint64_t *option, uint64_t value)
{
    if (*option != value && *option != gf_settings_find(gf_bytes_of(name))->initial.number)
        gf_log_line(GF_LOG_WARNING, "%s: %" PRIu64 " is ignored; the cluster has %" PRIu64, name,
                    *option, value);
    *option = value;
}

static int choose_as_member(const struct choice *choice)
{
    struct gf_membership *membership = &choice->identity->membership;
    struct gf_settings *settings = choice->settings;
    char stored[GF_PEER_LIST_TEXT_MAX];
    struct gf_peer_list given = {0};
    const char *wrong = list_of_options(settings, &given);

    if (!wrong)
        choice->identity->given = given;
    choice->identity->is_stored = true;
    if (gf_relocation_choose(choice->identity, settings, choice->driver, choice->why.text,
                             choice->why.size) != GF_OK)
        return GF_EINVAL;
    if (!wrong)
        wrong = gf_peer_list_conflict(&membership->list, &given);
    gf_peer_list_format(&membership->list, stored);
    if (membership->voters_since != 0) {
        gf_log_line(GF_LOG_NOTICE, "cluster: the map's voters were last %s", stored);
    } else if (wrong && (settings->peers[0] || !membership->is_spread)) {
        gf_log_line(GF_LOG_WARNING, "peers: %s; this node stays a member of %s", wrong, stored);
    } else if (!wrong && !gf_peer_list_equal(&given, &membership->list)) {
        gf_log_line(GF_LOG_WARNING, "peers: the addresses change; they were %s", stored);
        membership->list = given;
        choice->identity->is_stored = false;
    }
    if (membership->is_spread && settings->join[0])
        gf_log_line(GF_LOG_NOTICE, "join: this node has joined the cluster of %s, and stays in it",
                    stored);
    settings->partitions_is_chosen = settings->partitions == 0;
    overrule("partitions", &settings->partitions, membership->partitions);
    overrule("databases", &settings->databases, membership->databases);
    return GF_OK;
}

/* ---- other options ------------------------------------------------------------------------- */

static int check_loopback(const struct choice *choice)
{
    const struct gf_peer_list *list = &choice->identity->membership.list;
    char ip[GF_NODE_NAME_MAX];

    for (uint32_t seat = 0; seat <= list->count; seat++) {
        const struct gf_peer_name *name =
            seat < list->count ? &list->seats[seat] : &choice->identity->join;

        /* A node has joined under that name without a secret. */
        if (name->port == 0 || (seat < list->count && choice->identity->membership.ips[seat][0]))
            continue;
        gf_host_resolve(choice->driver, name->host, ip);
        if (!gf_host_is_loopback(ip))
            return refuse(choice->why,
                          "%s: %s is not on a loopback address, so all nodes need the same "
                          "--cluster-secret-file",
                          seat < list->count ? "peers" : "join", name->text);
    }
    return GF_OK;
}

/* White space at the end of the file is not part of the secret. */
static int read_secret(const struct choice *choice, const char *option, const char *path,
                       struct gf_proof_key *ret_key)
{
    char *secret;
    size_t size;
    int error = choice->driver->ops->file_read(choice->driver, path, &secret, &size);

    if (error != GF_OK)
        return refuse(choice->why, "%s: cannot read %s: %s", option, path, gf_error_text(error));
    while (size > 0 && isspace((unsigned char)secret[size - 1]))
        size--;
    if (size > 0)
        gf_proof_key_init(ret_key, (struct gf_bytes){.data = secret, .size = size});
    gf_free(GF_MEMORY_OTHER, secret);
    return size > 0 ? GF_OK : refuse(choice->why, "%s: %s is empty", option, path);
}

static int choose_secrets(const struct choice *choice)
{
    const char *first = choice->settings->cluster_secret_file;
    const char *second = choice->settings->cluster_second_secret_file;
    struct gf_identity *identity = choice->identity;
    int error;

    identity->has_secret = first[0] != '\0';
    identity->has_second_secret = second[0] != '\0';
    if (!first[0] && second[0])
        return refuse(choice->why, "cluster-second-secret-file: it needs cluster-secret-file");
    if (!first[0])
        return check_loopback(choice);
    error = read_secret(choice, "cluster-secret-file", first, &identity->key);
    if (error != GF_OK || !second[0])
        return error;
    return read_secret(choice, "cluster-second-secret-file", second, &identity->second_key);
}

static int choose_encryption(const struct choice *choice)
{
    struct gf_identity *identity = choice->identity;

    if (!identity->has_secret || choice->settings->cluster_encryption == GF_ENCRYPTION_NO)
        return GF_OK;
    identity->is_tls_optional = choice->settings->cluster_encryption == GF_ENCRYPTION_OPTIONAL;
    identity->tls = gf_tls_psk_context_create();
    if (!identity->tls)
        return refuse(choice->why, "cluster-encryption: it needs TLS 1.3 with X25519: %s",
                      gf_tls_take_error());
    return GF_OK;
}

static void set_text(char **option, const char *text)
{
    gf_free(GF_MEMORY_OTHER, *option);
    *option = gf_text_copy(text);
}

/* The default of `bind` would shut the peers out. protected-mode still keeps strangers out. */
static void choose_bind(const struct choice *choice)
{
    const struct gf_identity *identity = choice->identity;
    const char *host = identity->self.host;
    char ip[GF_NODE_NAME_MAX];

    if (!gf_membership_is_listed(&identity->membership) && !identity->has_secret &&
        !gf_host_is_loopback(host))
        return;
    if (!choice->identity->has_secret || strcmp(host, "localhost") == 0) {
        gf_host_resolve(choice->driver, host, ip);
        host = ip;
    }
    if (!gf_host_is_in_bind(host, choice->settings->bind))
        set_text(&choice->settings->bind, gf_host_is_loopback(host) ? host : "* -::*");
}

/* A node that no list of peers has named is named after its machine, unless it has a node-name. */
static int choose_names(const struct choice *choice)
{
    struct gf_identity *identity = choice->identity;
    const struct gf_settings *settings = choice->settings;
    struct gf_membership *membership = &identity->membership;

    if (strlen(settings->cluster_zone) >= GF_ZONE_MAX ||
        strpbrk(settings->cluster_zone, " \t\r\n,"))
        return refuse(choice->why, "cluster-zone: one word of fewer than %u bytes", GF_ZONE_MAX);
    if (settings->join[0] &&
        !gf_peer_name_parse(&identity->join, settings->join, gf_settings_main_port(settings)))
        return refuse(choice->why, "join: a node is written host:port, or [IPv6 address]:port");
    if (gf_membership_is_listed(membership)) {
        identity->self = membership->voters_since != 0
                             ? membership->name
                             : membership->list.seats[membership->charter.seat];
        return GF_OK;
    }
    if (!gf_peer_name_of_options(&identity->self, settings, choice->driver))
        return refuse(choice->why,
                      "node-name: this node needs a name of the form host or host:port");
    if (membership->voters_since != 0) /* a seat belongs to a name, and that may have changed */
        membership->charter.seat = gf_peer_list_find(&membership->list, &identity->self);
    return GF_OK;
}

static int choose_durability(const struct choice *choice)
{
    struct gf_settings *settings = choice->settings;

    if (choice->identity->membership.copies != 0) {
        if (settings->durability == GF_DURABILITY_NONE && !settings->durability_is_implied)
            return refuse(choice->why,
                          "durability: this cluster keeps copies, so it needs sync or async");
        if (settings->durability_is_implied)
            settings->durability = GF_DURABILITY_SYNC;
        settings->cluster_leaders = GF_LEADERS_SPREAD;
        overrule("cluster-copies", &settings->cluster_copies, choice->identity->membership.copies);
        return GF_OK;
    }
    if (choice->identity->membership.is_spread) {
        if (wants_copies(settings) && choice->identity->membership.charter.cluster != 0)
            gf_log_line(GF_LOG_WARNING, "durability and cluster-copies are ignored: the cluster "
                                        "keeps one copy of each key, in memory");
        settings->durability = GF_DURABILITY_NONE;
        settings->durability_is_implied = false;
        settings->cluster_leaders = GF_LEADERS_SPREAD;
        settings->cluster_copies = 1;
        return GF_OK;
    }
    if (wants_spread(settings))
        return refuse(choice->why,
                      "dir: %s belongs to a cluster with one leader, which cannot spread by an "
                      "option; start this node as before, and run gofish-cluster spread",
                      settings->dir);
    if (settings->durability_is_implied)
        settings->durability = GF_DURABILITY_SYNC;
    if (settings->durability == GF_DURABILITY_NONE)
        return refuse(choice->why, "durability: a node of a cluster needs sync or async");
    settings->cluster_leaders = GF_LEADERS_ONE;
    return GF_OK;
}

/* The options that a node had before CLUSTER SPREAD must still start it. */
static void drop_sentinel_port(const struct choice *choice)
{
    if (!choice->identity->membership.is_converted || choice->settings->sentinel_port == 0)
        return;
    gf_log_line(GF_LOG_WARNING, "sentinel-port is ignored: a spread cluster has no master");
    choice->settings->sentinel_port = 0;
}

static int choose_options(const struct choice *choice)
{
    const struct gf_peer_list *list = gf_membership_founders(&choice->identity->membership);
    struct gf_settings *settings = choice->settings;
    char text[GF_PEER_LIST_TEXT_MAX];
    int error = choose_durability(choice);

    if (error == GF_OK && gf_settings_main_port(settings) == 0)
        return refuse(choice->why, "port: a node of a cluster needs a TCP port");
    if (error == GF_OK)
        error = choose_names(choice);
    if (error == GF_OK)
        error = choose_secrets(choice);
    if (error != GF_OK)
        return error;
    drop_sentinel_port(choice);
    if (!settings->bind_is_given)
        choose_bind(choice);
    gf_peer_list_format(list, text);
    set_text(&settings->peers, text);
    settings->cluster_size = list->count > 0 ? list->count : 1;
    return GF_OK;
}

static int check_version(const struct choice *choice)
{
    const struct gf_release *release = gf_release_of(choice->settings);
    uint8_t version = choice->identity->membership.version;

    if (gf_release_is_held(choice->settings) && version == release->newest)
        gf_log_line(
            GF_LOG_WARNING,
            "cluster-hold-version comes too late: the cluster has version %u, which never falls",
            version);
    if (version <= release->newest) /* one below the oldest rises (version.h) */
        return GF_OK;
    return refuse(choice->why,
                  "dir: %s belongs to a cluster of version %u, and this release of gofish speaks "
                  "%u to %u; the version of a cluster never falls, so start a newer release",
                  choice->settings->dir, version, release->oldest, release->newest);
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
    if (is_member ? data_error != GF_ENOENT || membership->is_spread : !datadir.is_member)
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
        error = choose_as_member(&choice);
    else if (settings->peers[0] || settings->cluster_size != 1 || wants_spread(settings) ||
             settings->cluster_copies > 1)
        error = choose_as_blank(&choice);
    else
        return GF_OK;
    if (error == GF_OK)
        error = choose_options(&choice);
    if (error == GF_OK)
        error = choose_encryption(&choice);
    if (error != GF_OK)
        return error;
    if (identity.membership.charter.cluster != 0)
        limit_cores(server);
    server->identity = gf_alloc(GF_MEMORY_OTHER, sizeof(identity));
    *server->identity = identity;
    return GF_OK;
}

void gf_identity_destroy(struct gf_identity *identity)
{
    if (identity)
        gf_tls_psk_context_destroy(identity->tls);
    gf_free(GF_MEMORY_OTHER, identity);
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
    membership->version = gf_release_version_alone(&server->settings);
    gf_log_line(GF_LOG_NOTICE,
                "cluster: the data in %s becomes the cluster's, once all other nodes are up with "
                "empty directories",
                server->settings.dir);
}

bool gf_identity_must_grow(const struct gf_server *server)
{
    return server->identity->membership.charter.cluster == 0 && !server->datadir.is_new;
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
    gf_location_store(server->identity, &server->settings, driver);
    server->charter = membership->charter;
    atomic_init(&server->next_client, server->charter.seat * IDS_PER_SEAT);
    atomic_init(&server->identity->version, membership->version);
    gf_log_line(GF_LOG_NOTICE, "cluster: this is %s, one of %u nodes, with id %" PRIu64,
                membership->list.seats[server->charter.seat].text, membership->list.count,
                server->charter.id);
    return GF_OK;
}

/* ---- a spread cluster ------------------------------------------------------------------------ */

bool gf_identity_is_spread(const struct gf_server *server)
{
    return server->identity && server->identity->membership.is_spread;
}

bool gf_identity_has_copies(const struct gf_server *server)
{
    return server->identity->membership.copies != 0 &&
           server->identity->membership.charter.cluster != 0;
}

static int directory_take(const char *dir, struct gf_driver *driver, struct why why)
{
    struct gf_datadir datadir;
    int error = driver->ops->dir_make(driver, dir);

    if (error == GF_OK)
        error = driver->ops->dir_lock(driver, dir);
    if (error != GF_OK)
        return refuse(why, "dir: cannot use %s: %s; each node needs a directory of its own", dir,
                      gf_error_text(error));
    if (gf_datadir_read(driver, dir, &datadir) != GF_ENOENT)
        return refuse(why,
                      "dir: %s has stored data, which a spread cluster would not read; give "
                      "this node another directory",
                      dir);
    return GF_OK;
}

/* A member without its logs would vote as if it had promised nothing, so it takes another id. A
 * blank founder opens the directory too, and so keeps the id that the others know. */
static int logs_open(struct gf_server *server, struct gf_driver *driver, struct why why)
{
    struct gf_identity *identity = server->identity;
    struct gf_membership *membership = &identity->membership;
    struct gf_datadir *datadir = &server->datadir;
    bool had_none = gf_datadir_read(driver, server->settings.dir, datadir) == GF_ENOENT;
    int error = gf_datadir_open(&server->settings, server->cores_count, driver, datadir, why.text,
                                why.size);

    if (error == GF_OK && !datadir->is_new && !datadir->is_member)
        return refuse(why,
                      "dir: %s has a single node's data, which a spread cluster would not read. To "
                      "keep it, form a cluster with only --peers, and then run gofish-cluster "
                      "spread; or give this node another directory",
                      server->settings.dir);
    if (error != GF_OK || membership->charter.cluster == 0)
        return error;
    if (had_none) {
        gf_membership_renew_id(membership, driver);
        identity->is_stored = false;
    }
    if (membership->is_stale && !datadir->is_new)
        set_logs_aside(server);
    if (datadir->is_member && !membership->is_stale)
        return GF_OK;
    identity->is_stored = false;
    datadir->is_member = true;
    datadir->hash_seed = membership->hash_seed;
    return gf_datadir_change(&server->settings, datadir, driver, why.text, why.size);
}

static bool drained_read(const struct gf_server *server, struct gf_driver *driver)
{
    if (gf_small_file_read(driver, server->settings.dir, "drained", NULL) != GF_OK)
        return false;
    gf_log_line(GF_LOG_NOTICE, "cluster: this node is drained; CLUSTER DRAIN CANCEL ends that");
    return true;
}

/* The file is empty, so that a full disk takes it. */
void gf_identity_keep_drained(struct gf_server *server, struct gf_driver *driver, bool is_drained)
{
    const char *dir = server->settings.dir;
    int error;

    if (server->identity->is_drained == is_drained)
        return;
    error = is_drained ? gf_small_file_replace(driver, dir, "drained", GF_BYTES(""))
                       : gf_small_file_remove(driver, dir, "drained");
    if (error == GF_OK || (error == GF_ENOENT && !is_drained))
        server->identity->is_drained = is_drained;
}

int gf_identity_open_spread(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                            size_t why_size)
{
    struct gf_identity *identity = server->identity;
    struct gf_membership *membership = &identity->membership;
    struct why why = {.text = ret_why, .size = why_size};
    bool is_founder = membership->charter.seat != GF_NO_SEAT;
    int error = membership->copies != 0 ? logs_open(server, driver, why)
                                        : directory_take(server->settings.dir, driver, why);

    if (membership->charter.cluster == 0) {
        driver->ops->random(driver, &membership->hash_seed, sizeof(membership->hash_seed));
        membership->partitions = server->settings.partitions;
        membership->databases = server->settings.databases;
    }
    membership->is_stale = false; /* the folder of the map's log is named after the id */
    if (error == GF_OK && !identity->is_stored && (is_founder || membership->charter.cluster != 0))
        error = store(server, membership, driver, why);
    if (error != GF_OK)
        return error;
    if (identity->join_trust == GF_JOIN_TRUSTED)
        gf_location_store(identity, &server->settings, driver);
    while (identity->life == 0)
        driver->ops->random(driver, &identity->life, sizeof(identity->life));
    atomic_init(&server->next_client, gf_life_first_client(identity->life));
    identity->is_drained = drained_read(server, driver);
    atomic_init(&identity->version, membership->version);
    server->hash_seed = membership->hash_seed;
    gf_log_line(GF_LOG_NOTICE, "cluster: this is %s, %s a spread cluster", identity->self.text,
                !is_founder                     ? "which joins"
                : membership->voters_since == 0 ? "a founder of"
                                                : "a voter of");
    return GF_OK;
}

/* ---- CLUSTER SPREAD -------------------------------------------------------------------------- */

struct gf_membership gf_identity_as_spread(const struct gf_identity *identity)
{
    struct gf_membership next = identity->membership;

    GF_ASSERT(atomic_load(&identity->is_prepared));
    GF_ASSERT(!next.is_spread);
    memcpy(next.charter.founders, identity->spread_founders, sizeof(next.charter.founders));
    next.version = atomic_load(&identity->version);
    next.charter.alone = next.charter.has_grown = false;
    next.is_spread = next.is_converted = true;
    next.copies = (uint8_t)next.list.count;
    return next;
}

/* Other nodes find a client by its id, so the life is one that has the ids given out so far. */
void gf_identity_spread(struct gf_server *server, struct gf_driver *driver)
{
    struct gf_identity *identity = server->identity;
    uint64_t random;

    identity->membership = gf_identity_as_spread(identity);
    driver->ops->random(driver, &random, sizeof(random));
    identity->life = gf_life_of_client(atomic_load(&server->next_client), random);
}
