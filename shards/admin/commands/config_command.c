/* CONFIG: reading and changing the options of a running server.
 *
 * Every core has its own copy of the settings. CONFIG SET tries all its pairs on a copy first, then
 * every core takes them over. Two CONFIG SETs from different cores may arrive at a third in either
 * order: each carries a version, and a core keeps a setting's newest. So all cores end with the
 * same values, those of some order in which the commands could have come.
 *
 * A new port or bind can fail, so the home core opens the sockets of all cores before anything
 * changes. It then loads the files of TLS, which can fail as well. Only one such change runs at a
 * time. It is answered when the old sockets are closed.
 *
 * In a cluster, shared settings (shared_state.h) are answered when they are committed. For a
 * password the leader also waits until the followers ask for it: the client's next command is AUTH.
 */
#include "shards/admin/commands/config_command.h"

#include "core/text.h"
#include "shards/base/placement/shared.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/secret.h"
#include "shards/execution/clients/baseline_file.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/change.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "modules/command/command.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/admin/commands/role_command.h"
#include "shards/admin/commands/shared_state.h"
#include "shards/base/settings/scope.h"
#include "shards/base/stats/usage.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/encryption.h"
#include "shards/execution/clients/ports.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

#define REST_NS 1000000u /* between two looks at the followers */

/* By the name that clients use: '_' is for the command line and for variables. */
static const struct gf_option *option_of(struct gf_bytes name)
{
    if (name.size > 0 && memchr(name.data, '_', name.size))
        return NULL;
    return gf_settings_find(name);
}

/* ---- CONFIG GET ---------------------------------------------------------------------------- */

/* A name without wildcards is answered as the client spelled it; a pattern, by our own names. */
static bool is_pattern(struct gf_bytes word)
{
    for (size_t i = 0; i < word.size; i++) {
        if (word.data[i] == '*' || word.data[i] == '?' || word.data[i] == '[')
            return true;
    }
    return false;
}

/* What to call a setting, by the first word that asks for it; false = none does. */
static bool asked_name(const struct gf_args *args, struct gf_bytes name, struct gf_bytes *ret_name)
{
    for (uint32_t i = 2; i < args->count; i++) {
        struct gf_bytes word = args->words[i];

        if (is_pattern(word)) {
            *ret_name = name;
            if (gf_bytes_match(word, name, true))
                return true;
        } else {
            *ret_name = word;
            if (gf_bytes_is(word, name.data))
                return true;
        }
    }
    return false;
}

static uint64_t reply_setting(struct gf_exec *x, const char *name, const struct gf_option *row)
{
    const struct gf_settings *settings = &gf_session_of(x)->worker->settings;
    char number[GF_SETTINGS_VALUE_SIZE];
    char text[GF_ROLE_SETTING_SIZE];
    const char *by_role = gf_role_setting(gf_session_of(x)->conn, row, text);
    struct gf_bytes asked;

    if (row->offset == offsetof(struct gf_settings, renamed_commands))
        return 0; /* the new names serve as passwords */
    if (!asked_name(x->args, gf_bytes_of(name), &asked))
        return 0;
    gf_reply_bulk(x->reply, asked);
    if (gf_settings_is_users(row) || gf_settings_is_indexes(row))
        gf_reply_bulk_text(x->reply, ""); /* seeing them takes the right to ACL LIST or FT.INFO */
    else if (row->offset == offsetof(struct gf_settings, maxclients))
        gf_reply_bulk_int(x->reply, (int64_t)gf_listener_clients_max(gf_session_of(x)->worker));
    else
        gf_reply_bulk(x->reply,
                      by_role ? gf_bytes_of(by_role) : gf_settings_value(settings, row, number));
    return 1;
}

static void config_get(struct gf_exec *x)
{
    struct gf_reply_open map = gf_reply_map_open(x->reply);
    size_t rows_count;
    const struct gf_option *rows = gf_settings_rows(&rows_count);
    size_t aliases_count;
    const struct gf_settings_alias *aliases = gf_settings_aliases(&aliases_count);
    uint64_t count = 0;

    for (size_t i = 0; i < rows_count; i++) {
        char name[64];

        count += reply_setting(x, gf_option_public_name(&rows[i], name), &rows[i]);
    }
    for (size_t i = 0; i < aliases_count; i++)
        count += reply_setting(x, aliases[i].name, option_of(gf_bytes_of(aliases[i].option)));
    gf_reply_close(x->reply, map, count);
}

