/* Asks the other nodes for scripts, and answers them. See script_search.h. */
#include "shards/cluster/routing/script_search.h"

#include "core/alloc.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

#define ANSWER_TIMEOUTS 2u
#define SHAS_MAX 64u /* in one search, so that its answer is bounded */

struct search {
    struct gf_conn *conn; /* pinned by the job, and held */
    uint32_t count;
    char shas[SHAS_MAX][GF_SHA_TEXT_SIZE];
};

static const struct gf_cached_script *script_find(const struct gf_conn *conn, struct gf_bytes sha)
{
    return gf_script_cache_find_sha(&conn->worker->catalog->scripts, sha);
}

void gf_script_search_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_chain chain = {0};
    struct gf_buf answer = {0};

    gf_resp_put_header(&chain, '*', count - 1);
    for (uint32_t i = 1; i < count; i++) {
        const struct gf_cached_script *cached = script_find(conn, words[i]);

        if (cached)
            gf_resp_put_word(&chain, cached->script->text);
        else
            gf_chain_append(&chain, GF_BYTES("_\r\n"));
    }
    gf_buf_take_chain(&answer, &chain);
    gf_spread_answer(conn, gf_buf_bytes(&answer));
    gf_buf_deinit(&answer);
}

/* ---- the search ------------------------------------------------------------------------------ */

static void scripts_add(struct gf_worker *worker, struct gf_bytes answer)
{
    struct gf_bytes rest = gf_resp_is(answer, '*') ? gf_resp_body(answer) : GF_BYTES("");
    struct gf_chain errors = {0};
    struct gf_reply reply;
    struct gf_bytes text;

    gf_reply_init(&reply, &errors, 2);
    while ((text = gf_resp_next(&rest)).size > 0) {
        struct gf_program *program =
            gf_resp_is(text, '$')
                ? gf_program_find(worker, GF_PROGRAM_BY_TEXT, gf_resp_body(text), &reply)
                : NULL;

        if (program)
            gf_program_release(program);
    }
    gf_chain_clear(&errors);
}

static enum gf_txn_verdict search_run(struct gf_batch *batch, struct gf_job *job)
{
    const struct search *search = job->owner;
    struct gf_worker *worker = batch->hold.worker;
    struct gf_round_of_nodes round;

    gf_round_init(&round, batch);
    gf_round_add_all(&round, false);
    for (uint32_t i = 0; i < round.count; i++) {
        struct gf_chain *out = gf_party_request(round.parties[i]);

        gf_resp_put_header(out, '*', 1 + search->count);
        gf_resp_put_word(out, GF_BYTES("@scripts"));
        for (uint32_t k = 0; k < search->count; k++)
            gf_resp_put_word(out, (struct gf_bytes){search->shas[k], GF_SHA_TEXT_SIZE});
    }
    (void)gf_round_await(&round, gf_directory_timeouts_ns(worker, ANSWER_TIMEOUTS));
    for (uint32_t i = 0; i < round.count; i++)
        scripts_add(worker, gf_party_reply(round.parties[i]));
    gf_round_deinit(&round);
    return GF_TXN_GO;
}

static void search_ended(void *owner)
{
    struct search *search = owner;

    if (search->conn->state == GF_CONN_OPEN)
        gf_remote_of(search->conn)->has_searched = true;
    gf_conn_release(search->conn);
    gf_free(GF_MEMORY_OTHER, search);
}

static void search_start(const struct search *wanted)
{
    struct gf_conn *conn = wanted->conn;
    struct search *search =
        memcpy(gf_alloc(GF_MEMORY_OTHER, sizeof(*search)), wanted, sizeof(*search));
    struct gf_request *request =
        gf_spread_job_aside(conn, search_run, search_ended, search)->request;

    gf_conn_hold(conn);
    gf_request_retire(conn->worker, request);
    gf_request_arrive(conn->worker, request);
}

/* ---- what a request lacks -------------------------------------------------------------------- */

static void sha_note(struct search *search, struct gf_bytes sha)
{
    if (sha.size != GF_SHA_TEXT_SIZE || script_find(search->conn, sha))
        return;
    for (uint32_t i = 0; i < search->count; i++) {
        if (memcmp(search->shas[i], sha.data, sha.size) == 0)
            return;
    }
    if (search->count < SHAS_MAX)
        memcpy(search->shas[search->count++], sha.data, sha.size);
}

static void command_note(struct search *search, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count)
{
    if (command->traits & GF_RUNS_SCRIPT) {
        if (gf_eval_source_of(command) == GF_PROGRAM_BY_SHA)
            sha_note(search, words[1]);
    } else if (gf_bytes_is(words[0], "SCRIPT") && strcmp(command->name, "EXISTS") == 0) {
        for (uint32_t i = 2; i < count; i++)
            sha_note(search, words[i]);
    }
}

enum gf_admission_verdict gf_script_search_admit(struct gf_conn *conn,
                                                 const struct gf_command *command,
                                                 const struct gf_bytes *words, uint32_t count)
{
    const struct gf_transaction *transaction =
        gf_command_is_exec(command) ? conn->transaction : NULL;
    struct search search;

    if (conn->session.is_circuit)
        return GF_ADMIT_GO;
    if (conn->remote && conn->remote->has_searched) {
        conn->remote->has_searched = false;
        gf_remote_tidy(conn->remote);
        return GF_ADMIT_GO;
    }
    search.conn = conn;
    search.count = 0;
    command_note(&search, command, words, count);
    for (uint32_t i = 0; transaction && i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        command_note(&search, queued->command, queued->words, queued->words_count);
    }
    if (search.count == 0)
        return GF_ADMIT_GO;
    if (conn->requests_count > 0)
        return gf_spread_drain(conn);
    search_start(&search);
    return GF_ADMIT_LATER;
}
