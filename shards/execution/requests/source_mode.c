/* See source_mode.h. */
#include "shards/execution/requests/source_mode.h"

#include "core/text.h"
#include "shards/execution/requests/transaction.h"
#include "shards/worker.h"
#include "shards/base/placement/local_map.h"

#define ERROR_HEAD_SIZE 64u /* bytes that tell one error from another */

uint64_t gf_source_mode_user(const struct gf_worker *worker)
{
    return GF_USER_SOURCE(gf_local_map(worker)->leader_life);
}

bool gf_source_mode_is_stale(const struct gf_worker *worker, uint64_t user)
{
    return GF_USER_IS_SOURCE(user) && user != gf_source_mode_user(worker);
}

/* While the data is the source's, nobody else writes keys, except for the couriers. */
static bool is_write_of_source(const struct gf_worker *worker, const struct gf_command *command)
{
    return worker->source_clock.lag_ms != 0 &&
           (command->flags & (GF_WRITE | GF_HOME)) == GF_WRITE &&
           !(command->more_flags & GF_EDITS_HINTS);
}

void gf_source_mode_note_error(struct gf_worker *worker, const struct gf_command *command,
                               enum gf_message_id error)
{
    if ((error == GF_MSG_OOM || error == GF_MSG_DISK_FULL || error == GF_MSG_HINTS_FULL) &&
        is_write_of_source(worker, command))
        worker->source_clock.refusal = error;
}

enum gf_message_id gf_source_mode_refusal(const struct gf_worker *worker,
                                          const struct gf_command *command)
{
    return is_write_of_source(worker, command) ? worker->source_clock.refusal : GF_MSG_NONE;
}

/* Each primary of a cluster passes the same FUNCTION DELETE on. RedisBloom passes on the items
 * that a full filter has refused. */
bool gf_source_mode_is_failure(struct gf_bytes reply)
{
    return gf_text_take(&reply, "-") && !gf_text_take(&reply, "ERR Library not found") &&
           !gf_text_take(&reply, "ERR non scaling filter is full");
}

/* Only BF.MADD and its kind have an error in an array, as its last element, behind booleans. */
bool gf_source_mode_has_failed(const struct gf_command *command, struct gf_chain *reply)
{
    bool is_bloom = strncmp(command->name, "BF.", 3) == 0;
    char error[ERROR_HEAD_SIZE];
    size_t size = 0;

    gf_chain_seal(reply);
    for (const struct gf_chunk *chunk = reply->first; chunk; chunk = chunk->next) {
        struct gf_bytes bytes = gf_chunk_bytes(chunk);

        for (size_t i = 0; i < bytes.size && size < sizeof(error); i++) {
            if (size > 0 || bytes.data[i] == '-')
                error[size++] = bytes.data[i];
            else if (!is_bloom)
                return false;
        }
    }
    return size > 0 && gf_source_mode_is_failure((struct gf_bytes){error, size});
}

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

    if (transaction && gf_transaction_is_exec(a->command))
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
