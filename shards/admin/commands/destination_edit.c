/* See destination_edit.h. */
#include "shards/admin/commands/destination_edit.h"

#include "core/text.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/base/settings/definition.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/session.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

void gf_destination_edit_put(struct gf_destination_edit *edit, uint32_t index, uint64_t number,
                             const struct gf_bytes *words, uint32_t count)
{
    GF_ASSERT(edit->text.size == 0);
    gf_destinations_write(edit->old, ~(1u << index), &edit->text);
    if (number == 0)
        return;
    gf_text_format(&edit->text, "%s %u %llu", index == GF_SITE_INDEX ? "site" : "feed", index,
                   (unsigned long long)number);
    gf_definition_write(&edit->text, "", words, count);
}

static bool edit_decide(struct gf_worker *keeper, struct gf_shared_edit *shared)
{
    static const struct gf_destinations none;
    struct gf_destination_edit *edit = gf_container(shared, struct gf_destination_edit, shared);

    edit->keeper = keeper;
    edit->old = keeper->destinations ?: &none;
    edit->error = gf_worker_follows(keeper) ? "ERR only the leader can change feeds and sites"
                                            : edit->editor(edit);
    if (!edit->error)
        gf_shared_propose(shared, "hint-destinations", gf_buf_bytes(&edit->text));
    return true;
}

static void edit_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const char *error = gf_container(fanout, struct gf_destination_edit, shared.fanout)->error;

    if (error)
        gf_reply_error_text(reply, error);
    else
        gf_reply_ok(reply);
}

static void edit_deinit(struct gf_fanout_command *fanout)
{
    struct gf_destination_edit *edit =
        gf_container(fanout, struct gf_destination_edit, shared.fanout);

    gf_buf_deinit(&edit->text);
    gf_shared_edit_deinit(&edit->shared);
}

static const struct gf_shared_edit_kind edit_kind = {
    .fanout = {.size = sizeof(struct gf_destination_edit),
               .answer = edit_answer,
               .deinit = edit_deinit},
    .decide = edit_decide,
    .apply_settings = gf_worker_apply_settings,
    .awaits_followers = true,
};

void gf_destination_edit_start(struct gf_exec *x, gf_destination_editor *editor)
{
    struct gf_shared_edit *shared = gf_shared_edit_create(x, &edit_kind);

    if (!shared)
        return;
    gf_container(shared, struct gf_destination_edit, shared)->editor = editor;
    gf_shared_edit_start(shared);
}

static const char *refusal_of(struct gf_exec *x, const struct gf_destination *it)
{
    const struct gf_conn *conn = gf_session_of(x)->conn;
    struct gf_rights_request request =
        gf_permit_request_of(conn, x->command, x->args->words, x->args->count);
    struct gf_user *user = conn->limits;
    bool is_feed = it->stream.data != NULL;

    if (user && is_feed && !gf_rights_allow_writing(user, &request, it->stream))
        return "NOPERM this user may not write to this stream";
    if (conn->session.db != 0)
        return "ERR feeds and sites cover only database 0";
    if (!user)
        return NULL;
    if (!gf_rights_allow_prefixes(user, &request, it->prefixes, it->prefixes_count, GF_GRANT_READ))
        return "NOPERM this user may not read all keys with these prefixes";
    if (!is_feed &&
        !gf_rights_allow_prefixes(user, &request, it->prefixes, it->prefixes_count, GF_GRANT_WRITE))
        return "NOPERM this user may not write all keys with these prefixes";
    return NULL;
}

bool gf_destination_edit_permits(struct gf_exec *x, const struct gf_destination *destination)
{
    const char *refusal = refusal_of(x, destination);

    if (refusal)
        gf_reply_error_text(x->reply, refusal);
    return !refusal;
}
