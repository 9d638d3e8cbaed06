/* What each version of a cluster has added. See release.h. */
#include "shards/base/partitions/release.h"

#include "modules/keyspace/payload.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/streams/streams_version.h"
#include "modules/strings/strings_options.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/trie.h"
#include "shards/worker.h"

static bool compares_value(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 3; i < count; i++) {
        if (gf_string_option_of(words[i]) & GF_STRING_COMPARES)
            return true;
    }
    return false;
}

static bool keeps_empty(const struct gf_bytes *words, uint32_t count)
{
    return count > 3 && gf_bytes_is(words[3], "KEEPEMPTY");
}

static bool is_new_bitop(const struct gf_bytes *words, uint32_t count)
{
    (void)count;
    return gf_bytes_is(words[1], "DIFF") || gf_bytes_is(words[1], "DIFF1") ||
           gf_bytes_is(words[1], "ANDOR") || gf_bytes_is(words[1], "ONE");
}

static bool aggregates_count(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 3 + gf_command_counted_keys(words, count, 2, NULL, 0); i < count; i++) {
        if (gf_bytes_is(words[i], "COUNT"))
            return true;
    }
    return false;
}

/* Whether words follow the fields, of which each has `step` words. */
static bool goes_on_behind_fields(const struct gf_bytes *words, uint32_t count, uint32_t step)
{
    for (uint32_t i = 2; i < count; i++) {
        if (gf_bytes_is(words[i], "FIELDS")) {
            uint32_t fields = gf_command_counted_keys(words, count, i + 1, NULL, 0);

            return fields > 0 && i + 2 + fields * step < count;
        }
    }
    return false;
}

static bool is_new_hgetex(const struct gf_bytes *words, uint32_t count)
{
    return goes_on_behind_fields(words, count, 1);
}

/* The condition comes last, or is repeated. */
static bool is_new_hexpire(const struct gf_bytes *words, uint32_t count)
{
    return goes_on_behind_fields(words, count, 1) ||
           !(gf_bytes_is(words[3], "FIELDS") || gf_bytes_is(words[4], "FIELDS"));
}

static bool is_new_hsetex(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i < count && !gf_bytes_is(words[i], "FIELDS"); i++) {
        if (gf_bytes_is(words[i], "NX") || gf_bytes_is(words[i], "XX"))
            return true;
    }
    return goes_on_behind_fields(words, count, 2);
}

static bool searches_polygon(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 3; i < count && !gf_bytes_is(words[i], "FROMMEMBER"); i++) {
        if (gf_bytes_is(words[i], "BYPOLYGON"))
            return true;
    }
    return false;
}

static bool skips_scan(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i < count; i++) {
        if (gf_bytes_is(words[i], "SKIPINITIALSCAN"))
            return true;
    }
    return false;
}

static bool bumps_to(const struct gf_bytes *words, uint32_t count)
{
    return count > 2 && gf_bytes_is(words[2], "TO");
}

/* A payload begins with its type: one of RDB, or an id if its version is go-fish's own. */
static bool restores_new_value(const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes payload = words[3];

    if (gf_payload_is_own(payload))
        return (uint8_t)payload.data[0] >= GF_TYPES_MAX;
    return (payload.size > 0 && payload.data[0] == GF_RDB_MODULE_2) ||
           gf_streams_restore_is_new(words, count);
}

static bool restores_suggestions(const struct gf_bytes *words, uint32_t count)
{
    char name[GF_RDB_MODULE_NAME_SIZE];
    struct gf_rdb_cursor cursor;

    (void)count;
    if (gf_payload_is_own(words[3]))
        return words[3].data[0] == GF_TYPE_SUGGESTIONS;
    gf_rdb_cursor_init(&cursor, words[3]);
    if (gf_rdb_read_number(&cursor, 1) != GF_RDB_MODULE_2)
        return false;
    gf_rdb_module_name(gf_rdb_read_length(&cursor), name);
    return strcmp(name, GF_RDB_TRIE_NAME) == 0;
}

static bool is_new_setting(struct gf_bytes name, struct gf_bytes value)
{
    const struct gf_option *row = gf_settings_find(name);

    if (row && (strstr(row->name, "replicaof") || strcmp(row->name, "masterauth") == 0 ||
                strcmp(row->name, "masteruser") == 0))
        return true;
    if (gf_bytes_is(name, "import-mode"))
        return true;
    if (gf_bytes_is(name, "maxmemory-policy"))
        return gf_bytes_is(value, "allkeys-lrm") || gf_bytes_is(value, "volatile-lrm");
    return gf_bytes_is(name, "second-password") || gf_bytes_is(name, "maxmemory-clients") ||
           gf_bytes_is(name, "acllog-max-len") || gf_bytes_is(name, "acl-pubsub-default") ||
           gf_bytes_is(name, "stream-idmp-duration") || gf_bytes_is(name, "stream-idmp-maxsize") ||
           (row && strncmp(row->name, "commandlog_", strlen("commandlog_")) == 0);
}

