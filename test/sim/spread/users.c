/* Sends calls, and records how they end. See users.h. */
#include "sim/spread/users.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/alloc.h"
#include "sim/spread/health.h"
#include "sim/spread/pushes.h"

#define PAUSE_TIMEOUTS 8
#define STREAM_MAX 3u /* requests under way */
#define TEXT_MAX 512
#define BALLAST "b0 0 b1 1 b2 2 b3 3 b4 4 b5 5 b6 6 b7 7 b8 8 b9 9"
#define BALLAST_COUNT 10
#define NUMBER_STEP 101 /* more than the INCRs between two SETs, and prime to SIM_ITEMS_MAX */

/* ---- histories ------------------------------------------------------------------------------- */

static struct sim_operation *operation_add(struct sim_cache_users *users, struct sim_family *family,
                                           const struct sim_verb *verb,
                                           const struct sim_arguments *arguments)
{
    struct sim_operation *operation = &family->operations[family->operations_count];

    SIM_CHECK(users->cluster->world, family->operations_count++ < SIM_OPERATIONS_MAX);
    *operation = (struct sim_operation){.verb = verb,
                                        .arguments = *arguments,
                                        .sent_tick = ++users->ticks,
                                        .end_tick = SIM_OPEN,
                                        .sent_ns = users->cluster->world->now_ns};
    return operation;
}

static struct sim_arguments arguments_of(uint32_t first)
{
    struct sim_arguments arguments = {0};

    for (uint32_t i = 0; i < SIM_FAMILY_KEYS; i++)
        arguments.keys[i] = (uint8_t)((first + i) % SIM_FAMILY_KEYS);
    return arguments;
}

struct sim_arguments sim_arguments_draw(struct sim_world *world, uint32_t first)
{
    struct sim_arguments arguments = arguments_of(first);
    uint64_t other = 1 + sim_below(world, SIM_FAMILY_KEYS - 1);
    uint8_t second = arguments.keys[other];

    arguments.keys[other] = arguments.keys[1];
    arguments.keys[1] = second;
    return arguments;
}

void sim_cache_users_lose(struct sim_cache_users *users, struct sim_family *family, uint32_t key,
                          bool is_certain)
{
    struct sim_arguments arguments = arguments_of(key);
    struct sim_operation *operation = operation_add(users, family, &sim_verb_lose, &arguments);

    sim_cluster_say(users->cluster, "%s %s lost", family->keys[key], is_certain ? "is" : "may be");
    operation->fate = is_certain ? SIM_FATE_ANSWERED : SIM_FATE_UNKNOWN;
    operation->end_tick = operation->sent_tick;
}

static void text_fill(char text[TEXT_MAX], const struct sim_family *family,
                      const struct sim_operation *operation, const char *timeout)
{
    const struct sim_arguments *arguments = &operation->arguments;

    for (const char *at = operation->verb->text; *at; at++) {
        if (*at != '$')
            *text++ = *at;
        else if (*++at == 'n')
            text += sprintf(text, "%d", arguments->number);
        else if (*at == 'm')
            text += sprintf(text, "%d", arguments->number % SIM_ITEMS_MAX);
        else
            text = stpcpy(text, *at == 't' ? timeout : family->keys[arguments->keys[*at - 'a']]);
    }
    *text = '\0';
}

void sim_cache_users_check(struct sim_cache_users *users)
{
    for (struct sim_family *it = users->families; it < users->families + SIM_FAMILIES; it++) {
        const struct sim_operation *wrong;
        char text[TEXT_MAX];

        for (uint32_t i = 0; i < it->operations_count; i++) {
            if (it->operations[i].end_tick == SIM_OPEN)
                it->operations[i].end_tick = users->ticks;
        }
        if (it->is_unchecked)
            continue;
        wrong = sim_order_find(it->operations, it->operations_count, &it->is_unchecked);
        it->is_unchecked &= wrong != NULL;
        if (!wrong)
            continue;
        if (it->is_unchecked) {
            printf("seed %" PRIu64 ": unchecked: the search for an order takes too long\n",
                   users->cluster->world->seed);
            continue;
        }
        text_fill(text, it, wrong, "...");
        sim_fail(users->cluster->world, "no order explains the answer to %s, sent %.3f", text,
                 (double)wrong->sent_ns / 1e6);
    }
}

/* ---- calls ----------------------------------------------------------------------------------- */

