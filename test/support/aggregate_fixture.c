/* See aggregate_fixture.h. */
#include "support/aggregate_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/list.h"
#include "modules/index/index.h"
#include "protocol/reply.h"

#define WORDS_MAX 512
#define SCHEMA "i SCHEMA n NUMERIC g TAG s TAG SORTABLE w TEXT odd NUMERIC"

static uint32_t words_split(struct gf_bytes line, struct gf_bytes *words, uint32_t count)
{
    for (size_t first = 0, i = 0; i <= line.size && count < WORDS_MAX; i++) {
        if (i == line.size || line.data[i] == ' ') {
            words[count++] = (struct gf_bytes){line.data + first, i - first};
            first = i + 1;
        }
    }
    return count;
}

/* ---- the host -------------------------------------------------------------------------------- */

static struct aggregate_fixture *fixture_of(struct gf_search_host *host)
{
    return gf_container(host, struct aggregate_fixture, host);
}

static struct gf_index *host_enter(struct gf_search_host *host)
{
    fixture_of(host)->is_in_gate = true;
    return fixture_of(host)->indexes[host->part];
}

static void host_leave(struct gf_search_host *host)
{
    fixture_of(host)->is_in_gate = false;
}

static const struct gf_object *host_open(struct gf_search_host *host, struct gf_bytes key)
{
    char name[16];

    snprintf(name, sizeof(name), "%.*s", (int)key.size, key.data);
    return exec_find(&fixture_of(host)->exec, name);
}

static void host_close(struct gf_search_host *host)
{
    GF_ASSERT(!fixture_of(host)->is_in_gate);
}

static void document_add(struct aggregate_fixture *fixture, uint32_t i)
{
    struct gf_extract extract = {0};
    char key[16], line[128];

    snprintf(key, sizeof(key), "k%u", i);
    snprintf(line, sizeof(line), "HSET %s n %u g G%u s G%u w \"common word%u\" %s %u", key, i,
             i % 3, i % 3, i % 2, i % 2 ? "odd" : "n", i);
    exec_run(&fixture->exec, line);
    GF_ASSERT(gf_extract_read(&extract, fixture->schema, exec_find(&fixture->exec, key), 0, NULL));
    GF_ASSERT(gf_index_put(fixture->indexes[i / 2 % AGGREGATE_PARTS], gf_bytes_of(key), 0, &extract,
                           NULL));
    gf_extract_deinit(&extract);
}

void aggregate_fixture_init(struct aggregate_fixture *fixture, uint32_t documents_count)
{
    struct gf_bytes words[WORDS_MAX];
    char error[GF_SCHEMA_ERROR_SIZE];

    *fixture = (struct aggregate_fixture){
        .budget = gf_budget_unlimited(NULL),
        .host = {.enter = host_enter, .leave = host_leave, .open = host_open, .close = host_close},
        .schema = gf_schema_create(words, words_split(GF_BYTES(SCHEMA), words, 0), error),
    };
    exec_fixture_init(&fixture->exec);
    for (uint32_t part = 0; part < AGGREGATE_PARTS; part++)
        fixture->indexes[part] = gf_index_create(fixture->schema, part);
    for (uint32_t i = 0; i < documents_count; i++)
        document_add(fixture, i);
}

void aggregate_fixture_deinit(struct aggregate_fixture *fixture)
{
    for (uint32_t part = 0; part < AGGREGATE_PARTS; part++)
        gf_index_destroy(fixture->indexes[part], NULL);
    gf_schema_release(fixture->schema);
    gf_buf_deinit(&fixture->text);
    exec_fixture_deinit(&fixture->exec);
}

/* ---- a query --------------------------------------------------------------------------------- */

/* Appends one element of RESP2, and returns where the next begins. */
static const char *element_format(struct gf_buf *text, const char *resp)
{
    char *end;
    int64_t number = strtoll(resp + 1, &end, 10);
    const char *next = end + 2;

    if (*resp == '*') {
        gf_buf_add_text(text, "[");
        for (int64_t i = 0; i < number; i++) {
            gf_buf_add_text(text, i > 0 ? " " : "");
            next = element_format(text, next);
        }
        gf_buf_add_text(text, "]");
    } else if (*resp == ':') {
        gf_buf_add(text, (struct gf_bytes){resp + 1, (size_t)(end - resp - 1)});
    } else if (number < 0) {
        gf_buf_add_text(text, "nil");
    } else {
        gf_buf_add(text, (struct gf_bytes){next, (size_t)number});
        next += number + 2;
    }
    return next;
}

