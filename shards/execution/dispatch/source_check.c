/* Refuses the writes of clients while REPLICAOF is on. See source_check.h. */
#include "shards/execution/dispatch/source_check.h"

#include "core/text.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/run/source_mode.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

static bool changes_data(const struct gf_command *command, const struct gf_bytes *words,
                         uint32_t count)
{
    struct gf_bytes name = gf_bytes_of(command->name);
    bool has_option = count > 2 && words[2].size > 0; /* DD, or KEEPDOCS */

    if ((command->flags & GF_HOME) && gf_text_take(&name, "FEED."))
        return false;
    if (!(command->flags & GF_HOME) || !gf_text_take(&name, "FT."))
        return command->flags & GF_WRITE;
    return gf_bytes_is(name, has_option ? "DROPINDEX" : "DROP");
}

static bool queue_changes_data(const struct gf_transaction *transaction)
{
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        if (changes_data(queued->command, queued->words, queued->words_count))
            return true;
    }
    return false;
}

static bool writes(const struct gf_admission *a)
{
    const struct gf_transaction *transaction = a->conn ? a->conn->transaction : NULL;

    if (transaction && gf_command_is_exec(a->command))
        return !transaction->broken && (transaction->flags & GF_WRITE) &&
               queue_changes_data(transaction);
    return (a->command->flags & GF_WRITE) && changes_data(a->command, a->words, a->words_count);
}

static enum gf_message_id why_refused(const struct gf_admission *a)
{
    const struct gf_session *session = a->conn ? &a->conn->session : NULL;
    bool leads = a->worker->view.role == GF_ROLE_LEADER;

    if (session && GF_USER_IS_SOURCE(session->user)) {
        bool is_current = leads && session->user == gf_source_mode_user(a->worker);

        return is_current ? gf_source_mode_refusal(a->worker, a->command) : GF_MSG_CLUSTER_DOWN;
    }
    if (session && !leads)
        return GF_MSG_NONE; /* the leader decides: it may have cut over already */
    if (session && (session->is_circuit || session->is_internal) &&
        session->user == GF_USER_UNCHECKED)
        return GF_MSG_NONE; /* a shared command, such as FUNCTION LOAD; or a courier's */
    return writes(a) ? GF_MSG_READ_ONLY_REPLICA : GF_MSG_NONE;
}

enum gf_admission_verdict gf_source_mode_check(struct gf_admission *a)
{
    enum gf_message_id why = why_refused(a);

    /* Two servers that follow each other would both end up empty. After any other error than
     * LOADING, Redis would try SYNC. */
    if (gf_bytes_is(a->words[0], "PSYNC")) {
        gf_reply_error(a->reply, GF_MSG_LOADING);
        return GF_ADMIT_REFUSE;
    }
    if (why == GF_MSG_NONE)
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, why);
    return GF_ADMIT_REFUSE;
}

bool gf_source_mode_is_order(const struct gf_admission *a)
{
    return (a->command->flags & GF_ADMIN) &&
           (gf_bytes_is(a->words[0], "REPLICAOF") || gf_bytes_is(a->words[0], "SLAVEOF")) &&
           (a->worker->settings.replicaof[0] || !gf_bytes_is(a->words[1], "NO"));
}