static bool is_error(const struct sim_reply *reply, const char *part)
{
    return reply && reply->kind == SIM_REPLY_ERROR &&
           memmem(reply->text.data, reply->text.size, part, strlen(part));
}

static bool is_deadlock(const struct sim_reply *reply)
{
    return is_error(reply, "each wants an undeclared key");
}

/* These say that nothing has run, or that all was undone. */
static bool is_refusal(const struct sim_reply *reply)
{
    return is_error(reply, "CLUSTERDOWN") || is_error(reply, "LOADING") ||
           is_error(reply, "EXECABORT") || is_error(reply, "was lost while") ||
           is_error(reply, "BUSY") || is_error(reply, "MISCONF") || is_deadlock(reply);
}

static void turn_schedule(struct sim_cache_user *user, uint64_t delay_ns)
{
    sim_cancel(user->client.world, &user->turn);
    sim_schedule(user->client.world, &user->turn, delay_ns);
}

static void operation_end(const struct sim_cache_call *call, struct sim_operation *operation,
                          const struct sim_reply *reply)
{
    uint32_t flags = operation->verb->flags;

    if (!reply || (reply->kind == SIM_REPLY_ERROR && (flags & SIM_VERB_STRAYS))) {
        if (call->request.sent && !(flags & SIM_VERB_READS))
            operation->fate = SIM_FATE_UNKNOWN;
    } else if (!is_refusal(reply) &&
               (operation->verb != &sim_verb_swap || reply->kind != SIM_REPLY_NULL)) {
        operation->fate = SIM_FATE_ANSWERED;
        operation->end_tick = call->user->users->ticks;
        operation->answer = sim_answer_of(reply);
        if ((flags & SIM_VERB_POPS) && reply->kind != SIM_REPLY_NULL)
            call->family->elements_max--;
    }
}

/* A flush has an operation in each family. */
static void flush_end(const struct sim_cache_call *call, const struct sim_reply *reply)
{
    struct sim_cache_users *users = call->user->users;

    for (struct sim_family *it = users->families; it < users->families + SIM_FAMILIES; it++) {
        struct sim_operation *flush = it->operations;

        while (flush->arguments.number != call->operation->arguments.number)
            flush++;
        operation_end(call, flush, reply);
    }
}

static bool is_spared(const struct sim_cache_user *user)
{
    return user->users->is_calm ||
           (user->users->spares_plain && user->client.id >= SIM_FIRST_WORKER);
}

static void call_judge(const struct sim_cache_call *call, const struct sim_reply *reply,
                       const char *text)
{
    const struct sim_cache_user *user = call->user;
    bool strays = call->operation && (call->operation->verb->flags & SIM_VERB_STRAYS);
    bool may_fail = call->may_fail || is_error(reply, "no such key");

    if (strays && is_deadlock(reply) && user->member->cluster->trusts_scripts) /* as on one node */
        return;
    if (reply && !is_refusal(reply) && reply->kind == SIM_REPLY_ERROR && !may_fail)
        sim_fail(user->client.world, "an error that cannot be: %s: %s", text, call->text);
    if (is_spared(user) && (reply ? is_refusal(reply) : !user->may_be_dropped))
        sim_fail(user->client.world, "a request fails without a fault: %s: user %d on node %u: %s",
                 text, user->client.id, user->member->seat, call->text);
}

static void reply_format(const struct sim_reply *reply, char text[TEXT_MAX])
{
    sim_reply_format(reply, text, TEXT_MAX);
    for (uint32_t i = 0; i < reply->elements_count && reply->kind == SIM_REPLY_ARRAY; i++) {
        size_t size = strlen(text);
        int32_t number = sim_number_of(&reply->elements[i]);

        snprintf(text + size, TEXT_MAX - size, number == SIM_NIL ? ", -" : ", %d", number);
    }
}

static void call_ended(struct sim_request *request, const struct sim_reply *reply)
{
    struct sim_cache_call *call = gf_container(request, struct sim_cache_call, request);
    struct sim_cache_user *user = call->user;
    char text[TEXT_MAX] = "the connection ends";

    if (reply)
        reply_format(reply, text);
    sim_cluster_say(user->users->cluster, "user %d on %u, sent %.3f: %s -> %s", user->client.id,
                    user->member->seat, (double)request->sent_ns / 1e6, call->text, text);
    call_judge(call, reply, text);
    if (call->operation && call->operation->verb == &sim_verb_flush)
        flush_end(call, reply);
    else if (call->operation)
        operation_end(call, call->operation, reply);
    user->users->answers_count += reply != NULL;
    gf_list_remove(&call->link);
    if (call->ended)
        call->ended(call, is_refusal(reply) || user->has_erred ? NULL : reply);
    user->has_erred = false;
    if (user->haste > 0)
        turn_schedule(user, sim_delay(user->client.world));
    gf_free(GF_MEMORY_OTHER, call);
}

