/* Requests that make a value on a server: RESP arrays of bulk strings, one behind the other.
 *
 * A large value is many requests, so that neither side needs room for it twice. After each one
 * `done` is called, which may send what has come together in `chain` and empty it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "protocol/reply.h"

#define GF_RDB_STOPPED "no more requests are wanted" /* the problem of a reader, after `stopped` */

struct gf_rdb_requests {
    struct gf_chain chain;     /* owned */
    struct gf_reply reply;     /* writes to `chain`; discard: what is read is only checked */
    struct gf_reply_open open; /* of the request being written */
    uint64_t words;            /* written of it */
    uint64_t size;             /* bytes of them */
    /* A request is complete. Returns whether more is wanted. */
    bool (*done)(struct gf_rdb_requests *requests);
    bool stopped; /* `done` wanted no more */
};

/* gf_rdb_requests_init - `requests` stays where it is.
 *
 * done       may be NULL
 */
void gf_rdb_requests_init(struct gf_rdb_requests *requests,
                          bool (*done)(struct gf_rdb_requests *requests));
void gf_rdb_requests_deinit(struct gf_rdb_requests *requests);

/* gf_rdb_request_begin - a request for a command, whose first argument is mostly a key. */
void gf_rdb_request_begin_alone(struct gf_rdb_requests *requests, const char *command);
void gf_rdb_request_begin(struct gf_rdb_requests *requests, const char *command,
                          struct gf_bytes first);
void gf_rdb_request_add(struct gf_rdb_requests *requests, struct gf_bytes word);
void gf_rdb_request_add_text(struct gf_rdb_requests *requests, const char *word);
void gf_rdb_request_add_number(struct gf_rdb_requests *requests, int64_t number);
/* gf_rdb_request_is_large - long enough: what is left goes into another one. */
bool gf_rdb_request_is_large(const struct gf_rdb_requests *requests);
void gf_rdb_request_end(struct gf_rdb_requests *requests);
