/* A message's way from its publisher to the subscribers on all cores.
 *
 *   PUBLISH            keyspace notification
 *      |                     |
 *   gf_publication: channel and message, once per message, at home
 *      | a leg for each core that may have subscriptions, this one included
 *      v
 *   core A: queue -> [leg][leg] -> out of A's subscribers -> home: one leg less, so many receivers
 *   core B: queue -> [leg] ------> out of B's subscribers -> home     (lent over the ring)
 *
 * Order: legs travel in order, and each core delivers from one queue. So a subscriber gets the
 * messages of one publisher in order. A subscription gets what is published after it was
 * made. Nothing is delivered while a command runs, so no message lands inside an answer. With
 * keyspace events, legs are put in order before they are queued (publish_order.h).
 *
 * Clients send SUBSCRIBE on one connection and PUBLISH on another without waiting in between. The
 * SUBSCRIBE may then lie unread in a socket of any core. So a PUBLISH is *fenced*: every core gets
 * a leg, and reads its sockets before it queues that leg. A server without subscribers fences only
 * GF_IDLE_FENCES_MAX messages a second on each core, and answers the others at once. In a cluster
 * with `sync` it fences all.
 *
 * In a cluster with `sync`, a message waits until the write that caused it is committed. A plain
 * PUBLISH waits for the earlier writes of its connection.
 *
 * Bounded: one turn makes at most GF_DELIVERY_BUDGET deliveries to subscribers. A PUBLISH counts
 * in the window of its connection. The server's own messages cannot wait. When more than
 * GF_PUBLISH_WAITING_MAX bytes of them are under way, further ones are dropped, and the subscribers
 * that would miss them are disconnected. The lines of MONITOR have such a limit of their own.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/driver.h"
#include "core/list.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/pubsub/publish_order.h"
#include "shards/execution/pubsub/tracking.h"

struct gf_ahead;
struct gf_channel;
struct gf_command;
struct gf_conn;
struct gf_exec;
struct gf_publication;
struct gf_publish_fanout;
struct gf_request;
struct gf_subscription;
struct gf_worker;

#define GF_PUBLISH_WAITING_MAX (64u * 1024 * 1024)
#define GF_IDLE_FENCES_MAX 32u   /* 30 us each; a millisecond where CPUs are shared */
#define GF_DELIVERY_BUDGET 2048u /* copies into outputs in a turn: about 200 us */

/* Other things travel like messages. These values follow enum gf_subscription_kind. */
enum gf_publication_kind {
    GF_PUBLICATION_MONITOR = 7,    /* message: a line (monitor.h); all later ones: tracking.h */
    GF_PUBLICATION_INVALIDATE = 8, /* channel: the key; message: ids of those who read it     */
    GF_PUBLICATION_BCAST,          /* channel: the key; to all who broadcast                  */
    GF_PUBLICATION_FLUSH,          /* to all who track                                        */
    GF_PUBLICATION_REDIRECT,       /* bytes: gf_bytes of each key; to the connection `target` */
    GF_PUBLICATION_BARRIER,        /* comes home behind the invalidations of `writer` (barrier.h) */
};

#define GF_ALL_CORES UINT16_MAX        /* that have somebody for it */
#define GF_EVERY_CORE (UINT16_MAX - 1) /* with or without: the message is fenced */
#define GF_OTHER_NODE (UINT16_MAX - 2) /* has the key */

/* What one core does for a message. The home core's, or another's while it is lent to it. */
struct gf_publish_leg {
    struct gf_message message;
    struct gf_publication *publication;
    struct gf_link link;           /* the queue of the core that delivers */
    uint64_t sequence;             /* its place in that queue               */
    uint64_t due_turn;             /* when it leaves the fence             */
    bool batched;                  /* BCAST: delivered, in a batch         */
    uint64_t receivers;            /* subscriptions that it reached         */
    struct gf_pairing node;        /* in gf_publish_order, if it is the first of its list ... */
    struct gf_publish_leg *behind; /* ... and the next of that list */
};

/* One message. Made and freed by its home core; others read it while they have a leg of it. */
struct gf_publication {
    uint8_t kind;            /* enum gf_subscription_kind or gf_publication_kind      */
    bool gap;                /* messages were lost: disconnect their subscribers */
    bool fenced;             /* each core reads its sockets first                     */
    bool only_counts;        /* its receivers: it is void, or a copy is held          */
    bool leaves_node;        /* other nodes get it when the cores here do             */
    uint8_t resp;            /* REDIRECT: protocol of the caching client */
    uint16_t key_owner;      /* of a keyspace notification; else GF_ALL_CORES */
    uint32_t keys_count;     /* REDIRECT: 0 = a flush */
    uint32_t db;             /* BCAST: of the key */
    struct gf_moment moment; /* none: it waits for no other core's messages */
    uint32_t legs_out;
    uint64_t receivers;
    uint64_t writer;                  /* CLIENT ID of the writer; REDIRECT: of the caching client */
    uint64_t target;                  /* REDIRECT: CLIENT ID                                   */
    struct gf_request *request;       /* PUBLISH's, which holds the words; NULL: nobody waits  */
    struct gf_publish_fanout *queued; /* instead of `request`, within a transaction          */
    struct gf_op *awaiting;           /* of gf_publish_await; or NULL */
    struct gf_barrier *barrier;       /* BARRIER: who waits for it; or NULL */
    const struct gf_settle *embargo;  /* while it is held; or NULL */
    struct gf_link link;              /* of an invalidation: gf_trackings.undelivered ... */
    uint64_t counted;                 /* ... and the first barrier that waits for it there; or 0 */
    struct gf_bytes channel;
    struct gf_bytes message;
    char *bytes; /* room for both, `size` of it                           */
    size_t size;
    struct gf_publish_leg *legs;
};