static void reply_format(struct gf_buf *text, struct gf_search_plan *plan)
{
    struct gf_chain chain = {0};
    struct gf_buf resp = {0};
    struct gf_reply reply;

    gf_reply_init(&reply, &chain, 2);
    gf_aggregate_engine.reply(plan, &reply);
    gf_reply_end(&reply);
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(&resp, gf_chunk_bytes(chunk));
    gf_buf_add(&resp, GF_BYTES("\0"));
    GF_ASSERT(resp.data && element_format(text, resp.data) == resp.data + resp.size - 1);
    gf_buf_deinit(&resp);
    gf_chain_clear(&chain);
}

static void part_ask(struct aggregate_fixture *fixture, struct gf_search_plan *origin,
                     struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_work work = {.budget = fixture->budget};
    struct gf_search_plan *plan = gf_aggregate_engine.parse(&work, &origin->request);

    if (!gf_aggregate_engine.answer(plan, &fixture->host, question, answer))
        gf_work_fail(origin->work, "%s", gf_work_error(&work));
    GF_ASSERT(!fixture->is_in_gate);
    gf_aggregate_engine.destroy(plan);
    gf_work_deinit(&work);
}

static enum gf_search_next round_run(struct aggregate_fixture *fixture, struct gf_search_plan *plan,
                                     struct gf_buf *question)
{
    struct gf_buf answers[AGGREGATE_PARTS] = {0};
    struct gf_bytes views[AGGREGATE_PARTS];
    enum gf_search_next next = GF_SEARCH_FAILED;

    fixture->shipped_size = 0;
    for (uint32_t part = 0; part < AGGREGATE_PARTS; part++) {
        fixture->host.part = part;
        part_ask(fixture, plan, (struct gf_bytes){question->data, question->size}, &answers[part]);
        views[part] = (struct gf_bytes){answers[part].data, answers[part].size};
        fixture->shipped_size += answers[part].size;
    }
    for (size_t i = 0; i < fixture->damage.size && i < answers[AGGREGATE_PARTS - 1].size; i++)
        ((uint8_t *)answers[AGGREGATE_PARTS - 1].data)[i] += (uint8_t)fixture->damage.data[i];
    gf_buf_deinit(question);
    if (gf_work_ok(plan->work))
        next = gf_aggregate_engine.merge(plan, views, question);
    for (uint32_t part = 0; part < AGGREGATE_PARTS; part++)
        gf_buf_deinit(&answers[part]);
    return next;
}

const char *aggregate_run(struct aggregate_fixture *fixture, struct gf_bytes line)
{
    struct gf_bytes words[WORDS_MAX] = {GF_BYTES("FT.AGGREGATE"), GF_BYTES("i")};
    struct gf_search_request request = {.words = words,
                                        .words_count = words_split(line, words, 2),
                                        .schema = fixture->schema,
                                        .parts_count = AGGREGATE_PARTS};
    struct gf_work work = {.budget = fixture->budget};
    struct gf_search_plan *plan = gf_aggregate_engine.parse(&work, &request);
    enum gf_search_next next = plan ? GF_SEARCH_ASK_AGAIN : GF_SEARCH_FAILED;
    struct gf_buf question = {0};

    while (next == GF_SEARCH_ASK_AGAIN)
        next = round_run(fixture, plan, &question);
    fixture->text.size = 0;
    if (next == GF_SEARCH_REPLY)
        reply_format(&fixture->text, plan);
    else
        gf_buf_add_text(&fixture->text, gf_work_error(&work));
    gf_buf_add(&fixture->text, GF_BYTES("\0"));
    if (plan)
        gf_aggregate_engine.destroy(plan);
    gf_buf_deinit(&question);
    gf_work_deinit(&work);
    return fixture->text.data;
}
