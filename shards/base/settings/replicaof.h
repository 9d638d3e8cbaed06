/* The syntax of the options replicaof and replicaof-status, which from_redis/ sets together. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_option;

#define GF_SOURCE_HOST_MAX 256
#define GF_SOURCE_WHY_MAX 320
#define GF_SOURCE_STATUS_MAX (GF_SOURCE_WHY_MAX + 40)

struct gf_source_address {
    char host[GF_SOURCE_HOST_MAX]; /* empty: none */
    uint16_t port;
};

enum gf_source_state {
    GF_SOURCE_CONNECTING,   /* a full copy is needed, and has not begun */
    GF_SOURCE_RECEIVING,    /* the snapshot is awaited, spooled and checked */
    GF_SOURCE_LOADING,      /* it replaces the data */
    GF_SOURCE_FOLLOWING,    /* the stream is applied */
    GF_SOURCE_RECONNECTING, /* the same, but a link is broken */
    GF_SOURCE_STOPPED,      /* until an operator acts */
    GF_SOURCE_ENDING,       /* keys expire again, and clients may write next */
};

struct gf_source_status {
    enum gf_source_state state;
    bool has_replaced;           /* the data from before REPLICAOF is gone */
    bool is_partial;             /* ... and the snapshot in its place is not loaded to its end */
    bool needs_tls;              /* tls-replication, which is not stored, has been on */
    char why[GF_SOURCE_WHY_MAX]; /* what is wrong; or empty */
};

/* gf_settings_is_of_source - it is one of the two options. `row` may be NULL. */
bool gf_settings_is_of_source(const struct gf_option *row);

/* Both return none for what is no address. The text is "host port". */
struct gf_source_address gf_source_address_of(struct gf_bytes host, int64_t port);
struct gf_source_address gf_source_address_parse(const char *text);

bool gf_source_address_equal(const struct gf_source_address *a, const struct gf_source_address *b);

const char *gf_source_state_name(enum gf_source_state state);

/* The text is "tls" if so, the state's name, "kept" or "replaced", "(partial)" if so and
 * not loading, and the reason. Release 0.3.0 takes that word for a part of the reason.
 * Any text can be parsed. */
struct gf_source_status gf_source_status_parse(const char *text);
void gf_source_status_format(const struct gf_source_status *status,
                             char ret_text[GF_SOURCE_STATUS_MAX]);
