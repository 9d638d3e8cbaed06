/* Finds out whether a connected peer can be called.
 *
 * A link needs only one direction. But followers call the leader for their clients, so a node that
 * can only call out must not lead, nor one whose connections stall. Core 0 probes a peer (probe.h)
 * at the beginning of each link, when a connection to it has had trouble, and once a minute or
 * so. While any node tells of a cut, all probe each other, so that it shows whose fault it is.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_peer;
struct gf_peers;

/* Of one seat. A failure outlasts the link, which a lossy path breaks again and again. */
struct gf_recall {
    struct gf_probe *probe;
    uint64_t called_ns; /* when the last call began */
    uint64_t next_ns;   /* no call before this time */
    uint64_t since_ns;  /* of the first failure in a row; or 0 */
    bool has_answered;  /* at any time */
    bool has_failed;    /* the peer counts as one that cannot be called */
};

/* With the link, on core 0. */
void gf_recall_start(struct gf_peer *peer);
void gf_recall_tick(struct gf_peer *peer);
void gf_recall_stop(struct gf_peer *peer);

/* gf_recall_soon - on any core: a connection to this seat fails, or is silent. */
void gf_recall_soon(const struct gf_peers *peers, uint32_t seat);