/* ---- CONFIG SET ---------------------------------------------------------------------------- */

/* One "name value" of a CONFIG SET. */
struct config_pair {
    const struct gf_option *row;
    struct gf_bytes value; /* one of the fanout's words, or in `hidden` */
    struct gf_rope *list;  /* in its place; held; or NULL */
    char hidden[GF_PASSWORD_HIDDEN_SIZE];
};

/* What a CONFIG SET does to the listening sockets. */
struct rebind {
    bool loads_tls;         /* it names an option of TLS */
    bool holds_busy;        /* it has set gf_server.ports_busy */
    struct gf_ports *ports; /* by core; owned; NULL: the sockets stay */
};

struct config_set_fanout {
    struct gf_fanout_command fanout; /* first */
    uint64_t version;                /* of this CONFIG SET */
    struct config_pair *pairs;       /* owned */
    uint32_t pairs_count;
    struct rebind rebind;
    bool is_adopted;           /* it is a shared command of a spread cluster */
    bool applied;              /* by all cores */
    uint64_t patient_until_ns; /* with followers that lack the password */
};

static void config_set_apply(struct gf_worker *worker, const struct config_set_fanout *set)
{
    for (uint32_t i = 0; i < set->pairs_count; i++) {
        if (set->pairs[i].list)
            gf_worker_set_list(worker, set->pairs[i].row, set->pairs[i].list, set->version);
        else
            gf_worker_set_option(worker, set->pairs[i].row, set->pairs[i].value, set->version);
        if (set->is_adopted)
            gf_access_note(worker, set->pairs[i].row, true);
    }
    if (set->is_adopted && worker->core->id == 0)
        gf_access_store(worker);
    if (set->rebind.ports)
        gf_listeners_replace(worker, &set->rebind.ports[worker->core->id]);
    gf_worker_apply_settings(worker);
    if (worker->server->log)
        gf_log_level_set(worker->server->log, (enum gf_log_level)worker->settings.loglevel);
}

static void config_set_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct config_set_fanout *set = gf_container(fanout, struct config_set_fanout, fanout);

    if (!set->applied)
        config_set_apply(worker, set);
    fanout->total += worker->listeners.closing_count;
}

static bool config_set_again(struct gf_fanout_command *fanout)
{
    gf_container(fanout, struct config_set_fanout, fanout)->applied = true;
    return fanout->total > 0; /* old sockets are still closing */
}

static bool config_set_shared_again(struct gf_fanout_command *fanout)
{
    struct config_set_fanout *set = gf_container(fanout, struct config_set_fanout, fanout);

    set->applied = true;
    fanout->rest_ns = REST_NS;
    return fanout->worker->core->now_ns < set->patient_until_ns &&
           gf_access_is_spreading(fanout->worker);
}

static void rebind_end(struct rebind *rebind, struct gf_server *server)
{
    if (rebind->holds_busy)
        atomic_store(&server->ports_busy, false);
    gf_free(GF_MEMORY_OTHER, rebind->ports);
    *rebind = (struct rebind){0};
}

/* The next command of a transaction may run before deinit, and may change the port again. */
static void config_set_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    rebind_end(&gf_container(fanout, struct config_set_fanout, fanout)->rebind,
               fanout->worker->server);
    gf_reply_ok(reply);
}

static void config_set_deinit(struct gf_fanout_command *fanout)
{
    struct config_set_fanout *set = gf_container(fanout, struct config_set_fanout, fanout);

    for (uint32_t i = 0; i < set->pairs_count; i++)
        gf_rope_release(set->pairs[i].list);
    gf_free(GF_MEMORY_OTHER, set->pairs);
    rebind_end(&set->rebind, fanout->worker->server);
}

static const struct gf_fanout_command_kind config_set_kind = {
    .size = sizeof(struct config_set_fanout),
    .on_core = config_set_on_core,
    .again = config_set_again,
    .answer = config_set_answer,
    .deinit = config_set_deinit,
};

static const struct gf_fanout_command_kind config_set_shared_kind = {
    .size = sizeof(struct config_set_fanout),
    .settled = true,
    .on_core = config_set_on_core,
    .again = config_set_shared_again,
    .deinit = config_set_deinit,
};

