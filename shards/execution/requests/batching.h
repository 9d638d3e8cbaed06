/* Commands travel between cores in batches.
 *
 * The home core copies the plain commands of all its connections into one batch for each owner,
 * itself included. These batches form a *set*, which leaves as one multicast (core/multicast.h)
 * when it is full, or at the end of the turn. Each owner runs its batch, and appends the replies to
 * one buffer. So both sides read and write memory in order.
 *
 * A set takes effect at one moment. So a split command, such as MGET or MSET, is one *row* in each
 * of several batches, and takes no lock. An EXEC is the rows of its commands. With the latch
 * (latch.h) they meet no lock either, and a pipeline has Redis's whole order.
 *
 * A row that must wait is queued (row_queue.h). While its core has other locks, it becomes a plain
 * request there (request.h). So does one with a long reply. Its batch goes on in any case.
 *
 * With `sync`, a reply waits at home until the owner's log has the changes that it speaks of
 * (log/durable.h). One position of the log holds for all such replies of a batch.
 *
 * An EXEC or a split write joins only with the latch, and a write only if the logs have epochs. A
 * split read joins without it, too. If it then meets a lock or a value on disk, it runs again with
 * locks, and so do those behind it. Therefore only split reads may follow such a one, and they hold
 * their connection.
 *
 * In a spread cluster, a span counts as a request of its connection. So no partition leaves the
 * node while a row is on its way there (request_pool.h).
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
struct gf_command;
struct gf_conn;
struct gf_message;
struct gf_request;
struct gf_transaction;
struct gf_worker;

enum gf_batching_result {
    GF_BATCHING_JOINED,
    GF_BATCHING_LATER, /* the latch is likely to be free in a moment: dispatch it again */
    GF_BATCHING_NEVER, /* it must take another way */
};

/* gf_batching_init - sets gf_worker.batching, unless there is one core. */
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

/* gf_batching_takes_exec - it watches no key, and each of its commands can be rows.
 *
 * gf_batching_add_exec - the connection's transaction joins the open set, and ends. It has been
 * admitted as a whole, and no request is under way. */
bool gf_batching_takes_exec(const struct gf_transaction *transaction);
enum gf_batching_result gf_batching_add_exec(struct gf_conn *conn, const struct gf_command *exec);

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

/* gf_batching_row_home - a queued row has run, and its request is home. */
void gf_batching_row_home(struct gf_worker *worker, struct gf_request *request);

/* gf_batching_tick - a core that is busy for long must not keep back a pipeline's earlier
 * replies. */
void gf_batching_tick(struct gf_worker *worker);
