/* See aggregate_fixture.h. */
#include "support/aggregate_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#include "modules/aggregate/aggregate.h"

void aggregate_fixture_init(struct query_fixture *fixture, uint32_t documents_count)
{
    char line[128];

    query_fixture_init(fixture, QUERY_PARTS_MAX,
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

const char *aggregate_run(struct query_fixture *fixture, struct gf_bytes line)
{
    const char *resp = query_run(fixture, &gf_aggregate_engine, line), *end;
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
