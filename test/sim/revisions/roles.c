/* See roles.h. */
#include "sim/revisions/roles.h"

#include <inttypes.h>
#include <stdio.h>

#include "sim/revisions/holders.h"
#include "sim/revisions/leases.h"
#include "sim/revisions/timeline.h"

#define WRITERS 2
#define READERS 2
#define SHORT_HISTORY_REVISIONS 10 /* SIM_SHORT_HISTORY holds at least so many */
#define NOISE_SCRIPT "redis.call('INCR',KEYS[1])redis.call('INCR',ARGV[1])"

/* ---- writers --------------------------------------------------------------------------------- */

struct writer {
    struct sim_actor actor;
    struct sim_entry entry;
    struct sim_lease *lease; /* or NULL */
    int64_t condition;       /* IFREV; -1: none */
};

static void write_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct writer *writer = gf_container(actor, struct writer, actor);
    struct sim_entry entry = writer->entry;

    if (reply->kind != SIM_REPLY_ERROR && reply->elements[0].integer <= 0) /* nothing is done */
        return;
    if (writer->lease && !sim_lease_judge(writer->lease, actor, reply))
        return;
    entry.revision = reply->elements[0].integer;
    sim_actor_check_fresh(actor, entry.revision - 1);
    if (writer->condition >= 0)
        sim_timeline_add_state(entry.path, writer->condition, entry.revision - 1);
    sim_timeline_add_write(entry);
}

static void write_send(struct sim_actor *actor)
{
    static int64_t last_value;
    struct writer *writer = gf_container(actor, struct writer, actor);
    struct sim_world *world = actor->world;
    uint32_t path = (uint32_t)sim_below(world, SIM_PLAIN_PATHS);
    char condition[32] = "", lease[32] = "";

    if (sim_one_in(world, 15)) {
        sim_actor_call(actor, "REV.DEL", "%.3s PREFIX", sim_paths[path]);
        return;
    }
    actor->heard = write_heard;
    writer->entry = (struct sim_entry){.path = path};
    writer->lease = NULL;
    writer->condition = -1;
    if (sim_one_in(world, 3)) {
        writer->condition = sim_one_in(world, 3) ? 0 : sim_timeline_changed(path);
        snprintf(condition, sizeof(condition), " IFREV %" PRId64, writer->condition);
    }
    if (sim_one_in(world, 5)) {
        sim_actor_call(actor, "REV.DEL", "%s%s", sim_paths[path], condition);
        return;
    }
    if (sim_one_in(world, 2) && (writer->lease = sim_lease_draw(world))) {
        writer->entry.lease = writer->lease->id;
        snprintf(lease, sizeof(lease), " LEASE %" PRId64, writer->lease->id);
    }
    writer->entry.value = ++last_value;
    sim_actor_call(actor, "REV.SET", "%s %" PRId64 "%s%s", sim_paths[path], last_value, condition,
                   lease);
}

/* ---- readers --------------------------------------------------------------------------------- */

struct reader {
    struct sim_actor actor;
    struct sim_lease *lease;
};

static void snapshot_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    sim_actor_check_fresh(actor, sim_timeline_add_snapshot("/", reply));
    for (uint32_t i = SIM_ENTRY_FIELDS; i < reply->elements_count; i += SIM_ENTRY_FIELDS) {
        struct sim_lease *lease = sim_lease_find(reply->elements[i].integer);

        if (lease)
            (void)sim_lease_judge(lease, actor, reply); /* it is alive */
    }
}

static void ttl_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    (void)sim_lease_judge(gf_container(actor, struct reader, actor)->lease, actor, reply);
}

static void read_send(struct sim_actor *actor)
{
    struct reader *reader = gf_container(actor, struct reader, actor);

    reader->lease = sim_one_in(actor->world, 2) ? sim_lease_draw(actor->world) : NULL;
    actor->heard = reader->lease ? ttl_heard : snapshot_heard;
    if (reader->lease)
        sim_actor_call(actor, "REV.LEASE", "TTL %" PRId64, reader->lease->id);
    else
        sim_actor_call(actor, "REV.GET", "/ PREFIX");
}

/* ---- watchers -------------------------------------------------------------------------------- */

struct watcher {
    struct sim_actor actor;
    const char *prefix;
    int64_t after;
    uint32_t count; /* COUNT; 0: none */
};

static struct watcher watchers[] = {
    {.prefix = "/"}, {.prefix = "/a/"}, {.prefix = "/b/1"}, {.prefix = "/l/"}};

static void watch_send(struct sim_actor *actor);

static void resync_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct watcher *watcher = gf_container(actor, struct watcher, actor);
    int64_t revision = sim_timeline_add_snapshot(watcher->prefix, reply);

    sim_actor_check_fresh(actor, revision);
    if (revision <= watcher->after + SHORT_HISTORY_REVISIONS)
        sim_fail(actor->world, "COMPACTED for the recent revision %" PRId64, watcher->after);
    watcher->after = revision;
    actor->act = watch_send;
}

