/* Moves the data to new logs at a start, when the logs on disk do not fit this start.
 *
 *   what has changed                   moves
 *   --cores of a single node           REWRITE
 *   --salvage on a single node         REWRITE
 *   --partitions of a single node      FLATTEN with the old partitions, REWRITE with the new ones
 *   a single node becomes a cluster    FLATTEN; then it gets a charter
 *   --cores of a cluster member        COPY
 *
 * A log can be replayed only with the partitions that wrote it. A flat log is the exception: it
 * holds one rewrite of each partition, without epochs or commands over several keys. So each of its
 * keys can be loaded into any partition (replay_flat.h), and a cluster can take it over.
 *
 * A run of the server makes one move. After FLATTEN and COPY it restarts within its process. Such a
 * run answers LOADING, and talks to no peer.
 *
 * The old logs stay the data until all cores have written their new ones. Then the first core
 * switches the directory (datadir.h). After a crash, the next start plans again from what it finds.
 * If the disk has no room for both sets of logs, the process ends.
 */
#pragma once

#include <stdbool.h>

struct gf_server;
struct gf_worker;

enum gf_move {
    GF_MOVE_NONE,
    GF_MOVE_REWRITE, /* replay the old logs, write all keys, serve (loading.h)     */
    GF_MOVE_FLATTEN, /* the same without serving, so that the new logs stay flat   */
    GF_MOVE_COPY,    /* copy the records, which other nodes rely on (move_copy.h)  */
};

enum gf_move_role {
    GF_MOVE_SINGLE,
    GF_MOVE_GROWING, /* a single node's data, started with the options of a cluster */
    GF_MOVE_MEMBER,
};

/* gf_move_plan - before the router is made: sets server->move. It may change the
 * partitions, and lower the cores, of this run. */
void gf_move_plan(struct gf_server *server, enum gf_move_role role);

static inline bool gf_move_restarts(enum gf_move move)
{
    return move == GF_MOVE_FLATTEN || move == GF_MOVE_COPY;
}

/* gf_move_finish - this core's new log is on the disk. false: the first core still waits for the
 * others, and calls again later. */
bool gf_move_finish(struct gf_worker *worker);

/* gf_move_give_up - the disk is full: ends the process. */
void gf_move_give_up(const struct gf_worker *worker);
