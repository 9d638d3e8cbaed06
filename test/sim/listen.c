/* Publishers, and stretches of what they published. */
#include "sim/listen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/error.h"

#define MESSAGE_WORDS 4 /* "pmessage", pattern, channel, message */
#define TICKETS "p-tickets"

void sim_publishers_init(struct sim_publishers *publishers, struct sim_world *world)
{
    *publishers = (struct sim_publishers){.world = world};
    gf_list_init(&publishers->list);
}

void sim_publishers_deinit(struct sim_publishers *publishers)
{
    struct gf_link *link;

    while ((link = gf_list_pop_front(&publishers->list))) {
        struct sim_publisher *publisher = gf_container(link, struct sim_publisher, link);

        gf_buf_deinit(&publisher->tickets);
        gf_free(GF_MEMORY_OTHER, publisher);
    }
}

struct sim_publisher *sim_publisher_add(struct sim_publishers *publishers)
{
    struct sim_publisher *publisher = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*publisher));

    publisher->id = publishers->count++;
    gf_list_push_back(&publishers->list, &publisher->link);
    return publisher;
}

static void counts_append(struct gf_buf *counts, uint32_t count)
{
    struct gf_bytes bytes = {.data = (const char *)&count, .size = sizeof(count)};

    GF_ASSERT(gf_buf_append(counts, bytes) == GF_OK);
}

static uint32_t *counts_at(const struct gf_buf *counts, uint32_t id)
{
    if (id >= counts->size / sizeof(uint32_t))
        return NULL;
    return (uint32_t *)(void *)counts->data + id;
}

/* One request in flight. */
struct publish {
    struct sim_request request;
    struct sim_publishers *publishers;
    struct sim_publisher *publisher;
    uint32_t last;     /* the number of its publisher's last message so far */
    bool is_final;     /* of a transaction, or it stands alone */
    bool is_publish;   /* its reply counts the receivers ... */
    bool draws_ticket; /* ... or begins with the ticket */
};

static void publish_answered(struct sim_request *request, const struct sim_reply *reply)
{
    struct publish *publish = gf_container(request, struct publish, request);
    struct sim_publishers *publishers = publish->publishers;

    if (reply) {
        if (reply->kind == SIM_REPLY_ERROR)
            sim_fail(publishers->world, "a publisher is refused: %.*s", (int)reply->text.size,
                     reply->text.data);
        if (publish->is_publish && (reply->kind != SIM_REPLY_INTEGER || reply->integer < 0 ||
                                    reply->integer > publishers->listeners))
            sim_fail(publishers->world, "PUBLISH: %lld receivers, but %u ever asked",
                     (long long)reply->integer, publishers->listeners);
        if (publish->is_final)
            publish->publisher->answered = publish->last;
        while (publish->draws_ticket && !counts_at(&publish->publisher->tickets, publish->last))
            counts_append(&publish->publisher->tickets, 0);
        if (publish->draws_ticket)
            *counts_at(&publish->publisher->tickets, publish->last) =
                (uint32_t)reply->elements[0].integer;
    }
    gf_free(GF_MEMORY_OTHER, publish);
}

/* KEY stands for the key of the next message; CHANNEL and NUMBER for that message itself. */
static void words_send(struct publish terms, struct sim_client *client, const char *const *words)
{
    struct publish *publish = gf_alloc(GF_MEMORY_OTHER, sizeof(*publish));
    struct sim_publisher *publisher = terms.publisher;
    struct sim_command command = {0};

    for (const char *const *word = words; *word; word++) {
        if (strcmp(*word, "KEY") == 0)
            sim_command_print(&command, "p:%u:%u", publisher->id, ++publisher->queued);
        else if (strcmp(*word, "CHANNEL") == 0)
            sim_command_print(&command, "p:%u", publisher->id);
        else if (strcmp(*word, "NUMBER") == 0)
            sim_command_print(&command, "%u", ++publisher->queued);
        else
            sim_command_print(&command, "%s", *word);
    }
    *publish = terms;
    publish->last = publisher->queued;
    publish->request.answered = publish_answered;
    sim_client_send(client, &command, &publish->request);
    sim_command_deinit(&command);
}

#define SEND(terms, ...) words_send(terms, client, (const char *const[]){__VA_ARGS__, NULL})

/* BITCOUNT runs in slices, so the others wait behind it. */
static void ticket_draw(struct publish quiet, struct sim_client *client)
{
    struct sim_world *world = quiet.publishers->world;
    struct publish drawing = quiet;

    drawing.is_final = drawing.draws_ticket = true;
    if (sim_one_in(world, 2))
        SEND(quiet, "BITCOUNT", TICKETS);
    if (sim_one_in(world, 3)) {
        const char *script = "redis.call('set',KEYS[2],1) redis.call('publish',ARGV[1],ARGV[2]) "
                             "return {redis.call('incr',KEYS[1])}";

        SEND(drawing, "EVAL", script, "2", TICKETS, "KEY", "CHANNEL", "NUMBER");
    } else if (sim_one_in(world, 6)) {
        SEND(drawing, "EVAL",
             "local n=redis.call('incr',ARGV[1]) redis.call('set',ARGV[2],1) return {n}", "0",
             TICKETS, "KEY");
    } else {
        SEND(quiet, "MULTI");
        SEND(quiet, "INCR", TICKETS);
        SEND(quiet, "SET", "KEY", "1");
        SEND(drawing, "EXEC");
    }
}