static void resync_send(struct sim_actor *actor)
{
    actor->heard = resync_heard;
    sim_actor_call(actor, "REV.GET", "%s PREFIX",
                   gf_container(actor, struct watcher, actor)->prefix);
}

static void watch_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct watcher *watcher = gf_container(actor, struct watcher, actor);

    if (reply->kind == SIM_REPLY_ERROR) {
        if (!actor->cast->has_short_history)
            sim_fail(actor->world, "COMPACTED for the kept revision %" PRId64, watcher->after);
        actor->act = resync_send;
        return;
    }
    if (watcher->count == 0 || reply->elements_count / SIM_ENTRY_FIELDS < watcher->count)
        sim_actor_check_fresh(actor, reply->elements[0].integer);
    watcher->after = sim_timeline_add_events(watcher->prefix, watcher->after, reply);
    if (actor->cast->playing == SIM_PLAYING_ALL && sim_one_in(actor->world, 40))
        actor->pause_ns = sim_actor_span_ms(actor, 6) * SIM_MS;
}

static void watch_send(struct sim_actor *actor)
{
    struct watcher *watcher = gf_container(actor, struct watcher, actor);
    char count[24] = "", block[24] = "";

    watcher->count = sim_one_in(actor->world, 2) ? (uint32_t)sim_size(actor->world, 10) : 0;
    if (watcher->count > 0)
        snprintf(count, sizeof(count), " COUNT %u", watcher->count);
    if (!sim_one_in(actor->world, 4))
        snprintf(block, sizeof(block), " BLOCK %u",
                 sim_one_in(actor->world, 2) ? 0 : sim_actor_span_ms(actor, 2));
    actor->heard = watch_heard;
    sim_actor_call(actor, "REV.WATCH", "%s AFTER %" PRId64 "%s%s", watcher->prefix, watcher->after,
                   count, block);
}

bool sim_watchers_are_current(void)
{
    for (const struct watcher *it = watchers; it < watchers + GF_COUNT(watchers); it++) {
        for (uint32_t path = 0; path < SIM_PATHS; path++) {
            if (sim_path_has_prefix(path, it->prefix) && it->after < sim_timeline_changed(path))
                return false;
        }
    }
    return true;
}

void sim_watchers_rewind(void)
{
    watchers[0].after = 0;
}

/* ---- a tree that is deleted ------------------------------------------------------------------ */

struct deleter {
    struct sim_actor actor;
    bool grants;
    int64_t highest[2]; /* revision and lease id, by `grants` */
};

static void number_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct deleter *deleter = gf_container(actor, struct deleter, actor);
    int64_t *highest = &deleter->highest[deleter->grants];

    if (reply->integer <= *highest)
        sim_fail(actor->world, "the second tree's %s goes back from %" PRId64 " to %" PRId64,
                 deleter->grants ? "lease id" : "revision", *highest, reply->integer);
    *highest = reply->integer;
}

/* Leaves time for a rewrite, a restart or a move while there is no tree. */
static void delete_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    if (reply->integer > 0 && sim_one_in(actor->world, 2))
        actor->pause_ns = sim_actor_span_ms(actor, 10) * SIM_MS;
}

static void deleter_send(struct sim_actor *actor)
{
    static const char *const requests[] = {"REV.SET second /p 1", "REV.LEASE second GRANT 100"};
    struct deleter *deleter = gf_container(actor, struct deleter, actor);
    bool deletes = sim_one_in(actor->world, 3);

    deleter->grants = sim_one_in(actor->world, 2);
    actor->heard = deletes ? delete_heard : number_heard;
    sim_probe_send(&actor->probe, "%s", deletes ? "DEL second" : requests[deleter->grants]);
}

/* ---- ordinary writes ------------------------------------------------------------------------- */

/* Ties the log of the tree or of a counter to another one. After a crash, a partition loses all
 * that follows a write of an unsafe epoch (shards/storage/log/epoch.h). */
static void noise_send(struct sim_actor *actor)
{
    const char *tag = sim_one_in(actor->world, 3) ? sim_counter_keys[0][0] : actor->cast->tree;

    sim_probe_send(&actor->probe,
                   sim_one_in(actor->world, 2) ? "MSET {%s}noise 1 noise%u 1"
                                               : "EVAL " NOISE_SCRIPT " 1 {%s}noise noise%u",
                   tag, (uint32_t)sim_below(actor->world, 8));
}

void sim_roles_add(struct sim_cast *cast)
{
    static struct writer writers[WRITERS];
    static struct reader readers[READERS];
    static struct deleter deleter;
    static struct sim_actor noise;

    for (uint32_t i = 0; i < WRITERS; i++)
        sim_cast_add(cast, &writers[i].actor, write_send);
    for (uint32_t i = 0; i < READERS; i++)
        sim_cast_add(cast, &readers[i].actor, read_send);
    for (uint32_t i = 0; i < GF_COUNT(watchers); i++) {
        sim_cast_add(cast, &watchers[i].actor, watch_send);
        watchers[i].actor.is_watcher = true;
    }
    sim_cast_add(cast, &deleter.actor, deleter_send);
    sim_cast_add(cast, &noise, noise_send);
}
