/* One of two sites, without a server. Every key is covered, and the databases 1 to 4 are the
 * hidden ones. The two sites have different hash seeds, and different limits for small forms. */
#pragma once

#include "modules/keyspace/dump.h"
#include "modules/sites/sites.h"
#include "support/exec_fixture.h"

struct site_fixture {
    struct exec_fixture exec;
    enum gf_site_races races; /* GF_SITE_ALLOWS_RACES at first */
    uint64_t runs;            /* commands that the merge has run */
    uint64_t lost_count;      /* of the merges of site_send */
    size_t message_max;       /* the largest message of site_send, in bytes */
    struct gf_buf events;     /* names of the events of the data, each with a space behind it */

    struct gf_buf dropped;  /* the filter: its items */
    uint32_t error_percent; /* of other items, for which it says yes */

    /* The fixture's own: */
    struct gf_site_key key;
    struct gf_buf changed; /* names of keys */
    struct gf_buf answer;
};

void site_fixture_init(struct site_fixture *site, uint8_t number);
void site_fixture_deinit(struct site_fixture *site);

/* site_fixture_reset - no keys, and this time. */
void site_fixture_reset(struct site_fixture *site, uint64_t now_ms);

/* site_key - valid until the next call with this site. */
struct gf_site_key *site_key(struct site_fixture *site, struct gf_bytes name);

/* site_run_words, site_run - a client's command. Returns its raw reply, or the reason why it was
 * refused. The line is split at spaces. */
const char *site_run_words(struct site_fixture *site, const struct gf_bytes *words, uint32_t count);
const char *site_run(struct site_fixture *site, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* site_advance - time passes, and keys expire. */
void site_advance(struct site_fixture *site, uint64_t time_ms);

/* site_names - replaces `names` with the live keys, as gf_load_bytes reads them. */
struct gf_loader site_names(struct site_fixture *site, enum gf_site_db db, struct gf_buf *names);

/* site_send - reads, merges and confirms one message for each key. false: there was none. */
bool site_send(struct site_fixture *from, struct site_fixture *to);

/* site_drop - drops the key's hint into the filter. site_forget - empties that. */
void site_drop(struct site_fixture *site, struct gf_bytes name);
void site_forget(struct site_fixture *site);

/* site_evict - the key must be there. */
void site_evict(struct site_fixture *site, struct gf_bytes name);

/* site_compare - checks one key of `from` at the other site, as a comparison does. */
void site_compare(struct site_fixture *from, struct site_fixture *to, struct gf_bytes name,
                  enum gf_site_role role);

/* site_settle - sends in both directions until nothing is left. */
void site_settle(struct site_fixture *a, struct site_fixture *b);

/* site_digest - of all keys, values and deadlines in a database; 0 if it is empty.
 * site_key_digest - the same for one key. */
uint64_t site_digest(struct site_fixture *site, enum gf_site_db db);
uint64_t site_key_digest(struct site_fixture *site, enum gf_site_db db, struct gf_bytes name);
