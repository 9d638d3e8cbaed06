/* The texts and counters of denials. See permit.h. */
#include "shards/execution/clients/permit.h"

#include <stdio.h>

#include "core/text.h"
#include "shards/server.h"

#define NAME_SHOWN_MAX 64u /* bytes of a user's name in an error */

struct gf_user *gf_permit_limits_of(const struct gf_worker *worker, uint64_t user_id)
{
    struct gf_user *user;

    if (user_id == GF_USER_UNCHECKED || GF_USER_IS_SOURCE(user_id) ||
        (user_id == GF_USER_DEFAULT && !worker->settings.user[0] && !worker->access.has_edits))
        return NULL;
    user = gf_users_find_id(&worker->users, user_id);
    user = user ? user : worker->users.nobody;
    if (gf_rights_are_unlimited(user))
        return NULL;
    gf_rights_prepare(user, worker->plugins->registry);
    return user;
}

void gf_permit_bind(struct gf_conn *conn, uint64_t user_id)
{
    conn->session.user = user_id;
    conn->limits = gf_permit_limits_of(conn->worker, user_id);
    conn->attention &= ~(uint32_t)(GF_ATTENTION_USER | GF_ATTENTION_SOURCE);
    if (GF_USER_IS_SOURCE(user_id))
        conn->attention |= GF_ATTENTION_SOURCE;
    if (conn->limits)
        conn->attention |= GF_ATTENTION_USER;
}

const char *gf_permit_user_name(const struct gf_conn *conn)
{
    const struct gf_users *users = &conn->worker->users;
    const struct gf_user *user = conn->session.user == GF_USER_UNCHECKED
                                     ? users->default_user
                                     : gf_users_find_id(users, conn->session.user);

    return (user ? user : users->nobody)->name;
}

struct gf_rights_request gf_permit_request(const struct gf_worker *worker,
                                           const struct gf_command *command,
                                           const struct gf_bytes *words, uint32_t count)
{
    return (struct gf_rights_request){
        .registry = worker->plugins->registry,
        .command = command,
        .words = words,
        .words_count = count,
        .databases = (uint32_t)worker->settings.databases,
        .destinations = worker->destinations,
    };
}

struct gf_rights_request gf_permit_request_of(const struct gf_conn *conn,
                                              const struct gf_command *command,
                                              const struct gf_bytes *words, uint32_t count)
{
    struct gf_rights_request request = gf_permit_request(conn->worker, command, words, count);

    request.db = conn->session.db;
    return request;
}

bool gf_permit_refuses(struct gf_conn *conn, struct gf_rights_request request,
                       struct gf_permit_refusal *ret_refusal)
{
    struct gf_denial denial = gf_rights_check(conn->limits, &request);

    if (denial.reason == GF_DENIED_NOTHING)
        return false;
    *ret_refusal = (struct gf_permit_refusal){.denial = denial,
                                              .request = request,
                                              .user = gf_bytes_of(conn->limits->name),
                                              .conn = conn};
    gf_permit_log(ret_refusal);
    return true;
}

/* ---- telling --------------------------------------------------------------------------------- */

static void text_copy(char *text, size_t size, struct gf_bytes from)
{
    snprintf(text, size, "%.*s", (int)gf_text_head(from, size).size,
             from.size > 0 ? from.data : "");
}

static const char *object_of(const struct gf_permit_refusal *refusal, char text[GF_DENIAL_TEXT_MAX])
{
    const struct gf_rights_request *r = &refusal->request;

    if (!r->command)
        text_copy(text, GF_DENIAL_TEXT_MAX, GF_BYTES("AUTH"));
    else if (refusal->denial.word > 0)
        text_copy(text, GF_DENIAL_TEXT_MAX, r->words[refusal->denial.word]);
    else
        gf_registry_row_name(r->registry, gf_registry_row_id(r->registry, r->command), text);
    return text;
}