struct gf_publish_backlog {
    size_t size;        /* bytes that are under way */
    bool has_gap;       /* other cores are being told of a loss ... */
    bool has_lost_more; /* ... and will be of another */
};

/* A core's queue, and how far its first message got. */
struct gf_deliveries {
    struct gf_list queue;                      /* gf_publish_leg.link                      */
    struct gf_list fence;                      /* legs that are not in `queue` yet         */
    struct gf_publish_order order;             /* legs that are in neither yet */
    uint32_t held_count;                       /* messages of publish_held.h ... */
    struct gf_name_table publishers;           /* ... and whose they are */
    struct gf_op drain;                        /* deferred while either has legs           */
    uint64_t in_use_until_ns;                  /* a second after a PUBLISH saw subscribers */
    uint64_t idle_until_ns;                    /* end of the second that is being counted  */
    uint32_t idle_fences;                      /* in that second, without subscribers      */
    uint32_t publications_live;                /* of this core, not home yet               */
    uint32_t fenced_live;                      /* requests that wait for a fenced one */
    struct gf_publish_backlog messages, lines; /* that nobody waits for; MONITOR's */
    bool begun;                                /* the first leg's subscribers are gone through */
    struct gf_channel *channel;                /* of them: the channel or pattern ...      */
    struct gf_subscription *subscription;      /* ... and who is next; NULL: none left     */
    struct gf_chain encoded[2];                /* the message to that channel, RESP2 and 3 */
    /* In a spread cluster: sends a message to the other nodes, and raises `legs_out` for each that
     * it will wait for. Without a publication it tells them of a loss. Otherwise NULL. */
    void (*to_nodes)(struct gf_worker *worker, struct gf_publication *publication);
};

/* gf_publication_create - a message of `size` bytes for `core`, or for GF_ALL_CORES. Fill it in,
 * then send it with gf_publication_start. NULL: too much is under way, and the clients that would
 * miss it are disconnected. */
struct gf_publication *gf_publication_create(struct gf_worker *worker, int kind, uint16_t core,
                                             size_t size);
void gf_publication_start(struct gf_worker *worker, struct gf_publication *publication);
/* gf_publication_send - like gf_publication_start, for news that is committed already. */
void gf_publication_send(struct gf_worker *worker, struct gf_publication *publication);

/* gf_publish_gap - messages are lost: the subscribers of one core, or of GF_ALL_CORES, are
 * closed. */
void gf_publish_gap(struct gf_worker *worker, int kind, uint16_t only);

/* gf_publish_loss - the same for the subscribers of all cores and nodes. */
void gf_publish_loss(struct gf_worker *worker);

/* gf_publish_event - send a keyspace notification to its subscribers, soon; nobody waits for it.
 *
 * key_owner  the core of its key; subscribers on the ports of other cores are left out.
 *            GF_OTHER_NODE: it has come from another node, and is not passed on.
 */
void gf_publish_event(struct gf_worker *worker, uint16_t key_owner, struct gf_bytes channel,
                      struct gf_bytes message);

/* gf_publish_here - the same for this core's subscribers only. It waits for no commit.
 *
 * kind       GF_SUBSCRIPTION_CHANNEL or GF_SUBSCRIPTION_SENTINEL_CHANNEL
 */
void gf_publish_here(struct gf_worker *worker, int kind, struct gf_bytes channel,
                     struct gf_bytes message);

/* gf_publish_is_wanted - some core has subscriptions that a message of `kind` may reach. */
bool gf_publish_is_wanted(const struct gf_worker *worker, int kind);

/* gf_publish_dispatch - PUBLISH or SPUBLISH: answers when every core has delivered.
 *
 * Returns    false: not now; the same request must come again
 */
bool gf_publish_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                         const struct gf_bytes *words);

/* gf_publish_has_heard_all - before a subscriber's UNSUBSCRIBE, PING or the like, whose reply must
 * follow the events of all answered commands. false: the same request must come again. */
bool gf_publish_has_heard_all(struct gf_conn *conn);

/* gf_publish_count - answers as that command would, and delivers nothing. */
void gf_publish_count(struct gf_conn *conn, const struct gf_command *command,
                      struct gf_bytes channel);

/* gf_publish_await - in a spread cluster: defers `op` when the other nodes have the messages that
 * this core has sent, or holds until `position` of its log. */
void gf_publish_await(struct gf_worker *worker, uint64_t position, struct gf_op *op);

/* gf_publish_run - the rows' run, within a transaction: answers when every core has delivered. */
void gf_publish_run(struct gf_exec *x);

/* gf_publish_leg_arrive - the message of a leg, on the core of its receivers.
 * gf_publish_leg_queue - its turn has come. */
void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message);
void gf_publish_leg_queue(struct gf_worker *worker, struct gf_publish_leg *leg);

/* gf_publication_reached - one leg less is out. The last one frees the publication. */
void gf_publication_reached(struct gf_worker *worker, struct gf_publication *publication,
                            uint64_t receivers);

/* Called by pubsub.c. The two `pass` functions move a delivery in progress past a subscription or
 * channel that is about to be freed. */
void gf_deliveries_init(struct gf_worker *worker);
void gf_deliveries_deinit(struct gf_worker *worker);
void gf_deliveries_pass(struct gf_worker *worker, const struct gf_subscription *subscription);
void gf_deliveries_pass_channel(struct gf_worker *worker, const struct gf_channel *channel);

/* gf_deliveries_quiet - nothing of this core is on its way, and nothing waits here. */
bool gf_deliveries_quiet(const struct gf_worker *worker);
