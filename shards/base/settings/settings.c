/* Options: where they come from, and what they must satisfy together. */
#include "shards/base/settings/settings.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/daemon.h"
#include "core/error.h"
#include "core/text.h"
#include "core/thread.h"
#include "protocol/rdb/format.h"
#include "shards/base/settings/destinations.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/notify_flags.h"
#include "shards/base/settings/output_limit.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/slot_metrics.h"
#include "shards/base/settings/word_list.h"

static const struct gf_option_value gf_durability_values[] = {
    {.name = "none", .value = GF_DURABILITY_NONE},
    {.name = "async", .value = GF_DURABILITY_ASYNC},
    {.name = "sync", .value = GF_DURABILITY_SYNC},
    {.name = NULL},
};

static const struct gf_option_value gf_appendonly_values[] = {
    {.name = "auto", .value = GF_APPEND_AUTO},
    {.name = "yes", .value = GF_APPEND_YES},
    {.name = "no", .value = GF_APPEND_NO},
    {.name = NULL},
};

static const struct gf_option_value gf_appendfsync_values[] = {
    {.name = "auto", .value = GF_APPEND_AUTO},
    {.name = "everysec", .value = GF_APPEND_EVERYSEC},
    {.name = "always", .value = GF_APPEND_ALWAYS},
    {.name = "no", .value = GF_APPEND_NO},
    {.name = NULL},
};

/* clang-format off */
static const struct gf_option_value gf_io_driver_values[] = {
    {.name = "auto", .value = GF_IO_AUTO},
#define DRIVER(id, text, create) {.name = (text), .value = (id)},
    GF_DRIVERS(DRIVER)
#undef DRIVER
    {.name = NULL},
};
/* clang-format on */

static const struct gf_option_value gf_encryption_values[] = {
    {.name = "no", .value = GF_ENCRYPTION_NO},
    {.name = "yes", .value = GF_ENCRYPTION_YES},
    {.name = "optional", .value = GF_ENCRYPTION_OPTIONAL},
    {0},
};

static const struct gf_option_value gf_leaders_values[] = {
    {.name = "one", .value = GF_LEADERS_ONE},
    {.name = "spread", .value = GF_LEADERS_SPREAD},
    {.name = NULL},
};

static const struct gf_option_value gf_pipeline_order_values[] = {
    {.name = "keys", .value = GF_PIPELINE_KEYS},
    {.name = "pushes", .value = GF_PIPELINE_PUSHES},
    {.name = "strict", .value = GF_PIPELINE_STRICT},
    {.name = NULL},
};

static const struct gf_option_value gf_tls_auth_values[] = {
    {.name = "no", .value = GF_TLS_AUTH_NO},
    {.name = "yes", .value = GF_TLS_AUTH_YES},
    {.name = "optional", .value = GF_TLS_AUTH_OPTIONAL},
    {.name = NULL},
};

static const struct gf_option_value gf_certificate_user_values[] = {
    {.name = "off", .value = GF_CERTIFICATE_USER_OFF},
    {.name = "CN", .value = GF_CERTIFICATE_USER_CN},
    {.name = "URI", .value = GF_CERTIFICATE_USER_URI},
    {.name = NULL},
};

static const struct gf_option_value gf_endpoint_values[] = {
    {.name = "ip", .value = GF_ENDPOINT_IP},
    {.name = "hostname", .value = GF_ENDPOINT_HOSTNAME},
    {.name = "unknown-endpoint", .value = GF_ENDPOINT_UNKNOWN},
    {.name = NULL},
};

/* In the order in which Redis lists them; then go-fish's own. */
static const struct gf_option_value gf_policy_values[] = {
    {.name = "volatile-lru", .value = GF_VOLATILE_LRU},
    {.name = "volatile-lfu", .value = GF_VOLATILE_LFU},
    {.name = "volatile-random", .value = GF_VOLATILE_RANDOM},
    {.name = "volatile-ttl", .value = GF_VOLATILE_TTL},
    {.name = "volatile-lrm", .value = GF_VOLATILE_LRM},
    {.name = "allkeys-lru", .value = GF_ALLKEYS_LRU},
    {.name = "allkeys-lfu", .value = GF_ALLKEYS_LFU},
    {.name = "allkeys-random", .value = GF_ALLKEYS_RANDOM},
    {.name = "allkeys-lrm", .value = GF_ALLKEYS_LRM},
    {.name = "noeviction", .value = GF_NOEVICTION},
    {.name = "volatile-hits", .value = GF_VOLATILE_HITS},
    {.name = "allkeys-hits", .value = GF_ALLKEYS_HITS},
    {.name = NULL},
};

