/* See actors.h. */
#include "sim/revisions/actors.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "sim/revisions/timeline.h"

#define CALL_SCRIPT "return(redis.pcall(ARGV[1],KEYS[1],unpack(ARGV,2)))"

/* An error that says something about the tree, as opposed to one that faults explain. */
static bool is_verdict(struct sim_world *world, struct gf_bytes error)
{
    char code[64];

    snprintf(code, sizeof(code), "%.*s", (int)error.size, error.data);
    if (strstr(code, "a node that had keys of this command was lost"))
        return false;
    code[strcspn(code, " ")] = '\0';
    if (strstr("COMPACTED NOLEASE FENCED", code))
        return true;
    if (!strstr("CLUSTERDOWN LOADING TRYAGAIN UNBLOCKED EXECABORT OOM MISCONF", code))
        sim_fail(world, "an odd error: %.*s", (int)error.size, error.data);
    return false;
}

/* Roles get a transaction's first error as the reply. Any other reply becomes a flat array. */
static void reply_deliver(struct sim_actor *actor, struct sim_reply reply)
{
    struct sim_reply only = reply;

    if (reply.kind != SIM_REPLY_ARRAY) {
        reply.elements = &only;
        reply.elements_count = 1;
    }
    for (uint32_t i = 0; i < reply.elements_count; i++) {
        if (reply.elements[i].kind == SIM_REPLY_ERROR) {
            if (is_verdict(actor->world, reply.elements[i].text))
                actor->heard(actor, &reply.elements[i]);
            return;
        }
    }
    actor->cast->answers_count++;
    actor->heard(actor, &reply);
}

static void reply_say(const struct sim_probe *probe, const struct sim_reply *reply)
{
    char text[1024];
    size_t size = (size_t)snprintf(text, sizeof(text), "%s", probe->text);

    for (uint32_t i = 1; i < reply->elements_count && size < sizeof(text); i++)
        size += (size_t)snprintf(text + size, sizeof(text) - size, " %.*s",
                                 (int)reply->elements[i].text.size, reply->elements[i].text.data);
    sim_cluster_say(probe->cluster, "actor %d gets: %s", probe->client.id, text);
}

static void request_ended(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct sim_actor *actor = gf_container(probe, struct sim_actor, probe);

    if (reply && probe->cluster->prints_log)
        reply_say(probe, reply);
    actor->pause_ns = sim_below(actor->world, actor->cast->pause_max_ns);
    if (reply && actor->heard)
        reply_deliver(actor, *reply);
    sim_schedule(actor->world, &actor->turn, actor->pause_ns);
}

static void actor_connect(struct sim_actor *actor)
{
    struct sim_cluster *cluster = actor->cast->cluster;
    struct sim_member *member = &cluster->members[sim_below(actor->world, cluster->size)];
    int id = actor->probe.client.id;

    sim_cluster_say(cluster, "actor %d connects to node %u", id, member->seat);
    sim_probe_close(&actor->probe);
    sim_probe_open(&actor->probe, member);
    actor->probe.client.id = id;
    actor->probe.ended = request_ended;
    actor->is_async = cluster->is_async;
    if (!actor->cast->is_unfenced && sim_one_in(actor->world, 3)) {
        actor->is_async = true;
        sim_probe_send(&actor->probe, "CLIENT DURABILITY async");
        if (cluster->size > 1 && sim_one_in(actor->world, 2))
            sim_probe_send(&actor->probe, "READONLY");
    }
}

static void turn_fire(struct sim_event *event)
{
    struct sim_actor *actor = gf_container(event, struct sim_actor, turn);

    if (actor->cast->playing != SIM_PLAYING_ALL && !actor->is_watcher)
        return;
    if (!actor->probe.client.socket)
        actor_connect(actor);
    sim_cluster_say(actor->cast->cluster, "actor %d acts", actor->probe.client.id);
    actor->sent_ns = actor->world->now_ns;
    actor->floor = sim_timeline_newest();
    actor->heard = NULL;
    actor->act(actor);
}

void sim_cast_add(struct sim_cast *cast, struct sim_actor *actor,
                  void (*act)(struct sim_actor *actor))
{
    GF_ASSERT(cast->actors_count < SIM_ACTORS_MAX);
    *actor = (struct sim_actor){
        .cast = cast, .world = cast->cluster->world, .act = act, .turn.fire = turn_fire};
    actor->probe.client.id = (int)cast->actors_count;
    cast->actors[cast->actors_count++] = actor;
}

void sim_cast_play(struct sim_cast *cast, enum sim_playing playing)
{
    cast->playing = playing;
    for (uint32_t i = 0; i < cast->actors_count; i++) {
        struct sim_actor *actor = cast->actors[i];

        if (playing == SIM_PLAYING_NOBODY) {
            sim_probe_close(&actor->probe);
            sim_cancel(actor->world, &actor->turn);
        } else if (actor->probe.client.requests_count == 0 && !sim_is_scheduled(&actor->turn)) {
            sim_schedule(actor->world, &actor->turn, 0);
        }
    }
}

void sim_cast_hang_up(struct sim_cast *cast)
{
    struct sim_actor *actor = cast->actors[sim_below(cast->cluster->world, cast->actors_count)];

    sim_client_close(&actor->probe.client, false);
}

bool sim_cast_is_answered(const struct sim_cast *cast)
{
    for (uint32_t i = 0; i < cast->actors_count; i++) {
        if (!cast->actors[i]->is_watcher && cast->actors[i]->probe.client.requests_count > 0)
            return false;
    }
    return true;
}

void sim_actor_call(struct sim_actor *actor, const char *command, const char *format, ...)
{
    const char *tree = actor->cast->tree;
    uint64_t form = sim_below(actor->world, 6);
    char words[128];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(words, sizeof(words), format, arguments);
    va_end(arguments);
    if (form == 0)
        sim_probe_send(&actor->probe, "EVAL " CALL_SCRIPT " 1 %s %s %s", tree, command, words);
    else if (form == 1)
        sim_probe_send(&actor->probe, "MULTI;%s %s %s;EXEC", command, tree, words);
    else
        sim_probe_send(&actor->probe, "%s %s %s", command, tree, words);
}

void sim_actor_check_fresh(const struct sim_actor *actor, int64_t revision)
{
    if (revision < actor->floor)
        sim_fail(actor->world, "the revision goes back from %" PRId64 " to %" PRId64, actor->floor,
                 revision);
}

uint32_t sim_actor_span_ms(const struct sim_actor *actor, uint32_t timeouts)
{
    uint64_t max_ms = timeouts * actor->cast->cluster->timeout_ns / SIM_MS;

    return 1 + (uint32_t)sim_below(actor->world, max_ms);
}
