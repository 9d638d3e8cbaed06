/* Puts the commands of an EXEC into batches. See batching.h.
 *
 * Redis has no rollback, so no command of an EXEC depends on the outcome of another. If each also
 * needs only its own core's keys, they are plain rows of one set.
 */
#include "modules/registry.h"
#include "shards/execution/batches/batch_fill.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A batch runs in one step, and a slot's index has 16 bits. */
#define EXEC_WORDS_MAX 32768u
#define EXEC_SIZE_MAX (1u << 20) /* bytes */

static struct gf_batch_command command_of(const struct gf_queued *queued)
{
    return (struct gf_batch_command){.row = queued->command,
                                     .words = queued->words,
                                     .words_count = queued->words_count,
                                     .size = queued->size};
}

static bool is_independent(const struct gf_queued *queued)
{
    const struct gf_batch_command command = command_of(queued);

    if (queued->words_count > GF_BATCH_WORDS_MAX ||
        (queued->command->flags & (GF_HOME | GF_ALL_KEYS | GF_CURSOR)))
        return false;
    if (!gf_command_has_one_key(queued->command))
        return gf_batch_is_split(&command);
    return queued->partition != GF_NO_PARTITION && queued->size <= GF_REQUEST_LARGE;
}

bool gf_batching_takes_exec(const struct gf_transaction *transaction)
{
    uint32_t words_count = 0;

    if (transaction->commands_count == 0 || transaction->size > EXEC_SIZE_MAX ||
        transaction->has_scripts || !gf_list_empty(&transaction->watches))
        return false;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        words_count += transaction->commands[i].words_count;
        if (words_count > EXEC_WORDS_MAX || !is_independent(&transaction->commands[i]))
            return false;
    }
    return true;
}

/* The cores of an EXEC's keys. */
struct owners {
    uint16_t first;
    bool are_several;
};

/* Returns false: the key is on another node, or its core has no room. */
static bool owners_add(struct owners *owners, const struct gf_worker *worker, uint32_t partition)
{
    uint16_t core = worker->homes[partition];

    if (owners->first == GF_NOT_HERE)
        owners->first = core;
    owners->are_several |= core != owners->first;
    return gf_batching_has_room(worker, core);
}

static bool owners_find(struct owners *owners, const struct gf_worker *worker,
                        const struct gf_transaction *transaction)
{
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_batch_command command = command_of(queued);
        const struct gf_command *row = queued->command;
        bool has_one = gf_command_has_one_key(row);

        if (has_one ? !owners_add(owners, worker, queued->partition)
                    : !gf_batch_split_fits(worker, &command))
            return false;
        for (uint32_t word = (uint32_t)row->key_first; !has_one && word < queued->words_count;
             word += (uint32_t)row->key_step) {
            if (!owners_add(owners, worker,
                            gf_router_partition(&worker->server->router, queued->words[word])))
                return false;
        }
    }
    return true;
}

static void rows_put(struct gf_conn *conn, const struct gf_transaction *transaction)
{
    const uint8_t marks = GF_BATCHED_TIED | GF_BATCHED_IN_EXEC;
    const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
    struct gf_worker *worker = conn->worker;
    struct gf_batching *batching = worker->batching;
    struct gf_reply reply;

    gf_batch_span_grow(conn, 0);
    gf_reply_init(&reply, &batching->span.place->reply, caller.resp);
    gf_reply_array(&reply, transaction->commands_count);
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_batch_command command = command_of(queued);
        struct gf_batched *batched;

        if (!gf_command_has_one_key(command.row)) {
            gf_batch_split_put(conn, &command, marks);
            continue;
        }
        gf_batch_span_grow(conn, 1);
        batched =
            gf_batch_put(gf_batch_of(batching, worker->homes[queued->partition]), &caller, &command,
                         (uint16_t)queued->partition, gf_batch_add_slots(batching->set, 1));
        batched->key_hash = queued->key_hash;
        batched->marks = marks;
        gf_batch_note_write(conn, command.row, batched->key_hash);
    }
    batching->set->requests_size += transaction->size;
}

bool gf_batching_add_exec(struct gf_conn *conn, const struct gf_command *exec)
{
    struct gf_transaction *transaction = conn->transaction;
    struct gf_worker *worker = conn->worker;
    struct owners owners = {.first = GF_NOT_HERE};
    bool writes = transaction->flags & GF_WRITE;

    GF_ASSERT(conn->requests_count == 0);
    if (!gf_batch_is_allowed(conn, GF_ATTENTION_MULTI) || !gf_batching_takes_exec(transaction) ||
        !owners_find(&owners, worker, transaction) ||
        (!owners.are_several && owners.first == worker->core->id))
        return false;
    if (writes && !gf_batch_begin_joint_write(worker->batching))
        return false;
    rows_put(conn, transaction);
    if (writes || gf_order_is_strict(conn))
        gf_order_note(&conn->order, exec, 0);
    worker->counters.commands_multi += owners.are_several;
    worker->counters.commands_remote += !owners.are_several;
    transaction->exec = exec;
    worker->batching->span.transaction = gf_transaction_detach(conn);
    return true;
}
