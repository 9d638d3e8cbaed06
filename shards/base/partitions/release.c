/* What each version of a cluster has added. See release.h. */
#include "shards/base/partitions/release.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/keys/payload_age.h"
#include "modules/keyspace/payload.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "modules/streams/streams.h"
#include "shards/base/settings/scope.h"
#include "shards/worker.h"

static bool has_word(const struct gf_bytes *words, uint32_t count, const char *word)
{
    uint32_t at = 2;

    while (at < count && !gf_bytes_is(words[at], word))
        at++;
    return at < count;
}

static bool has_maxsize(const struct gf_bytes *words, uint32_t count)
{
    return has_word(words, count, "MAXSIZE");
}

static bool has_gap(const struct gf_bytes *words, uint32_t count)
{
    return has_word(words, count, "GAP");
}

static bool has_later_payload(const struct gf_bytes *words, uint32_t count)
{
    return count > 3 && gf_payload_is_later(words[3]);
}

/* Release 0.3 knows only whole numbers, and Redis's units. */
static bool has_later_size(const struct gf_option *row, struct gf_bytes value)
{
    static const char *const forms[] = {"*.*", "*[0-9]t*", "*[0-9][kmg]i*"};
    bool is_later = row->type == GF_OPTION_SIZE && gf_text_has_any(value, GF_BYTES("%"));

    if (row->type != GF_OPTION_SIZE &&
        row->offset != offsetof(struct gf_settings, maxmemory_clients) &&
        row->offset != offsetof(struct gf_settings, client_output_buffer_limit))
        return false;
    for (size_t i = 0; i < GF_COUNT(forms); i++)
        is_later |= gf_bytes_match(gf_bytes_of(forms[i]), value, true);
    return is_later;
}

static bool has_later_value(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 2; i + 1 < count; i += 2) {
        const struct gf_option *row = gf_settings_find(words[i]);

        if (gf_settings_is_shared(row) && has_later_size(row, words[i + 1]))
            return true;
        if (gf_bytes_is(words[i], "notify-keyspace-events") &&
            gf_text_has_any(words[i + 1], GF_BYTES("STIV")))
            return true;
    }
    return false;
}

/* A row can go once `oldest` has reached it. */
static const struct gf_novelty novelties[] = {
    {.name = "cf.", .version = 4},
    {.name = "cms.", .version = 4},
    {.name = "topk.", .version = 4},
    {.name = "tdigest.", .version = 4},
    {.name = "feed.create", .version = 4, .applies = has_maxsize},
    {.name = "restore", .version = 4, .applies = has_later_payload},
    {.name = "restore-asking", .version = 4, .applies = has_later_payload},
    {.name = "ts.", .version = 4},
    {.name = "ts.mget", .version = 4}, /* these reads ask other nodes with commands of their own */
    {.name = "ts.mrange", .version = 4},
    {.name = "ts.mrevrange", .version = 4},
    {.name = "ts.queryindex", .version = 4},
    {.name = "ts.querylabels", .version = 4},
    {.name = "xtrim", .version = GF_RELEASE_GAP_VERSION, .applies = has_gap},
    {.name = "vadd", .version = 4},
    {.name = "vrem", .version = 4},
    {.name = "vsetattr", .version = 4},
    {.name = "site._bloom", .version = GF_RELEASE_SITE_VERSION},
    {.name = "site._list", .version = GF_RELEASE_SITE_VERSION},
    {.name = "site._amend", .version = GF_RELEASE_SITE_VERSION},
    {.name = "site.rejoin", .version = GF_RELEASE_SITE_VERSION},
    {.name = "ardel", .version = 4},
    {.name = "ardelrange", .version = 4},
    {.name = "arinsert", .version = 4},
    {.name = "armset", .version = 4},
    {.name = "arring", .version = 4},
    {.name = "arseek", .version = 4},
    {.name = "arset", .version = 4},
    {.name = "zpopdue", .version = 4},
    {.name = "bzpopdue", .version = 4},
    {.name = "zmovedue", .version = 4},
    {.name = "bzmovedue", .version = 4},
    {.name = "lmovem", .version = 4},
    {.name = "blmovem", .version = 4},
    {.name = "zmove", .version = 4},
    {.name = "bzmove", .version = 4},
    {.name = "zmovemember", .version = 4},
    {.name = "xreadgroup", .version = 4, .applies = gf_streams_read_has_caps},
    {.name = "config|set", .version = 4, .applies = has_later_value},
    {.name = "saddex", .version = 4},
    {.name = "sexpire", .version = 4},
    {.name = "spexpire", .version = 4},
    {.name = "sexpireat", .version = 4},
    {.name = "spexpireat", .version = 4},
    {.name = "spersist", .version = 4},
    {.name = "cluster|each", .version = 4}, /* an older follower passes HOTKEYS to its leader */
    {0},
};

static const struct gf_release this_release = {
    .oldest = GF_RELEASE_OLDEST, .newest = 4, .novelties = novelties};

const struct gf_release *gf_release_of(const struct gf_settings *settings)
{
    return settings->release ? settings->release : &this_release;
}

int gf_release_check_hold(const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    const struct gf_release *release = gf_release_of(settings);

    if (settings->cluster_hold_version == 0 || settings->cluster_hold_version >= release->oldest)
        return GF_OK;
    snprintf(ret_why, why_size, "cluster-hold-version: this release of gofish speaks %u to %u",
             release->oldest, release->newest);
    return GF_EINVAL;
}

bool gf_release_is_held(const struct gf_settings *settings)
{
    return settings->cluster_hold_version != 0 &&
           settings->cluster_hold_version < gf_release_of(settings)->newest;
}

uint8_t gf_release_version_alone(const struct gf_settings *settings)
{
    const struct gf_release *release = gf_release_of(settings);

    return gf_release_is_held(settings) ? release->oldest : release->newest;
}

void gf_release_init_view(struct gf_worker *worker)
{
    if (worker->view.version != 0 || !gf_release_is_held(&worker->settings))
        return;
    worker->view.version = gf_release_version_alone(&worker->settings);
    gf_release_follow_view(worker);
}

void gf_release_set_limits(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    bool is_new =
        worker->layout.has_peers || (settings->log_compression && settings->log_piece_size > 0);

    worker->limits.stream_idmp_duration = is_new ? settings->stream_idmp_duration : 0;
    worker->limits.stream_idmp_maxsize = is_new ? settings->stream_idmp_maxsize : 0;
    worker->limits.stream_counts_trimmed = is_new;
}

static bool has_all_novelties(const struct gf_worker *worker)
{
    const struct gf_novelty *row = gf_release_of(&worker->settings)->novelties;

    while (row->name && gf_view_has_version(&worker->view, row->version))
        row++;
    return !row->name;
}

void gf_release_follow_view(struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    worker->attention &= ~(uint32_t)GF_ATTENTION_VERSION;
    if (!has_all_novelties(worker) || view->held_modules != 0 || view->held_writes != 0)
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
        if (row->version > version && row->name[0] == name[0] && is_about(row, command, name) &&
            row->is_loaded == is_loaded(registry, name) &&
            (!row->applies || row->applies(words, count)))
            return GF_MSG_CLUSTER_VERSION;
    }
    return most_nodes_lack(worker, name, words) ? GF_MSG_CLUSTER_MODULE : GF_MSG_NONE;
}
