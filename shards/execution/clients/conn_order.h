/* What a connection's next command may have to wait for. batches/order.h uses it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn_order {
    struct gf_waves *waves;           /* or NULL; owned. With these, its client is owed replies */
    bool is_awaited;                  /* writes are under way; with `strict`, any commands */
    const struct gf_command *command; /* of all of them; NULL: they differ */
    uint64_t key_hash;                /* of their only key; or 0 */
    bool is_away;                     /* some of them are outside the order of this node */
    bool is_loose;         /* some of them are no rows of the span that is being filled */
    bool is_followed;      /* as in struct gf_caller, of the commands that are being dispatched */
    bool has_lone;         /* a write that may be long is under way, and was not followed */
    bool has_spans;        /* some of its requests stand for several replies */
    uint64_t fed_hash;     /* of a key that one of its rows may fill for a pop; or 0 */
    uint64_t first_serial; /* of the set that has the first of its requests, if any has */
    uint64_t rider_serial; /* of the last set that has carried one of its requests */
    bool was_split;        /* its last split command went into the batches of several cores */
};

/* gf_order_forget - nothing is under way. */
static inline void gf_order_forget(struct gf_conn_order *order)
{
    order->is_awaited = order->is_away = order->is_loose = order->has_spans = false;
    order->has_lone = false;
    order->fed_hash = 0;
}
