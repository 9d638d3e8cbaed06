/* The engine of FT.DROPINDEX with DD: it deletes the documents, and then drops the index.
 *
 * Each round gets the keys of the next range of document numbers. They are deleted by ordinary DELs
 * of the client's user on a bridge, so no lock is held between two of them. The first error ends
 * the command. The index is still there then, and the command can be repeated.
 *
 * An index that lacks memory gets further documents as others go. So the sweep over all numbers is
 * repeated until the index was complete throughout one.
 */
#include "core/text.h"
#include "modules/index/lookup.h"
#include "modules/search/wire.h"
#include "shards/execution/clients/permit.h"
#include "shards/services/outbound/self_client.h"
#include "shards/services/search/commands.h"
#include "shards/services/search/origin.h"
#include "shards/worker.h"

#define RANGE_COUNT 512u   /* document numbers of one round */
#define IDLE_SWEEPS_MAX 3u /* a part may get room only after another one has had its pass */

/* The bits of an answer's first number. */
enum { HAS_MORE = 1u << 0, IS_STARVED = 1u << 1 };

struct drop {
    struct gf_search_plan plan; /* first */
    /* Only the origin uses the rest. */
    struct gf_origin *origin;
    uint64_t first_doc;   /* of the next round */
    bool was_starved;     /* some part, in this sweep */
    uint32_t idle_sweeps; /* that have ended since the last deletion */
    struct gf_self_client client;
    struct gf_buf commands; /* that are not submitted yet */
    uint32_t commands_count;
};

static struct gf_search_plan *drop_parse(struct gf_work *work,
                                         const struct gf_search_request *request)
{
    struct gf_search_plan *plan = gf_work_alloc(work, 1, sizeof(struct drop));

    if (plan)
        *plan = (struct gf_search_plan){.work = work, .request = *request, .timeout_ms = 0};
    return plan;
}

/* The question is the range's first number. The answer says whether there are documents behind the
 * range, and then has its keys. */
static bool drop_answer(struct gf_search_plan *plan, struct gf_search_host *host,
                        struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_search_wire wire = {plan->work, answer};
    struct gf_loader loader = gf_search_loader(question);
    uint32_t first = question.size > 0 ? (uint32_t)gf_load_u64(&loader) : 0;
    uint32_t end = first < GF_NO_DOC - RANGE_COUNT ? first + RANGE_COUNT : GF_NO_DOC;
    struct gf_host *own = gf_container(host, struct gf_host, host);
    const struct gf_index *index;

    own->takes_starved = true;
    index = host->enter(host);
    if (!index)
        return false;
    gf_search_put_u64(&wire,
                      (gf_docset_from(gf_index_all(index), end) != GF_NO_DOC ? HAS_MORE : 0u) |
                          (own->instance->is_starved ? IS_STARVED : 0u));
    for (uint32_t doc = first; doc < end && gf_work_step(plan->work, 1); doc++) {
        if (gf_docset_has(gf_index_all(index), doc) &&
            (!host->may_read || host->may_read(host, gf_index_key(index, doc))))
            gf_search_put_bytes(&wire, gf_index_key(index, doc));
    }
    host->leave(host);
    return gf_search_loaded(plan->work, &loader);
}

/* ---- the bridge ------------------------------------------------------------------------------ */

static void replies_check(struct drop *drop)
{
    struct gf_bytes rest = gf_bridge_replies(&drop->client.bridge);

    if (drop->client.bridge.has_overflowed)
        gf_budget_close(&drop->plan.work->budget, GF_BUDGET_NO_MEMORY);
    for (struct gf_bytes reply; (reply = gf_resp_next(&rest)).size > 0;) {
        if (gf_bytes_equal(reply, GF_BYTES(":1\r\n")))
            drop->idle_sweeps = 0;
        if (gf_text_take(&reply, "-"))
            gf_work_fail(drop->plan.work, "%.*s", (int)reply.size - 2, reply.data);
    }
    gf_bridge_consume(&drop->client.bridge);
}

static void client_pumped(struct gf_self_client *client)
{
    struct drop *drop = gf_container(client, struct drop, client);

    if (client->is_open)
        replies_check(drop);
    gf_task_wake(&drop->origin->runner.task);
}