static bool sets_new_option(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i + 1 < count; i += 2) {
        if (is_new_setting(words[i], words[i + 1]))
            return true;
    }
    return false;
}

static bool sets_search_option(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i < count; i += 2) {
        if (gf_bytes_is(words[i], "search-default-dialect") ||
            gf_bytes_is(words[i], "replicaof-skip-indexes"))
            return true;
    }
    return false;
}

static bool sets_cache_option(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i + 1 < count; i += 2) {
        const struct gf_option *row = gf_settings_find(words[i]);

        if (row && row->offset == offsetof(struct gf_settings, maxmemory_spared_databases))
            return true;
        if (row && row->offset == offsetof(struct gf_settings, maxmemory_policy) &&
            (gf_bytes_is(words[i + 1], "allkeys-hits") ||
             gf_bytes_is(words[i + 1], "volatile-hits")))
            return true;
    }
    return false;
}

static bool sets_hints_option(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i < count; i += 2) {
        const struct gf_option *row = gf_settings_find(words[i]);

        if (row && (row->offset == offsetof(struct gf_settings, hints_max_size) ||
                    row->offset == offsetof(struct gf_settings, site_give_up_after)))
            return true;
    }
    return false;
}

static bool is_chinese(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i + 1 < count; i++) {
        if (gf_bytes_is(words[i], "LANGUAGE") && gf_bytes_is(words[i + 1], "chinese"))
            return true;
    }
    return false;
}

/* A row can go once `oldest` has reached it. */
static const struct gf_novelty novelties[] = {
    {.name = "set", .version = 2, .applies = compares_value},
    {.name = "json.", .version = 2},
    {.name = "json.del", .version = 3, .applies = keeps_empty},
    {.name = "json.forget", .version = 3, .applies = keeps_empty},
    {.name = "bf.", .version = 2},
    {.name = "rev.", .version = 2},
    {.name = "rev.bump", .version = 3, .applies = bumps_to},
    {.name = "delex", .version = 2},
    {.name = "delifeq", .version = 2},
    {.name = "msetex", .version = 2},
    {.name = "increx", .version = 2},
    {.name = "bitop", .version = 2, .applies = is_new_bitop},
    {.name = "zunionstore", .version = 2, .applies = aggregates_count},
    {.name = "zinterstore", .version = 2, .applies = aggregates_count},
    {.name = "hexpire", .version = 2, .applies = is_new_hexpire},
    {.name = "hpexpire", .version = 2, .applies = is_new_hexpire},
    {.name = "hexpireat", .version = 2, .applies = is_new_hexpire},
    {.name = "hpexpireat", .version = 2, .applies = is_new_hexpire},
    {.name = "hgetex", .version = 2, .applies = is_new_hgetex},
    {.name = "hsetex", .version = 2, .applies = is_new_hsetex},
    {.name = "geosearchstore", .version = 2, .applies = searches_polygon},
    {.name = "config|set", .version = 2, .applies = sets_new_option},
    {.name = "config|set", .version = 3, .applies = sets_search_option},
    {.name = "config|set", .version = 3, .applies = sets_cache_option},
    {.name = "config|set", .version = 3, .applies = sets_hints_option},
    {.name = "feed.", .version = 3},
    {.name = "site.", .version = 3},
    {.name = "xadd", .version = 2, .applies = gf_streams_write_is_new},
    {.name = "xtrim", .version = 2, .applies = gf_streams_write_is_new},
    {.name = "xreadgroup", .version = 2, .applies = gf_streams_read_is_new},
    {.name = "restore", .version = 2, .applies = restores_new_value},
    {.name = "restore-asking", .version = 2, .applies = restores_new_value},
    {.name = "restore", .version = 3, .applies = restores_suggestions},
    {.name = "restore-asking", .version = 3, .applies = restores_suggestions},
    {.name = "ft.sugadd", .version = 3},
    {.name = "ft.sugdel", .version = 3},
    {.name = "xdelex", .version = 2},
    {.name = "xackdel", .version = 2},
    {.name = "xnack", .version = 2},
    {.name = "xcfgset", .version = 2},
    {.name = "xidmprecord", .version = 2},
    {.name = "ft.create", .version = 3, .applies = skips_scan},
    {.name = "ft.create", .version = 2},
    {.name = "ft.create", .version = 3, .applies = is_chinese},
    {.name = "ft.synupdate", .version = 3},
    {.name = "ft.alter", .version = 2},
    {.name = "ft.dropindex", .version = 2},
    {.name = "ft.drop", .version = 2},
    {.name = "ft._dropall", .version = 2},
    {.name = "ft.hybrid", .version = 3}, /* no write, but all nodes answer a part of it */
    {.name = "ft.aliasadd", .version = 2},
    {.name = "ft.aliasupdate", .version = 2},
    {.name = "ft.aliasdel", .version = 2},
    {.name = "client|import-source", .version = 2},
    {.name = "replicaof", .version = 2},
    {.name = "slaveof", .version = 2},
    {.name = "acl|setuser", .version = 2},
    {.name = "acl|deluser", .version = 2},
    {.name = "acl|load", .version = 2},
    {0},
};