/* Answers that a pair cannot be set at all, naming it as the client spelled it. */
static void refuse_name(struct gf_exec *x, struct gf_bytes name, const char *why)
{
    char text[64]; /* any option's name fits */

    snprintf(text, sizeof(text), "%.*s", (int)name.size, name.data);
    gf_reply_error_explain(x->reply, GF_MSG_CONFIG_FAILED, text, why);
}

/* Answers what is wrong with the value of a pair, naming it by its own name (or its second one). */
static void refuse_value(struct gf_exec *x, struct gf_bytes name, const char *why)
{
    const struct gf_settings_alias *alias = gf_settings_alias_of(name);
    char text[64];

    gf_reply_error_explain(x->reply, GF_MSG_CONFIG_FAILED,
                           alias ? alias->name : gf_option_public_name(option_of(name), text), why);
}

/* Two names of one setting are no repetition: the second is in force. */
static bool name_is_repeated(const struct gf_args *args, uint32_t index)
{
    struct gf_bytes name = args->words[index];

    for (uint32_t i = 2; i < index; i += 2) {
        if (option_of(args->words[i]) == option_of(name) &&
            gf_settings_alias_of(args->words[i]) == gf_settings_alias_of(name))
            return true;
    }
    return false;
}

/* All names: known, changeable, each once. Answers the first that is not. */
static bool names_are_good(struct gf_exec *x)
{
    const struct gf_session *session = &gf_session_of(x)->conn->session;
    bool is_own = (session->is_circuit && session->user == GF_USER_UNCHECKED) ||
                  GF_USER_IS_SOURCE(session->user);

    for (uint32_t i = 2; i < x->args->count; i += 2) {
        struct gf_bytes name = x->args->words[i];
        const struct gf_option *row = option_of(name);

        if (!row) {
            gf_reply_error_format(x->reply, GF_MSG_CONFIG_UNKNOWN, name, GF_BYTES(""));
            return false;
        }
        if (!gf_option_is_settable(row) && !(gf_settings_is_shared(row) && is_own)) {
            refuse_name(x, name, "can't set immutable config");
            return false;
        }
        if (name_is_repeated(x->args, i)) {
            refuse_name(x, name, "duplicate parameter");
            return false;
        }
    }
    return true;
}

/* The request may have come through another node, whose own settings it would not change. */
static bool may_share(struct gf_exec *x)
{
    for (uint32_t i = 2; i < x->args->count; i += 2) {
        const struct gf_option *row = option_of(x->args->words[i]);

        if (row->when == GF_OPTION_LIVE && !gf_settings_is_shared(row)) {
            refuse_name(x, x->args->words[i],
                        "it belongs to one node; set it apart from the cluster's settings");
            return false;
        }
    }
    if (!gf_worker_follows(gf_session_of(x)->worker))
        return true;
    refuse_name(x, x->args->words[2], "only the leader can change the cluster's settings");
    return false;
}

/* Opens the sockets that `settings` ask for, if they differ from the current ones. */
static int rebind_open(struct rebind *rebind, struct gf_worker *worker,
                       const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    const struct gf_settings *old = &worker->settings;
    bool keeps_address = gf_ports_keep_address(settings, old);

    if (keeps_address && settings->port == old->port && settings->tls_port == old->tls_port)
        return GF_OK;
    if (worker->layout.has_peers && !keeps_address)
        snprintf(ret_why, why_size, "peers use this address; change it with a restart");
    else
        rebind->ports = gf_ports_open_all(worker, settings, ret_why, why_size);
    return rebind->ports ? GF_OK : GF_EINVAL;
}

static int rebind_begin(struct rebind *rebind, struct gf_worker *worker,
                        const struct gf_settings *settings, char *ret_why, size_t why_size)
{
    struct gf_driver *driver = worker->core->driver;

    rebind->holds_busy = !atomic_exchange(&worker->server->ports_busy, true);
    if (!rebind->holds_busy) {
        snprintf(ret_why, why_size, "another client is changing port or bind, or TLS; try again");
        return GF_EBUSY;
    }
    if (rebind_open(rebind, worker, settings, ret_why, why_size) == GF_OK &&
        (!rebind->loads_tls ||
         gf_encryption_configure(worker->server, settings, driver, ret_why, why_size) == GF_OK))
        return GF_OK;
    for (uint16_t core = 0; rebind->ports && core < worker->core->count; core++)
        gf_ports_close(&rebind->ports[core], driver);
    rebind_end(rebind, worker->server);
    return GF_EINVAL;
}

