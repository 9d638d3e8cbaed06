/* The one order of a node: commands travel to their keys in numbered sets.
 *
 * The home core copies the plain commands of all its connections into one batch for each owner,
 * itself included. These batches form a *set*, which leaves as one multicast (core/multicast.h)
 * when it is full, or at the end of the turn. Each owner runs its batch, and appends the replies to
 * one buffer. So both sides read and write memory in order.
 *
 * A command, or its part for one core, is a *row*. It runs at once, or becomes a request that is
 * placed in the queues of its keys (partitions/lock.h). Either way it takes effect at the number of
 * its set, and at that time. So MGET, MSET and an EXEC of such commands are just rows, and a
 * pipeline has Redis's whole order.
 *
 * What is not worth a copy, or not plain, is a *rider*: the set carries a request, or a
 * transaction's participant. It takes its place like a row.
 *
 * No row waits for an open transaction. If one meets an intent (partitions/intent.h), all that its
 * client has in the set is *turned back*, and runs as jobs. So are commands that must share a
 * commit.
 *
 * With `sync`, a reply waits at home until the owner's log has the changes that it speaks of
 * (log/durable.h). One position of the log holds for all such replies of a batch.
 *
 * In a spread cluster, a span counts as a request of its connection. So no partition leaves the
 * node while a row is on its way there (request_pool.h).
 *
 * On close: the commands of a closed connection still run, and their replies are dropped.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_ahead;
struct gf_command;
struct gf_conn;
struct gf_participant;
struct gf_request;
struct gf_transaction;
struct gf_worker;

void gf_batching_init(struct gf_worker *worker);
void gf_batching_deinit(struct gf_worker *worker);

/* gf_batching_may_begin - the connection has nothing under way, and needs no checks. */
bool gf_batching_may_begin(const struct gf_conn *conn);

/* gf_batching_add - commands of the connection join the open set, until one cannot.
 *
 * ahead      at least one of gf_worker.ahead; their words are in gf_worker.words
 * Returns    how many have joined
 */
uint32_t gf_batching_add(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count);

/* gf_batching_leave - the connection has rows under way, and its next command takes another way.
 * Returns false: not now. */
bool gf_batching_leave(struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_batching_has_room - that core can take a batch of the open set; never GF_NOT_HERE.
 * gf_batching_add_request - the last request of its connection rides to its owner, where there is
 * room. It names keys. */
bool gf_batching_has_room(const struct gf_worker *worker, uint16_t core);
void gf_batching_add_request(struct gf_request *request);

/* gf_batching_carry - the same for a request that names no key: a job, a stop of SCAN, or the reads
 * of another node. No intent turns it back. Without room it waits, in order.
 * gf_batching_start - ... but one for this core arrives at once. */
void gf_batching_carry(struct gf_worker *worker, struct gf_request *request);
void gf_batching_start(struct gf_worker *worker, struct gf_request *request);

/* gf_batching_add_participants - gf_txn_hooks.post. */
bool gf_batching_add_participants(struct gf_worker *worker, struct gf_participant *participants,
                                  uint32_t count);

/* gf_batching_is_filling - the last command that was dispatched has become a row.
 * gf_batching_tie_span - a crash keeps no later write without those that the connection has made
 * rows in this dispatch. false: that cannot be had now. */
bool gf_batching_is_filling(const struct gf_worker *worker);
bool gf_batching_tie_span(struct gf_worker *worker);

/* gf_batching_share_commit - the same without an epoch: the connection's commands in the open set,
 * later ones too, will be turned back. false: its earlier writes are not all in that set. */
bool gf_batching_share_commit(const struct gf_conn *conn);

/* gf_batching_takes_exec - it watches no key, and each of its commands can be rows.
 *
 * gf_batching_add_exec - the connection's transaction joins the open set, and ends. It has been
 * admitted as a whole, and no request is under way. false: it must take another way. */
bool gf_batching_takes_exec(const struct gf_transaction *transaction);
bool gf_batching_add_exec(struct gf_conn *conn, const struct gf_command *exec);

/* gf_batching_close - no more commands of the connection join for now. Call it before the
 * connection's dispatch ends, or does anything else. */
void gf_batching_close(struct gf_conn *conn);

/* gf_batching_post_if_full - between two dispatches. */
void gf_batching_post_if_full(struct gf_worker *worker);

/* gf_batching_row_home - a row that its set waits for is home. Returns whether it is a part, which
 * the set has taken. */
bool gf_batching_row_home(struct gf_worker *worker, struct gf_request *request);

/* gf_batching_tick - a core that is busy for long must not keep back a pipeline's earlier
 * replies. */
void gf_batching_tick(struct gf_worker *worker);