static void prelude_ended(struct sim_request *request, const struct sim_reply *reply)
{
    struct sim_cache_user *user = gf_container(request->client, struct sim_cache_user, client);

    if (reply && reply->kind == SIM_REPLY_ERROR) {
        user->has_erred = true;
        if (user->users->is_calm)
            sim_fail(user->client.world, "a request fails without a fault: %.*s",
                     (int)reply->text.size, reply->text.data);
    }
    gf_free(GF_MEMORY_OTHER, request);
}

void sim_cache_call_send(struct sim_cache_call *call, const char *format, ...)
{
    char text[TEXT_MAX];
    char *rest = text;
    const char *shown;
    va_list arguments;

    va_start(arguments, format);
    GF_ASSERT(vsnprintf(text, sizeof(text), format, arguments) < TEXT_MAX);
    va_end(arguments);
    shown = strlen(text) < sizeof(call->text) ? text : strchr(text, 0) + 1 - sizeof(call->text);
    memcpy(call->text, shown, strlen(shown));
    while (rest) {
        char *words = strsep(&rest, ";");
        struct sim_command command = {0};
        struct sim_request *request =
            rest ? gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request)) : &call->request;

        request->answered = rest ? prelude_ended : call_ended;
        request->resp = strcmp(words, "HELLO 3") == 0 ? 3 : 0;
        while (words)
            sim_command_add(&command, gf_bytes_of(strsep(&words, " ")));
        sim_client_send(&call->user->client, &command, request);
        sim_command_deinit(&command);
    }
}

void sim_cache_user_connect(struct sim_cache_user *user, struct sim_member *member)
{
    sim_client_close(&user->client, false);
    user->watched_family = NULL;
    user->member = member;
    user->connection = ++user->users->connections;
    user->may_be_dropped = user->has_erred = user->is_listening = user->is_watching = false;
    memset(user->cache, 0, sizeof(user->cache));
    sim_client_connect(&user->client, &member->node.machine, SIM_CLUSTER_PORT, false);
}

/* Without faults, only a node that is ready, as behind a load balancer. */
static bool takes_users(const struct sim_cache_users *users, const struct sim_member *member)
{
    return users->is_calm ? sim_health_is_ready(member)
                          : member->runs && sim_node_is_serving(&member->node);
}

static bool user_connect(struct sim_cache_user *user)
{
    struct sim_cluster *cluster = user->users->cluster;
    struct sim_member *member = &cluster->members[sim_below(cluster->world, cluster->size)];

    for (uint32_t left = cluster->size; !takes_users(user->users, member);) {
        if (left-- == 0)
            return false;
        member = &cluster->members[(member->seat + 1) % cluster->size];
    }
    sim_cache_user_connect(user, member);
    return true;
}

struct sim_cache_call *sim_cache_call_create(struct sim_cache_user *user)
{
    struct sim_cache_call *call;

    if (!user->client.socket && !user_connect(user))
        return NULL;
    call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));
    *call = (struct sim_cache_call){.user = user, .number = ++user->users->calls_count};
    gf_list_push_back(&user->users->calls, &call->link);
    return call;
}

struct sim_cache_call *sim_cache_call_verb(struct sim_cache_user *user, struct sim_family *family,
                                           const struct sim_verb *verb,
                                           const struct sim_arguments *arguments)
{
    static const char *const timeouts[] = {"0", "0.002", "0.02", "0.3"};
    struct sim_cache_call *call = sim_cache_call_create(user);
    char text[TEXT_MAX];

    if (!call)
        return NULL;
    call->family = family;
    call->operation = operation_add(user->users, family, verb, arguments);
    call->operation->arguments.number = (int32_t)call->number * NUMBER_STEP;
    call->operation->connection = user->connection;
    family->elements_max += (verb->flags & SIM_VERB_PUSHES) != 0;
    text_fill(text, family, call->operation,
              timeouts[sim_below(user->client.world, GF_COUNT(timeouts))]);
    sim_cache_call_send(call, "%s", text);
    return call;
}

