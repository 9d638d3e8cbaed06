/* A key that the other site covers: lends it and its hints to the rules in modules/sites/. */
#pragma once

#include "modules/sites/sites.h"
#include "shards/storage/hints/gaps.h"

struct gf_destination;
struct gf_reply;

/* The two lowest bits of gf_destination.epoch_ms. */
enum gf_epoch_bit {
    GF_EPOCH_SIDE = 1,  /* that has begun it, so that no two sites begin the same epoch */
    GF_EPOCH_OLDER = 2, /* the other site has gone back to older data */
};

struct gf_linked_key {
    struct gf_site_key key; /* first */
    struct gf_key_edit *edit;
    struct gf_gaps gaps;
    const struct gf_object *filter; /* borrowed; or NULL */
};

/* gf_linked_key_open - while a site is linked. The result lasts as long as `linked` and `edit`. */
struct gf_site_key *gf_linked_key_open(struct gf_linked_key *linked, struct gf_key_edit *edit);

/* gf_linked_key_version_max - the highest of modules/sites/ that all nodes of this site know. */
uint8_t gf_linked_key_version_max(const struct gf_worker *worker);

enum gf_site_races gf_linked_key_races(const struct gf_destination *site);

/* gf_linked_key_refuses - answers the reason, if the other site could not merge this write.
 *
 * has_hints  x's space has the hidden databases, and is no set of copies
 */
bool gf_linked_key_refuses(const struct gf_worker *worker, struct gf_exec *x, bool has_hints);

/* gf_linked_key_reply_refusal - an error with a reason of sites.h. */
void gf_linked_key_reply_refusal(struct gf_reply *reply, const char *reason);

/* The covered keys of one write, with what they were before it. Zeroed at first. */
struct gf_site_writes {
    struct gf_buf all; /* as linked_key.c lays them out */
    size_t last;       /* the index of the last that has changed */
};

/* gf_site_writes_prepare - x's command is about to run. The edit's key must last until the end. */
void gf_site_writes_prepare(struct gf_site_writes *writes, struct gf_key_edit *edit,
                            const struct gf_exec *x);

/* gf_site_writes_note - the key has changed. It must last until the end. */
void gf_site_writes_note(struct gf_site_writes *writes, struct gf_bytes key);

/* gf_site_writes_end - stamps the changes, and frees all. Returns whether there were any. */
bool gf_site_writes_end(struct gf_site_writes *writes, const struct gf_edit_cause *cause,
                        const struct gf_exec *x);