static const struct gf_option_value gf_debug_values[] = {
    {.name = "no", .value = GF_DEBUG_NO},
    {.name = "yes", .value = GF_DEBUG_YES},
    {.name = "local", .value = GF_DEBUG_LOCAL},
    {.name = NULL},
};

static const struct gf_option_value gf_export_rdb_values[] = {
    {.name = "auto", .value = GF_RDB_VERSION_STREAM_2},
    {.name = "12", .value = GF_RDB_VERSION_FIELD_EXPIRY},
    {.name = "14", .value = GF_RDB_VERSION_ARRAY},
    {.name = "80", .value = GF_RDB_VERSION_VALKEY},
    {0},
};

static const struct gf_option_value gf_supervisor_values[] = {
    {.name = "no", .value = GF_SUPERVISOR_NONE},
    {.name = "auto", .value = GF_SUPERVISOR_AUTO},
    {.name = "systemd", .value = GF_SUPERVISOR_SYSTEMD},
    {.name = "upstart", .value = GF_SUPERVISOR_UPSTART},
    {.name = NULL},
};

/* What a row's columns mean depends on its type; everything else is the same. */
#define ROW_BOOL(def, lo, hi) .initial = {.boolean = (def)}
#define ROW_UINT(def, lo, hi) .initial = {.number = (def)}, .min = (lo), .max = (hi)
#define ROW_INT(def, lo, hi) .initial = {.integer = (def)}, .min = (lo), .max = (hi)
#define ROW_SIZE(def, lo, hi) .initial = {.number = (def)}, .min = (lo), .max = (hi)
#define ROW_ENUM(def, lo, hi) .initial = {.choice = (def)}, .values = (lo)
#define ROW_TEXT(def, lo, hi) .initial = {.text = (def)}

static const struct gf_option rows[] = {
#define GF_ROW(field, kind, def, lo, hi, moment, text)                                             \
    {                                                                                              \
        .name = #field,                                                                            \
        .type = GF_OPTION_##kind,                                                                  \
        .when = GF_OPTION_##moment,                                                                \
        .offset = offsetof(struct gf_settings, field),                                             \
        ROW_##kind(def, lo, hi),                                                                   \
        .doc = (text),                                                                             \
    },
    GF_CORE_OPTIONS(GF_ROW) GF_PROTOCOL_OPTIONS(GF_ROW) GF_MODULES_OPTIONS(GF_ROW)
        GF_SHARDS_OPTIONS(GF_ROW) GF_REDIS_OPTIONS(GF_ROW)
#undef GF_ROW
};

const struct gf_option *gf_settings_rows(size_t *ret_count)
{
    *ret_count = GF_COUNT(rows);
    return rows;
}

static const struct gf_settings_alias aliases[] = {
    {.name = "cluster-slave-no-failover", .option = "cluster-replica-no-failover"},
    {.name = "cluster-slave-validity-factor", .option = "cluster-replica-validity-factor"},
    {.name = "commandlog-execution-slower-than", .option = "slowlog-log-slower-than"},
    {.name = "commandlog-slow-execution-max-len", .option = "slowlog-max-len"},
    {.name = "hash-max-ziplist-entries", .option = "hash-max-listpack-entries"},
    {.name = "hash-max-ziplist-value", .option = "hash-max-listpack-value"},
    {.name = "list-max-ziplist-size", .option = "list-max-listpack-size"},
    {.name = "lua-time-limit", .option = "busy-reply-threshold"},
    {.name = "min-slaves-max-lag", .option = "min-replicas-max-lag"},
    {.name = "min-slaves-to-write", .option = "min-replicas-to-write"},
    {.name = "primaryauth", .option = "masterauth"},
    {.name = "primaryuser", .option = "masteruser"},
    {.name = "repl-ping-slave-period", .option = "repl-ping-replica-period"},
    {.name = "slave-announce-ip", .option = "replica-announce-ip"},
    {.name = "slave-announce-port", .option = "replica-announce-port"},
    {.name = "slave-ignore-maxmemory", .option = "replica-ignore-maxmemory"},
    {.name = "slave-lazy-flush", .option = "replica-lazy-flush"},
    {.name = "slave-priority", .option = "replica-priority"},
    {.name = "slave-read-only", .option = "replica-read-only"},
    {.name = "slave-serve-stale-data", .option = "replica-serve-stale-data"},
    {.name = "slaveof", .option = "replicaof"},
    {.name = "zset-max-ziplist-entries", .option = "zset-max-listpack-entries"},
    {.name = "zset-max-ziplist-value", .option = "zset-max-listpack-value"},
};