/* ---- one user -------------------------------------------------------------------------------- */

/* The EXEC follows at the next turn, which may be much later. */
static void watch_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    struct sim_cache_user *user = call->user;

    user->is_watching = false;
    if (reply) {
        user->watched_family = call->family;
        user->watched = call->operation->arguments;
        user->watched.watched[0] = sim_number_of(&reply->elements[0]);
        user->watched.watched[1] = sim_number_of(&reply->elements[1]);
    } else if (user->client.socket) {
        sim_cache_call_send(sim_cache_call_create(user), "UNWATCH");
    }
}

static void swap(struct sim_cache_user *user)
{
    (void)sim_cache_call_verb(user, user->watched_family, &sim_verb_swap, &user->watched);
    user->watched_family = NULL;
}

static void flush(struct sim_cache_user *user)
{
    struct sim_cache_users *users = user->users;
    struct sim_arguments arguments = arguments_of(0);
    const struct sim_cache_call *call =
        sim_cache_call_verb(user, users->families, &sim_verb_flush, &arguments);

    users->has_ballast = false;
    for (uint32_t i = 1; i < SIM_FAMILIES && call; i++)
        *operation_add(users, &users->families[i], &sim_verb_flush, &arguments) = *call->operation;
}

static void walk_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    const struct sim_cache_users *users = call->user->users;

    if (reply && users->is_calm && users->has_ballast && reply->integer != BALLAST_COUNT)
        sim_fail(users->cluster->world, "KEYS finds %" PRId64 " keys of the ballast",
                 reply->integer);
}

static void walk(struct sim_cache_user *user)
{
    struct sim_cache_call *call = sim_cache_call_create(user);

    if (!call)
        return;
    call->ended = walk_ended;
    sim_cache_call_send(call, "KEYS b?");
}

/* The calls of one pipeline mostly have a key in common. */
static void user_work(struct sim_cache_user *user, bool blocks)
{
    struct sim_cache_users *users = user->users;
    struct sim_world *world = user->client.world;
    struct sim_family *family = &users->families[users->favorite];
    uint32_t key = (uint32_t)sim_below(world, SIM_FAMILY_KEYS);
    bool is_focused = users->focus && !blocks && !sim_one_in(world, 8);

    if (is_focused)
        family = users->families;
    else if (sim_one_in(world, 2))
        family = &users->families[sim_below(world, SIM_FAMILIES)];
    while (blocks && family->type != SIM_LISTS)
        family = &users->families[sim_below(world, SIM_FAMILIES)];
    do {
        const struct sim_verb *verb = sim_verb_draw(world, family->type, blocks);
        struct sim_arguments arguments = sim_arguments_draw(
            world, sim_one_in(world, 4) ? (uint32_t)sim_below(world, SIM_FAMILY_KEYS) : key);
        struct sim_cache_call *call;

        while (is_focused && !users->focus(verb))
            verb = sim_verb_draw(world, family->type, blocks);
        if ((verb->flags & SIM_VERB_PUSHES) && family->elements_max >= SIM_ITEMS_MAX / 2)
            continue;
        call = sim_cache_call_verb(user, family, verb, &arguments);
        if (call && (verb->flags & SIM_VERB_WATCHES)) {
            call->ended = watch_ended;
            user->is_watching = true;
        }
        user->may_be_dropped |= users->spares_plain && user->is_watching;
    } while (!blocks && !user->is_watching && !users->streams && sim_one_in(world, 2));
}

static void user_turn(struct sim_event *event)
{
    struct sim_cache_user *user = gf_container(event, struct sim_cache_user, turn);
    struct sim_client *client = &user->client;
    bool streams = user->users->streams && user->haste > 0 && client->id >= SIM_FIRST_WORKER &&
                   client->requests_count <= STREAM_MAX;

    turn_schedule(user, sim_cluster_span(user->users->cluster, PAUSE_TIMEOUTS));
    if (user->users->are_paused || client->id == SIM_OPERATOR)
        return;
    if (client->id >= SIM_FIRST_BLOCKER && sim_one_in(client->world, user->haste > 0 ? 100 : 8)) {
        user->may_be_dropped = true;
        sim_client_close(client, sim_one_in(client->world, 2));
    }
    if (streams)
        turn_schedule(user, sim_below(client->world, 6 * client->world->climate.delay_max_ns));
    if (client->requests_count > 0 && (!streams || user->is_watching))
        return;
    user->haste -= user->haste > 0;
    if (client->id < SIM_FIRST_BLOCKER)
        sim_pushes_listen(user);
    else if (user->watched_family && client->socket)
        swap(user);
    else if (client->id >= SIM_FIRST_WORKER && sim_one_in(client->world, user->users->flush_one_in))
        flush(user);
    else if (client->id >= SIM_FIRST_WORKER && sim_one_in(client->world, 20))
        sim_pushes_publish(user);
    else if (client->id >= SIM_FIRST_WORKER && sim_one_in(client->world, 20))
        walk(user);
    else
        user_work(user, client->id < SIM_FIRST_WORKER);
}

