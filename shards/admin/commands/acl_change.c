/* The commands that change users.
 *
 * Each one reads the setting `user` and replaces it, so one core decides them all in turn
 * (script_store/change.h). The answer comes when the log has the change, and the followers use it.
 *
 * In a spread cluster they change nothing themselves, and only propose the new value
 * (gf_wishes_propose). So no node has users that the cluster has not committed.
 */
#include "core/alloc.h"
#include "core/text.h"
#include "shards/admin/commands/acl_command.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/base/users/edit.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/baseline_file.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/requests/fanout_command.h"
#include "shards/execution/requests/session.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/script_store/change.h"
#include "shards/server.h"
#include "shards/storage/log/upkeep.h"

#define REST_NS 1000000u /* between two looks at the followers */

enum action { SET, REMOVE, LOAD, HISTORY };

struct users_change {
    struct gf_fanout_command fanout; /* first */
    struct gf_change change;
    enum action action;
    struct gf_bytes *words; /* of the request; owned */
    uint32_t words_count;
    bool is_own; /* of a node (acl_edits.h), whose clients may have the new user already */
    struct gf_users_edit edit;
    bool is_marked;   /* the answer to HISTORY */
    uint64_t version; /* of the settings; 0: nothing changes */
    uint64_t patient_until_ns;
};

static const char *const option_names[] = {"user", "second-password", "requirepass"};

/* How many of them change. */
static uint32_t options_count(const struct users_change *it)
{
    if (it->edit.why.size > 0 || (it->action == REMOVE && it->edit.removed_count == 0) ||
        (it->action == HISTORY && it->edit.setting.size == 0))
        return 0;
    return it->edit.clears_options ? GF_COUNT(option_names) : 1;
}

static struct gf_bytes option_value(const struct users_change *it, uint32_t index)
{
    return index == 0 ? gf_buf_bytes(&it->edit.setting) : GF_BYTES("");
}

static void change_apply(struct gf_worker *worker, const struct gf_change *base)
{
    const struct users_change *it = gf_container((uintptr_t)base, struct users_change, change);

    if (it->version == 0)
        return;
    for (uint32_t i = 0; i < options_count(it); i++)
        gf_worker_set_option(worker, gf_settings_find(gf_bytes_of(option_names[i])),
                             option_value(it, i), it->version);
    gf_worker_apply_settings(worker);
}

static void history_run(struct users_change *it)
{
    struct gf_bytes rest = it->words[2];
    struct gf_bytes verb = gf_text_cut(&rest, ' ');
    struct gf_bytes mark = gf_text_cut(&rest, ' ');
    uint64_t seen_count;

    if (!it->edit.has_history || mark.size != GF_HISTORY_MARK_SIZE || !gf_user_name_is_valid(mark))
        return;
    if (gf_bytes_is(verb, "add"))
        gf_users_edit_mark(&it->edit, mark);
    else if (gf_bytes_parse_u64(rest, &seen_count))
        it->is_marked = gf_history_has(it->edit.settings->user, mark.data, seen_count);
}

static void edit_run(struct gf_worker *keeper, struct users_change *it)
{
    struct gf_driver *driver = keeper->core->driver;
    struct gf_users_edit *edit = &it->edit;

    edit->settings = &keeper->settings;
    edit->start_settings = &keeper->server->settings;
    edit->users = &keeper->users;
    edit->registry = keeper->plugins->registry;
    edit->is_spread = keeper->directory != NULL;
    edit->is_own = it->is_own;
    edit->has_history =
        keeper->server->identity && gf_view_has_version(&keeper->view, GF_HISTORY_VERSION);
    if (!it->is_own)
        driver->ops->random(driver, &edit->salt, sizeof(edit->salt));
    if (gf_view_is_cluster(&keeper->view) && gf_worker_follows(keeper))
        gf_buf_add_text(&edit->why, "only the leader can change the cluster's users");
    else if (it->action == REMOVE)
        gf_users_edit_remove(edit, it->words + 2, it->words_count - 2);
    else if (it->action == HISTORY)
        history_run(it);
    else if (keeper->server->identity && !keeper->settings.cluster_secret_file[0])
        gf_buf_add_text(&edit->why, "with users, all nodes need the same --cluster-secret-file");
    else if (it->action == SET)
        gf_users_edit_set(edit, it->words + 2, it->words_count - 2);
    else
        gf_users_edit_load(edit, driver);
}

static void change_decide(struct gf_worker *keeper, struct gf_change *base)
{
    struct users_change *it = gf_container(base, struct users_change, change);

    edit_run(keeper, it);
    if (options_count(it) > 0 && !keeper->directory)
        it->version = atomic_fetch_add(&keeper->server->next_setting, 1) + 1;
    base->awaits_commit = it->edit.why.size == 0 && !keeper->directory;
    change_apply(keeper, base);
    gf_change_spread(keeper, base);
}

