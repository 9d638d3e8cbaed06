/* Sends the subjects' calls, and sorts out how they end. See users.h and subject.h. */
#include "sim/cluster/users.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/alloc.h"

#define HASTE_MAX 6
#define PAUSE_TIMEOUTS 4
#define TEXT_MAX 1024

/* A user's id is its role. */
enum role {
    SUBSCRIBER,
    WORKER,
    SECOND_WORKER,
    BLOCKER,
    STALE_READER,
    READER,
    SECOND_READER,
    FIRST_WRITER
};
enum subject { REGISTERS, APPENDS, TRANSFERS, QUEUES, LIFETIMES, CHURN };

static const struct sim_subject *const subjects[SIM_SUBJECTS] = {
    [REGISTERS] = &sim_registers, [APPENDS] = &sim_appends,     [TRANSFERS] = &sim_transfers,
    [QUEUES] = &sim_queues,       [LIFETIMES] = &sim_lifetimes, [CHURN] = &sim_churn,
};

/* ---- calls ----------------------------------------------------------------------------------- */

uint32_t sim_call_draw(const struct sim_call *call, uint32_t limit)
{
    return (uint32_t)sim_below(call->world, limit);
}

void sim_call_count_write(const struct sim_call *call)
{
    if (call->users->written_ns < call->request.sent_ns)
        call->users->written_ns = call->request.sent_ns;
}

void sim_call_expect(const struct sim_call *call, bool holds, const char *symptom)
{
    if (!holds)
        sim_fail(call->world, "%s: user %d on node %u: %s", symptom, call->user->client.id,
                 call->user->seat, call->text);
}

void sim_call_expect_durable(const struct sim_call *call, bool holds, const char *symptom)
{
    sim_call_expect(call, holds || call->users->may_lose, symptom);
}

int64_t sim_call_number(const struct sim_call *call, const struct sim_reply *reply)
{
    if (reply->kind == SIM_REPLY_NULL)
        return 0;
    sim_call_expect(call, reply->kind == SIM_REPLY_INTEGER || reply->kind == SIM_REPLY_BULK,
                    "the answer is no number");
    return strtoll(reply->text.data, NULL, 10); /* a line end follows */
}

static bool is_refusal(const struct sim_reply *reply)
{
    static const char *const codes[] = {"CLUSTERDOWN", "LOADING", "EXECABORT", "MISCONF", "OOM"};

    for (size_t i = 0; i < GF_COUNT(codes) && reply->kind == SIM_REPLY_ERROR; i++) {
        if (strncmp(reply->text.data, codes[i], strlen(codes[i])) == 0)
            return true;
    }
    return false;
}

/* Subscriptions and blocked commands end with the leader's office. */
static bool is_promised(const struct sim_user *user)
{
    return (user->users->promised >> user->seat & 1) && user->client.id > BLOCKER;
}

static void turn_schedule(struct sim_user *user, uint64_t delay_ns)
{
    sim_cancel(user->client.world, &user->turn);
    sim_schedule(user->client.world, &user->turn, delay_ns);
}

static bool is_long(const struct sim_call *call)
{
    return strstr(call->text, " big:") &&
           call->world->now_ns - call->request.sent_ns > 2 * call->users->cluster->timeout_ns;
}

static void call_ended(struct sim_request *request, const struct sim_reply *reply)
{
    struct sim_call *call = gf_container(request, struct sim_call, request);
    struct sim_user *user = call->user;
    char text[128] = "the connection ends";

    if (reply)
        sim_reply_format(reply, text, sizeof(text));
    sim_cluster_say(call->users->cluster, "user %d on %u, sent %.3f: %s -> %s", user->client.id,
                    user->seat, (double)request->sent_ns / 1e6, call->text, text);
    if (reply && !is_refusal(reply)) {
        sim_call_expect(call, reply->kind != SIM_REPLY_ERROR || call->may_fail, text);
        call->users->answers_count++;
        call->users->long_count += is_long(call);
        if (call->answered)
            call->answered(call, reply);
    } else if (is_promised(user)) {
        sim_fail(call->world, "a request fails without a fault: %s: user %d on node %u: %s", text,
                 user->client.id, user->seat, call->text);
    } else if (reply && call->refused) {
        call->refused(call);
    } else if (!reply && call->lost) {
        call->lost(call);
    }
    if (user->haste > 0)
        turn_schedule(user, sim_delay(call->world));
    call->users->calls_count--;
    gf_free(GF_MEMORY_OTHER, call);
}

static void prelude_ended(struct sim_request *request, const struct sim_reply *reply)
{
    const struct sim_user *user = gf_container(request->client, struct sim_user, client);

    if (reply && reply->kind == SIM_REPLY_ERROR)
        sim_cluster_say(user->users->cluster, "user %d on %u: %.*s", user->client.id, user->seat,
                        (int)reply->text.size, reply->text.data);
    gf_free(GF_MEMORY_OTHER, request);
}

void sim_call_send(struct sim_call *call, const char *format, ...)
{
    char text[TEXT_MAX];
    char *rest = text;
    va_list arguments;

    va_start(arguments, format);
    SIM_CHECK(call->world, vsnprintf(text, sizeof(text), format, arguments) < TEXT_MAX);
    va_end(arguments);
    memcpy(call->text, text, strnlen(text, sizeof(call->text) - 1));
    while (rest) {
        char *words = strsep(&rest, ";");
        struct sim_command command = {0};
        struct sim_request *request =
            rest ? gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request)) : &call->request;

        request->answered = rest ? prelude_ended : call_ended;
        while (words)
            sim_command_add(&command, gf_bytes_of(strsep(&words, " ")));
        sim_client_send(&call->user->client, &command, request);
        sim_command_deinit(&command);
    }
}

