/* Messages and invalidations. See pushes.h. */
#include "sim/spread/pushes.h"

#include <stdio.h>

#include "sim/spread/health.h"

static bool is_listening(const struct sim_cache_user *user)
{
    return user->client.socket && user->is_listening;
}

/* ---- messages -------------------------------------------------------------------------------- */

static void publish_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    struct sim_cache_users *users = call->user->users;

    if (!reply || !users->is_calm)
        users->messages[call->number].owed_to = 0;
}

void sim_pushes_publish(struct sim_cache_user *user)
{
    struct sim_cache_users *users = user->users;
    const struct sim_cache_user *subscriber = &users->all[SIM_SUBSCRIBER];
    struct sim_cache_call *call;

    do {
        if (users->messages_count == SIM_MESSAGES_MAX || !(call = sim_cache_call_create(user)))
            return;
        call->number = users->messages_count++;
        call->ended = publish_ended;
        users->messages[call->number] =
            (struct sim_message){.publisher = user->connection,
                                 .owed_to = is_listening(subscriber) ? subscriber->connection : 0};
        sim_cache_call_send(call, "PUBLISH news %u", call->number);
    } while (sim_one_in(user->client.world, 2));
}

static void message_hear(struct sim_cache_users *users, int32_t number)
{
    struct sim_world *world = users->cluster->world;
    uint32_t connection = users->all[SIM_SUBSCRIBER].connection;
    struct sim_message *message;

    SIM_CHECK(world, number >= 0 && (uint32_t)number < users->messages_count);
    message = &users->messages[number];
    if (message->heard_by == connection)
        sim_fail(world, "a subscriber hears message %d twice", number);
    for (uint32_t later = (uint32_t)number; later < users->messages_count; later++) {
        if (users->messages[later].heard_by == connection &&
            users->messages[later].publisher == message->publisher)
            sim_fail(world, "a subscriber hears message %d after %u", number, later);
    }
    message->heard_by = connection;
}

/* ---- caches ---------------------------------------------------------------------------------- */

static void read_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    struct sim_cache_user *user = call->user;

    if (reply)
        user->cache[call->family - user->users->families][call->operation->arguments.keys[0]] =
            (struct sim_cached){.is_there = true, .value = sim_number_of(reply)};
}

static void cacher_read(struct sim_cache_user *user)
{
    struct sim_world *world = user->client.world;

    for (uint32_t i = 0; i < SIM_FAMILIES; i++) {
        struct sim_family *family = &user->users->families[i];

        for (uint32_t key = 0; key < SIM_FAMILY_KEYS && family->type == SIM_STRINGS; key++) {
            struct sim_arguments arguments = sim_arguments_draw(world, key);

            if (!user->cache[i][key].is_there && sim_one_in(world, 2))
                sim_cache_call_verb(user, family, &sim_verb_get, &arguments)->ended = read_ended;
        }
    }
}

static void cache_invalidate(struct sim_cache_user *user, const struct sim_reply *key)
{
    sim_cluster_say(user->users->cluster, "user %d on %u: invalidate %.*s", user->client.id,
                    user->member->seat, (int)key->text.size, key->text.data);
    for (uint32_t i = 0; i < SIM_FAMILIES; i++) {
        for (uint32_t k = 0; k < SIM_FAMILY_KEYS; k++) {
            if (key->kind == SIM_REPLY_NULL ||
                sim_reply_is(key, SIM_REPLY_BULK, user->users->families[i].keys[k]))
                user->cache[i][k].is_there = false;
        }
    }
}

static const char *stale_key(const struct sim_cache_user *user)
{
    for (uint32_t i = 0; i < SIM_FAMILIES && is_listening(user); i++) {
        const struct sim_family *family = &user->users->families[i];

        for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
            if (user->cache[i][key].is_there && user->cache[i][key].value != family->audited[key])
                return family->keys[key];
        }
    }
    return NULL;
}

/* ---- both ------------------------------------------------------------------------------------ */

static void start_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    call->user->is_listening = reply != NULL;
}

void sim_pushes_listen(struct sim_cache_user *user)
{
    bool subscribes = user->client.id == SIM_SUBSCRIBER;
    struct sim_cache_call *call = is_listening(user) ? NULL : sim_cache_call_create(user);

    if (call) {
        call->ended = start_ended;
        sim_cache_call_send(call, subscribes ? "SUBSCRIBE news" : "HELLO 3;CLIENT TRACKING ON");
    } else if (is_listening(user) && !subscribes) {
        cacher_read(user);
    }
}

bool sim_pushes_take(struct sim_client *client, const struct sim_reply *reply)
{
    struct sim_cache_user *user = gf_container(client, struct sim_cache_user, client);

    if (reply->kind != SIM_REPLY_ARRAY || reply->elements_count < 2)
        return false;
    if (sim_reply_is(reply->elements, SIM_REPLY_BULK, "message")) {
        message_hear(user->users, sim_number_of(&reply->elements[2]));
        return true;
    }
    if (!sim_reply_is(reply->elements, SIM_REPLY_BULK, "invalidate"))
        return false;
    for (uint32_t i = 1; i < reply->elements_count; i++)
        cache_invalidate(user, &reply->elements[i]);
    return true;
}

const char *sim_pushes_lack(struct sim_cache_users *users)
{
    static char text[128];
    const struct sim_cache_user *subscriber = &users->all[SIM_SUBSCRIBER];

    for (int id = SIM_FIRST_CACHER; id < SIM_FIRST_BLOCKER; id++) {
        if (stale_key(&users->all[id])) {
            snprintf(text, sizeof(text), "a cache is stale: user %d, %s", id,
                     stale_key(&users->all[id]));
            return text;
        }
    }
    for (uint32_t i = 0; i < users->messages_count && is_listening(subscriber); i++) {
        if (users->messages[i].owed_to == subscriber->connection &&
            users->messages[i].heard_by != subscriber->connection) {
            snprintf(text, sizeof(text), "a subscriber misses message %u", i);
            return text;
        }
    }
    return NULL;
}
