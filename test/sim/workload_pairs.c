/* Commands on pairs and ladders, and the checks of their answers. */
#include "sim/workload_pairs.h"

#include "core/alloc.h"
#include "shards/execution/clients/conn.h"

#define PAIRS 3
#define LADDERS 2
#define BITS 64
#define LIFE_MAX_MS 3
#define FLUSHED_DB 2 /* and the next one; nobody else uses them */
#define FLUSHED_STEPS_MAX 4
#define JAM_COMMANDS_MAX 24
#define FLOOD_ONE_IN 200
#define FLOOD_COMMANDS (2 * GF_CONN_REQUESTS_MAX)

typedef bool check(const struct sim_reply *reply);

struct step {
    struct sim_request request; /* first */
    struct sim_world *world;
    check *is_good; /* or NULL */
    const char *complaint;
};

/* Who sends, and about which pair or ladder. */
struct turn {
    struct sim_world *world;
    struct sim_client *client;
    const char *kind;
    uint32_t index;
};

static void step_answered(struct sim_request *request, const struct sim_reply *reply)
{
    struct step *step = (struct step *)request;

    if (reply && reply->kind == SIM_REPLY_ERROR)
        sim_fail(step->world, "client %d: an odd answer about a pair: %.*s", request->client->id,
                 (int)reply->text.size, reply->text.data);
    if (reply && step->is_good && !step->is_good(reply))
        sim_fail(step->world, "client %d: %s", request->client->id, step->complaint);
    gf_free(GF_MEMORY_OTHER, step);
}

static void send_checked(const struct turn *turn, struct sim_command *command, check *is_good,
                         const char *complaint)
{
    struct step *step = gf_alloc(GF_MEMORY_OTHER, sizeof(*step));

    *step = (struct step){{.answered = step_answered}, turn->world, is_good, complaint};
    sim_client_send(turn->client, command, &step->request);
    sim_command_deinit(command);
}

static void key_print(struct sim_command *command, const struct turn *turn, uint32_t side)
{
    sim_command_print(command, "%s:%u:%u", turn->kind, turn->index, side);
}

/* number     follows the key, unless it is negative */
static void send_on_key(const struct turn *turn, const char *name, uint32_t side, int number)
{
    struct sim_command command = {0};

    sim_command_print(&command, "%s", name);
    key_print(&command, turn, side);
    if (number >= 0)
        sim_command_print(&command, "%d", number);
    if (gf_bytes_is(gf_bytes_of(name), "SETBIT"))
        sim_command_print(&command, "%d", number % 3 != 0);
    send_checked(turn, &command, NULL, NULL);
}

static void send_word(const struct turn *turn, const char *name, check *is_good)
{
    struct sim_command command = {0};

    sim_command_print(&command, "%s", name);
    send_checked(turn, &command, is_good, "a pair is torn in EXEC");
}

/* Answers as MGET does. It asks for its keys one by one, in either order. */
static void script_read(const struct turn *turn, check *is_good, const char *complaint)
{
    struct sim_command command = {0};

    sim_command_print(&command, "EVAL");
    sim_command_print(&command, "local r,i={},ARGV[3]+0 r[i]=redis.call('get',ARGV[i]) "
                                "r[3-i]=redis.call('get',ARGV[3-i]) return r");
    sim_command_print(&command, "0");
    key_print(&command, turn, 0);
    key_print(&command, turn, 1);
    sim_command_print(&command, "%d", 1 + (int)sim_below(turn->world, 2));
    send_checked(turn, &command, is_good, complaint);
}

/* ---- pairs ----------------------------------------------------------------------------------- */

/* The first half of the array is like the second. */
static bool halves_are_alike(const struct sim_reply *reply)
{
    int64_t half = reply->integer / 2;
    bool is_good = reply->kind == SIM_REPLY_ARRAY;

    for (int64_t i = 0; i < half && is_good; i++) {
        const struct sim_reply *a = &reply->elements[i], *b = &reply->elements[half + i];

        is_good = a->kind == b->kind &&
                  (a->kind != SIM_REPLY_INTEGER || a->integer == b->integer) &&
                  (a->kind != SIM_REPLY_BULK || gf_bytes_equal(a->text, b->text));
    }
    return is_good;
}

