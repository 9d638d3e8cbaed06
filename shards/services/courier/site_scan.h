/* A walk over the keys that a link covers, on all nodes: the first copy, and the checks before it.
 */
#pragma once

#include "shards/services/courier/courier.h"

#define GF_SITE_KEY_SHOWN_SIZE 60u /* in an error */

/* The owner sets the first paragraph, and zeroes the rest. */
struct gf_site_scan {
    struct gf_courier *courier;
    const struct gf_destination *site;
    uint64_t link; /* its number, to adopt the keys; 0 only checks that they could be sent */

    uint64_t cursor;
    uint64_t keys_count;
    bool is_over;
    bool is_crowded;       /* a node has enough hints for now ... */
    struct gf_buf crowded; /* ... and this key; owned */
};

/* gf_site_scan_step - one page. false: it has failed, or must pause, and may be repeated. */
bool gf_site_scan_step(struct gf_site_scan *scan);
