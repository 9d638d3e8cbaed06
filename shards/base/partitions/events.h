/* The key events of one core, and the list of sinks that receive them.
 *
 *   a command -- gf_exec_changed --> bus.events -- emit --> every sink that wants this class
 *   expiry, eviction ------------------- gf_events_gone ----^
 *   FLUSHDB, FLUSHALL, SWAPDB ---- gf_events_cleared, _swapped --> every sink that has the callback
 *
 * A sink is called during the change, on the core that makes it. That core owns the key's
 * partition, or has borrowed it for a command over several cores. So a sink must keep its
 * state about single keys in the partition, not in the worker. Such a sink names in `wanted_lent`
 * the events that it needs from borrowed partitions.
 *
 * When nobody wants anything, a command pays one test (modules/exec.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "modules/store.h"
#include "shards/base/partitions/moment.h"

struct gf_partition;

/* One thing that happened. */
struct gf_event {
    struct gf_exec *x; /* the command that did it; NULL: none, it expired or was evicted  */
    uint32_t classes;  /* enum gf_event_class                                             */
    const char *name;  /* Redis's name of the event; NULL: it has none                    */
    uint32_t db;
    struct gf_bytes key; /* until the call returns                                          */
    uint64_t client;     /* CLIENT ID of who did it; 0: nobody                              */
};

/* Embedded in whoever listens; zeroed = on no bus. */
struct gf_event_sink {
    struct gf_link link;  /* the bus's list                                                 */
    uint32_t wanted;      /* enum gf_event_class; set it with gf_events_want                */
    uint32_t wanted_lent; /* ... and these, while partitions of other cores are here        */
    bool sees_hidden;     /* it also hears of the databases of hidden.h                     */
    /* Must not touch keyspaces, nor begin a command: note what is to be done afterwards.
     * NULL for a sink that never wants any class. */
    void (*take)(struct gf_event_sink *sink, const struct gf_event *event);
    /* GF_EXEC_DID, while it wants any class. NULL: does not care. */
    void (*did)(struct gf_event_sink *sink, struct gf_exec *x, const struct gf_bytes *words,
                uint32_t count);
    /* Before every key of a database goes, and before two databases change places; told once for
     * each partition, whatever is wanted. The keyspaces may be looked at. NULL: does not care. */
    void (*cleared)(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db);
    void (*swapped)(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                    uint32_t b);
};

/* All sinks of one core.
 *
 * Invariants (gf_events_check walks them):
 *   events.wanted == all `wanted` of the sinks, and `wanted_lent` too while lent > 0;
 *   and `stamps`, and GF_EVENTS_STORE once somebody answers for that
 */
struct gf_event_bus {
    union {
        struct gf_events events; /* first: what execs are given */
        struct gf_store_events store;
    };
    struct gf_list sinks;  /* gf_event_sink.link, in the order of gf_events_add; borrowed  */
    uint32_t lent;         /* commands that run over partitions of other cores now         */
    uint64_t client;       /* of the command that runs now; 0: of nobody                   */
    uint32_t stamps;       /* the classes that gf_events_stamp adds to events.wanted       */
    uint32_t hidden_first; /* the first hidden database */
    struct gf_moments moments;
};

void gf_events_init(struct gf_event_bus *bus);

/* gf_events_answer_stores - `store.may_store` has been set. */
void gf_events_answer_stores(struct gf_event_bus *bus);

/* gf_events_stamp - whether a change sets its key's access time, as the LRM policies need. */
void gf_events_stamp(struct gf_event_bus *bus, bool is_on);

/* gf_events_add, gf_events_remove - `take` and the other callbacks are set before. */
void gf_events_add(struct gf_event_bus *bus, struct gf_event_sink *sink);
void gf_events_remove(struct gf_event_bus *bus, struct gf_event_sink *sink);

/* gf_events_want - a sink on the bus wants these classes from now on, and no others. */
void gf_events_want(struct gf_event_bus *bus, struct gf_event_sink *sink, uint32_t wanted);

/* gf_events_lend, gf_events_return - around a run over partitions of other cores. */
void gf_events_lend(struct gf_event_bus *bus);
void gf_events_return(struct gf_event_bus *bus);

/* gf_events_gone - a key goes that no command removed, or a part of its value.
 *
 * class      GF_EVENT_EXPIRED, GF_EVENT_EVICTED …; GF_EVENT_CHANGED is added
 * name       of the event
 */
void gf_events_gone(struct gf_event_bus *bus, uint32_t db, struct gf_bytes key, uint32_t class,
                    const char *name);

/* gf_events_cleared, gf_events_swapped - called by the space of a command, before it does it. */
void gf_events_cleared(struct gf_event_bus *bus, struct gf_partition *partition, uint32_t db);
void gf_events_swapped(struct gf_event_bus *bus, struct gf_partition *partition, uint32_t a,
                       uint32_t b);

/* gf_events_check - asserts the invariants. */
void gf_events_check(const struct gf_event_bus *bus);
