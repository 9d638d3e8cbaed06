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
#include "core/buf.h"
#include "core/core.h"
#include "core/multicast.h"
#include "core/ring.h"

#define BATCH_MAX 64
#define URGENT_WEIGHT 64 /* less is not worth a system call of its own */
#define PLACES_MIN 256
#define CORE_PLACES_MAX (4 * GF_MESH_PLACES) /* for all peers: 128 KiB of rings */

/* What a core knows of one peer. */
struct mesh_peer {
    struct gf_ring in;     /* peer pushes, this core pops */
    struct gf_buf backlog; /* messages for which the peer's ring had no room ... */
    size_t backlog_done;   /* ... and the bytes of those that have been pushed since */
    uint32_t pushed;       /* messages pushed to the peer's ring since the last flush */
    uint32_t weight;       /* ... and of alerts, together */
    bool needs_thread;     /* some of them are not for a visit */
};

struct gf_mesh {
    _Alignas(GF_CACHE_LINE) _Atomic bool sleeping; /* this core sets it, posters take it back */

    _Alignas(GF_CACHE_LINE) uint16_t count; /* cores of the node */
    uint16_t dirty_count;                   /* peers in `dirty` */
    uint16_t dirty[GF_CORES_MAX];           /* peers that were posted to since the last flush */
    struct mesh_peer peers[];               /* `count`; the core's own is unused */
};

/* There is a ring for each pair of cores: at full size, those of 64 cores would take 128 MiB. */
static uint32_t ring_places(uint16_t count)
{
    uint32_t places = GF_MESH_PLACES;

    while (places > PLACES_MIN && places * count > CORE_PLACES_MAX)
        places /= 2;
    return places;
}

struct gf_mesh *gf_mesh_create(uint16_t count)
{
    size_t size = sizeof(struct gf_mesh) + count * sizeof(struct mesh_peer);
    struct gf_mesh *mesh = gf_alloc_aligned(GF_MEMORY_OTHER, size, GF_CACHE_LINE);

    GF_ASSERT(count > 0);
    GF_ASSERT(count <= GF_CORES_MAX);
    memset(mesh, 0, size);
    mesh->count = count;
    for (uint16_t i = 0; count > 1 && i < count; i++)
        gf_ring_init(&mesh->peers[i].in, ring_places(count));
    return mesh;
}

void gf_mesh_destroy(struct gf_mesh *mesh)
{
    if (!mesh)
        return;
    for (uint16_t i = 0; i < mesh->count; i++) {
        gf_ring_deinit(&mesh->peers[i].in);
        gf_buf_deinit(&mesh->peers[i].backlog);
    }
    gf_free(GF_MEMORY_OTHER, mesh);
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

static bool ring_push(struct gf_core *core, uint16_t to, struct gf_message *message)
{
    bool pushed = gf_ring_push(&core->peers[to]->mesh->peers[core->id].in, message);

    core->mesh->peers[to].pushed += pushed;
    return pushed;
}

/* Returns whether the backlog is empty. */
static bool backlog_push(struct gf_core *core, uint16_t to)
{
    struct mesh_peer *peer = &core->mesh->peers[to];

    for (; peer->backlog_done < peer->backlog.size; peer->backlog_done += sizeof(void *)) {
        if (!ring_push(core, to, *(void **)(void *)(peer->backlog.data + peer->backlog_done)))
            break;
    }
    if (peer->backlog_done == peer->backlog.size) {
        gf_buf_deinit(&peer->backlog);
        peer->backlog_done = 0;
    } else if (peer->backlog_done > peer->backlog.size / 2) {
        gf_buf_consume(&peer->backlog, peer->backlog_done);
        peer->backlog_done = 0;
    }
    return peer->backlog.size == 0;
}

static void mesh_push(struct gf_core *core, uint16_t to, struct gf_message *message, bool may_visit)
{
    struct mesh_peer *peer = &core->mesh->peers[to];

    gf_core_assert_here(core->id);
    GF_ASSERT(to < core->count);
    GF_ASSERT(to != core->id);
    if (peer->backlog.size > 0 || !ring_push(core, to, message)) {
        gf_buf_add(&peer->backlog, (struct gf_bytes){(const char *)&message, sizeof(void *)});
        may_visit = false;
    }
    peer->needs_thread |= !may_visit;
    mesh_weigh(core->mesh, to, 1);
}

void gf_mesh_post(struct gf_core *core, struct gf_message *message)
{
    GF_ASSERT(message->home == core->id);
    mesh_push(core, message->to, message, message->may_visit);
}

void gf_mesh_return(struct gf_core *core, struct gf_message *message)
{
    mesh_push(core, message->home, message, false);
}

/* One batch from a peer; the messages' own cache lines come from the other core, so they are asked
 * for before they are needed. */
static void mesh_deliver(struct gf_core *core, void **batch, uint32_t count)
{
    struct gf_message **messages = (struct gf_message **)batch;

    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(messages[i]);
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

        mesh_deliver(core, batch, count);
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
    uint16_t dirty_count = mesh->dirty_count;
    bool has_visited = false;

    mesh->dirty_count = 0;
    for (uint16_t i = 0; i < dirty_count; i++) {
        struct gf_core *peer = core->peers[mesh->dirty[i]];
        struct mesh_peer *known = &mesh->peers[peer->id];
        bool is_behind = known->backlog.size > 0 && !backlog_push(core, peer->id);
        uint32_t count = known->pushed;
        bool may_visit = !known->needs_thread && known->weight <= core->visit_count_max;

        known->pushed = 0;
        known->weight = 0;
        known->needs_thread = is_behind;
        if (is_behind)
            mesh_weigh(mesh, peer->id, 1);
        gf_ring_publish(&peer->mesh->peers[core->id].in); /* P1 */
        if (!gf_mesh_claim(peer))                         /* P2 */
            continue;
        if (may_visit && gf_core_visit(core, peer, count))
            has_visited = true;
        else
            core->driver->ops->wake(core->driver, peer->driver);
    }
    return has_visited;
}

bool gf_mesh_is_flushed(const struct gf_core *core)
{
    return core->mesh->dirty_count == 0;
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