/* The client's next step may be AUTH on another node. A transaction holds keys, and cannot wait. */
static void followers_await(struct gf_timer *timer)
{
    struct users_change *it = gf_container(timer, struct users_change, fanout.rest);
    struct gf_worker *worker = it->fanout.worker;

    if (!it->fanout.queued && gf_conn_is_open(it->fanout.conn) &&
        worker->core->now_ns < it->patient_until_ns && gf_access_is_spreading(worker))
        gf_timer_start(worker->core, timer, REST_NS);
    else
        gf_fanout_command_finish(&it->fanout);
}

static void change_done(struct gf_worker *home, struct gf_change *base)
{
    struct users_change *it = gf_container(base, struct users_change, change);

    it->patient_until_ns = home->core->now_ns + home->settings.cluster_election_timeout * 1000000u;
    it->fanout.rest.fired = followers_await;
    followers_await(&it->fanout.rest);
}

/* The client's reply follows, as the last element. */
static void proposal_begin(const struct users_change *it, struct gf_reply *reply)
{
    gf_reply_array(reply, 2 * options_count(it) + 1);
    for (uint32_t i = 0; i < options_count(it); i++) {
        gf_reply_bulk_text(reply, option_names[i]);
        gf_reply_bulk(reply, option_value(it, i));
    }
}

static void change_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct users_change *it = gf_container(fanout, struct users_change, fanout);

    if (fanout->worker->directory && options_count(it) > 0)
        proposal_begin(it, reply);
    if (it->edit.why.size > 0)
        gf_reply_error_format(reply, GF_MSG_PROTOCOL, gf_buf_bytes(&it->edit.why), GF_BYTES(""));
    else if (it->action == REMOVE)
        gf_reply_int(reply, it->edit.removed_count);
    else if (it->action == HISTORY)
        gf_reply_int(reply, it->is_marked);
    else
        gf_reply_ok(reply);
}

static void change_deinit(struct gf_fanout_command *fanout)
{
    struct users_change *it = gf_container(fanout, struct users_change, fanout);

    gf_users_edit_deinit(&it->edit);
    gf_free(GF_MEMORY_BUFFERS, it->words);
}

static const struct gf_fanout_command_kind change_kind = {
    .size = sizeof(struct users_change),
    .answer = change_answer,
    .deinit = change_deinit,
};

static void change_start(struct gf_exec *x, enum action action)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    bool is_own = conn->session.user == GF_USER_UNCHECKED;
    struct users_change *it;

    /* The log would not get it, or the edits of the start would undo it. */
    if (gf_loading_is_on(conn->worker) || (conn->worker->access.has_edits && !is_own)) {
        gf_reply_error(x->reply, GF_MSG_LOADING);
        return;
    }
    if (x->args->count > 4 * GF_RULES_MAX ||
        gf_words_size(x->args->words, x->args->count) > GF_USERS_SIZE_MAX) {
        gf_reply_error_explain(x->reply, GF_MSG_PROTOCOL,
                               "a change of users has at most 16384 words, and 1 MB", "");
        return;
    }
    gf_conn_log(conn, GF_INCIDENT_CONFIG_SET, "ran ACL %s", x->command->name);
    it = gf_container(gf_fanout_command_create(x, &change_kind), struct users_change, fanout);
    if (is_own && action == REMOVE && !gf_user_name_is_valid(x->args->words[2]))
        action = HISTORY;
    it->action = action;
    it->is_own = is_own;
    it->words = gf_words_copy(x->args->words, x->args->count);
    it->words_count = x->args->count;
    it->change =
        (struct gf_change){.decide = change_decide, .apply = change_apply, .done = change_done};
    gf_change_start_for(&it->fanout, &it->change);
}

void gf_acl_setuser(struct gf_exec *x)
{
    change_start(x, SET);
}

void gf_acl_deluser(struct gf_exec *x)
{
    for (uint32_t i = 2; i < x->args->count; i++) {
        if (gf_bytes_equal(x->args->words[i], GF_BYTES("default"))) {
            gf_reply_error(x->reply, GF_MSG_ACL_DEFAULT_STAYS);
            return;
        }
    }
    change_start(x, REMOVE);
}

void gf_acl_load(struct gf_exec *x)
{
    if (gf_session_of(x)->worker->settings.aclfile[0])
        change_start(x, LOAD);
    else
        gf_reply_error(x->reply, GF_MSG_ACL_NO_FILE);
}

void gf_acl_save(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_driver *driver = worker->core->driver;
    struct gf_buf text = {0};
    int error;

    if (!worker->settings.aclfile[0]) {
        gf_reply_error(x->reply, GF_MSG_ACL_NO_FILE);
        return;
    }
    gf_users_format(&worker->users, "user ", "\n", &text);
    error = driver->ops->file_replace(driver, worker->settings.aclfile, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
    if (error != GF_OK) {
        gf_reply_error_explain(x->reply, GF_MSG_ACL_NOT_SAVED, worker->settings.aclfile,
                               gf_error_text(error));
        return;
    }
    gf_baseline_file_saved(worker);
    gf_reply_ok(x->reply);
}