/* ---- all users ------------------------------------------------------------------------------- */

void sim_cache_users_hurry(struct sim_cache_users *users, uint32_t turns)
{
    struct sim_world *world = users->cluster->world;

    for (int id = 0; id < SIM_CACHE_USERS; id++) {
        users->all[id].haste = 1 + (uint32_t)sim_below(world, turns);
        turn_schedule(&users->all[id], sim_below(world, 8 * world->climate.delay_max_ns));
    }
}

void sim_cache_users_feed(struct sim_cache_users *users)
{
    struct sim_cache_user *admin = &users->all[SIM_OPERATOR];

    for (struct gf_link *link = gf_list_peek_front(&users->calls);
         link && admin->client.requests_count == 0; link = gf_list_next(&users->calls, link)) {
        const struct sim_cache_call *call = gf_container(link, struct sim_cache_call, link);
        const struct sim_operation *it = call->operation;

        if (it && (it->verb->flags & SIM_VERB_BLOCKS) &&
            !sim_health_find(users->cluster, call->family->keys[it->arguments.keys[0]]) &&
            (it->verb->keys_count == 1 || !(it->verb->flags & SIM_VERB_POPS) ||
             !sim_health_find(users->cluster, call->family->keys[it->arguments.keys[1]])))
            (void)sim_cache_call_verb(admin, call->family, &sim_verb_push, &it->arguments);
    }
}

static void audit_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    if (!reply)
        sim_fail(call->user->client.world, "the survivors do not answer: %s", call->text);
    if (call->family->type == SIM_LISTS && call->user->users->is_calm)
        call->family->elements_max = reply->elements_count;
    for (uint32_t key = 0; key < SIM_FAMILY_KEYS && call->family->type == SIM_STRINGS; key++)
        call->family->audited[key] = sim_number_of(&reply->elements[key]);
}

void sim_cache_users_audit(struct sim_cache_users *users)
{
    struct sim_cache_user *admin = &users->all[SIM_OPERATOR];
    struct sim_arguments arguments = arguments_of(0);

    sim_cache_call_send(sim_cache_call_create(admin), "MSET " BALLAST);
    users->has_ballast = users->is_calm;
    for (struct sim_family *it = users->families; it < users->families + SIM_FAMILIES; it++)
        sim_cache_call_verb(admin, it, sim_verb_audit(it->type), &arguments)->ended = audit_ended;
}

void sim_cache_users_init(struct sim_cache_users *users, struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    users->cluster = cluster;
    users->are_paused = true;
    users->favorite = (uint32_t)sim_below(world, SIM_FAMILIES);
    users->flush_one_in = sim_one_in(world, 3) ? 40 : 0;
    gf_list_init(&users->calls);
    for (uint32_t i = 0; i < SIM_FAMILIES; i++) {
        users->families[i].type = i < SIM_FAMILY_TYPES ? i : SIM_STRINGS;
        for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++)
            snprintf(users->families[i].keys[key], SIM_KEY_TEXT_MAX,
                     i == 0 ? "{f%u:%u:%u}" : "f%u:%u:%u", i, key, (unsigned)sim_below(world, 100));
    }
    for (int id = 0; id < SIM_CACHE_USERS; id++) {
        struct sim_cache_user *user = &users->all[id];

        sim_client_init(&user->client, world, id, &users->ticks);
        user->users = users;
        user->turn.fire = user_turn;
        user->client.message = sim_pushes_take;
        turn_schedule(user, 0);
    }
}

void sim_cache_users_deinit(struct sim_cache_users *users)
{
    for (int id = 0; id < SIM_CACHE_USERS; id++) {
        sim_client_close(&users->all[id].client, false);
        sim_client_deinit(&users->all[id].client);
        sim_cancel(users->cluster->world, &users->all[id].turn);
    }
}
