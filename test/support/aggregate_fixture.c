/* See aggregate_fixture.h. */
#include "support/aggregate_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#include "modules/aggregate/plan.h"

void aggregate_fixture_init(struct query_fixture *fixture, uint32_t documents_count)
{
    aggregate_fixture_init_parts(fixture, documents_count, QUERY_PARTS_MAX);
}

void aggregate_fixture_init_parts(struct query_fixture *fixture, uint32_t documents_count,
                                  uint32_t parts_count)
{
    char line[128];

    query_fixture_init(fixture, parts_count,
                       "i,SCHEMA,n,NUMERIC,g,TAG,s,TAG,SORTABLE,w,TEXT,odd,NUMERIC");
    fixture->separator = ' ';
    for (uint32_t i = 0; i < documents_count; i++) {
        snprintf(line, sizeof(line), "k%u,n,%u,g,G%u,s,G%u,w,common word%u,%s,%u", i, i, i % 3,
                 i % 3, i % 2, i % 2 ? "odd" : "n", i);
        query_put(fixture, line);
    }
}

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
    } else if (*resp == ':' || *resp == '+') {
        size_t size = strcspn(resp, "\r");

        gf_buf_add(text, (struct gf_bytes){resp + 1, size - 1});
        next = resp + size + 2;
    } else if (number < 0) {
        gf_buf_add_text(text, "nil");
    } else {
        gf_buf_add(text, (struct gf_bytes){next, (size_t)number});
        next += number + 2;
    }
    return next;
}

const char *aggregate_format(struct query_fixture *fixture, const char *resp)
{
    const char *end;
    struct gf_buf text = {0};

    if (*resp != '*')
        return resp;
    end = element_format(&text, resp);
    GF_ASSERT(end == resp + fixture->reply.size - 1);
    gf_buf_add(&text, GF_BYTES("\0"));
    gf_buf_deinit(&fixture->reply);
    fixture->reply = text;
    return text.data;
}

const char *aggregate_run(struct query_fixture *fixture, struct gf_bytes line)
{
    return aggregate_format(fixture, query_run(fixture, &gf_aggregate_engine, line));
}

struct step {
    struct gf_scroll *scroll;
    uint64_t room_size;
};

static void step_ask(void *context, struct gf_search_plan *plan, struct gf_buf *question)
{
    const struct step *step = context;

    if (gf_scroll_suits(plan))
        gf_scroll_ask(step->scroll, plan, step->room_size, question);
    else
        gf_work_fail(plan->work, "it cannot be scrolled");
}

static void step_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    struct gf_scroll *scroll = ((struct gf_aggregate_plan *)plan)->scroll;

    gf_aggregate_reply(&scroll->result, UINT64_MAX, reply, NULL);
    gf_scroll_trim(scroll, plan->work);
}

const char *aggregate_step(struct query_fixture *fixture, struct gf_scroll *scroll,
                           uint64_t room_size, struct gf_bytes line)
{
    struct gf_search_engine engine = gf_aggregate_engine;
    struct step step = {scroll, room_size};
    const char *resp;

    engine.reply = step_reply;
    fixture->ask = step_ask;
    fixture->context = &step;
    resp = query_run(fixture, &engine, line);
    fixture->ask = NULL;
    fixture->context = NULL;
    return aggregate_format(fixture, resp);
}
