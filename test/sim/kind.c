/* Drawing the kind of a run. */
#include "sim/kind.h"

#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "sim/node.h"

#define SEGMENT_BLOCKS_MAX 64

bool sim_kind_add(struct sim_kind *kind, const char *name)
{
    struct {
        const char *name;
        bool *field;
    } parts[] = {{"sets-clock", &kind->sets_clock},
                 {"evicts", &kind->evicts},
                 {"monitors", &kind->monitors},
                 {"speaks3", &kind->speaks3},
                 {"operates", &kind->operates},
                 {"stops", &kind->stops},
                 {"listens", &kind->listens},
                 {"notifies", &kind->notifies},
                 {"slices", &kind->slices},
                 {"scripts", &kind->scripts},
                 {"waits", &kind->waits},
                 {"pushes", &kind->pushes},
                 {"counts", &kind->counts},
                 {"splits", &kind->splits},
                 {"pairs", &kind->pairs},
                 {"jams", &kind->jams},
                 {"victims", &kind->victims},
                 {"lags", &kind->lags},
                 {"keeps", &kind->keeps},
                 {"late", &kind->late},
                 {"crashes", &kind->crashes},
                 {"fills", &kind->fills},
                 {"rewrites", &kind->rewrites},
                 {"pieces", &kind->pieces},
                 {"tls", &kind->tls},
                 {"users", &kind->users},
                 {"defrag", &kind->defrag},
                 {"cold", &kind->cold}};

    for (size_t i = 0; i < GF_COUNT(parts); i++) {
        if (strcmp(parts[i].name, name) != 0)
            continue;
        *parts[i].field = true;
        return true;
    }
    return false;
}

void sim_kind_draw(struct sim_world *world, struct gf_settings *settings)
{
    static const uint64_t times[] = {1, 1, 2, 8};
    struct sim_kind *kind = &world->kind;

    gf_settings_init(settings);
    settings->cores = 1 + sim_below(world, sim_one_in(world, 6) ? SIM_NODE_CORES_MAX : 4);
    settings->partitions = 1;
    while (settings->partitions < settings->cores)
        settings->partitions *= 2;
    settings->partitions *= times[sim_below(world, GF_COUNT(times))];
    settings->pin_cores = false;
    settings->gather_load = world->seed % 2 == 1; /* it hides much of what cores do at once */
    settings->cluster_enabled = true;             /* some clients use the ports of cores */
    settings->protected_mode = false;             /* its clients are on machines of their own */
    settings->durability = GF_DURABILITY_NONE;    /* until it is settled */
    kind->sets_clock = sim_one_in(world, 3);
    if (kind->sets_clock && sim_one_in(world, 2))
        settings->timeout = 100 * 86400; /* virtual days that no run takes */
    kind->evicts = sim_one_in(world, 4);
    kind->evicts_all = kind->evicts && sim_one_in(world, 2);
    kind->monitors = sim_one_in(world, 4);
    kind->speaks3 = sim_one_in(world, 3);
    kind->operates = sim_one_in(world, 3);
    kind->stops = sim_one_in(world, 4);
    kind->listens = sim_one_in(world, 3);
    kind->slices = sim_one_in(world, 3);
}

void sim_kind_draw_again(struct sim_world *world, struct gf_settings *settings)
{
    uint64_t max =
        settings->partitions < SIM_NODE_CORES_MAX ? settings->partitions : SIM_NODE_CORES_MAX;

    if (sim_one_in(world, 3))
        settings->cores = 1 + sim_below(world, max);
    /* Without it there are no epochs, and a crash may keep a later write alone. */
    settings->log_compression = sim_one_in(world, 2) || world->kind.is_strict;
}

/* Keys share partitions, and runs share files. */
static void rewrites_settle(struct sim_world *world, struct gf_settings *settings)
{
    while (settings->partitions >= 4 * settings->cores)
        settings->partitions /= 2;
    if (sim_one_in(world, 2))
        world->kind.segment_size = GF_FILE_BLOCK * 4 * SEGMENT_BLOCKS_MAX;
}

/* Byte by byte, handshakes would take all steps of a run. */
static void tls_settle(struct sim_climate *climate)
{
    if (climate->piece_max < 100)
        climate->piece_max = 100;
    if (climate->window_max < 256)
        climate->window_max = 256;
}

/* Connections can move, and nothing that was acknowledged may be lost. */
static void users_settle(struct sim_kind *kind, struct gf_settings *settings)
{
    kind->monitors = kind->late = false;
    kind->rewrites = kind->pieces = false; /* they expect that nobody writes between two starts */
    if (settings->cores == 1) {
        settings->cores = 2;
        settings->partitions *= 2;
    }
}

/* Nothing keeps batches off, and each BITCOUNT asks for slices. */
static void splits_settle(struct sim_kind *kind, struct gf_settings *settings)
{
    kind->monitors = kind->listens = kind->operates = false;
    kind->late = kind->late || kind->crashes || kind->rewrites || kind->keeps;
    kind->slices = true;
    if (settings->cores == 1) {
        settings->cores = 2;
        settings->partitions *= 2;
    }
}

/* A flood comes faster than it is served. A stop would run all of it, which takes too long on a
 * machine that stalls. */
static void jams_settle(struct sim_world *world)
{
    world->climate.piece_max = 16384;
    world->climate.is_wide = true;
    world->kind.stops = false;
}

/* Shared keys are played only if just those with a time to live may go. */
static void victims_settle(struct sim_kind *kind)
{
    kind->splits = kind->evicts = true;
    kind->evicts_all = false;
}

