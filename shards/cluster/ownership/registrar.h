/* The leader of the map's group: it grants leases, and makes the next version of the map.
 *
 * A node serves its partitions only under a lease, which it counts from when it asked. The
 * registrar grants one after the group has confirmed that it still leads. It takes a node's
 * partitions away only when a whole lease has passed since it last heard that node, or since it
 * began to lead. So two nodes never serve one partition.
 *
 * A node whose connection has closed is given up after that lease. One that is only silent may have
 * a paused machine, and keeps its keys for GF_SILENCE_TIMEOUTS. The time of a long command, there
 * or here, does not count (lines.h).
 *
 * Of two nodes that both beat and cannot call each other, one gets no further lease, and is given
 * up too (placement/cuts.h). It still gets the maps, and enters again when the calls succeed.
 * If that would be this node, or if several nodes reach only another founder, it hands the map
 * over.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_buf;
struct gf_conn;
struct gf_shared_list;
struct gf_worker;

/* All on core 0. */

/* gf_registrar_start - with the committed state; both are empty in a new cluster. false: the map
 * is malformed. */
bool gf_registrar_start(struct gf_worker *worker, struct gf_bytes map,
                        struct gf_shared_list *shared, uint64_t term);
void gf_registrar_stop(struct gf_worker *worker);
void gf_registrar_tick(struct gf_worker *worker);
void gf_registrar_settled(struct gf_worker *worker, uint64_t position);

/* gf_registrar_explain - appends the lines of placement/waits.h, if this node leads. */
void gf_registrar_explain(struct gf_worker *worker, struct gf_buf *text);

/* gf_registrar_has_caller - a node beats on this connection. On any core. */
bool gf_registrar_has_caller(const struct gf_conn *conn);

/* gf_registrar_beat - "@beat bytes" (beat.h). Also on a node that does not lead. */
void gf_registrar_beat(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* A change that an operator asks for. The asker repeats it, with the ticket of the last answer,
 * until it is done. */
struct gf_wish {
    enum {
        GF_WISH_SHARE,
        GF_WISH_DRAIN,
        GF_WISH_UNDRAIN,
        GF_WISH_RECOVER,
        GF_WISH_MOVE,
        GF_WISH_RELEASE,
        GF_WISH_PATCH /* SHARE with gf_shared_list_patch; from version 4 on */
    } kind;
    struct gf_bytes subject; /* or the name of the node; or a partition's number, empty for all */
    struct gf_bytes request; /* or the name of the node that a partition is to move to */
    uint64_t known_version;  /* for gf_shared_list_overtakes */
    uint64_t term;           /* the ticket; 0 at first */
    uint64_t version;
};

enum gf_wish_result {
    GF_WISH_WAITS, /* also when this node does not lead */
    GF_WISH_DONE,  /* it is committed, and the nodes that serve have it */
    GF_WISH_TOO_LARGE,
    GF_WISH_NO_NODE,
    GF_WISH_NO_ROOM,   /* its keys would not fit into the other nodes, and these do not evict */
    GF_WISH_NO_DISK,   /* its copies would not fit on their disks */
    GF_WISH_FEW_NODES, /* the others could not keep all copies */
    GF_WISH_NOT_LOST,  /* there is nothing to recover */
    GF_WISH_OVERTAKEN, /* it would undo a later change of users */
    GF_WISH_LAST_NODE, /* no other node could take its partitions */
    GF_WISH_UNFIT,     /* the target of a move does not serve, or is going */
    GF_WISH_NO_FIT,    /* it has no room for the partition */
    GF_WISH_NO_MAJORITY,
    GF_WISH_TOO_OLD, /* the cluster's version is */
    GF_WISH_MISFIT,  /* the patch is for another value */
};

enum gf_wish_result gf_registrar_wish(struct gf_worker *worker, struct gf_wish *wish);
