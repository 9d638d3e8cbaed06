/* Sinks of key events. */
#include "shards/base/partitions/events.h"

#include "core/assert.h"

static struct gf_event_sink *sink_of(struct gf_link *link)
{
    return gf_container(link, struct gf_event_sink, link);
}

static uint32_t wanted_by(const struct gf_event_bus *bus, const struct gf_event_sink *sink)
{
    return sink->wanted | (bus->lent > 0 ? sink->wanted_lent : 0);
}

static bool sees(const struct gf_event_bus *bus, const struct gf_event_sink *sink, uint32_t db)
{
    return db < bus->hidden_first || sink->sees_hidden;
}

static void events_did(struct gf_events *events, struct gf_exec *x, const struct gf_bytes *words,
                       uint32_t count)
{
    const struct gf_event_bus *bus = gf_container(events, struct gf_event_bus, events);

    for (struct gf_link *link = gf_list_peek_front(&bus->sinks); link;
         link = gf_list_next(&bus->sinks, link)) {
        struct gf_event_sink *sink = sink_of(link);

        if (sink->did && wanted_by(bus, sink) != 0)
            sink->did(sink, x, words, count);
    }
}

/* What somebody wants to hear of now. */
static struct gf_events wanted_now(const struct gf_event_bus *bus)
{
    struct gf_events events = {.wanted = bus->stamps | (bus->store.may_store ? GF_EVENTS_STORE : 0),
                               .emit = bus->events.emit};

    for (struct gf_link *link = gf_list_peek_front(&bus->sinks); link;
         link = gf_list_next(&bus->sinks, link)) {
        uint32_t wanted = wanted_by(bus, sink_of(link));

        events.wanted |= wanted;
        if (wanted != 0 && sink_of(link)->did)
            events.did = events_did;
    }
    return events;
}

static void events_tell(const struct gf_event_bus *bus, const struct gf_event *event)
{
    struct gf_link *link = gf_list_peek_front(&bus->sinks);

    while (link) {
        struct gf_event_sink *sink = sink_of(link);

        link = gf_list_next(&bus->sinks, link);
        if ((wanted_by(bus, sink) & event->classes) && sees(bus, sink, event->db))
            sink->take(sink, event);
    }
}

static void events_emit(struct gf_events *events, struct gf_exec *x, uint32_t classes,
                        const char *name, uint32_t db, struct gf_bytes key)
{
    const struct gf_event_bus *bus = gf_container(events, struct gf_event_bus, events);
    struct gf_event event = {
        .x = x, .classes = classes, .name = name, .db = db, .key = key, .client = bus->client};

    events_tell(bus, &event);
}

void gf_events_init(struct gf_event_bus *bus)
{
    *bus = (struct gf_event_bus){.store.events.emit = events_emit, .hidden_first = UINT32_MAX};
    gf_list_init(&bus->sinks);
    gf_list_init(&bus->moments.late);
}

void gf_events_answer_stores(struct gf_event_bus *bus)
{
    bus->events = wanted_now(bus);
}

/* A module for older headers tells of a change only if GF_EVENT_CHANGED is wanted. */
void gf_events_stamp(struct gf_event_bus *bus, bool is_on)
{
    bus->stamps = is_on ? GF_EVENT_STAMP | GF_EVENT_CHANGED : 0;
    bus->events = wanted_now(bus);
}

void gf_events_add(struct gf_event_bus *bus, struct gf_event_sink *sink)
{
    GF_ASSERT(sink->take != NULL || sink->cleared != NULL || sink->swapped != NULL);
    gf_list_push_back(&bus->sinks, &sink->link);
    bus->events = wanted_now(bus);
}

void gf_events_remove(struct gf_event_bus *bus, struct gf_event_sink *sink)
{
    gf_list_remove(&sink->link);
    bus->events = wanted_now(bus);
}

void gf_events_want(struct gf_event_bus *bus, struct gf_event_sink *sink, uint32_t wanted)
{
    GF_ASSERT(!gf_link_is_free(&sink->link));
    if (sink->wanted == wanted)
        return;
    sink->wanted = wanted;
    bus->events = wanted_now(bus);
}

void gf_events_lend(struct gf_event_bus *bus)
{
    bus->lent++;
    bus->events = wanted_now(bus);
}

void gf_events_return(struct gf_event_bus *bus)
{
    GF_ASSERT(bus->lent > 0);
    bus->lent--;
    bus->events = wanted_now(bus);
}

void gf_events_gone(struct gf_event_bus *bus, uint32_t db, struct gf_bytes key, uint32_t class,
                    const char *name)
{
    struct gf_event event = {
        .classes = class | GF_EVENT_CHANGED, .name = name, .db = db, .key = key};

    if (bus->events.wanted & event.classes)
        events_tell(bus, &event);
}

void gf_events_cleared(struct gf_event_bus *bus, struct gf_partition *partition, uint32_t db)
{
    for (struct gf_link *link = gf_list_peek_front(&bus->sinks); link;
         link = gf_list_next(&bus->sinks, link)) {
        struct gf_event_sink *sink = sink_of(link);

        if (sink->cleared && sees(bus, sink, db))
            sink->cleared(sink, partition, db);
    }
}

void gf_events_swapped(struct gf_event_bus *bus, struct gf_partition *partition, uint32_t a,
                       uint32_t b)
{
    for (struct gf_link *link = gf_list_peek_front(&bus->sinks); link;
         link = gf_list_next(&bus->sinks, link)) {
        struct gf_event_sink *sink = sink_of(link);

        if (sink->swapped)
            sink->swapped(sink, partition, a, b);
    }
}

void gf_events_check(const struct gf_event_bus *bus)
{
    GF_ASSERT(bus->events.wanted == wanted_now(bus).wanted);
    GF_ASSERT(bus->events.emit == events_emit);
}