static const struct gf_release this_release = {.oldest = 1, .newest = 4, .novelties = novelties};

const struct gf_release *gf_release_of(const struct gf_settings *settings)
{
    return settings->release ? settings->release : &this_release;
}

bool gf_release_set_limits(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    bool was_new = worker->limits.stream_counts_trimmed != 0;
    bool is_new = worker->layout.has_peers
                      ? gf_view_has_version(&worker->view, 2)
                      : settings->log_compression && settings->log_piece_size > 0;

    worker->limits.stream_idmp_duration = is_new ? settings->stream_idmp_duration : 0;
    worker->limits.stream_idmp_maxsize = is_new ? settings->stream_idmp_maxsize : 0;
    worker->limits.stream_counts_trimmed = is_new;
    return is_new != was_new;
}

void gf_release_follow_view(struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    worker->attention &= ~(uint32_t)GF_ATTENTION_VERSION;
    if (!gf_view_has_version(view, view->seats[view->self].speaks) || view->held_modules != 0 ||
        view->held_writes != 0)
        worker->attention |= GF_ATTENTION_VERSION;
}

/* A follower logs nothing, and may not see a majority. It only tells early what EXEC would. */
static uint8_t version_for_clients(const struct gf_view *view)
{
    return view->role == GF_ROLE_FOLLOWER ? view->seats[view->self].version : view->version;
}

/* RESTORE makes a value of a module's type without any of its commands. */
static bool module_is_needed(const struct gf_module *module, struct gf_bytes name,
                             const struct gf_bytes *words)
{
    if (gf_bytes_is(name, "RESTORE") || gf_bytes_is(name, "RESTORE-ASKING"))
        return module->type && gf_payload_is_own(words[3]) &&
               (uint8_t)words[3].data[0] == module->type->id;
    for (uint32_t i = 0; i < module->commands_count; i++) {
        if (gf_bytes_is(name, module->commands[i].name))
            return true;
    }
    return false;
}

static bool most_nodes_lack(const struct gf_worker *worker, const char *row_name,
                            const struct gf_bytes *words)
{
    struct gf_bytes name = {.data = row_name, .size = strcspn(row_name, "|")};
    const struct gf_command *writes[GF_PLUGIN_WRITES_MAX];
    uint32_t count = gf_plugin_set_writes(worker->plugins, writes);

    for (uint32_t held = worker->view.held_modules; held != 0; held &= held - 1) {
        if (module_is_needed(worker->plugins->plugins[__builtin_ctz(held)].module, name, words))
            return true;
    }
    for (uint32_t i = 0; i < count; i++) {
        if ((worker->view.held_writes >> i & 1) && gf_bytes_is(name, writes[i]->name))
            return true;
    }
    return false;
}

static bool is_about(const struct gf_novelty *row, const struct gf_command *command,
                     const char *name)
{
    size_t size = strlen(row->name);

    return strncmp(row->name, name, size) == 0 &&
           (name[size] == '\0' || (name[size - 1] == '.' && (command->flags & GF_WRITE)));
}

/* A loaded module's command may have a built-in one's name. Older nodes can have that module. */
static bool is_loaded(const struct gf_registry *registry, const char *name)
{
    const struct gf_command *top =
        gf_registry_find(registry, (struct gf_bytes){name, strcspn(name, "|")});

    return top && gf_registry_module_of(registry, top);
}

enum gf_message_id gf_release_holds_back(const struct gf_worker *worker,
                                         const struct gf_command *command,
                                         const struct gf_bytes *words, uint32_t count)
{
    const struct gf_registry *registry = worker->plugins->registry;
    uint8_t version = version_for_clients(&worker->view);
    char name[64];

    gf_registry_row_name(registry, gf_registry_row_id(registry, command), name);
    for (const struct gf_novelty *row = gf_release_of(&worker->settings)->novelties; row->name;
         row++) {
        if (row->version > version && is_about(row, command, name) &&
            row->is_loaded == is_loaded(registry, name) &&
            (!row->applies || row->applies(words, count)))
            return GF_MSG_CLUSTER_VERSION;
    }
    return most_nodes_lack(worker, name, words) ? GF_MSG_CLUSTER_MODULE : GF_MSG_NONE;
}
