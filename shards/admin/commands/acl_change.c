/* The commands that change users. Each is an edit of the setting `user` (shared_state.h). */
#include "core/text.h"
#include "shards/admin/commands/acl_command.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/admin/commands/shared_state.h"
#include "shards/base/users/edit.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/baseline_file.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/storage/log/upkeep.h"

enum action { SET, REMOVE, LOAD, HISTORY };

struct users_change {
    struct gf_shared_edit shared; /* first */
    enum action action;
    bool is_own; /* of a node (acl_edits.h), whose clients may have the new user already */
    struct gf_users_edit edit;
    bool is_marked; /* the answer to HISTORY */
};

static void history_run(struct users_change *it)
{
    struct gf_bytes rest = it->shared.fanout.words[2];
    struct gf_bytes verb = gf_text_cut(&rest, ' ');
    struct gf_bytes mark = gf_text_cut(&rest, ' ');
    uint64_t seen_count;

    if (!it->edit.has_history || mark.size != GF_HISTORY_MARK_SIZE || !gf_user_name_is_valid(mark))
        return;
    if (gf_bytes_is(verb, "add"))
        gf_users_edit_mark(&it->edit, mark);
    else if (gf_bytes_parse_u64(rest, &seen_count))
        it->is_marked = gf_history_has(it->edit.settings, mark.data, seen_count);
}

static void edit_run(struct gf_worker *keeper, struct users_change *it)
{
    struct gf_driver *driver = keeper->core->driver;
    struct gf_users_edit *edit = &it->edit;

    edit->settings = &keeper->settings;
    edit->start_settings = &keeper->server->settings;
    edit->users = &keeper->users;
    edit->registry = keeper->plugins->registry;
    edit->meets_other_options = gf_shared_edits_meet_other_options(keeper);
    edit->is_own = it->is_own;
    edit->has_history = keeper->layout.has_peers;
    if (!it->is_own)
        driver->ops->random(driver, &edit->salt, sizeof(edit->salt));
    if (gf_worker_follows(keeper))
        gf_buf_add_text(&edit->why, "only the leader can change the cluster's users");
    else if (it->action == REMOVE)
        gf_users_edit_remove(edit, it->shared.fanout.words + 2, it->shared.fanout.words_count - 2);
    else if (it->action == HISTORY)
        history_run(it);
    else if (keeper->layout.has_peers && !keeper->settings.cluster_secret_file[0])
        gf_buf_add_text(&edit->why, "with users, all nodes need the same --cluster-secret-file");
    else if (it->action == SET)
        gf_users_edit_set(edit, it->shared.fanout.words + 2, it->shared.fanout.words_count - 2);
    else
        gf_users_edit_load(edit, driver);
}

static bool change_decide(struct gf_worker *keeper, struct gf_shared_edit *shared)
{
    struct users_change *it = gf_container(shared, struct users_change, shared);

    edit_run(keeper, it);
    if (it->edit.why.size > 0)
        return false;
    if (!it->edit.setting)
        return true;
    gf_shared_propose_list(shared, "user", it->edit.setting);
    if (it->edit.clears_options) {
        gf_shared_propose(shared, "second-password", GF_BYTES(""));
        gf_shared_propose(shared, "requirepass", GF_BYTES(""));
    }
    return true;
}

static void change_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct users_change *it = gf_container(fanout, struct users_change, shared.fanout);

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
    struct users_change *it = gf_container(fanout, struct users_change, shared.fanout);

    gf_users_edit_deinit(&it->edit);
    gf_shared_edit_deinit(&it->shared);
}

static const struct gf_shared_edit_kind change_kind = {
    .fanout = {.size = sizeof(struct users_change),
               .answer = change_answer,
               .deinit = change_deinit},
    .decide = change_decide,
    .apply_settings = gf_worker_apply_settings,
    .awaits_followers = true,
};

static void change_start(struct gf_exec *x, enum action action)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    bool is_own = conn->session.user == GF_USER_UNCHECKED;
    struct gf_shared_edit *shared;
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
    if (!(shared = gf_shared_edit_create(x, &change_kind)))
        return;
    it = gf_container(shared, struct users_change, shared);
    if (is_own && action == REMOVE && !gf_user_name_is_valid(x->args->words[2]))
        action = HISTORY;
    it->action = action;
    it->is_own = is_own;
    gf_shared_edit_start(shared);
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
    error = gf_baseline_file_saved(worker);
    if (error != GF_OK)
        gf_reply_error_explain(x->reply, GF_MSG_ACL_NOT_SAVED, "baseline in the data directory",
                               gf_error_text(error));
    else
        gf_reply_ok(x->reply);
}