static void pair_exec(const struct turn *turn)
{
    uint32_t first = (uint32_t)sim_below(turn->world, 2);
    int bit = (int)sim_below(turn->world, BITS);
    bool expires = !turn->world->kind.roams; /* a script may ask for its second key too late */
    int life_ms =
        expires && sim_one_in(turn->world, 3) ? 1 + (int)sim_below(turn->world, LIFE_MAX_MS) : -1;
    bool writes = !sim_one_in(turn->world, 3);

    send_on_key(turn, "BITCOUNT", first, -1);
    send_word(turn, "MULTI", NULL);
    for (uint32_t side = first, left = 2; left > 0; side ^= 1, left--) {
        if (bit % 2 == 0)
            send_on_key(turn, "BITCOUNT", side, -1);
        if (writes)
            send_on_key(turn, "SETBIT", side, bit);
        if (writes && life_ms > 0)
            send_on_key(turn, "PEXPIRE", side, life_ms);
        send_on_key(turn, "PTTL", side, -1);
    }
    send_word(turn, "EXEC", halves_are_alike);
}

static void pair_split(const struct turn *turn)
{
    static const char *const names[] = {"MGET", "MGET", "MGET", "MSET", "MSET", "DEL"};
    uint64_t lot = sim_below(turn->world, GF_COUNT(names));
    uint64_t value = sim_below(turn->world, UINT32_MAX);
    struct sim_command command = {0};

    send_on_key(turn, "BITCOUNT", (uint32_t)sim_below(turn->world, 2), -1);
    sim_command_print(&command, "%s", names[lot]);
    for (uint32_t side = 0; side < 2; side++) {
        key_print(&command, turn, side);
        if (lot == 3 || lot == 4)
            sim_command_print(&command, "%020llu", (unsigned long long)value);
    }
    send_checked(turn, &command, lot < 3 ? halves_are_alike : NULL, "a pair is torn in MGET");
}

/* It changes nothing, unless it runs out of turn. */
static void pair_copy(const struct turn *turn)
{
    uint32_t from = (uint32_t)sim_below(turn->world, 2);
    struct sim_command command = {0};

    sim_command_print(&command, "COPY");
    key_print(&command, turn, from);
    key_print(&command, turn, !from);
    sim_command_print(&command, "REPLACE");
    send_checked(turn, &command, NULL, NULL);
}

/* The next command runs on one key long before it does on the other. */
static void pair_jam(const struct turn *turn)
{
    uint32_t side = (uint32_t)sim_below(turn->world, 2);

    for (uint64_t left = sim_size(turn->world, JAM_COMMANDS_MAX); left > 0; left--)
        send_on_key(turn, "BITCOUNT", side, -1);
}

static void pair_play(const struct turn *turn)
{
    if (turn->world->kind.jams && sim_one_in(turn->world, 2))
        pair_jam(turn);
    if (turn->world->kind.roams && sim_one_in(turn->world, 3))
        script_read(turn, halves_are_alike, "a pair is torn in a script");
    else if (sim_one_in(turn->world, 8))
        pair_copy(turn);
    else if (sim_one_in(turn->world, 2))
        pair_exec(turn);
    else
        pair_split(turn);
}

/* ---- jams ------------------------------------------------------------------------------------ */

static bool has_both_or_none(const struct sim_reply *reply)
{
    return reply->kind == SIM_REPLY_ARRAY && reply->elements_count % 2 == 0;
}

static void pair_list(const struct turn *turn)
{
    static const char complaint[] = "a pair is torn in KEYS";
    bool is_in_exec = sim_one_in(turn->world, 2);
    struct sim_command command = {0}, exec = {0};

    if (is_in_exec)
        send_word(turn, "MULTI", NULL);
    sim_command_print(&command, "KEYS");
    sim_command_print(&command, "%s:*", turn->kind);
    send_checked(turn, &command, is_in_exec ? NULL : has_both_or_none, complaint);
    if (!is_in_exec)
        return;
    sim_command_print(&exec, "EXEC");
    send_checked(turn, &exec, has_both_or_none, complaint);
}

