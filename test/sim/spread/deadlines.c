/* Keys and fields expire while transactions over nodes use them. See trials.h. */
#include <stdio.h>

#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define ROUNDS 60
#define SKEW_US_MAX 40000      /* within what routing/time.h evens out */
#define FIRST_LEAD_US 10000000 /* beyond any clock so far */
#define WORDS_TEXT_MAX 64

static const struct kind {
    const char *fill;  /* the command that makes the key */
    const char *value; /* its words behind the key */
    bool by_field;     /* the time to live is that of its only field */
} kinds[] = {
    {"SET", "1", false},          {"RPUSH", "1", false},  {"SADD", "1", false},
    {"ZADD", "1 m", false},       {"PFADD", "1", false},  {"XADD", "* f 1", false},
    {"JSON.SET", "$ [1]", false}, {"BF.ADD", "1", false}, {"HSET", "f 1", false},
    {"HSET", "f 1", true},
};

struct round {
    const struct kind *kind;
    char from[SIM_KEY_TEXT_MAX];
    char to[SIM_KEY_TEXT_MAX];
};

/* Each number in the reply says whether its command has found the value. */
static void move_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    struct sim_world *world = call->user->client.world;

    SIM_CHECK(world, reply && reply->elements_count > 0);
    sim_course.answer = reply->elements[0].integer > 0;
    for (uint32_t i = 1; i < reply->elements_count; i++) {
        const struct sim_reply *it = &reply->elements[i];

        if (it->kind == SIM_REPLY_INTEGER && (it->integer > 0) != sim_course.answer)
            sim_fail(world, "a key expires inside a transaction: %s", call->text);
    }
}

/* A script without declared keys gets them late. */
static void move_send(struct sim_cache_call *call, const struct round *round, const char *ending)
{
    struct sim_world *world = call->user->client.world;
    const char *verb = sim_one_in(world, 2) ? "RENAME" : "COPY";
    bool by_field = round->kind->by_field;
    const char *keep = by_field ? "HPERSIST" : "PERSIST";
    bool declares = sim_one_in(world, 2);

    if (sim_one_in(world, 2))
        sim_cache_call_send(call, "%s;MULTI;EXISTS %s;%s %s %s;%s %s%s;EXEC", ending, round->from,
                            verb, round->from, round->to, keep, round->to,
                            by_field ? " FIELDS 1 f" : "");
    else
        sim_cache_call_send(call,
                            "%s;EVAL local\tc,a,b=redis.pcall,unpack(%s)"
                            "return{c('EXISTS',a),c('%s',a,b),c('%s',b%s)} %d %s %s",
                            ending, declares ? "KEYS" : "ARGV", verb, keep,
                            by_field ? ",'FIELDS',1,'f'" : "", declares ? 2 : 0, round->from,
                            round->to);
}

/* Returns whether the transaction came in time to keep the value. */
static bool round_play(struct sim_cluster *cluster, uint32_t number, uint64_t life_ms)
{
    struct sim_member *member = sim_course_draw(cluster);
    struct round round = {.kind = &kinds[sim_below(cluster->world, GF_COUNT(kinds))]};
    char ending[WORDS_TEXT_MAX + SIM_KEY_TEXT_MAX];
    struct sim_cache_call *call;
    bool is_kept;

    snprintf(round.from, sizeof(round.from), "draft:%u", number);
    snprintf(round.to, sizeof(round.to), "saved:%u", number * 7);
    snprintf(ending, sizeof(ending), "%sPEXPIRE %s %u%s", round.kind->by_field ? "H" : "",
             round.from, (unsigned)life_ms, round.kind->by_field ? " FIELDS 1 f" : "");
    (void)sim_course_ask(member, "%s %s %s", round.kind->fill, round.from, round.kind->value);
    call = sim_cache_call_create(&sim_course.users.all[SIM_OPERATOR]);
    call->ended = move_ended;
    move_send(call, &round, ending);
    while (sim_course.users.all[SIM_OPERATOR].client.requests_count > 0)
        sim_cluster_step(cluster);
    is_kept = sim_course.answer;
    if (!is_kept && sim_course_ask(member, "EXISTS %s", round.from) != 0)
        sim_fail(cluster->world, "an expired key is back: %s", round.from);
    if (sim_course_ask(member, "SET %s 0;EXISTS %s", round.from, round.to) != is_kept)
        sim_fail(cluster->world, "%s is not as its transaction has left it", round.to);
    return is_kept;
}

/* All clocks move forwards, because a node does not follow a jump back. */
static void clocks_scatter(struct sim_cluster *cluster, uint64_t lead_us)
{
    uint64_t skew_us = sim_size(cluster->world, SKEW_US_MAX);

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_machine *machine = &cluster->members[seat].node.machine;
        int64_t drift_ns = (int64_t)(sim_machine_drifted_ns(machine) - cluster->world->now_ns);

        machine->wall_offset_us =
            (int64_t)(lead_us + sim_below(cluster->world, skew_us)) - drift_ns / 1000;
    }
    sim_cluster_run(cluster, GF_CLOCK_FOLLOW_NS);
}

/* The time to live follows the outcomes, so that it ends at about the moment of the transaction.
 * The rest behind the episode shows whether the logs agree with what the clients were told. */
void sim_trial_deadlines(struct sim_cluster *cluster)
{
    uint64_t life_ms = 2;

    sim_course_quiet(cluster);
    for (uint32_t number = 0; number < ROUNDS; number++) {
        clocks_scatter(cluster, FIRST_LEAD_US + (uint64_t)number * SKEW_US_MAX);
        if (round_play(cluster, number, life_ms))
            life_ms -= (life_ms + 2) / 4;
        else
            life_ms += 1 + life_ms / 4;
    }
    sim_course.users.are_paused = false;
}
