/* The administrators and clients of users, and the checks of their replies. See rights.h. */
#include "sim/rights.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "shards/base/settings/splice.h"
#include "shards/execution/dispatch/handover.h"

#define TRIES_MIN 200
#define CHANGES_ONE_IN 6 /* actions of an administrator */

struct call;
typedef void call_check(const struct call *call, const struct sim_reply *reply);

struct call {
    struct sim_request request;
    struct sim_account_client *who;
    call_check *check;              /* or NULL */
    uint32_t version;               /* that it makes or tries */
    uint32_t acknowledged, deleted; /* the account's, when it was sent */
    bool is_behind;                 /* the node was, then */
    char text[96];
};

_Noreturn static void call_fail(const struct call *call, const char *symptom,
                                const struct sim_reply *reply)
{
    char text[128];

    sim_reply_format(reply, text, sizeof(text));
    sim_fail(call->who->client.world, "%s: client %d, after version %u: %s: %s", symptom,
             call->who->client.id, call->acknowledged, call->text, text);
}

static void call_answered(struct sim_request *request, const struct sim_reply *reply)
{
    struct call *call = gf_container(request, struct call, request);

    if (reply && !call->is_behind && call->who->login != 0 && call->who->login < call->deleted)
        call_fail(call, "a client of a deleted user is still connected", reply);
    if (reply && call->check)
        call->check(call, reply);
    gf_free(GF_MEMORY_OTHER, call);
}

/* A channel that makes the users so long that their changes go as splices. */
static void padding_add(struct sim_command *command)
{
    char rule[GF_SPLICE_TEXT_MIN];

    memset(rule, '&', sizeof(rule));
    sim_command_add(command, (struct gf_bytes){rule, sizeof(rule)});
}

/* Words are separated by spaces. */
__attribute__((format(printf, 4, 5))) static void call_send(struct sim_account_client *who,
                                                            call_check *check, uint32_t version,
                                                            const char *format, ...)
{
    const struct sim_rights *rights = who->account->rights;
    struct call *call = gf_alloc(GF_MEMORY_OTHER, sizeof(*call));
    struct sim_command command = {0};
    va_list arguments;

    *call = (struct call){.request.answered = call_answered,
                          .who = who,
                          .check = check,
                          .version = version,
                          .acknowledged = who->account->acknowledged,
                          .deleted = who->account->deleted,
                          .is_behind = rights->is_behind && rights->is_behind(who->machine)};
    va_start(arguments, format);
    vsnprintf(call->text, sizeof(call->text), format, arguments);
    va_end(arguments);
    for (const char *at = call->text; *at; at += strspn(at, " ")) {
        sim_command_add(&command, (struct gf_bytes){at, strcspn(at, " ")});
        at += strcspn(at, " ");
    }
    if (strstr(format, "SETUSER") && version % 3 == 0)
        padding_add(&command);
    sim_client_send(&who->client, &command, &call->request);
    sim_command_deinit(&command);
}

/* ---- Administrators ---- */

static void change_check(const struct call *call, const struct sim_reply *reply)
{
    if (reply->kind != SIM_REPLY_ERROR)
        call->who->account->acknowledged = call->version;
    if (reply->kind == SIM_REPLY_INTEGER)
        call->who->account->deleted = call->version;
}

static void administrator_act(struct sim_account_client *who)
{
    struct sim_account *account = who->account;
    struct sim_world *world = who->client.world;
    bool is_ending = account->rights->is_ending;
    bool exists = account->deleted != account->sent;
    uint32_t id = account->id;
    uint32_t version;

    if (exists ? !sim_one_in(world, CHANGES_ONE_IN) : is_ending)
        return;
    version = ++account->sent;
    if (account->acknowledged > 1)
        call_send(who, NULL, 0, "RPUSH u%u:%u:list forbidden", id, account->acknowledged - 1);
    if (exists && (is_ending || sim_one_in(world, 2)))
        call_send(who, change_check, version, "ACL DELUSER u%u", id);
    else
        call_send(who, change_check, version, "ACL SETUSER u%u reset on >%u ~u%u:%u:* +@all", id,
                  version, id, version);
}

/* ---- Clients ---- */

static bool says(const struct sim_reply *reply, const char *text)
{
    return memmem(reply->text.data, reply->text.size, text, strlen(text)) != NULL;
}

/* Other errors, such as LOADING, say nothing about rights. */
static void access_check(const struct call *call, const struct sim_reply *reply)
{
    const struct sim_account *account = call->who->account;

    if (reply->kind != SIM_REPLY_ERROR) {
        account->rights->allowed_count++;
        if (call->version < call->acknowledged || call->version == call->deleted)
            call_fail(call, "a change has forbidden what is allowed", reply);
    } else if (says(reply, "WRONGPASS") || says(reply, "permissions")) {
        account->rights->denied_count++;
        if (call->version == call->acknowledged && call->version == account->sent &&
            call->version != call->deleted && !call->is_behind)
            call_fail(call, "an acknowledged change of a user is missing", reply);
    }
}

