/* All rings of one core.
 *
 * A mesh owns the rings *into* its core, one per peer; a post writes into the peer's mesh. So what
 * a core polls lies together, and a node's memory for rings is made where it is read.
 *
 * Sleeping without losing a wake-up. Each mesh has a flag `sleeping`. The sleeper and the poster
 * do, all four steps sequentially consistent:
 *
 *      sleeper                              poster
 *      S1  sleeping = true                  P1  publish head
 *      S2  look at every head               P2  look at sleeping
 *
 * In the one order of these steps either S1 comes before P2, and the poster sees the flag and
 * wakes; or P2 comes before S1, then P1 comes before S2, and the sleeper sees the message and does
 * not sleep. Both may happen: then a wake is spent in vain, which is harmless. The poster takes the
 * flag back with an exchange, so of several posters one wakes. A wake that is on its way when the
 * sleeper enters the kernel is kept there (a completion, or an eventfd's count).
 *
 * A poster that visits instead of waking does S1 and S2 for the sleeper when it leaves.
 */
#include "core/mesh.h"

#include <stdatomic.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "core/ring.h"

#define BATCH_MAX 64
#define URGENT_WEIGHT 64                       /* less is not worth a system call of its own */
#define CORE_CREDITS_MAX (4 * GF_MESH_CREDITS) /* for all peers: 256 KiB of rings */

_Static_assert((GF_MESH_CREDITS & (GF_MESH_CREDITS - 1)) == 0, "half of a ring's capacity");

/* What a core knows of one peer. */
struct mesh_peer {
    struct gf_ring in; /* peer pushes, this core pops */
    uint32_t credits;  /* own messages that may still be posted to the peer; this core's */
    uint32_t pushed;   /* messages pushed to the peer's ring since the last flush */
    uint32_t weight;   /* ... and of alerts, together */
    bool needs_thread; /* some of them are not for a visit */
};

struct gf_mesh {
    _Alignas(GF_CACHE_LINE) _Atomic bool sleeping; /* this core sets it, posters take it back */

    _Alignas(GF_CACHE_LINE) uint16_t count; /* cores of the node */
    uint16_t dirty_count;                   /* peers in `dirty` */
    uint16_t dirty[GF_CORES_MAX];           /* peers that were posted to since the last flush */
    struct mesh_peer peers[];               /* `count`; the core's own is unused */
};

/* There is a ring for each pair of cores: with all credits, those of 64 cores would take 256
 * MiB. */
static uint32_t peer_credits(uint16_t count)
{
    uint32_t credits = GF_MESH_CREDITS;

    while (credits > GF_MESH_CREDITS_MIN && credits * count > CORE_CREDITS_MAX)
        credits /= 2;
    return credits;
}

struct gf_mesh *gf_mesh_create(uint16_t count)
{
    size_t size = sizeof(struct gf_mesh) + count * sizeof(struct mesh_peer);
    struct gf_mesh *mesh = gf_alloc_aligned(GF_MEMORY_OTHER, size, GF_CACHE_LINE);

    GF_ASSERT(count > 0);
    GF_ASSERT(count <= GF_CORES_MAX);
    memset(mesh, 0, size);
    mesh->count = count;
    for (uint16_t i = 0; count > 1 && i < count; i++) {
        mesh->peers[i].credits = peer_credits(count);
        /* It holds the messages of both directions, so it is never full. */
        gf_ring_init(&mesh->peers[i].in, 2 * mesh->peers[i].credits);
    }
    return mesh;
}

void gf_mesh_destroy(struct gf_mesh *mesh)
{
    if (!mesh)
        return;
    for (uint16_t i = 0; i < mesh->count; i++)
        gf_ring_deinit(&mesh->peers[i].in);
    gf_free(GF_MEMORY_OTHER, mesh);
}

uint32_t gf_mesh_credits(const struct gf_core *core, uint16_t to)
{
    GF_ASSERT(to < core->count);
    GF_ASSERT(to != core->id);
    return core->mesh->peers[to].credits;
}

bool gf_mesh_can_post(const struct gf_core *core, uint16_t to)
{
    return gf_mesh_credits(core, to) > 0;
}

static void mesh_weigh(struct gf_mesh *mesh, uint16_t to, uint32_t weight)
{
    if (mesh->peers[to].weight == 0)
        mesh->dirty[mesh->dirty_count++] = to;
    mesh->peers[to].weight += weight;
}

void gf_mesh_alert(struct gf_core *core, uint16_t to, uint32_t weight, bool needs_thread)
{
    const struct gf_driver_ops *ops = core->driver->ops;

    GF_ASSERT(weight > 0);
    if (weight < URGENT_WEIGHT || weight <= core->visit_count_max || !ops->wake_now) {
        mesh_weigh(core->mesh, to, weight);
        core->mesh->peers[to].needs_thread |= needs_thread;
    } else if (gf_mesh_claim(core->peers[to])) {
        ops->wake_now(core->peers[to]->driver);
    }
}

