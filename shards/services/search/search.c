/* The room's state on one core, and its rule for transactions. */
#include "shards/services/search/search.h"

#include "core/alloc.h"
#include "modules/row.h"
#include "shards/cluster/routing/state.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/commands.h"
#include "shards/services/search/cursor.h"
#include "shards/worker.h"

void gf_searches_init(struct gf_worker *worker)
{
    worker->searches = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->searches));
    gf_list_init(&worker->searches->queue);
    gf_cursor_table_init(&worker->searches->cursors);
    worker->indexes->drop_documents = gf_search_run;
}

void gf_searches_deinit(struct gf_worker *worker)
{
    gf_cursors_deinit(worker);
    gf_free(GF_MEMORY_OTHER, worker->searches);
}

bool gf_searches_are_quiet(const struct gf_worker *worker)
{
    return worker->searches->live_count == 0;
}

const char *gf_search_why_no_exec(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;
    bool searches = false;
    bool locks = transaction->has_scripts || !gf_list_empty(&conn->watches) ||
                 (conn->remote && !gf_list_empty(&conn->remote->watches));

    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        searches |= (queued->command->traits & GF_SEARCHES) != 0;
        locks |= gf_command_has_keys(queued->command) ||
                 gf_call_counts_keys(queued->command, queued->words, queued->words_count);
    }
    return searches && locks ? "ERR a transaction that queries an index cannot also use keys, "
                               "scripts or WATCH"
                             : NULL;
}
