/* Commands travel between cores in batches.
 *
 * The home core copies the plain commands of all its connections into one batch for each owner,
 * itself included. These batches form a *set*, which leaves as one multicast (core/multicast.h)
 * when it is full, or at the end of the turn. Each owner runs its batch, and appends the replies to
 * one buffer. So both sides read and write memory in order.
 *
 * A set takes effect at one moment. So a split command, such as MGET or MSET, is one command in
 * each of several batches, and takes no lock. With the latch (latch.h) it meets none either.
 *
 * A command on one key that meets a lock, asks for slices or has a long reply becomes a request at
 * its owner (request.h), and its batch goes on.
 *
 * With `sync`, a reply waits at home until the owner's log has the changes that it speaks of
 * (log/durable.h). One position of the log holds for all such replies of a batch.
 *
 * A split write joins only with the latch, and only if the logs have epochs. A split read joins
 * without it, too. If it then meets a lock, it runs again with locks, and so do those behind it.
 * Therefore only split reads may follow such a one, and they hold their connection.
 * With cold-size, MGET never has the latch, and a value on disk counts as a lock.
 *
 * Batches and requests may overtake each other. So a connection begins to batch only when it has no
 * request under way, and a command that cannot join waits for all earlier replies. A connection
 * that changes between the two all the time keeps to requests.
 *
 * On close: the commands of a closed connection still run, and their replies are dropped.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_ahead;
struct gf_conn;
struct gf_message;
struct gf_worker;

/* gf_batching_init - sets gf_worker.batching, unless there is one core. Not for a node of a spread
 * cluster: a batch does not know that partitions come and go. */
void gf_batching_init(struct gf_worker *worker);
void gf_batching_deinit(struct gf_worker *worker);

/* gf_batching_may_begin - the connection's next command needs no request to reach its key. */
bool gf_batching_may_begin(const struct gf_conn *conn);

/* gf_batching_add - commands of the connection join the open set, until one cannot. If some of its
 * commands are in batches by then, it is held until they are answered.
 *
 * ahead      at least one of gf_worker.ahead; their words are in gf_worker.words
 * Returns    how many have joined
 */
uint32_t gf_batching_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count);

/* gf_batching_wait - a command over several cores has not joined. Returns whether it is to come
 * again, rather than take locks. */
bool gf_batching_wait(struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_batching_close - no more commands of the connection join for now. It is held if the last one
 * lacks the latch. Call it before the connection's dispatch ends, or does anything else. */
void gf_batching_close(struct gf_conn *conn);

/* gf_batching_post_if_full - between two dispatches. */
void gf_batching_post_if_full(struct gf_worker *worker);

/* gf_batching_settled - GF_MESSAGE_BATCH: the disk has what the replies of a batch speak of. */
void gf_batching_settled(struct gf_worker *worker, struct gf_message *message);

/* gf_batching_tick - a core that is busy for long must not keep back a pipeline's earlier
 * replies. */
void gf_batching_tick(struct gf_worker *worker);
