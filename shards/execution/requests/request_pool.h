/* All requests of one core: the pool of free ones, and the generations of live ones.
 *
 * A request belongs to the generation in which it was acquired. A partition of a spread cluster
 * changes hands only when all requests of older generations have ended. So one that may wait for
 * long, or for another node, must be retired: it then belongs to no generation, and may use no
 * partition of this node.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct gf_bytes;
struct gf_caller;
struct gf_chain;
struct gf_command;
struct gf_conn;
struct gf_request;
struct gf_worker;

/* gf_request_acquire - an empty request of this core, its reply ready to be written. Without a
 * command, it only stands for replies.
 * gf_request_line_up - it becomes the last in the pipeline of its connection. */
struct gf_request *gf_request_acquire(struct gf_conn *conn, const struct gf_command *command);
void gf_request_line_up(struct gf_request *request);

/* gf_request_acquire_for - the same without a connection: it runs here, for any client. */
struct gf_request *gf_request_acquire_for(struct gf_worker *worker, const struct gf_caller *caller);

/* gf_request_set_words - copy the words (views into a receive buffer) into the request. */
void gf_request_set_words(struct gf_request *request, const struct gf_bytes *words, uint32_t count);

/* gf_request_keep_words - the same, while the connection is being dispatched. Long words that are
 * most of the receive buffer are not copied: the request takes the buffer over when the dispatch
 * ends, and the connection keeps a copy of the rest (gf_worker.keeper). */
void gf_request_keep_words(struct gf_request *request, const struct gf_bytes *words,
                           uint32_t count);

/* gf_request_set_key - of a command with one key. */
void gf_request_set_key(struct gf_request *request, uint16_t partition, uint64_t hash);

/* gf_request_set_partitions - of a command with several keys, all on its owner; copied.
 *
 * hashes     of the keys, one for each of `partitions`; NULL: it needs whole partitions
 */
void gf_request_set_partitions(struct gf_request *request, const uint16_t *partitions,
                               const uint64_t *hashes, uint32_t count);

/* gf_request_move_reply - append the reply to `chain`; big chunks change hands. */
void gf_request_move_reply(struct gf_request *request, struct gf_chain *chain);

/* gf_request_take_reply - the other way; `chain` may begin with a borrowed chunk. */
void gf_request_take_reply(struct gf_request *request, struct gf_chain *chain);

/* gf_request_drop_reply - forget what was answered. */
void gf_request_drop_reply(struct gf_request *request);

/* gf_requests_deinit - frees the pool; no request is alive. gf_requests_trim - frees some of what
 * is beyond `size`. */
void gf_requests_deinit(struct gf_worker *worker);
void gf_requests_trim(struct gf_worker *worker, size_t size);

/* gf_requests_begin_generation - fine to say again. gf_worker.requests_older counts the rest. */
void gf_requests_begin_generation(struct gf_worker *worker, uint64_t generation);

/* gf_request_backdate - a new request is for a command that was admitted in that generation. */
void gf_request_backdate(struct gf_worker *worker, struct gf_request *request, uint64_t generation);

/* gf_request_give - an owner has made the request for a command in a batch, and no core counts it
 * for now. gf_request_adopt - the home core does, in the generation of that command. */
void gf_request_give(struct gf_worker *worker, struct gf_request *request);
void gf_request_adopt(struct gf_worker *worker, struct gf_request *request, uint64_t generation);

/* gf_request_retire - on its home core; fine to say again. */
void gf_request_retire(struct gf_worker *worker, struct gf_request *request);
