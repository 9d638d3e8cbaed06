/* A connection's queue of commands between MULTI and EXEC. See transaction.h. */
#include "shards/execution/transactions/transaction.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/trait.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/calling.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/transactions/watch.h"
#include "shards/worker.h"

#define COMMANDS_FIRST 8

void gf_transaction_begin(struct gf_conn *conn)
{
    GF_ASSERT(!conn->transaction);
    conn->transaction = gf_alloc_zero(GF_MEMORY_BUFFERS, sizeof(*conn->transaction));
    conn->transaction->queue_db = conn->session.db;
    /* The source's many commands may have been grouped into it (from_redis/group.h). */
    conn->transaction->needs_job = (conn->attention & GF_ATTENTION_SOURCE) != 0;
    gf_list_init(&conn->transaction->watches);
    conn->attention |= GF_ATTENTION_MULTI;
}

void gf_transaction_free(struct gf_worker *worker, struct gf_transaction *transaction)
{
    gf_watch_drop(worker, &transaction->watches);
    for (uint32_t i = 0; i < transaction->commands_count; i++)
        gf_free(GF_MEMORY_BUFFERS, transaction->commands[i].words);
    gf_free(GF_MEMORY_BUFFERS, transaction->commands);
    gf_free(GF_MEMORY_BUFFERS, transaction->exec_word);
    gf_free(GF_MEMORY_BUFFERS, transaction);
}

struct gf_transaction *gf_transaction_detach(struct gf_conn *conn)
{
    struct gf_transaction *transaction = conn->transaction;

    conn->transaction = NULL;
    conn->attention &= ~(uint32_t)GF_ATTENTION_MULTI;
    gf_list_splice_back(&transaction->watches, &conn->watches);
    return transaction;
}

void gf_transaction_end(struct gf_conn *conn)
{
    if (!conn->transaction)
        return;
    gf_transaction_free(conn->worker, gf_transaction_detach(conn));
    gf_watch_forget(conn);
}

bool gf_transaction_takes(const struct gf_conn *conn, const struct gf_command *command)
{
    return conn->transaction &&
           !(command->traits & (GF_BEGINS_TRANSACTION | GF_ENDS_TRANSACTION | GF_WATCHES));
}

void gf_transaction_refused(struct gf_conn *conn, const struct gf_command *command)
{
    if (!conn->transaction)
        return;
    if (command && gf_command_is_exec(command))
        gf_transaction_end(conn);
    else
        conn->transaction->broken = true;
}

bool gf_transaction_uses_data(const struct gf_transaction *transaction)
{
    return (transaction->flags & (GF_READ | GF_WRITE | GF_MAY_REPLICATE | GF_ALL_KEYS)) ||
           !gf_list_empty(&transaction->watches);
}

static bool is_plain(const struct gf_command *command, const struct gf_bytes *words, uint32_t count)
{
    return !(command->flags & (GF_HOME | GF_ALL_KEYS | GF_CURSOR)) &&
           !(command->traits & (GF_RUNS_SCRIPT | GF_COMPOUND | GF_ROUTED_ONLY)) &&
           !gf_command_is_strict(command) &&
           !(command->finds_more && command->finds_more(words, count));
}

void gf_transaction_add(struct gf_conn *conn, const struct gf_ahead *ahead,
                        const struct gf_bytes *words)
{
    struct gf_transaction *transaction = conn->transaction;
    const struct gf_command *command = ahead->command;
    uint32_t count = ahead->parsed.words_count;
    bool calls = gf_calling_is_needed(conn->worker, command, words, count);
    struct gf_queued *queued;

    if (transaction->commands_count == transaction->commands_capacity) {
        uint32_t capacity = transaction->commands_count + transaction->commands_count / 2;

        transaction->commands_capacity = capacity > COMMANDS_FIRST ? capacity : COMMANDS_FIRST;
        transaction->commands =
            gf_realloc_reserved(GF_MEMORY_BUFFERS, transaction->commands,
                                transaction->commands_capacity * sizeof(*transaction->commands));
        GF_ASSERT(transaction->commands != NULL);
    }
    queued = &transaction->commands[transaction->commands_count++];
    *queued = (struct gf_queued){.command = command,
                                 .words = gf_words_copy(words, count),
                                 .words_count = count,
                                 .partition = ahead->located ? ahead->partition : GF_NO_PARTITION,
                                 .key_hash = ahead->key_hash};
    transaction->flags |= command->flags;
    transaction->has_scripts |= calls || (command->traits & (GF_RUNS_SCRIPT | GF_COMPOUND));
    transaction->needs_job |= calls || !is_plain(command, words, count);
    transaction->counts_keys |= (command->traits & GF_COUNTS_KEYS) != 0;
    transaction->has_strict |= gf_command_is_strict(command);
    transaction->has_effects |=
        (command->flags & (GF_WRITE | GF_MAY_REPLICATE)) && !gf_command_is_strict_read(command);
    for (uint32_t i = 0; i < count; i++)
        queued->size += words[i].size;
    transaction->size += queued->size;
}

size_t gf_transaction_queued_size(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;

    if (!transaction)
        return 0;
    return transaction->size + transaction->commands_capacity * sizeof(*transaction->commands);
}
