/* Writes and reads the frames of a relay. See state.h. */
#include <string.h>

#include "core/alloc.h"
#include "shards/cluster/peers/wire.h"
#include "shards/cluster/transport/state.h"
#include "shards/worker.h"

#define BACKLOG_MAX (256u << 10) /* bytes for the socket; behind them, senders take turns */
/* Signals pass the senders. A peer that reads can be owed one for each circuit. */
#define UNREAD_MAX (2 * BACKLOG_MAX + GF_RELAY_CIRCUITS_MAX * GF_RELAY_HEADER_SIZE)

void gf_relay_table_set(struct gf_relay_table *table, uint32_t number, void *item)
{
    if (number >= table->capacity) {
        uint32_t capacity = 2 * number + 16;
        void **items = gf_alloc_zero(GF_MEMORY_OTHER, capacity * sizeof(*items));

        for (uint32_t i = 0; i < table->capacity; i++)
            items[i] = table->items[i];
        gf_free(GF_MEMORY_OTHER, (void *)table->items);
        table->items = items;
        table->capacity = capacity;
    }
    table->count += (uint32_t)(item != NULL) - (table->items[number] != NULL);
    table->items[number] = item;
}

static inline void number_put(char *at, size_t size, uint64_t value)
{
    for (size_t i = 0; i < size; i++)
        at[i] = (char)(value >> 8 * i);
}

static inline uint64_t number_at(const char *at, size_t size)
{
    uint64_t value = 0;

    for (size_t i = 0; i < size; i++)
        value |= (uint64_t)(uint8_t)at[i] << 8 * i;
    return value;
}

/* ---- sending --------------------------------------------------------------------------------- */

void gf_relay_put_header(struct gf_chain *out, enum gf_relay_frame kind, uint32_t number,
                         size_t size)
{
    number_put(gf_chain_reserve(out, GF_RELAY_HEADER_SIZE), GF_RELAY_HEADER_SIZE,
               (uint64_t)size << 32 | (uint64_t)number << 8 | kind);
    gf_chain_commit(out, GF_RELAY_HEADER_SIZE);
}

void gf_relay_put_terms(struct gf_chain *out, const struct gf_circuit_terms *terms)
{
    char *at = gf_chain_reserve(out, GF_RELAY_TERMS_SIZE);

    number_put(at, 8, terms->client);
    number_put(at + 8, 8, terms->version);
    number_put(at + 16, 4, terms->waited_ms);
    number_put(at + 20, 2, terms->db);
    number_put(at + 22, 1, terms->flags);
    number_put(at + 23, 8, terms->waited_since_us);
    number_put(at + 31, 8, terms->user);
    gf_chain_commit(out, GF_RELAY_TERMS_SIZE);
}

/* NULL: there is no connection. */
static struct gf_chain *relay_out(struct gf_relay *relay)
{
    if (!relay->is_loop)
        return relay->wire ? gf_wire_out(relay->wire) : NULL;
    gf_core_defer_once(relay->worker->core, GF_PHASE_WORK, &relay->deliver);
    return &relay->looped;
}

void gf_relay_signal(struct gf_relay *relay, enum gf_relay_frame kind, uint32_t number)
{
    struct gf_chain *out = relay_out(relay);

    if (out)
        gf_relay_put_header(out, kind, number, 0);
}

void gf_relay_grant(struct gf_relay *relay, uint32_t number, struct gf_relay_credit *credit)
{
    if (credit->peer > GF_RELAY_GRANT_SIZE / 2)
        return;
    credit->peer += GF_RELAY_GRANT_SIZE;
    gf_relay_signal(relay, relay->is_accepted ? GF_RELAY_MORE_REQUESTS : GF_RELAY_MORE_REPLIES,
                    number);
}

void gf_relay_offer(struct gf_relay *relay, struct gf_relay_sender *sender)
{
    if (gf_link_is_free(&sender->link))
        gf_list_push_back(&relay->senders, &sender->link);
}

void gf_relay_withdraw(struct gf_relay_sender *sender)
{
    if (!gf_link_is_free(&sender->link))
        gf_list_remove(&sender->link);
}

void gf_relay_pump(struct gf_relay *relay)
{
    struct gf_chain *out = gf_list_empty(&relay->senders) ? NULL : relay_out(relay);

    while (out && gf_chain_size(out) < BACKLOG_MAX && !gf_list_empty(&relay->senders)) {
        struct gf_relay_sender *sender =
            gf_container(gf_list_pop_front(&relay->senders), struct gf_relay_sender, link);

        if (sender->send(sender, out))
            gf_relay_offer(relay, sender);
    }
}

/* ---- receiving ------------------------------------------------------------------------------- */

static enum gf_relay_frame kind_of(const struct gf_relay *relay)
{
    return (enum gf_relay_frame)(uint8_t)relay->header[0];
}

static uint32_t number_of(const struct gf_relay *relay)
{
    return (uint32_t)number_at(relay->header + 1, 3);
}