const struct gf_settings_alias *gf_settings_aliases(size_t *ret_count)
{
    *ret_count = GF_COUNT(aliases);
    return aliases;
}

const struct gf_settings_alias *gf_settings_alias_of(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(aliases); i++) {
        if (gf_bytes_is(name, aliases[i].name))
            return &aliases[i];
    }
    return NULL;
}

const struct gf_option *gf_settings_find(struct gf_bytes name)
{
    const struct gf_settings_alias *alias = gf_settings_alias_of(name);

    return gf_option_find(rows, GF_COUNT(rows), alias ? gf_bytes_of(alias->option) : name);
}

void gf_settings_init(struct gf_settings *settings)
{
    *settings = (struct gf_settings){0};
    gf_options_init(rows, GF_COUNT(rows), settings);
    gf_settings_lists_init(settings);
}

void gf_settings_deinit(struct gf_settings *settings)
{
    gf_settings_lists_deinit(settings);
    gf_options_deinit(rows, GF_COUNT(rows), settings);
}

void gf_settings_copy(struct gf_settings *to, const struct gf_settings *from)
{
    *to = *from;
    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        if (gf_settings_is_list(&rows[i])) {
            (void)gf_rope_acquire(gf_settings_list(from, &rows[i]));
        } else if (rows[i].type == GF_OPTION_TEXT) {
            char **field = (char **)(void *)((char *)to + rows[i].offset);

            *field = gf_text_copy(*field);
        }
    }
}

/* What durability makes of an option that only says it in Redis's words; NULL: another option. */
static const char *value_by_durability(const struct gf_settings *settings,
                                       const struct gf_option *row)
{
    static const char *const appendonly[] = {"no", "yes", "yes"};
    static const char *const appendfsync[] = {"no", "everysec", "always"};

    if (row->offset == offsetof(struct gf_settings, appendonly))
        return appendonly[settings->durability];
    if (row->offset == offsetof(struct gf_settings, appendfsync))
        return appendfsync[settings->durability];
    return NULL;
}

void gf_settings_take_redis_words(struct gf_settings *settings)
{
    int said = GF_DURABILITY_NONE;

    if (settings->appendonly == GF_APPEND_YES)
        said = settings->appendfsync == GF_APPEND_ALWAYS ? GF_DURABILITY_SYNC : GF_DURABILITY_ASYNC;
    if (settings->durability == GF_DURABILITY_ASYNC && said == GF_DURABILITY_SYNC)
        settings->durability = GF_DURABILITY_SYNC; /* nobody has said otherwise */
    if (said <= settings->durability) {
        settings->appendonly = GF_APPEND_AUTO;
        settings->appendfsync = GF_APPEND_AUTO;
    }
}

void gf_settings_derive_durability(struct gf_settings *settings, bool saves_nothing)
{
    bool keeps_nothing = settings->appendonly == GF_APPEND_NO && saves_nothing;

    settings->durability = keeps_nothing ? GF_DURABILITY_NONE : GF_DURABILITY_ASYNC;
    settings->durability_is_implied = true;
    gf_settings_take_redis_words(settings);
}

