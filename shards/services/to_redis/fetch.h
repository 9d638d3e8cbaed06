/* Reads keys and libraries for an outflow, on its fiber. What the replica cannot take fails the
 * outflow. Only trees of the REV commands and marks of streams are left out instead, and noted in
 * gf_outflow.
 *
 * It holds about a megabyte of values at a time, or one larger value.
 */
#pragma once

#include "protocol/rdb/convert.h"

struct gf_outflow;
struct gf_query;

struct gf_fetched {
    uint32_t db;
    struct gf_rdb_key key;
    struct gf_bytes payload;     /* empty: there is no such key */
    struct gf_rdb_reader reader; /* of the payload, if there is one */
};

/* Embedded in whoever wants the keys. */
struct gf_outflow_fetch {
    struct gf_outflow *outflow;
    void (*take)(struct gf_outflow_fetch *fetch, struct gf_fetched *fetched);
    const char *type; /* the walk of a database takes only such keys; or NULL */
    bool has_enough;  /* set by `take`: the walk of a database may end */
};

/* gf_fetch_keys - `names` is a row of RESP strings. */
void gf_fetch_keys(struct gf_outflow_fetch *fetch, uint32_t db, struct gf_bytes names);

/* gf_fetch_database - misses no key that is there all the time. It takes none twice, because our
 * SCAN repeats none: Redis would abort on such a file. */
void gf_fetch_database(struct gf_outflow_fetch *fetch, uint32_t db);

/* gf_fetch_libraries - the payload of FUNCTION DUMP, which lies in `query`. */
struct gf_bytes gf_fetch_libraries(struct gf_query *query);

/* gf_fetch_has_database - the replica has it, as far as the settings tell. */
bool gf_fetch_has_database(const struct gf_outflow *outflow, uint64_t db);