/* Terms count as part of the header. */
static uint32_t header_size_of(const struct gf_relay *relay)
{
    bool has_terms = kind_of(relay) == GF_RELAY_CREATE || kind_of(relay) == GF_RELAY_REUSE;

    return GF_RELAY_HEADER_SIZE + (has_terms ? GF_RELAY_TERMS_SIZE : 0);
}

static const char *terms_take(struct gf_relay *relay)
{
    const char *at = relay->header + GF_RELAY_HEADER_SIZE;
    struct gf_circuit_terms terms = {
        .client = number_at(at, 8),
        .version = number_at(at + 8, 8),
        .waited_ms = (uint32_t)number_at(at + 16, 4),
        .db = (uint32_t)number_at(at + 20, 2),
        .flags = (uint8_t)at[22],
        .waited_since_us = number_at(at + 23, 8),
        .user = number_at(at + 31, 8),
    };

    return gf_served_open(relay, number_of(relay), &terms, kind_of(relay) == GF_RELAY_CREATE);
}

static bool may_arrive(const struct gf_relay *relay, enum gf_relay_frame kind)
{
    bool is_from_caller = kind < GF_RELAY_REPLIES || kind == GF_RELAY_MORE_REPLIES;

    if (gf_relay_has_streams(relay)
            ? kind == GF_RELAY_REUSE || kind == GF_RELAY_FINISH
            : kind == GF_RELAY_MORE_REQUESTS || kind == GF_RELAY_MORE_REPLIES)
        return false;
    return relay->is_loop || relay->is_accepted == is_from_caller;
}

static const char *header_take(struct gf_relay *relay)
{
    enum gf_relay_frame kind = kind_of(relay);
    uint32_t number = number_of(relay);
    uint32_t size = (uint32_t)number_at(relay->header + 4, 4);
    bool has_data = kind == GF_RELAY_REQUESTS || kind == GF_RELAY_REPLIES;

    if (!may_arrive(relay, kind) || number >= GF_RELAY_CIRCUITS_MAX ||
        (!has_data && size != header_size_of(relay) - GF_RELAY_HEADER_SIZE))
        return "it has sent a malformed frame";
    switch (kind) {
    case GF_RELAY_CREATE:
    case GF_RELAY_REUSE:
        return terms_take(relay);
    case GF_RELAY_REQUESTS:
    case GF_RELAY_REPLIES:
        relay->data_left = size;
        return NULL;
    case GF_RELAY_FINISH:
        return gf_served_receive(relay, number, GF_BYTES(""));
    case GF_RELAY_CLOSE:
        gf_served_close(relay, number);
        return NULL;
    case GF_RELAY_PING:
        gf_relay_signal(relay, GF_RELAY_PONG, 0);
        return NULL;
    case GF_RELAY_PONG:
        return NULL;
    case GF_RELAY_CLOSED:
    case GF_RELAY_RESET:
        gf_circuit_closed(relay, number, kind == GF_RELAY_RESET);
        return NULL;
    case GF_RELAY_MORE_REQUESTS:
        gf_circuit_granted(relay, number);
        return NULL;
    case GF_RELAY_MORE_REPLIES:
        gf_served_granted(relay, number);
        return NULL;
    }
    return "it has sent an unknown frame";
}

static struct gf_bytes front_take(struct gf_bytes *rest, size_t size_max)
{
    struct gf_bytes front = {rest->data, rest->size < size_max ? rest->size : size_max};

    *rest = (struct gf_bytes){.data = rest->data + front.size, .size = rest->size - front.size};
    return front;
}

static const char *data_take(struct gf_relay *relay, struct gf_bytes *rest)
{
    struct gf_bytes data = front_take(rest, relay->data_left);

    relay->data_left -= (uint32_t)data.size;
    if (kind_of(relay) == GF_RELAY_REPLIES)
        return gf_circuit_receive(relay, number_of(relay), data);
    return gf_served_receive(relay, number_of(relay), data);
}

const char *gf_relay_receive(struct gf_relay *relay, struct gf_bytes bytes)
{
    const char *fault = NULL;

    relay->silent_ticks = 0;
    relay->probed_ns = 0;
    while (!fault && bytes.size > 0) {
        struct gf_bytes piece;

        if (relay->data_left > 0) {
            fault = data_take(relay, &bytes);
            continue;
        }
        if (relay->header_size == 0)
            relay->header[0] = bytes.data[0];
        piece = front_take(&bytes, header_size_of(relay) - relay->header_size);
        memcpy(relay->header + relay->header_size, piece.data, piece.size);
        relay->header_size += (uint32_t)piece.size;
        if (relay->header_size == header_size_of(relay)) {
            relay->header_size = 0;
            fault = header_take(relay);
        }
    }
    if (!fault && relay->wire && gf_chain_size(&relay->wire->output.out) > UNREAD_MAX)
        fault = "it does not read";
    return fault;
}
