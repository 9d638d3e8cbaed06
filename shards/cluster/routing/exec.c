/* Makes, packs and reports the request of an EXEC. See exec.h.
 *
 * The slow log has no EXEC, but its commands. Each gets the time of the whole transaction, because
 * only other nodes know their shares.
 */
#include "shards/cluster/routing/exec.h"

#include "core/alloc.h"
#include "modules/registry.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/worker.h"

static struct gf_transaction *transaction_of(const struct gf_request *request)
{
    return request->errand ? gf_transaction_of(request->errand) : NULL;
}

void gf_commands_init(struct gf_commands *commands, const struct gf_request *request)
{
    const struct gf_transaction *transaction = transaction_of(request);

    commands->one = (struct gf_queued){
        .command = request->command, .words = request->words, .words_count = request->words_count};
    commands->items = transaction ? transaction->commands : &commands->one;
    commands->count = transaction ? transaction->commands_count : 1;
    commands->size =
        transaction ? transaction->size : gf_words_size(request->words, request->words_count);
}

uint32_t gf_commands_keys_count(const struct gf_queued *commands, uint32_t count)
{
    uint32_t keys_count = 0;

    for (uint32_t i = 0; i < count; i++)
        keys_count += gf_queued_keys_count(&commands[i]);
    return keys_count;
}

uint32_t gf_commands_locate(const struct gf_commands *commands, const struct gf_worker *worker,
                            struct gf_hold_key *ret_keys)
{
    const struct gf_queued *end = commands->items + commands->count;
    uint32_t found = 0;

    for (const struct gf_queued *it = commands->items; it < end; it++) {
        for (uint32_t i = 0, count = gf_queued_keys_count(it); i < count; i++)
            ret_keys[found++] = gf_hold_key_of(worker, gf_queued_key(it, i));
    }
    return found;
}

struct gf_request *gf_exec_request_create(struct gf_conn *conn, const struct gf_command *exec)
{
    struct gf_request *request = gf_request_acquire(conn, exec);
    struct gf_transaction *transaction = gf_transaction_detach(conn);

    request->errand = &transaction->errand;
    request->replies_count = transaction->commands_count + 2;
    return request;
}

void gf_exec_begin_reply(struct gf_request *request)
{
    struct gf_reply reply;

    if (!request->errand)
        return;
    gf_reply_init(&reply, &request->reply, request->caller.resp);
    gf_reply_array(&reply, transaction_of(request)->commands_count);
}

uint32_t gf_exec_make_calls(struct gf_request *request, struct gf_call *ret_calls)
{
    struct gf_commands commands;

    gf_commands_init(&commands, request);
    gf_exec_begin_reply(request);
    for (uint32_t i = 0; i < commands.count; i++) {
        ret_calls[i] = (struct gf_call){
            .command = commands.items[i].command,
            .words = commands.items[i].words,
            .words_count = commands.items[i].words_count,
            .caller = request->caller,
            .reply = &request->reply,
        };
    }
    return commands.count;
}

static void transaction_drop(struct gf_worker *worker, struct gf_request *request)
{
    gf_transaction_free(worker, transaction_of(request));
    request->errand = NULL;
}

void gf_exec_end(struct gf_worker *worker, struct gf_request *request)
{
    const struct gf_transaction *transaction = transaction_of(request);
    uint64_t duration_ns;

    if (!transaction)
        return;
    duration_ns = gf_request_passed_duration_ns(request, worker->core->now_ns);
    gf_timing_book(worker, request->command, 0);
    for (uint32_t i = 0;
         duration_ns >= worker->notable_ns && request->conn && i < transaction->commands_count;
         i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        gf_slow_event_add(request->conn, queued->command, queued->words, queued->words_count,
                          duration_ns);
    }
    gf_request_set_words(request, &GF_BYTES("EXEC"), 1);
    transaction_drop(worker, request);
}

void gf_exec_pack(struct gf_worker *worker, struct gf_request *request)
{
    const struct gf_transaction *transaction = transaction_of(request);
    struct gf_bytes words[2] = {GF_BYTES("EXEC")};
    struct gf_chain chain = {0};
    struct gf_buf all = {0};

    if (!transaction)
        return;
    gf_resp_put_request(&chain, &GF_BYTES("MULTI"), 1);
    for (uint32_t i = 0; i < transaction->commands_count; i++)
        gf_resp_put_request(&chain, transaction->commands[i].words,
                            transaction->commands[i].words_count);
    gf_resp_put_request(&chain, words, 1);
    gf_buf_take_chain(&all, &chain);
    words[1] = gf_buf_bytes(&all);
    gf_request_set_words(request, words, GF_COUNT(words));
    gf_buf_deinit(&all);
    transaction_drop(worker, request);
}

static void queued_report(struct gf_conn *conn, struct gf_bytes queued, uint64_t duration_ns)
{
    uint32_t count = (uint32_t)gf_resp_count(queued);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words));
    struct gf_bytes rest = gf_resp_body(queued);
    const struct gf_command *command, *container;

    for (uint32_t i = 0; i < count; i++)
        words[i] = gf_resp_next_text(&rest);
    command = gf_registry_find_words(conn->worker->plugins->registry, words, count, &container);
    if (command)
        gf_slow_event_add(conn, command, words, count, duration_ns);
    gf_free(GF_MEMORY_OTHER, words);
}

void gf_exec_report_packed(const struct gf_worker *worker, const struct gf_request *request)
{
    uint64_t duration_ns = gf_request_passed_duration_ns(request, worker->core->now_ns);
    struct gf_bytes rest = request->words[1];

    if (duration_ns < worker->notable_ns || !request->conn)
        return;
    (void)gf_resp_next(&rest); /* MULTI */
    for (uint32_t i = 0; i + 2 < request->replies_count; i++)
        queued_report(request->conn, gf_resp_next(&rest), duration_ns);
}