static bool is_about_listening(struct gf_bytes name)
{
    return gf_bytes_is(name, "port") || gf_bytes_is(name, "bind") ||
           gf_settings_is_of_tls(option_of(name));
}

/* All values, tried on a copy of the settings. Answers what is wrong with a bad one.
 * A later value may end a conflict, as when port and tls-port swap their numbers. */
static bool values_are_good(struct gf_exec *x, struct rebind *rebind)
{
    struct gf_settings settings;
    struct gf_bytes name = x->args->words[2];
    char why[512] = "";
    int error = GF_OK;

    gf_settings_copy(&settings, &gf_session_of(x)->worker->settings);
    for (uint32_t i = 2; i < x->args->count; i += 2) {
        const struct gf_option *row = option_of(x->args->words[i]);
        char conflict[sizeof(why)] = "";

        rebind->loads_tls |= gf_settings_is_of_tls(row);
        error = gf_settings_set(&settings, row, x->args->words[i + 1], why, sizeof(why));
        if (error != GF_OK) {
            name = x->args->words[i];
            break;
        }
        error = gf_settings_check(&settings, conflict, sizeof(conflict));
        if (error == GF_OK && gf_session_of(x)->worker->layout.has_peers)
            error = gf_access_check(&settings, conflict, sizeof(conflict));
        if (settings.import_mode && !gf_session_of(x)->worker->settings.import_mode &&
            gf_hints_destination(gf_session_of(x)->worker, GF_SITE_INDEX)) {
            snprintf(conflict, sizeof(conflict), "a linked site cannot import: unlink it first");
            error = GF_EINVAL;
        }
        if (strcmp(conflict, why) != 0) /* this value has caused it */
            name = x->args->words[i];
        memcpy(why, conflict, sizeof(why));
    }
    for (uint32_t i = 2; i < x->args->count && error == GF_OK && !rebind->holds_busy; i += 2) {
        name = x->args->words[i];
        if (is_about_listening(name))
            error = rebind_begin(rebind, gf_session_of(x)->worker, &settings, why, sizeof(why));
    }
    gf_settings_deinit(&settings);
    if (error != GF_OK)
        refuse_value(x, name, why);
    return error == GF_OK;
}

/* A cluster logs its passwords, so it keeps only their hashes. */
static void pair_init(struct config_pair *pair, const struct gf_worker *worker,
                      const struct gf_bytes *words)
{
    *pair = (struct config_pair){.row = option_of(words[0]), .value = words[1]};
    if (worker->layout.has_peers)
        pair->value = gf_password_hide(pair->row, words[1], pair->hidden);
}

static void log_pair(struct gf_conn *conn, const struct config_pair *pair)
{
    struct gf_bytes value = gf_settings_is_secret(pair->row) ? GF_BYTES("(redacted)") : pair->value;
    int size = value.size < GF_LOG_LINE_MAX ? (int)value.size : GF_LOG_LINE_MAX;
    char name[64];

    gf_conn_log(conn, GF_INCIDENT_CONFIG_SET, "ran CONFIG SET %s '%.*s'",
                gf_option_public_name(pair->row, name), size, size > 0 ? value.data : "");
}

/* A node of a spread cluster runs each shared command, also one that its own client has sent. */
static void log_adopted(const struct gf_worker *worker, const struct config_pair *pair)
{
    struct gf_settings next;
    char name[64];
    char why[512];

    gf_settings_copy(&next, &worker->settings);
    if (pair->list)
        gf_settings_list_put(&next, gf_rope_acquire(pair->list));
    if ((pair->list || gf_settings_set(&next, pair->row, pair->value, why, sizeof(why)) == GF_OK) &&
        gf_settings_differ(&worker->settings, &next, pair->row))
        gf_log_line(GF_LOG_NOTICE, "cluster: %s is changed to the cluster's value",
                    gf_option_public_name(pair->row, name));
    gf_settings_deinit(&next);
}