void sim_publisher_play(struct sim_publishers *publishers, struct sim_publisher *publisher,
                        struct sim_client *client, bool shares_keys)
{
    struct publish terms = {.publishers = publishers, .publisher = publisher};
    uint64_t lot = publishers->world->kind.notifies ? sim_below(publishers->world, 8) : 0;

    if (lot >= 5 && shares_keys) {
        ticket_draw(terms, client);
        return;
    }
    terms.is_final = true;
    terms.is_publish = lot == 0;
    if (lot == 0)
        SEND(terms, "PUBLISH", "CHANNEL", "NUMBER");
    else if (lot == 1)
        SEND(terms, "MSET", "KEY", "1", "KEY", "1", "KEY", "1");
    else
        SEND(terms, "SET", "KEY", "1");
}

/* ---- Listening ---- */

void sim_listener_ask(struct sim_listener *listener, struct sim_publishers *publishers,
                      struct sim_command *command)
{
    *listener = (struct sim_listener){.publishers = publishers};
    publishers->listeners++;
    sim_command_print(command, "PSUBSCRIBE");
    sim_command_print(command, publishers->world->kind.notifies ? "*" : "p:*");
}

void sim_listener_begin(struct sim_listener *listener)
{
    const struct gf_list *list = &listener->publishers->list;

    listener->begun = true;
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link))
        counts_append(&listener->queued, gf_container(link, struct sim_publisher, link)->queued);
}

/* Messages of this publisher that were on their way before it began to listen. */
static uint32_t queued_before(const struct sim_listener *listener, uint32_t id)
{
    const uint32_t *queued = counts_at(&listener->queued, id);

    return queued ? *queued : 0;
}

static const struct sim_publisher *publisher_at(const struct sim_listener *listener, uint32_t id)
{
    struct gf_link *link = gf_list_peek_front(&listener->publishers->list);

    while (id-- > 0)
        link = link->next;
    return gf_container(link, struct sim_publisher, link);
}

/* false: it is the event of another client's key. */
static bool message_parse(const struct sim_reply *reply, uint32_t *ret_id, uint32_t *ret_number)
{
    const char *channel = reply->elements[2].text.data, *message = reply->elements[3].text.data;
    bool is_event = channel[0] == '_';
    char *end;

    if (is_event && (reply->elements[3].text.size < 2 || memcmp(message, "p:", 2) != 0))
        return false;
    *ret_id = (uint32_t)strtoul((is_event ? message : channel) + 2, &end, 10);
    *ret_number = (uint32_t)strtoul(is_event ? end + 1 : message, NULL, 10);
    return true;
}

bool sim_listener_take(struct sim_listener *listener, const struct sim_reply *reply)
{
    struct sim_world *world;
    uint32_t id;
    uint32_t number;
    uint32_t *heard;

    if (!listener->publishers || reply->kind != SIM_REPLY_ARRAY ||
        reply->integer != MESSAGE_WORDS ||
        !sim_reply_is(&reply->elements[0], SIM_REPLY_BULK, "pmessage"))
        return false;
    world = listener->publishers->world;
    if (!listener->begun)
        sim_fail(world, "a message came before the subscription was confirmed");
    if (!message_parse(reply, &id, &number))
        return true;
    /* A PUBLISH waits for new subscribers, and an event does not. So the start may have holes. */
    if (world->kind.notifies && number <= queued_before(listener, id))
        return true;
    while (!counts_at(&listener->heard, id))
        counts_append(&listener->heard, 0);
    heard = counts_at(&listener->heard, id);
    if (*heard != 0 ? number != *heard + 1 : number > queued_before(listener, id) + 1)
        sim_fail(world,
                 "a subscriber heard message %u of publisher %u behind %u (%u were before it)",
                 number, id, *heard, queued_before(listener, id));
    *heard = number;
    counts_append(&listener->events, id);
    counts_append(&listener->events, number);
    return true;
}

static void tickets_check(const struct sim_listener *listener)
{
    const uint32_t *event;
    uint32_t last = 0;

    for (uint32_t i = 0; (event = counts_at(&listener->events, i)); i += 2) {
        const uint32_t *ticket = counts_at(&publisher_at(listener, event[0])->tickets, event[1]);

        if (!ticket || *ticket == 0)
            continue;
        if (*ticket < last)
            sim_fail(listener->publishers->world, "a subscriber heard ticket %u behind %u", *ticket,
                     last);
        last = *ticket;
    }
}

void sim_listener_end(struct sim_listener *listener, bool quiet)
{
    struct gf_list *list;

    if (!listener->publishers)
        return;
    list = &listener->publishers->list;
    for (struct gf_link *link = gf_list_peek_front(list); quiet && listener->begun && link;
         link = gf_list_next(list, link)) {
        const struct sim_publisher *publisher = gf_container(link, struct sim_publisher, link);
        const uint32_t *heard = counts_at(&listener->heard, publisher->id);
        uint32_t last = heard && *heard != 0 ? *heard : queued_before(listener, publisher->id);

        if (last < publisher->answered)
            sim_fail(listener->publishers->world,
                     "a subscriber heard up to message %u of publisher %u, of %u answered", last,
                     publisher->id, publisher->answered);
    }
    tickets_check(listener);
    gf_buf_deinit(&listener->events);
    gf_buf_deinit(&listener->queued);
    gf_buf_deinit(&listener->heard);
    *listener = (struct sim_listener){0};
}