static void mesh_push(struct gf_core *core, uint16_t to, struct gf_message *message)
{
    struct gf_mesh *mesh = core->mesh;
    bool pushed = gf_ring_push(&core->peers[to]->mesh->peers[core->id].in, message);

    GF_ASSERT(pushed); /* the ring holds the credits of both directions */
    mesh->peers[to].pushed++;
    mesh_weigh(mesh, to, 1);
}

bool gf_mesh_post(struct gf_core *core, uint16_t to, struct gf_message *message)
{
    gf_core_assert_here(core->id);
    if (!gf_mesh_can_post(core, to))
        return false;
    core->mesh->peers[to].credits--;
    core->mesh->peers[to].needs_thread |= !(core->visit_kinds >> (message->kind & 31) & 1);
    message->home = core->id;
    mesh_push(core, to, message);
    return true;
}

void gf_mesh_return(struct gf_core *core, struct gf_message *message)
{
    gf_core_assert_here(core->id);
    GF_ASSERT(message->home < core->count);
    GF_ASSERT(message->home != core->id);
    core->mesh->peers[message->home].needs_thread = true;
    mesh_push(core, message->home, message);
}

/* One batch from a peer; the messages' own cache lines come from the other core, so they are asked
 * for before they are needed. */
static void mesh_deliver(struct gf_core *core, struct mesh_peer *peer, void **batch, uint32_t count)
{
    struct gf_message **messages = (struct gf_message **)batch;

    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(messages[i]);
    for (uint32_t i = 0; i < count; i++)
        peer->credits += messages[i]->home == core->id;
    GF_ASSERT(peer->credits <= GF_MESH_CREDITS);
    core->receive(core, messages, count);
}

static uint32_t mesh_poll_peer(struct gf_core *core, struct mesh_peer *peer)
{
    uint32_t waiting = gf_ring_waiting(&peer->in);
    uint32_t done = 0;

    if (waiting == 0)
        return 0;
    (void)gf_multicast_catch_up(core); /* the peer may have run more of them */
    /* Bounded by what was there when the phase began: a busy peer cannot hold this core here. */
    while (done < waiting) {
        void *batch[BATCH_MAX];
        uint32_t left = waiting - done;
        uint32_t count = gf_ring_pop(&peer->in, batch, left < BATCH_MAX ? left : BATCH_MAX);

        mesh_deliver(core, peer, batch, count);
        done += count;
    }
    gf_ring_release(&peer->in);
    return done;
}

uint32_t gf_mesh_poll(struct gf_core *core)
{
    struct gf_mesh *mesh = core->mesh;
    uint32_t count = 0;

    if (mesh->count == 1)
        return 0;
    for (uint16_t i = 0; i < mesh->count; i++)
        if (i != core->id)
            count += mesh_poll_peer(core, &mesh->peers[i]);
    return count + gf_multicast_catch_up(core);
}

bool gf_mesh_poll_exactly(struct gf_core *core, uint16_t from, uint32_t count)
{
    struct mesh_peer *peer = &core->mesh->peers[from];

    return gf_ring_waiting(&peer->in) == count && mesh_poll_peer(core, peer) == count;
}

bool gf_mesh_claim(struct gf_core *peer)
{
    return atomic_load(&peer->mesh->sleeping) && atomic_exchange(&peer->mesh->sleeping, false);
}

bool gf_mesh_flush(struct gf_core *core)
{
    struct gf_mesh *mesh = core->mesh;
    bool has_visited = false;

    for (uint16_t i = 0; i < mesh->dirty_count; i++) {
        struct gf_core *peer = core->peers[mesh->dirty[i]];
        struct mesh_peer *known = &mesh->peers[peer->id];
        uint32_t count = known->pushed;
        bool may_visit = !known->needs_thread && known->weight <= core->visit_count_max;

        known->pushed = 0;
        known->weight = 0;
        known->needs_thread = false;
        gf_ring_publish(&peer->mesh->peers[core->id].in); /* P1 */
        if (!gf_mesh_claim(peer))                         /* P2 */
            continue;
        if (may_visit && gf_core_visit(core, peer, count))
            has_visited = true;
        else
            core->driver->ops->wake(core->driver, peer->driver);
    }
    mesh->dirty_count = 0;
    return has_visited;
}

bool gf_mesh_sleep(struct gf_core *core)
{
    struct gf_mesh *mesh = core->mesh;

    if (mesh->dirty_count > 0)
        return false;
    if (mesh->count == 1)
        return true;
    atomic_store(&mesh->sleeping, true);         /* S1 */
    for (uint16_t i = 0; i < mesh->count; i++) { /* S2 */
        if (i == core->id ? !gf_multicast_is_idle(core) : gf_ring_waiting(&mesh->peers[i].in) > 0) {
            gf_mesh_awake(core);
            return false;
        }
    }
    return true;
}

void gf_mesh_awake(struct gf_core *core)
{
    /* Relaxed: a poster that still sees `true` only spends a wake in vain. */
    atomic_store_explicit(&core->mesh->sleeping, false, memory_order_relaxed);
}