static void login_check(const struct call *call, const struct sim_reply *reply)
{
    if (!call->is_behind)
        access_check(call, reply);
    if (reply->kind != SIM_REPLY_ERROR)
        call->who->login = call->version;
}

static void pop_check(const struct call *call, const struct sim_reply *reply)
{
    if (reply->kind == SIM_REPLY_ARRAY)
        call_fail(call, "a blocked client takes an element that it has no right to", reply);
    access_check(call, reply);
}

static void client_act(struct sim_account_client *who)
{
    struct sim_world *world = who->client.world;
    uint32_t id = who->account->id;
    uint32_t version = who->account->sent;
    uint32_t key = (uint32_t)sim_below(world, 16);

    while (version > 0 && sim_one_in(world, 4))
        version--;
    if (who->login == 0) {
        call_send(who, login_check, version, "AUTH u%u %u", id, version);
    } else if (sim_one_in(world, 10)) {
        call_send(who, pop_check, version, "BLPOP u%u:%u:list 0", id, version);
    } else if (sim_one_in(world, 10)) {
        call_send(who, access_check, version, "EVAL redis.call('GET',ARGV[1]) 0 u%u:%u:%u", id,
                  version, key);
    } else if (sim_one_in(world, 4)) {
        call_send(who, access_check, version, "DEL u%u:%u:%u u%u:%u:0", id, version, key, id,
                  version);
    } else {
        for (int i = 0; i <= GF_HANDOVER_AFTER; i++) /* it moves to the key's core */
            call_send(who, access_check, version, "GET u%u:%u:%u", id, version, key);
    }
}

/* An administrator's connection does not break, or a change could overtake an earlier one. */
static void client_connect(struct sim_account_client *who)
{
    const struct sim_rights *rights = who->account->rights;
    const struct sim_network *network = rights->machine->network;

    who->login = 0;
    who->machine =
        network ? network->machines[sim_below(rights->world, network->count)] : rights->machine;
    sim_client_connect(&who->client, who->machine, rights->port, who == who->account->clients);
}

static void client_think(struct sim_event *event)
{
    struct sim_account_client *who = gf_container(event, struct sim_account_client, think);
    const struct sim_rights *rights = who->account->rights;

    sim_schedule(rights->world, event, sim_below(rights->world, rights->pause_max_ns));
    if (who->client.requests_count > 0)
        return;
    if (!who->client.socket)
        client_connect(who);
    else if (who == who->account->clients)
        administrator_act(who);
    else if (!rights->is_ending)
        client_act(who);
}

/* ---- All of them ---- */

void sim_rights_start(struct sim_rights *rights)
{
    for (uint32_t id = 0; id < SIM_RIGHTS_USERS; id++) {
        struct sim_account *account = &rights->accounts[id];

        *account = (struct sim_account){.rights = rights, .id = id};
        for (int i = 0; i < SIM_ACCOUNT_CLIENTS; i++) {
            struct sim_account_client *who = &account->clients[i];

            sim_client_init(&who->client, rights->world, 100 * (int)(id + 1) + i, &rights->ticks);
            who->account = account;
            who->think = (struct sim_event){.fire = client_think, .idle = true};
            sim_schedule(rights->world, &who->think, 0);
        }
    }
}

bool sim_rights_are_tried(const struct sim_rights *rights)
{
    return rights->allowed_count >= TRIES_MIN && rights->denied_count >= TRIES_MIN;
}

const char *sim_rights_lack(const struct sim_rights *rights)
{
    for (const struct sim_account *it = rights->accounts; it < rights->accounts + SIM_RIGHTS_USERS;
         it++) {
        if (it->deleted != it->sent)
            return "a user cannot be deleted";
        for (int i = 0; i < SIM_ACCOUNT_CLIENTS; i++) {
            if (it->clients[i].login != 0)
                return "a client of a deleted user is still connected";
        }
    }
    return NULL;
}

void sim_rights_stop(struct sim_rights *rights)
{
    for (struct sim_account *it = rights->accounts; it < rights->accounts + SIM_RIGHTS_USERS;
         it++) {
        for (int i = 0; i < SIM_ACCOUNT_CLIENTS; i++) {
            sim_cancel(rights->world, &it->clients[i].think);
            sim_client_close(&it->clients[i].client, false);
            sim_client_deinit(&it->clients[i].client);
        }
    }
}