static void user_connect(struct sim_user *user, uint32_t seat)
{
    user->seat = seat;
    sim_client_connect(&user->client, &user->users->cluster->members[seat].node.machine,
                       SIM_CLUSTER_PORT, false);
}

static struct sim_call *call_create(struct sim_user *user, enum subject subject)
{
    struct sim_users *users = user->users;
    struct sim_cluster *cluster = users->cluster;
    struct sim_call *call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));

    if (!user->client.socket)
        user_connect(user, (uint32_t)sim_below(cluster->world, cluster->size));
    *call = (struct sim_call){.world = cluster->world,
                              .users = users,
                              .user = user,
                              .state = users->states[subject],
                              .tick = ++users->ticks};
    users->calls_count++;
    return call;
}

/* ---- one user -------------------------------------------------------------------------------- */

static bool user_hear(struct sim_client *client, const struct sim_reply *reply)
{
    struct sim_user *user = gf_container(client, struct sim_user, client);

    if (reply->elements_count != 3 || !sim_reply_is(&reply->elements[0], SIM_REPLY_BULK, "message"))
        return false;
    sim_appends_hear(client->world, user->users->states[APPENDS], reply->elements[2].text);
    return true;
}

static void user_call(struct sim_user *user)
{
    struct sim_world *world = user->client.world;
    enum subject subject =
        sim_one_in(world, 3) ? user->users->favorite : (uint32_t)sim_below(world, SIM_SUBJECTS);

    if (user->client.id == SUBSCRIBER)
        sim_appends_subscribe(call_create(user, APPENDS));
    else if (user->client.id == WORKER || user->client.id == SECOND_WORKER)
        sim_queues_block(call_create(user, QUEUES));
    else if (user->client.id == BLOCKER)
        sim_transfers_block(call_create(user, TRANSFERS));
    else if (user->client.id == STALE_READER)
        sim_appends_read_stale(call_create(user, APPENDS));
    else if (user->client.id < FIRST_WRITER || sim_one_in(world, 8))
        subjects[subject]->read(call_create(user, subject));
    else
        subjects[subject]->write(call_create(user, subject));
}

static void user_turn(struct sim_event *event)
{
    struct sim_user *user = gf_container(event, struct sim_user, turn);
    struct sim_client *client = &user->client;

    turn_schedule(user, sim_cluster_span(user->users->cluster, PAUSE_TIMEOUTS));
    if (user->users->are_paused)
        return;
    if (!is_promised(user) && sim_one_in(client->world, user->haste > 0 ? 50 : 6))
        sim_client_close(client, sim_one_in(client->world, 2));
    if (client->requests_count > 0)
        return;
    user->haste -= user->haste > 0;
    do {
        user_call(user);
    } while (sim_one_in(client->world, 4));
}

/* ---- all users ------------------------------------------------------------------------------- */

void sim_users_hurry(struct sim_users *users)
{
    struct sim_world *world = users->cluster->world;

    for (int id = 0; id < SIM_USERS; id++) {
        users->all[id].haste = id == SUBSCRIBER ? 1 : 1 + (uint32_t)sim_below(world, HASTE_MAX);
        turn_schedule(&users->all[id], sim_delay(world));
    }
}

void sim_users_promise(struct sim_users *users, uint32_t seats)
{
    for (int id = 0; id < SIM_USERS; id++)
        sim_client_close(&users->all[id].client, false);
    users->promised = seats;
}

void sim_users_prepare(struct sim_users *users, uint32_t seat)
{
    user_connect(&users->all[FIRST_WRITER], seat);
    for (enum subject subject = 0; subject < SIM_SUBJECTS; subject++) {
        if (subjects[subject]->prepare)
            subjects[subject]->prepare(call_create(&users->all[FIRST_WRITER], subject));
    }
}

void sim_users_audit(struct sim_users *users)
{
    for (enum subject subject = 0; subject < SIM_SUBJECTS; subject++) {
        for (uint32_t key = 0; key < subjects[subject]->keys_count; key++) {
            struct sim_call *call = call_create(&users->all[READER], subject);

            call->key = key;
            subjects[subject]->audit(call);
        }
    }
}

void sim_users_init(struct sim_users *users, struct sim_cluster *cluster)
{
    *users = (struct sim_users){.cluster = cluster, .are_paused = true};
    users->favorite = (uint32_t)sim_below(cluster->world, SIM_SUBJECTS);
    for (enum subject subject = 0; subject < SIM_SUBJECTS; subject++)
        users->states[subject] = gf_alloc_zero(GF_MEMORY_OTHER, subjects[subject]->state_size + 1);
    for (int id = 0; id < SIM_USERS; id++) {
        struct sim_user *user = &users->all[id];

        sim_client_init(&user->client, cluster->world, id, &users->ticks);
        user->users = users;
        user->turn.fire = user_turn;
        turn_schedule(user, 0);
    }
    users->all[SUBSCRIBER].client.message = user_hear;
}

void sim_users_finish(struct sim_users *users)
{
    for (int id = 0; id < SIM_USERS; id++) {
        sim_client_close(&users->all[id].client, false);
        sim_client_deinit(&users->all[id].client);
        sim_cancel(users->cluster->world, &users->all[id].turn);
    }
    for (enum subject subject = 0; subject < SIM_SUBJECTS; subject++) {
        if (subjects[subject]->finish)
            subjects[subject]->finish(users, users->states[subject]);
        gf_free(GF_MEMORY_OTHER, users->states[subject]);
    }
}