/* A transaction does not wait, because it holds its keys. */
static uint64_t patient_until_ns(const struct gf_session_exec *session)
{
    const struct gf_worker *worker = session->worker;

    if (session->queued)
        return 0;
    return worker->core->now_ns + worker->settings.cluster_election_timeout * 1000000u;
}

/* From a spread node to itself (placement/shared.h). */
static bool is_patch(struct gf_exec *x)
{
    const struct gf_session *session = &gf_session_of(x)->conn->session;
    const struct gf_option *row = option_of(x->args->words[2]);

    return x->args->count == 5 && gf_bytes_is(x->args->words[4], "PATCH") && row &&
           gf_settings_is_list(row) && session->is_circuit && session->user == GF_USER_UNCHECKED &&
           !gf_session_of(x)->worker->layout.logs_shared_state;
}

static void config_patch(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    struct config_pair pair = {.row = option_of(x->args->words[2])};
    struct config_set_fanout *set;

    pair.list = gf_rope_acquire(gf_settings_list(&worker->settings, pair.row));
    if (!gf_settings_list_allows(x->args->words[3]) ||
        !gf_rope_patch(&pair.list, x->args->words[3])) {
        gf_rope_release(pair.list);
        gf_reply_error_text(x->reply, GF_SHARED_MISFIT);
        return;
    }
    log_adopted(worker, &pair);
    set = gf_container(gf_fanout_command_create(x, &config_set_kind), struct config_set_fanout,
                       fanout);
    set->version = atomic_fetch_add(&worker->server->next_setting, 1) + 1;
    set->is_adopted = true;
    set->pairs = gf_alloc(GF_MEMORY_OTHER, sizeof(pair));
    set->pairs[set->pairs_count++] = pair;
    gf_fanout_command_start(&set->fanout);
}

static void config_set(struct gf_exec *x)
{
    struct gf_server *server = gf_session_of(x)->worker->server;
    uint32_t count = (x->args->count - 2) / 2;
    bool is_of_source = GF_USER_IS_SOURCE(gf_session_of(x)->conn->session.user);
    bool is_shared = (gf_shared_awaits_log(gf_session_of(x)->worker) || is_of_source) &&
                     gf_config_set_is_shared(x->args->words, x->args->count);
    struct gf_change_scope *scope = gf_session_of(x)->worker->catalog->scope;
    struct rebind rebind = {0};

    if (is_patch(x)) {
        config_patch(x);
        return;
    }
    if (x->args->count % 2 != 0) {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
        return;
    }
    if (!names_are_good(x) || (is_shared && !may_share(x)) || !values_are_good(x, &rebind))
        return;

    struct gf_fanout_command *fanout = gf_fanout_command_create(
        x, is_shared && !scope ? &config_set_shared_kind : &config_set_kind);
    struct config_set_fanout *set = gf_container(fanout, struct config_set_fanout, fanout);

    if (scope)
        scope->awaits_commit |= is_shared;
    set->version = atomic_fetch_add(&server->next_setting, 1) + 1;
    set->rebind = rebind;
    set->is_adopted = fanout->conn->session.is_circuit;
    set->patient_until_ns = patient_until_ns(gf_session_of(x));
    gf_fanout_command_keep_words(fanout, x);
    set->pairs_count = count;
    set->pairs = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*set->pairs));
    for (uint32_t i = 0; i < count; i++) {
        pair_init(&set->pairs[i], fanout->worker, &fanout->words[2 + 2 * i]);
        if (set->is_adopted)
            log_adopted(fanout->worker, &set->pairs[i]);
        else if (!is_of_source)
            log_pair(fanout->conn, &set->pairs[i]);
    }
    gf_shared_propose_settings(fanout, x->args->words, x->args->count);
    gf_fanout_command_start(fanout);
}

void gf_config_set_one(struct gf_exec *x, const char *name, struct gf_bytes value)
{
    const struct gf_bytes words[] = {GF_BYTES("CONFIG"), GF_BYTES("SET"), gf_bytes_of(name), value};
    struct gf_args args = {.words = words, .count = GF_COUNT(words)};
    struct gf_args *own = x->args;

    x->args = &args;
    config_set(x);
    x->args = own;
}

/* ---- CONFIG RESETSTAT, CONFIG REWRITE ------------------------------------------------------ */

