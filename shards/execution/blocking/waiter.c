/* A waiter's memory and its ticket. See waiter.h. */
#include "shards/execution/blocking/waiter.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/keyspace/keyspace.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/worker.h"

bool gf_waiter_awaits_key(const struct gf_command *command, uint32_t index)
{
    uint32_t flags = command->key_flags;

    if (index < command->key_specs_count)
        flags = command->key_specs[index].flags;
    return !(flags & GF_KEY_INSERT);
}

static uint8_t type_that_serves(const struct gf_command *command)
{
    static const struct {
        const char *group;
        uint8_t type;
    } types[] = {{"list", GF_TYPE_LIST}, {"sorted-set", GF_TYPE_ZSET}, {"stream", GF_TYPE_STREAM}};

    for (size_t i = 0; i < GF_COUNT(types); i++) {
        if (strcmp(command->group, types[i].group) == 0)
            return types[i].type;
    }
    return GF_TYPE_IDS;
}

static void places_init(struct gf_waiter *waiter, const uint32_t *key_words)
{
    const struct gf_server *server = waiter->home->server;

    for (uint32_t i = 0; i < waiter->places_count; i++) {
        struct gf_wait_place *place = &waiter->places[i];
        struct gf_bytes key = waiter->words[key_words[i]];

        place->waiter = waiter;
        place->word = key_words[i];
        place->hash = gf_keyspace_hash(server->hash_seed, key);
        place->partition = (uint16_t)gf_router_partition(&server->router, key);
        place->core = server->router.owners[place->partition];
        place->source = gf_waiter_awaits_key(waiter->command, i);
    }
}

/* Such a command is run again when its key goes, too. */
static bool reads_one_key(const struct gf_command *command)
{
    return (command->flags & GF_READ) && command->key_first > 0 &&
           command->key_last == command->key_first;
}

struct gf_waiter *gf_waiter_create(struct gf_request *request, const uint32_t *key_words,
                                   uint32_t count)
{
    struct gf_conn *conn = request->conn;
    struct gf_waiter *waiter =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*waiter) + count * sizeof(waiter->places[0]));

    GF_ASSERT(count > 0);
    atomic_init(&waiter->refs, 1);
    waiter->home = conn->worker;
    waiter->command = request->command;
    waiter->words = gf_words_copy(request->words, request->words_count);
    waiter->words_count = request->words_count;
    waiter->caller = request->caller;
    waiter->handle = conn->handle;
    if (conn->session.is_stream)
        waiter->relay = gf_inputs_watch(conn->worker->core, conn->handle);
    waiter->since_ns = conn->worker->core->now_ns - conn->session.waited_ms * UINT64_C(1000000);
    waiter->returns = conn->session.waited_since_us != 0;
    waiter->since_us =
        waiter->returns ? conn->session.waited_since_us : conn->worker->core->wall_us;
    waiter->type = type_that_serves(request->command);
    waiter->is_lazy = gf_command_is_strict(request->command);
    waiter->needs_key = waiter->is_lazy || strcmp(request->command->name, "XREADGROUP") == 0 ||
                        reads_one_key(request->command);
    waiter->request = request;
    waiter->places_count = count;
    places_init(waiter, key_words);
    atomic_fetch_add(&conn->worker->waiting.alive, 1);
    return waiter;
}

struct gf_waiter *gf_waiter_acquire(struct gf_waiter *waiter)
{
    atomic_fetch_add(&waiter->refs, 1);
    return waiter;
}

void gf_waiter_release(struct gf_waiter *waiter)
{
    struct gf_worker *home = waiter->home;

    if (atomic_fetch_sub(&waiter->refs, 1) > 1)
        return;
    GF_ASSERT(waiter->finished);
    gf_free(GF_MEMORY_BUFFERS, waiter->words);
    gf_free(GF_MEMORY_BUFFERS, waiter->run_words);
    gf_free(GF_MEMORY_OTHER, waiter);
    atomic_fetch_sub(&home->waiting.alive, 1);
}

bool gf_waiter_take(struct gf_waiter *waiter, bool all_keys)
{
    uint32_t barred = GF_TICKET_SPENT | (all_keys ? 0 : GF_TICKET_ALL_KEYS);
    uint32_t ticket = atomic_load(&waiter->ticket);

    while (!(ticket & barred)) {
        uint32_t taken =
            (ticket | GF_TICKET_TAKEN) & ~(uint32_t)(GF_TICKET_ALL_KEYS | GF_TICKET_ASIDE);

        if (atomic_compare_exchange_weak(&waiter->ticket, &ticket, taken))
            return true;
    }
    return false;
}
