/* Runs a search engine over an index of several parts, without a server. */
#pragma once

#include "modules/search/engine.h"
#include "support/exec_fixture.h"

#define QUERY_PARTS_MAX 3

struct query_fixture {
    /* The test's to change at any time: */
    struct exec_fixture exec; /* has the values, and the version of RESP */
    struct gf_budget budget;  /* of the origin, and of each part in each round */
    const char *hidden;       /* the user may not read keys that begin like this; or NULL */
    const struct gf_synonyms *synonyms; /* or NULL */
    bool is_stale;                      /* every value may be newer than the index */
    char separator;                     /* of the words of a query; 0: see below */
    void (*damage)(struct query_fixture *fixture, struct gf_buf *bytes); /* questions and answers */
    void (*ask)(void *context, struct gf_search_plan *plan, struct gf_buf *first_question);
    void *context;

    /* Of the last query: */
    uint32_t rounds, loads;
    struct gf_buf reply; /* with a zero behind it */

    struct gf_schema *schema;
    struct gf_index *parts[QUERY_PARTS_MAX];
    uint32_t parts_count;
};

/* Lines have commas between their words, and a '^' stands for a comma within a word. */

/* query_fixture_init - `definition` is the line after FT.CREATE. */
void query_fixture_init(struct query_fixture *fixture, uint32_t parts_count,
                        const char *definition);
void query_fixture_deinit(struct query_fixture *fixture);

/* query_put - HSET with this line, whose key is then indexed. */
void query_put(struct query_fixture *fixture, const char *text);

/* query_run - the line begins with the query. Returns RESP, or the text of an error. */
const char *query_run(struct query_fixture *fixture, const struct gf_search_engine *engine,
                      struct gf_bytes text);
