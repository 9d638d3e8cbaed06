/* The state of this room on one core, and the questions that all its files ask. */
#pragma once

#include "shards/base/partitions/events.h"
#include "shards/base/partitions/hidden.h"
#include "shards/base/partitions/slot.h"

struct gf_keyspace;

#define GF_HINTS_ERROR_SIZE 200

/* Of one destination, and the partitions that this core serves. They are up to a tick old. */
struct gf_hint_figures {
    uint64_t keys_count;             /* that have a hint */
    uint64_t size;                   /* bytes of those hints, about */
    uint64_t oldest_ms;              /* Unix time of the oldest; 0: there is none */
    uint64_t delivered_count;        /* entries or messages, since the start */
    uint64_t dropped_count;          /* hints, since the start */
    uint64_t conflicts_count;        /* writes that have lost a merge here */
    char error[GF_HINTS_ERROR_SIZE]; /* why the last delivery has failed; or empty */
};

struct gf_hints {
    struct gf_event_sink sink;      /* of the captures */
    struct gf_capture *captures;    /* that run or pause, the latest first; borrowed */
    struct gf_survey *survey;       /* NULL until there is a destination; owned */
    char (*tags)[GF_SLOT_TAG_SIZE]; /* by partition, as far as they were needed; or NULL; owned */
    struct gf_buf overdue;          /* see gf_departure_take_overdue */
    uint64_t overdue_size;          /* bytes of the hints that those keys will leave, about */
    struct gf_key_edit *reaping;    /* while gf_departure_reap frees its fields; borrowed */
    struct gf_hint_figures figures[GF_DESTINATIONS_MAX];
    int64_t expiry_credits[GF_FEEDS_MAX]; /* bytes; see expiry_share.h */
    uint32_t expiry_awaits;               /* the feeds for which the search has stopped */
};

void gf_hints_init(struct gf_worker *worker);
void gf_hints_deinit(struct gf_worker *worker);
void gf_hints_apply_settings(struct gf_worker *worker);

/* gf_hints_defined, gf_hints_covering - sets of destinations: all; those that cover a key. */
uint32_t gf_hints_defined(const struct gf_worker *worker);
uint32_t gf_hints_covering(const struct gf_worker *worker, struct gf_bytes key);

/* gf_hints_destination - or NULL. It is valid until the settings change. */
const struct gf_destination *gf_hints_destination(const struct gf_worker *worker, uint32_t index);

/* gf_hints_site_of - the other site, if it covers the key; or NULL. */
const struct gf_destination *gf_hints_site_of(const struct gf_worker *worker, struct gf_bytes key);

/* gf_hints_db - the number of a hidden database: enum gf_hidden, or a destination's index. */
uint32_t gf_hints_db(const struct gf_worker *worker, uint32_t hidden);

/* gf_hints_tag - a key that stands for the partition. */
const char *gf_hints_tag(const struct gf_worker *worker, uint32_t partition);

/* gf_hints_is_served - the partition's writes run on this core now. */
bool gf_hints_is_served(const struct gf_worker *worker, uint16_t partition);

/* gf_hints_keyspace - a hidden database, if it has keys, and its partition is served and at hand;
 * otherwise NULL. */
struct gf_keyspace *gf_hints_keyspace(const struct gf_worker *worker, uint16_t partition,
                                      uint32_t hidden);