static void client_open(struct drop *drop)
{
    drop->origin = gf_container(drop->plan.work, struct gf_origin, runner.work);
    gf_self_client_open(&drop->client, drop->origin->conn->worker, client_pumped);
    gf_permit_bind(drop->client.bridge.conn, drop->origin->order.user);
}

static void command_add(struct drop *drop, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_add_request(&drop->commands, words, count);
    drop->commands_count++;
}

/* Returns whether all have succeeded. */
static bool commands_run(struct drop *drop)
{
    struct gf_self_client *client = &drop->client;

    if (client->is_open) {
        gf_self_client_submit(client, &drop->commands, drop->commands_count);
        drop->commands_count = 0;
    }
    while (gf_self_client_is_busy(client) && gf_runner_wait(&drop->origin->runner))
        continue;
    if (!client->is_open)
        return gf_work_fail(drop->plan.work, "ERR the deletion of the documents was interrupted");
    return gf_work_ok(drop->plan.work);
}

/* ---- the origin ------------------------------------------------------------------------------ */

/* Returns whether the part has further documents. */
static bool deletions_add(struct drop *drop, struct gf_bytes answer)
{
    struct gf_loader loader = gf_search_loader(answer);
    uint64_t bits = gf_load_u64(&loader);

    drop->was_starved |= (bits & IS_STARVED) != 0;
    while (gf_loader_ok(&loader) && gf_loader_left(&loader) > 0 && gf_work_step(drop->plan.work, 1))
        command_add(drop, (struct gf_bytes[]){GF_BYTES("DEL"), gf_load_bytes(&loader)}, 2);
    return gf_search_loaded(drop->plan.work, &loader) && (bits & HAS_MORE);
}

/* With the client's own command, which its user is known to have. */
static bool definition_drop(struct drop *drop)
{
    struct gf_bytes words[] = {gf_bytes_of(drop->origin->order.command->name),
                               drop->plan.request.schema->name, GF_BYTES("KEEPDOCS")};

    command_add(drop, words, gf_bytes_is(words[0], "FT.DROP") ? 3 : 2);
    return commands_run(drop);
}

static bool sweep_repeat(struct drop *drop)
{
    if (++drop->idle_sweeps > IDLE_SWEEPS_MAX)
        return gf_runner_fail(&drop->origin->runner, GF_INDEX_STARVED);
    drop->first_doc = 0;
    drop->was_starved = false;
    return true;
}

static enum gf_search_next drop_merge(struct gf_search_plan *plan, const struct gf_bytes *answers,
                                      struct gf_buf *question)
{
    struct drop *drop = gf_container(plan, struct drop, plan);
    bool has_more = false;

    if (!drop->origin)
        client_open(drop);
    for (uint32_t part = 0; part < plan->request.parts_count; part++)
        has_more |= deletions_add(drop, answers[part]);
    if (!gf_work_ok(plan->work) || !commands_run(drop))
        return GF_SEARCH_FAILED;
    if (!has_more && !drop->was_starved)
        return definition_drop(drop) ? GF_SEARCH_REPLY : GF_SEARCH_FAILED;
    gf_runner_renew(&drop->origin->runner); /* the limits are those of one round */
    drop->first_doc += RANGE_COUNT;
    if (!has_more && !sweep_repeat(drop))
        return GF_SEARCH_FAILED;
    gf_search_put_u64(&(struct gf_search_wire){plan->work, question}, drop->first_doc);
    return GF_SEARCH_ASK_AGAIN;
}

static void drop_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    gf_container(plan, struct drop, plan)->origin->is_complete = true;
    gf_reply_ok(reply);
}

static void drop_destroy(struct gf_search_plan *plan)
{
    struct drop *drop = gf_container(plan, struct drop, plan);

    gf_buf_deinit(&drop->commands);
    gf_self_client_hang_up(&drop->client);
    while (drop->client.is_open)
        (void)gf_runner_wait(&drop->origin->runner);
}

const struct gf_search_engine gf_drop_engine = {
    .parse = drop_parse,
    .answer = drop_answer,
    .merge = drop_merge,
    .reply = drop_reply,
    .destroy = drop_destroy,
};