static void database_select(const struct turn *turn, int db)
{
    struct sim_command command = {0};

    sim_command_print(&command, "SELECT");
    sim_command_print(&command, "%d", db);
    send_checked(turn, &command, NULL, NULL);
}

/* All pairs of the database go, or are exchanged for others. */
static void database_replace(const struct turn *turn)
{
    bool is_in_exec = sim_one_in(turn->world, 3), swaps = sim_one_in(turn->world, 2);
    struct sim_command command = {0};

    if (is_in_exec)
        send_word(turn, "MULTI", NULL);
    sim_command_print(&command, swaps ? "SWAPDB" : "FLUSHDB");
    for (int i = 0; swaps && i < 2; i++)
        sim_command_print(&command, "%d", FLUSHED_DB + i);
    send_checked(turn, &command, NULL, NULL);
    if (is_in_exec)
        send_word(turn, "EXEC", NULL);
}

static void flushed_play(const struct turn *turn)
{
    database_select(turn, FLUSHED_DB);
    for (uint64_t left = sim_size(turn->world, FLUSHED_STEPS_MAX); left > 0; left--) {
        if (sim_one_in(turn->world, 8))
            database_replace(turn);
        else if (sim_one_in(turn->world, 4))
            pair_list(turn);
        else
            pair_play(turn);
    }
    database_select(turn, 0);
}

/* Each takes a turn of its core, so they come faster than they end. */
static void key_flood(const struct turn *turn)
{
    const struct turn hot = {turn->world, turn->client, "hot", turn->index};

    send_on_key(&hot, "INCR", 0, -1); /* BITCOUNT of a missing key does not pause */
    for (uint32_t i = 0; i < FLOOD_COMMANDS; i++)
        send_on_key(&hot, "BITCOUNT", 0, -1);
}

/* ---- ladders --------------------------------------------------------------------------------- */

static bool is_in_order(const struct sim_reply *reply)
{
    int64_t values[2] = {0, 0};

    for (int64_t i = 0; i < 2 && i < reply->integer; i++) {
        if (reply->elements[i].kind == SIM_REPLY_BULK)
            (void)gf_bytes_parse_i64(reply->elements[i].text, &values[i]);
    }
    return reply->kind == SIM_REPLY_ARRAY && values[0] >= values[1];
}

static void ladder_play(const struct turn *turn)
{
    struct sim_command command = {0};

    if (sim_one_in(turn->world, 2)) {
        send_on_key(turn, "BITCOUNT", 0, -1);
        send_on_key(turn, "INCR", 0, -1);
        send_on_key(turn, "INCR", 1, -1);
        return;
    }
    if (turn->world->kind.roams && sim_one_in(turn->world, 2)) {
        script_read(turn, is_in_order, "a pipeline has not kept its order for a script");
        return;
    }
    sim_command_print(&command, "MGET");
    key_print(&command, turn, 0);
    key_print(&command, turn, 1);
    send_checked(turn, &command, is_in_order, "a pipeline has not kept its order");
}

void sim_pairs_play(struct sim_world *world, struct sim_client *client)
{
    bool is_ladder = (world->kind.is_strict || !world->kind.crashes) && sim_one_in(world, 2);
    const struct turn turn = {world, client, is_ladder ? "ladder" : "pair",
                              (uint32_t)sim_below(world, is_ladder ? LADDERS : PAIRS)};

    if (is_ladder)
        ladder_play(&turn);
    else if (world->kind.jams && sim_one_in(world, FLOOD_ONE_IN))
        key_flood(&turn);
    else if (world->kind.jams && sim_one_in(world, 2))
        flushed_play(&turn);
    else
        pair_play(&turn);
}