static void count(struct gf_counters *counters, enum gf_denial_reason reason)
{
    counters->passwords_wrong += reason == GF_DENIED_AUTH;
    counters->certificates_denied += reason == GF_DENIED_CERTIFICATE;
    counters->commands_denied += reason == GF_DENIED_COMMAND;
    counters->keys_denied += reason == GF_DENIED_KEY || reason == GF_DENIED_PATTERN;
    counters->channels_denied += reason == GF_DENIED_CHANNEL;
    counters->databases_denied += reason == GF_DENIED_DATABASE;
}

void gf_permit_log(const struct gf_permit_refusal *refusal)
{
    struct gf_worker *worker = refusal->conn->worker;
    const char *context = refusal->conn->transaction ? "multi" : "toplevel";
    struct gf_denial_entry entry = {
        .reason = refusal->denial.reason,
        .context = refusal->is_of_script ? "lua" : context,
        .id = UINT64_MAX, /* so a like entry keeps its own */
        .count = 1,
        .created_us = worker->core->wall_us,
        .updated_us = worker->core->wall_us,
    };
    struct gf_denial_entry *added;
    struct gf_buf client = {0};
    struct gf_bytes lines;

    count(&worker->counters, entry.reason);
    (void)object_of(refusal, entry.object);
    text_copy(entry.user, sizeof(entry.user), refusal->user);
    worker->conn_hooks->describe(&client, refusal->conn);
    lines = gf_buf_bytes(&client);
    text_copy(entry.client, sizeof(entry.client), gf_text_cut(&lines, '\n'));
    gf_buf_deinit(&client);
    added = gf_denials_add(&worker->denials, &entry);
    if (added)
        added->id = atomic_fetch_add(&worker->server->next_denial, 1);
    gf_denials_trim(&worker->denials, worker->settings.acllog_max_len);
}

static const char *sort_option_of(const struct gf_rights_request *r)
{
    for (uint32_t i = 2; i + 1 < r->words_count; i++) {
        if (gf_bytes_is(r->words[i], "BY") && gf_text_has_any(r->words[i + 1], GF_BYTES("*")))
            return "BY";
    }
    return "GET";
}

void gf_permit_explain(const struct gf_permit_refusal *refusal, struct gf_buf *out)
{
    static const char *const around[][2] = {
        [GF_DENIED_DATABASE] = {"access database ", ""},
        [GF_DENIED_COMMAND] = {"run the '", "' command"},
        [GF_DENIED_KEY] = {"access the '", "' key"},
        [GF_DENIED_CHANNEL] = {"access the '", "' channel"},
        [GF_DENIED_PATTERN] = {"read all keys, which '", "' with a pattern needs"},
    };
    const char *const *texts = around[refusal->denial.reason];
    char object[GF_DENIAL_TEXT_MAX];

    gf_text_format(out, "User %.*s has no permissions to %s%s%s",
                   (int)gf_text_head(refusal->user, NAME_SHOWN_MAX).size, refusal->user.data,
                   texts[0], object_of(refusal, object), texts[1]);
}

void gf_permit_reply(const struct gf_permit_refusal *refusal, struct gf_reply *reply)
{
    static const char *const things[] = {
        [GF_DENIED_DATABASE] = "database",
        [GF_DENIED_KEY] = "a key",
        [GF_DENIED_CHANNEL] = "a channel",
    };
    struct gf_buf text = {0};

    if (refusal->denial.reason == GF_DENIED_PATTERN) {
        gf_reply_error_explain(reply, GF_MSG_SORT_DENIED, sort_option_of(&refusal->request), "");
        return;
    }
    if (refusal->denial.reason == GF_DENIED_COMMAND)
        gf_permit_explain(refusal, &text);
    else
        gf_text_format(&text, "No permissions to access %s", things[refusal->denial.reason]);
    gf_reply_error_format(reply, refusal->is_of_script ? GF_MSG_SCRIPT_NOPERM : GF_MSG_NOPERM,
                          gf_buf_bytes(&text), GF_BYTES(""));
    gf_buf_deinit(&text);
}
