/* The keys of an EXEC, and its request. See transaction.h. */
#include "modules/registry.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/execution/transactions/watch.h"
#include "shards/worker.h"

/* Returns false: the command needs all keys. */
static bool keys_add(struct gf_plan *all, const struct gf_queued *queued)
{
    struct gf_plan plan;
    bool has_keys;

    gf_plan_init(&plan, all->worker, queued->command);
    has_keys = gf_plan_keys(&plan, queued->words, queued->words_count);
    for (uint32_t i = 0; has_keys && i < plan.keys_count; i++)
        gf_plan_add_key(all, plan.partitions[i], gf_plan_hashes(&plan)[i]);
    gf_plan_deinit(&plan);
    return !has_keys || plan.keys_count > 0;
}

static uint32_t keys_max(const struct gf_transaction *transaction)
{
    const struct gf_list *watches = &transaction->watches;
    uint32_t count = 0;

    for (uint32_t i = 0; i < transaction->commands_count; i++)
        count += transaction->commands[i].words_count;
    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link))
        count++;
    return count;
}

void gf_transaction_plan(struct gf_plan *all, struct gf_transaction *transaction)
{
    const struct gf_list *watches = &transaction->watches;

    gf_plan_reserve_keys(all, keys_max(transaction));
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        struct gf_queued *queued = &transaction->commands[i];

        queued->keys_index = all->keys_count;
        if (gf_command_has_keys(queued->command) && !keys_add(all, queued))
            transaction->needs_all_keys = true;
    }
    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link)) {
        const struct gf_watch *watch = gf_container(link, struct gf_watch, link);

        gf_plan_add_key(all, watch->partition, watch->hash);
    }
    /* Over nodes, that would be the keys of all nodes; the coordinator asks for less. */
    transaction->needs_all_keys |=
        transaction->counts_keys &&
        (transaction->has_scripts || (all->keys_count > 0 && !transaction->is_over_nodes));
    GF_ASSERT(transaction->needs_job || !transaction->needs_all_keys);
}

struct gf_request *gf_transaction_request(struct gf_conn *conn, struct gf_transaction *transaction)
{
    struct gf_request *request = gf_request_acquire(conn, transaction->exec);
    struct gf_bytes word = GF_BYTES("EXEC");

    request->errand = &transaction->errand;
    gf_request_set_words(request, &word, 1);
    transaction->errand = gf_transaction_errand();
    transaction->conn = conn;
    transaction->request = request;
    gf_conn_pin(conn);
    return request;
}

void gf_transaction_start_job(struct gf_transaction *transaction)
{
    struct gf_worker *worker = transaction->conn->worker;
    struct gf_plan plan;

    gf_plan_init(&plan, worker, transaction->exec);
    gf_transaction_plan(&plan, transaction);
    worker->request_hooks->start_command(transaction->request, &plan);
    gf_plan_deinit(&plan);
}
