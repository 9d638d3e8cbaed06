/* A courier's talk with the other site, as the user `masteruser`. Each failure fails the courier's
 * round, and a broken connection is opened again at its next use. */
#pragma once

#include "shards/services/courier/courier.h"
#include "shards/services/courier/site_steps.h"
#include "shards/services/outbound/outbound.h"

struct gf_site_dialog {
    struct gf_courier *courier;
    const struct gf_destination *site; /* borrowed; not the core's own, which may be replaced */
    struct gf_outbound outbound;
    struct gf_buf replies;
};

struct gf_site_facts {
    uint64_t of[GF_FACTS_COUNT];
    struct gf_source_address address; /* that its link calls; the port is 0 if it does not tell */
    bool needs_tls;
};

/* gf_site_dialog_run - gf_courier_run at the other site, after gf_site_dialog_ask has connected.
 * After a failure it returns the replies that have come. */
struct gf_bytes gf_site_dialog_run(struct gf_site_dialog *dialog);

/* gf_site_dialog_ask - SITE.HELLO there. It also checks the protocol and the clock.
 * gf_site_dialog_ask_own - the facts of this site. */
bool gf_site_dialog_ask(struct gf_site_dialog *dialog, uint64_t beat,
                        struct gf_site_facts *ret_facts);
bool gf_site_dialog_ask_own(struct gf_site_dialog *dialog, struct gf_site_facts *ret_facts);

/* gf_site_dialog_add_beat - adds SITE.HELLO to the courier's pipeline, for either site.
 * gf_site_dialog_next_beat - takes its reply. Returns the beat of that site; 0 after a failure. */
void gf_site_dialog_add_beat(struct gf_site_dialog *dialog, uint64_t seen, bool steps);
uint64_t gf_site_dialog_next_beat(struct gf_site_dialog *dialog, struct gf_bytes *replies);

/* gf_site_dialog_note - raises a fact of this site. */
bool gf_site_dialog_note(struct gf_site_dialog *dialog, enum gf_site_fact fact, uint64_t value);

/* gf_site_dialog_add_link - adds a command that has the words of a link behind `front`. */
void gf_site_dialog_add_link(struct gf_courier *courier, const struct gf_destination *site,
                             const struct gf_bytes *front, uint32_t count);

/* gf_site_dialog_amend - replaces this site's link, if that still is dialog->site. */
bool gf_site_dialog_amend(struct gf_site_dialog *dialog, const struct gf_destination *site);

void gf_site_dialog_close(struct gf_site_dialog *dialog);