/* Nobody is told that there is a log, or none, when it is not so. */
static int check_durability(const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        const char *value = value_by_durability(settings, &rows[i]);
        char said[GF_SETTINGS_VALUE_SIZE];
        size_t size;

        if (!value || gf_option_is_initial(&rows[i], settings))
            continue;
        size = gf_option_format(&rows[i], settings, said, sizeof(said));
        if (!gf_bytes_is((struct gf_bytes){.data = said, .size = size}, value)) {
            snprintf(ret_why, why_size, "%s: only '%s' works with --durability %s", rows[i].name,
                     value, gf_durability_values[settings->durability].name);
            return GF_EINVAL;
        }
    }
    return GF_OK;
}

static bool is_apart(uint64_t port, const struct gf_settings *settings, uint64_t other)
{
    return port == 0 ||
           (gf_settings_main_port(settings) != 0 && port != settings->port && port != other);
}

bool gf_settings_spared(const struct gf_settings *settings, struct gf_database_set *ret_set)
{
    struct gf_bytes rest = gf_bytes_of(settings->maxmemory_spared_databases);
    struct gf_database_set set = {0};

    for (struct gf_bytes word; (word = gf_word_list_next(&rest)).size > 0;) {
        uint64_t db;

        if (!gf_bytes_parse_u64(word, &db) || db >= GF_DATABASES_MAX)
            return false;
        set.bits[db / 64] |= UINT64_C(1) << db % 64;
        set.has_any |= db < settings->databases;
    }
    *ret_set = set;
    return true;
}

