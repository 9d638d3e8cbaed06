/* Finds bulk writes, and keeps the slots of their clients. See bulk.h. */
#include "shards/execution/clients/bulk.h"

#include "shards/server.h"

#define BULK_SIZE (1u << 20) /* bytes; as much as the backlog of an index */
#define WORD_SIZE 128u       /* added for each word, so that small documents count too */

/* A slot is 0, or has a hash of its client, its state, and how many have joined it. */
#define STATE_SHIFT 26u
#define HASH_SHIFT 28u
#define COUNT_MASK ((UINT64_C(1) << STATE_SHIFT) - 1)
#define STATE_MASK (UINT64_C(3) << STATE_SHIFT)

static uint64_t hash_of(uint64_t client)
{
    return client * UINT64_C(0x9e3779b97f4a7c15) >> HASH_SHIFT; /* Fibonacci hashing */
}

static uint32_t place_of(uint64_t client)
{
    return (uint32_t)(hash_of(client) * GF_BULK_SLOTS >> (64 - HASH_SHIFT));
}

static enum gf_bulk_state state_of(uint64_t slot)
{
    return (enum gf_bulk_state)((slot & STATE_MASK) >> STATE_SHIFT);
}

static bool is_pending(uint64_t slot, uint64_t client)
{
    return slot != 0 && slot >> HASH_SHIFT == hash_of(client) && state_of(slot) != GF_BULK_FORCED;
}

static uint64_t slot_make(uint64_t client, enum gf_bulk_state state, uint64_t count)
{
    GF_ASSERT(count > 0 && count <= COUNT_MASK);
    return hash_of(client) << HASH_SHIFT | (uint64_t)state << STATE_SHIFT | count;
}

static bool is_swap(const struct gf_command *command)
{
    return (command->flags & GF_ALL_KEYS) && (command->traits & GF_NAMES_DATABASES);
}

void gf_bulk_weigh(struct gf_bulk *bulk, const struct gf_run *run)
{
    struct gf_bulk_tally *tally = &bulk->tallies[place_of(run->caller.client)];
    uint64_t now_ms = run->slice ? run->slice->now_ms : run->now_ms;

    if (!run->admitted && gf_command_has_one_key(run->command))
        return;
    if (!run->admitted || tally->client != run->caller.client || tally->now_ms != now_ms)
        *tally = (struct gf_bulk_tally){.client = run->caller.client, .now_ms = now_ms};
    for (uint32_t i = 0; i < run->words_count && tally->size <= BULK_SIZE; i++)
        tally->size += WORD_SIZE + run->words[i].size;
    bulk->client = tally->size > BULK_SIZE || is_swap(run->command) ? run->caller.client : 0;
}

bool gf_bulk_join(struct gf_server *server, uint64_t client, uint64_t *slots)
{
    _Atomic uint64_t *slot = &server->bulk_slots[place_of(client)];
    uint64_t bit = UINT64_C(1) << place_of(client);
    uint64_t old = atomic_load(slot), next;

    do {
        if (old != 0 && !is_pending(old, client))
            return false;
        next = slot_make(client, GF_BULK_HELD, (old & COUNT_MASK) + !(*slots & bit));
    } while (next != old && !atomic_compare_exchange_weak(slot, &old, next));
    *slots |= bit;
    return true;
}

void gf_bulk_share(struct gf_server *server, uint64_t joined, uint64_t *slots)
{
    for (uint64_t rest = joined & ~*slots; rest != 0; rest &= rest - 1) {
        uint64_t count =
            atomic_fetch_add(&server->bulk_slots[__builtin_ctzll(rest)], 1) & COUNT_MASK;

        GF_ASSERT(count > 0 && count < COUNT_MASK);
    }
    *slots |= joined;
}

void gf_bulk_leave(struct gf_server *server, uint64_t *slots)
{
    for (; *slots != 0; *slots &= *slots - 1) {
        _Atomic uint64_t *slot = &server->bulk_slots[__builtin_ctzll(*slots)];
        uint64_t old = atomic_load(slot);

        GF_ASSERT(old != 0);
        while (!atomic_compare_exchange_weak(slot, &old, (old & COUNT_MASK) > 1 ? old - 1 : 0))
            continue;
    }
}

bool gf_bulk_is_any_forced(const struct gf_server *server, uint64_t slots)
{
    for (; slots != 0; slots &= slots - 1) {
        if (state_of(atomic_load(&server->bulk_slots[__builtin_ctzll(slots)])) == GF_BULK_FORCED)
            return true;
    }
    return false;
}

bool gf_bulk_is_pending(const struct gf_server *server, uint64_t client)
{
    return is_pending(atomic_load(&server->bulk_slots[place_of(client)]), client);
}

void gf_bulk_set(struct gf_server *server, uint64_t client, enum gf_bulk_state state)
{
    _Atomic uint64_t *slot = &server->bulk_slots[place_of(client)];
    uint64_t old = atomic_load(slot);

    while (is_pending(old, client) &&
           !atomic_compare_exchange_weak(slot, &old, slot_make(client, state, old & COUNT_MASK)))
        continue;
}

/* A node that stops or steps down is about to close its connections, so it answers first. */
bool gf_bulk_holds(const struct gf_conn *conn)
{
    struct gf_server *server = conn->worker->server;
    uint64_t slot = atomic_load(&server->bulk_slots[place_of(conn->session.id)]);

    if (GF_LIKELY(!is_pending(slot, conn->session.id)))
        return false;
    if (conn->worker->view.role == GF_ROLE_LEADER && !atomic_load(&server->stopping))
        return state_of(slot) == GF_BULK_HELD || !conn->session.is_circuit;
    gf_bulk_set(server, conn->session.id, GF_BULK_FORCED);
    return false;
}

/* A participant that has lost its coordinator needs circuits to find the outcome. */
void gf_bulk_close(struct gf_conn *conn)
{
    if (conn->session.is_circuit)
        gf_bulk_set(conn->worker->server, conn->session.id, GF_BULK_FORCED);
}