/* Most commands are rows, or run at once on their connection's core. */
static void lags_settle(struct sim_kind *kind, struct gf_settings *settings)
{
    kind->counts = true;
    kind->listens = kind->operates = false;
    if (settings->cores == 1) {
        settings->cores = 2;
        settings->partitions *= 2;
    }
}

/* Nothing may be refused or evicted. */
static void pairs_settle(struct sim_world *world, struct gf_settings *settings)
{
    struct sim_kind *kind = &world->kind;

    kind->splits = true;
    kind->evicts = kind->evicts_all = kind->fills = false;
    kind->is_strict = sim_one_in(world, 2);
    kind->roams = sim_one_in(world, 2);
    if (kind->is_strict)
        settings->pipeline_order = GF_PIPELINE_STRICT;
}

/* No write may be refused, and publishers are silent while there are monitors. */
static void notifies_settle(struct sim_kind *kind, struct gf_settings *settings)
{
    kind->listens = true;
    kind->evicts = kind->evicts_all = kind->monitors = false;
    kind->slices = true;
    strcpy(settings->notify_keyspace_events, "E$");
}

void sim_kind_settle(struct sim_world *world, struct gf_settings *settings)
{
    static const uint64_t elements[] = {1, 2, 5, 30};
    struct sim_kind *kind = &world->kind;

    if (kind->tls)
        tls_settle(&world->climate);
    if (kind->users)
        users_settle(kind, settings);
    if (kind->notifies)
        notifies_settle(kind, settings);
    if (kind->lags)
        lags_settle(kind, settings);
    if (kind->victims)
        victims_settle(kind);
    kind->pairs = kind->pairs || kind->jams;
    if (kind->pairs)
        pairs_settle(world, settings);
    if (kind->splits)
        splits_settle(kind, settings);
    if (kind->pushes || kind->counts) /* nothing may be refused or evicted, or keep batches off */
        kind->evicts = kind->evicts_all = kind->monitors = false;
    kind->rewrites = kind->rewrites || kind->pieces;
    kind->crashes = kind->crashes || kind->rewrites;
    kind->slices = kind->slices || kind->rewrites; /* a few keys a turn: much happens in between */
    kind->keeps = kind->keeps || kind->late || kind->crashes || kind->fills;
    if (kind->keeps) {
        settings->durability = kind->late ? GF_DURABILITY_ASYNC : GF_DURABILITY_SYNC;
        kind->segment_size = GF_FILE_BLOCK * (uint32_t)(2 + sim_size(world, SEGMENT_BLOCKS_MAX));
        kind->evicts = false; /* what is gone was evicted, or lost */
        kind->evicts_all = false;
        kind->stops = kind->stops && !kind->crashes;     /* one way to end is enough */
        kind->monitors = kind->monitors && !kind->fills; /* they do not see what is refused */
    }
    if (kind->rewrites || kind->scripts || kind->counts || kind->splits ||
        kind->users) { /* steps go to commands, not to single bytes */
        world->climate.piece_max = 1500;
        world->climate.window_max = 16384;
    }
    if (kind->jams)
        jams_settle(world);
    if (kind->rewrites)
        rewrites_settle(world, settings);
    if (!kind->slices)
        return;
    settings->command_slice_elements = elements[sim_below(world, GF_COUNT(elements))];
    settings->set_max_listpack_entries = 4; /* sets of a few members are tables */
    if (world->climate.stall_one_in > 0) /* a script's SORT takes thousands of turns, which stall */
        settings->busy_reply_threshold +=
            (int64_t)(2000 * world->climate.stall_max_ns / world->climate.stall_one_in / SIM_MS);
    if (!kind->pieces)
        return;
    kind->monitors = false; /* their check knows no transactions */
    settings->log_piece_size = 16 * settings->command_slice_elements;
    settings->hash_max_listpack_value = 4;
    settings->stream_node_max_entries = 3;
}

const char *sim_kind_policy(struct sim_world *world)
{
    static const char *const all[] = {"allkeys-lru", "allkeys-lfu", "allkeys-random"};
    static const char *const some[] = {"volatile-lru", "volatile-lfu", "volatile-random",
                                       "volatile-ttl"};

    if (world->kind.cold && sim_one_in(world, 3))
        return world->kind.evicts_all ? "allkeys-hits" : "volatile-hits";
    return world->kind.evicts_all ? all[sim_below(world, GF_COUNT(all))]
                                  : some[sim_below(world, GF_COUNT(some))];
}

void sim_kind_format(const struct sim_world *world, char *text, size_t size)
{
    const struct sim_kind *kind = &world->kind;

    snprintf(text, size, "%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s%s",
             kind->sets_clock ? " sets-clock" : "",
             kind->evicts_all ? " evicts-all"
             : kind->evicts   ? " evicts"
                              : "",
             kind->monitors ? " monitors" : "", kind->speaks3 ? " speaks3" : "",
             kind->operates ? " operates" : "", kind->stops ? " stops" : "",
             kind->listens ? " listens" : "", kind->slices ? " slices" : "",
             kind->waits ? " waits" : "", kind->keeps ? " keeps" : "", kind->late ? " late" : "",
             kind->crashes ? " crashes" : "", kind->fills ? " fills" : "",
             kind->rewrites ? " rewrites" : "", kind->scripts ? " scripts" : "",
             kind->pieces ? " pieces" : "", kind->tls ? " tls" : "", kind->users ? " users" : "",
             kind->pushes ? " pushes" : "", kind->counts ? " counts" : "",
             kind->splits ? " splits" : "", kind->pairs ? " pairs" : "", kind->cold ? " cold" : "",
             kind->notifies ? " notifies" : "", kind->jams ? " jams" : "",
             kind->victims ? " victims" : "", kind->lags ? " lags" : "");
}