int gf_settings_check(const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    struct gf_database_set spared;
    uint32_t notify_flags;
    uint32_t slot_metrics;

    if ((settings->partitions & (settings->partitions - 1)) != 0) {
        snprintf(ret_why, why_size, "partitions: must be a power of two, for example 256");
        return GF_EINVAL;
    }
    if (gf_settings_main_port(settings) == 0 && settings->unixsocket[0] == '\0') {
        snprintf(ret_why, why_size,
                 "port: 0 turns TCP off, so it needs a unixsocket or a tls-port");
        return GF_EINVAL;
    }
    if (!is_apart(settings->tls_port, settings, settings->sentinel_port) ||
        !is_apart(settings->tls_port, settings, settings->balancer_port)) {
        snprintf(ret_why, why_size,
                 "tls-port: another option has that port; for TLS alone, set port 0");
        return GF_EINVAL;
    }
    if (!is_apart(settings->sentinel_port, settings, settings->balancer_port) ||
        !is_apart(settings->balancer_port, settings, settings->sentinel_port)) {
        snprintf(ret_why, why_size,
                 "port: it cannot be 0 beside sentinel-port or balancer-port, and all three must "
                 "differ");
        return GF_EINVAL;
    }
    if (!is_apart(settings->http_port, settings, settings->tls_port) ||
        !is_apart(settings->http_port, settings, settings->sentinel_port) ||
        !is_apart(settings->http_port, settings, settings->balancer_port)) {
        snprintf(ret_why, why_size,
                 "http-port: it needs port or tls-port, and a number of its own");
        return GF_EINVAL;
    }
    if (!gf_slot_metrics_parse(settings->cluster_slot_stats_enabled, &slot_metrics)) {
        snprintf(ret_why, why_size,
                 "argument(s) must be one of the following: no, yes, cpu, net, mem");
        return GF_EINVAL;
    }
    if (!gf_notify_parse(settings->notify_keyspace_events, &notify_flags)) {
        snprintf(ret_why, why_size, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
        return GF_EINVAL;
    }
    if (!gf_settings_spared(settings, &spared)) {
        snprintf(ret_why, why_size,
                 "maxmemory-spared-databases: must be numbers from 0 to %d, separated by spaces",
                 GF_DATABASES_MAX - 1);
        return GF_EINVAL;
    }
    return check_durability(settings, ret_why, why_size);
}

static int set_destinations(struct gf_settings *settings, const struct gf_option *row,
                            struct gf_bytes value, char *ret_why, size_t why_size)
{
    struct gf_destinations *trial = gf_destinations_create(value);

    if (!trial) {
        snprintf(ret_why, why_size, "only FEED.CREATE and SITE.LINK can set it");
        return GF_EINVAL;
    }
    gf_destinations_destroy(trial);
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

/* Only the classes of clients that are named change. */
static int set_output_limits(struct gf_settings *settings, const struct gf_option *row,
                             struct gf_bytes value, char *ret_why, size_t why_size)
{
    struct gf_output_limit limits[GF_OUTPUT_CLASSES] = {0};
    char text[GF_OUTPUT_LIMIT_TEXT_MAX];
    const char *wrong;
    int error;

    (void)gf_output_limit_parse(settings->client_output_buffer_limit, limits);
    error = gf_option_parse(row, settings, value, ret_why, why_size);
    if (error != GF_OK)
        return error;
    wrong = gf_output_limit_parse(settings->client_output_buffer_limit, limits);
    if (wrong) {
        snprintf(ret_why, why_size, "%s", wrong);
        return GF_EINVAL;
    }
    value = (struct gf_bytes){.data = text, .size = gf_output_limit_format(limits, text)};
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

static bool is_percentage(struct gf_bytes value)
{
    return value.size > 0 && value.data[value.size - 1] == '%';
}

/* "80%" of what the machine or container has. The field holds bytes. */
static int set_machine_share(struct gf_settings *settings, const struct gf_option *row,
                             struct gf_bytes value, char *ret_why, size_t why_size)
{
    char text[GF_I64_TEXT_MAX];
    uint64_t percent;

    if (!gf_bytes_parse_u64(gf_text_head(value, value.size - 1), &percent) || percent < 1 ||
        percent > 100) {
        snprintf(ret_why, why_size, "argument must be a memory value, or 1%% to 100%%");
        return GF_EINVAL;
    }
    value = gf_bytes_of_u64(text, gf_machine_memory_limit() / 100 * percent);
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

/* "1gb" or "5%". */
static bool clients_limit_parse(struct gf_bytes value, uint64_t *ret_number, bool *ret_is_percent)
{
    *ret_is_percent = is_percentage(value);
    if (!*ret_is_percent)
        return gf_bytes_parse_memory(value, ret_number) && *ret_number <= INT64_MAX;
    value.size--;
    return gf_bytes_parse_u64(value, ret_number);
}

/* The field holds plain bytes or a percentage, as Redis shows them. */
static int set_clients_limit(struct gf_settings *settings, const struct gf_option *row,
                             struct gf_bytes value, char *ret_why, size_t why_size)
{
    char text[GF_I64_TEXT_MAX + 1];
    uint64_t number;
    bool is_percent;

    if (!clients_limit_parse(value, &number, &is_percent)) {
        snprintf(ret_why, why_size, "argument must be a memory or percent value");
        return GF_EINVAL;
    }
    if (is_percent && number > 100) {
        snprintf(ret_why, why_size, "percentage argument must be less or equal to 100");
        return GF_EINVAL;
    }
    value = (struct gf_bytes){.data = text, .size = gf_u64_format(text, number)};
    if (is_percent && number > 0)
        text[value.size++] = '%';
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

uint64_t gf_settings_clients_size(const struct gf_settings *settings)
{
    uint64_t number = 0;
    bool is_percent;

    (void)clients_limit_parse(gf_bytes_of(settings->maxmemory_clients), &number, &is_percent);
    return is_percent ? settings->maxmemory / 100 * number : number;
}

/* Other characters would break the lines of CLUSTER NODES. */
bool gf_host_is_valid(struct gf_bytes host)
{
    for (size_t i = 0; i < host.size; i++) {
        if (!isalnum((unsigned char)host.data[i]) && !memchr("-._:%", host.data[i], 5))
            return false;
    }
    return host.size <= GF_ANNOUNCED_HOST_MAX;
}

static bool takes_host(const struct gf_option *row)
{
    return row->offset == offsetof(struct gf_settings, cluster_announce_ip) ||
           row->offset == offsetof(struct gf_settings, cluster_announce_hostname);
}

/* The field holds the digits as they are written: 770 for 0770. */
static int set_octal(struct gf_settings *settings, const struct gf_option *row,
                     struct gf_bytes value, char *ret_why, size_t why_size)
{
    if (gf_bytes_match(GF_BYTES("*[^0-7]*"), value, false)) {
        snprintf(ret_why, why_size, "argument must be an octal number, for example 770");
        return GF_EINVAL;
    }
    while (value.size > 1 && value.data[0] == '0')
        value = (struct gf_bytes){.data = value.data + 1, .size = value.size - 1};
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

static int set_list(struct gf_settings *settings, const struct gf_option *row,
                    struct gf_bytes value, char *ret_why, size_t why_size)
{
    struct gf_rope *list;

    if (!gf_settings_list_allows(value)) {
        snprintf(ret_why, why_size, "argument must not contain a zero byte or a line break");
        return GF_EINVAL;
    }
    list = gf_rope_acquire(gf_settings_list(settings, row));
    gf_rope_assign(&list, value);
    gf_settings_list_put(settings, list);
    return GF_OK;
}

int gf_settings_set(struct gf_settings *settings, const struct gf_option *row,
                    struct gf_bytes value, char *ret_why, size_t why_size)
{
    if (takes_host(row) && !gf_host_is_valid(value)) {
        snprintf(ret_why, why_size, "must be one address or host name");
        return GF_EINVAL;
    }
    if (row->offset == offsetof(struct gf_settings, cluster_enabled))
        settings->cluster_enabled_is_given = true;
    if (row->offset == offsetof(struct gf_settings, bind))
        settings->bind_is_given = true;
    if (row->offset == offsetof(struct gf_settings, client_output_buffer_limit))
        return set_output_limits(settings, row, value, ret_why, why_size);
    if (row->offset == offsetof(struct gf_settings, maxmemory_clients))
        return set_clients_limit(settings, row, value, ret_why, why_size);
    if (gf_settings_is_memory_limit(row) && is_percentage(value))
        return set_machine_share(settings, row, value, ret_why, why_size);
    if (row->offset == offsetof(struct gf_settings, unixsocketperm))
        return set_octal(settings, row, value, ret_why, why_size);
    if (gf_settings_is_list(row))
        return set_list(settings, row, value, ret_why, why_size);
    if (gf_settings_is_destinations(row))
        return set_destinations(settings, row, value, ret_why, why_size);
    return gf_option_parse(row, settings, value, ret_why, why_size);
}

struct gf_bytes gf_settings_value(const struct gf_settings *settings, const struct gf_option *row,
                                  char *number)
{
    const char *by_durability = value_by_durability(settings, row);

    if (by_durability)
        return gf_bytes_of(by_durability);
    if (row->offset == offsetof(struct gf_settings, notify_keyspace_events)) {
        uint32_t flags = 0;

        (void)gf_notify_parse(settings->notify_keyspace_events, &flags);
        gf_notify_format(flags, number);
        return gf_bytes_of(number);
    }
    if (gf_settings_is_list(row))
        return gf_rope_flatten(gf_settings_list(settings, row));
    if (row->type == GF_OPTION_TEXT)
        return gf_bytes_of(*(char *const *)(const void *)((const char *)settings + row->offset));
    return (struct gf_bytes){
        .data = number,
        .size = gf_option_format(row, settings, number, GF_SETTINGS_VALUE_SIZE),
    };
}

bool gf_settings_follows_durability(const struct gf_option *row)
{
    return row->offset == offsetof(struct gf_settings, appendonly) ||
           row->offset == offsetof(struct gf_settings, appendfsync);
}

bool gf_settings_differ(const struct gf_settings *settings, const struct gf_settings *other,
                        const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    char other_number[GF_SETTINGS_VALUE_SIZE];

    if (row->offset == offsetof(struct gf_settings, partitions) && settings->partitions_is_chosen)
        return !other->partitions_is_chosen && other->partitions != 0;
    if (gf_settings_is_list(row))
        return !gf_rope_equal(gf_settings_list(settings, row), gf_settings_list(other, row));
    /* CONFIG REWRITE has to keep an explicit `no`: without it, a start may choose `yes`. */
    if (row->offset == offsetof(struct gf_settings, cluster_enabled) &&
        settings->cluster_enabled_is_given && !other->cluster_enabled_is_given)
        return true;
    return !gf_bytes_equal(gf_settings_value(settings, row, number),
                           gf_settings_value(other, row, other_number));
}
