/* What a coordinator says to a participant on another node, and what that answers.
 *
 *   @lock mode id version flags keys   ":0" with the locks, another enum gf_txn_verdict without
 *   @time time_ms sent_ms              nothing; the time of all its further steps (time.h)
 *   @call db mode words...             the command's reply
 *   @script-call db mode words...      the same for a redis.call
 *   @get db key                        its parcel (ownership/parcel.h) and the time; or an error
 *   @get db key 1                      the same, but ":0" for a large value; since version 3
 *   @piece db key                      the same as the first, with the next piece of such a value
 *   @put parcel events                 "+OK"; events: class and name of each, to be emitted
 *   @room                              "+OK", or the error of a node above maxmemory
 *   @busy is_function                  "+OK"; those who wait for its keys have got BUSY
 *   @watched circuit                   ":1" if the watches of that circuit hold, else ":0"
 *   @check                             "+OK"
 *   @prepare partitions                 with copies: how many parts it has committed (logged.h)
 *   @commit has_written                "+OK"; the participant ends
 *   @commit has_written 1              the same, but "+BULK" asks the coordinator for @indexed
 *   @indexed 0                         "+OK", once the client's bulk write is (clients/bulk.h)
 *   @indexed 1                         "+OK" at once; queries wait for that write from now on
 *   @abort                             "+OK"; it undoes its writes, and ends
 *
 * With GF_STEP_ASKS_LARGE, a granted @lock answers a string. Behind the digits of GF_LOCK_EACH, if
 * any, it has the hashes of the *large* keys: those whose values would get no undo record.
 *
 * A participant answers a bounce if its node does not serve the keys now, or has lost its lease.
 * Unlike that of a command, such a bounce says nothing about later steps.
 *
 * Any node answers "@ask id" with ":1" if a participant of that transaction has committed there.
 * Otherwise it answers ":0", and none will commit on the coordinator's word any more.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "core/buf.h"
#include "modules/keyspace/pieces.h"

struct gf_batch;
struct gf_undo;

#define GF_COPY_SIZE_MAX (64u << 20) /* bytes of memory of a value that @get copies */

/* The mode of a @call is its protocol, 2 or 3, and these. */
enum gf_call_flag {
    GF_CALL_PROBE = 4,    /* since version 4 */
    GF_CALL_ONE_CORE = 8, /* only to the coordinator's own node */
    GF_CALL_COUNTED = 16, /* with PROBE: a round of reads has counted the command itself, too */
};

#define GF_CALL_RESP_MASK 3u
#define GF_CALL_PROBE_VERSION 4

enum gf_lock_mode {
    GF_LOCK_TRY,
    GF_LOCK_WAIT,
    GF_LOCK_ALL,   /* all keys of the node, which must have that version of the map */
    GF_LOCK_TOKEN, /* the node's token (scripts/README.md) */
    GF_LOCK_STAY,  /* no key, with the checks of ALL; no partition leaves a participant's node */
    GF_LOCK_EACH,  /* those that are free; it answers a string with 0 or 1 for each; version 3 */
    GF_LOCK_HERE,  /* ALL without its checks; only to the coordinator's own node */
};

enum gf_step_flag {
    GF_STEP_MAY_RESTART = 1u << 0, /* the transaction has had no effect so far */
    GF_STEP_NEEDS_ROOM = 1u << 1,  /* it is refused above maxmemory */
    GF_STEP_HAS_TOKEN = 1u << 2,   /* in a cycle, the others are to give up first */
    GF_STEP_HAS_KEYS = 1u << 3,    /* on any node */
    GF_STEP_ONLY_READS = 1u << 4,  /* so reads without locks may pass it */
    GF_STEP_ASKS_LARGE = 1u << 5,  /* see above; since version 4 */
};

#define GF_STEP_ASKS_LARGE_VERSION 4

/* gf_step_is - by its first word. Unlike the name of a command, that has only one spelling. */
static inline bool gf_step_is(struct gf_bytes word, const char *name)
{
    return word.size == strlen(name) && memcmp(word.data, name, strlen(name)) == 0;
}

/* The value that a participant is sending in pieces; zeroed: none. */
struct gf_step_tap {
    const struct gf_object *object;
    struct gf_tap tap;
    size_t piece_size;
};

/* gf_step_piece - @piece, like gf_step_run.
 * gf_step_tap_close - before any other use of the keys. */
bool gf_step_piece(struct gf_batch *batch, struct gf_step_tap *tap, const struct gf_bytes *words,
                   uint32_t count, struct gf_chain *answer);
void gf_step_tap_close(struct gf_step_tap *tap);

/* gf_step_run - @call, @get, @put, @room or @busy, on keys that the batch's hold has. Appends the
 * answer.
 *
 * undo       gets what a write changes
 * Returns    false: it is none of these, or malformed
 */
bool gf_step_run(struct gf_batch *batch, struct gf_undo *undo, const struct gf_bytes *words,
                 uint32_t count, struct gf_chain *answer);
