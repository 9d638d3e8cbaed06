/* The parts of reads that one core of a node gets in one round, and its answer (README.md).
 *
 * A part is a split read with only that core's keys, or a read of one key in an EXEC.
 * "@read core batch" brings a batch, and its reply is one bulk string.
 * Both are numbers and texts as in modules/keyspace/dump.h:
 *
 *   batch     stamp, time_ms, the number of all words; then for each part:
 *             db, enum gf_read_flag, lock_us, the number of its words, each word
 *   answer    stamp, time_ms; then for each part: enum gf_read_verdict, and if GOOD its reply
 *
 * Happy path: the core runs all parts in one step. With `sync` the answer waits like that of a GET.
 * Failure: no part waits for a lock or for a partition. Its verdict says why it has no reply.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_command;
struct gf_conn;
struct gf_worker;

#define GF_READ_WORDS_MAX 16384u /* of one read; a batch has at most twice as many */

#define GF_READ_ONE_KEY_VERSION 4 /* of the cluster; since then, a part may have one key */
#define GF_READ_DROPPED_VERSION 4

/* A moment on one core. A batch brings one that its sender has heard from there. */
struct gf_read_mark {
    uint64_t stamp;   /* gf_stamps_advance; 0: none was heard */
    uint64_t time_ms; /* by which keys expire there */
};

#define GF_READ_MARK_NOW ((struct gf_read_mark){UINT64_MAX, UINT64_MAX})

enum gf_read_flag {
    GF_READ_RESP3 = 1u << 0,
    GF_READ_NO_TOUCH = 1u << 1,
    GF_READ_REPEATED = 1u << 2, /* an earlier run of the part is in the statistics */
};

/* That of a read is the highest of its parts. */
enum gf_read_verdict {
    GF_READ_GOOD,    /* its keys are as they were at the mark */
    GF_READ_PUT_OFF, /* the parts before it have filled the answer */
    GF_READ_HELD,    /* a writer holds a key */
    GF_READ_CHANGED, /* a key has changed since the mark */
    GF_READ_REFUSED, /* a key is not served here, or cold; or the command is long */
    GF_READ_DROPPED, /* it has run, but its reply is too long, or the error of a split read; since
                        version 4, and REFUSED before */
};

/* gf_read_batch_takes - the command is a split read, and all its arguments are keys.
 * gf_read_batch_takes_one - it reads its first argument, and its reply does not tell the time. */
bool gf_read_batch_takes(const struct gf_command *command);
bool gf_read_batch_takes_one(const struct gf_command *command);

/* `answer` is borrowed. It is empty if the batch was malformed, or the node could not run it. */
typedef void gf_read_batch_done(void *owner, struct gf_bytes answer);

/* gf_read_batch_start - runs a batch on a core of this node, and takes `bytes`. On the caller's own
 * core it runs within the call, and `done` may do so too. */
void gf_read_batch_start(struct gf_worker *worker, uint16_t core, struct gf_buf *bytes,
                         gf_read_batch_done *done, void *owner);

/* gf_read_batch_receive - "@read". */
void gf_read_batch_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