static void stats_reset(struct gf_worker *worker)
{
    gf_stats_reset(worker);
    gf_usage_reset_slots(worker);
    gf_cold_figures_reset(worker);
}

static void config_resetstat(struct gf_exec *x)
{
    gf_fanout_command_call(x, stats_reset, "OK");
}

static int rewrite_file(struct gf_worker *worker, const struct gf_settings *settings)
{
    struct gf_driver *driver = worker->core->driver;
    const char *path = worker->server->config_path;
    struct gf_buf content;
    char *old = NULL;
    size_t old_size = 0;
    int error = driver->ops->file_read(driver, path, &old, &old_size);

    /* Removed meanwhile: then it is written anew. */
    if (error != GF_OK && error != GF_ENOENT)
        return error;
    content =
        gf_settings_rewrite(settings, driver, (struct gf_bytes){.data = old, .size = old_size});
    error = driver->ops->file_replace(driver, path, gf_buf_bytes(&content));
    gf_buf_deinit(&content);
    gf_free(GF_MEMORY_OTHER, old);
    return error;
}

static void config_rewrite(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_settings settings = worker->settings; /* its texts are borrowed */
    struct gf_buf users = {0};
    struct gf_rope *lines;
    int error;

    if (!worker->server->config_path) {
        gf_reply_error(x->reply, GF_MSG_CONFIG_NO_FILE);
        return;
    }
    if (!gf_history_is_all(&settings) && !settings.aclfile[0])
        gf_users_format(&worker->users, "", "\t", &users);
    lines = gf_rope_create(GF_ROPE_USERS);
    gf_rope_assign(&lines, gf_buf_bytes(&users));
    settings.user = lines->initial;
    settings.client_pause_status = settings.replicaof_status = (char[]){""};
    if (worker->layout.has_peers)
        settings.replicaof = settings.replicaof_status;
    error = rewrite_file(worker, &settings);
    if (error == GF_OK)
        error = gf_baseline_file_rewritten(worker, &settings);
    gf_rope_release(lines);
    gf_buf_deinit(&users);
    if (error != GF_OK) {
        gf_log_line(GF_LOG_WARNING, "CONFIG REWRITE: %s: %s", worker->server->config_path,
                    gf_error_text(error));
        gf_reply_error_explain(x->reply, GF_MSG_CONFIG_REWRITE, gf_error_text(error), "");
        return;
    }
    gf_log_line(GF_LOG_NOTICE, "CONFIG REWRITE: wrote %s", worker->server->config_path);
    gf_reply_ok(x->reply);
}

/* ---- rows ---------------------------------------------------------------------------------- */

#define CONFIG_FLAGS (GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_history many_history[] = {
    {.since = "7.0.0", .what = "Several at once."},
};

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "GET", .run = config_get, .flags = CONFIG_FLAGS, .arity = -3,
        .since = "2.0.0", .group = "server", .complexity = "O(N*M), N patterns and M settings",
        .summary = "Settings whose names match the patterns.",
        .history = many_history, .history_count = GF_COUNT(many_history),
        GF_ARGS({.name = "parameter", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "SET", .run = config_set, .flags = CONFIG_FLAGS, .arity = -4,
        .since = "2.0.0", .group = "server", .complexity = "O(N), N settings",
        .summary = "Changes settings on every core: all of them, or none when one is wrong.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
        .history = many_history, .history_count = GF_COUNT(many_history),
        GF_ARGS({.name = "data", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "parameter", .type = GF_ARG_STRING},
                         {.name = "value", .type = GF_ARG_STRING})}),
    },
    {
        .name = "RESETSTAT", .run = config_resetstat, .flags = CONFIG_FLAGS, .arity = 2,
        .since = "2.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Sets what INFO and LATENCY HISTOGRAM count back to zero.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
    },
    {
        .name = "REWRITE", .run = config_rewrite, .flags = CONFIG_FLAGS, .arity = 2,
        .since = "2.8.0", .group = "server", .complexity = "O(1)",
        .summary = "Writes the settings to the config file the server was started with.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
    },
    GF_HELP_ROW("5.0.0", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "CONFIG", .arity = -2,
        .since = "2.0.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "The settings of the server.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_config_module = {
    .abi = GF_MODULE_ABI,
    .name = "config",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
