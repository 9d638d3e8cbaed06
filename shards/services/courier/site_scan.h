/* A walk over the keys that a link covers, on all nodes. It tells whether they can be sent, or
 * sends them all, or sends those that differ at the other site. */
#pragma once

#include "modules/sites/sites.h"
#include "shards/services/courier/site_dialog.h"

#define GF_SITE_KEY_SHOWN_SIZE 60u /* in an error */

/* The owner sets the first paragraph, and zeroes the rest. */
struct gf_site_scan {
    struct gf_courier *courier;
    const struct gf_destination *site;
    uint64_t link;                 /* its number, to adopt the keys; 0 only looks at them */
    struct gf_site_dialog *dialog; /* open, to check them first; or NULL. Only then: */
    enum gf_site_role role;
    uint64_t dropped_ms, other_dropped_ms; /* see `dropped` in site_steps.h */
    struct gf_buf extra; /* further keys, for the first step: words of RESP; owned */

    uint64_t cursor;
    uint64_t keys_count, steps_count;
    bool is_over;
    uint64_t crowded_ns;   /* since when a node has had enough hints; or 0 */
    struct gf_buf crowded; /* one of its keys, if it is of this site; owned */
};

/* gf_site_scan_step - some pages. false: it has failed, or must pause, and may be repeated. */
bool gf_site_scan_step(struct gf_site_scan *scan);

void gf_site_scan_deinit(struct gf_site_scan *scan);
