/* The commands of a link that run where their key is. hints_command.c has their rows.
 *
 * From the other site:
 *   SITE.HELLO key link beat [STEP]             notes the other site's beat, with STEP raises this
 *                                               one's, and answers the numbers of enum gf_site_fact
 *   SITE.MERGE key link side deadline message   1: merged; 0: send it again
 *
 * From this site's couriers:
 *   HINTS MESSAGE key link previous             the next message and its receipt; or nothing.
 *                                               `previous` is empty, or the receipt before it
 *   HINTS SETTLE key link receipt               that message is merged; 1: there is more to send
 *   HINTS ADOPT key link                        the first copy; 1: pause it. Link 0 only checks
 *   HINTS COPIED key link                       sets GF_FACT_IS_COPIED
 *   HINTS AGE key                               a number of the core's sequence, which ends; up to
 *                                               which the key's partition is confirmed
 *                                               (hints/survey.h); and its number of hints
 *
 * The key of HELLO and COPIED is the link's first prefix. GF_HIDDEN_STATE has the facts there.
 * A HELLO with beat 0 leaves an *invitation* at a site without a link. Only the invited site can
 * join that link, and only until the first beat.
 *
 * A site raises its *beat* before its messages leave, and after it has merged the other's. The
 * other site notes that beat before it merges or confirms them. So a site whose beat is below what
 * the other has seen has gone back to older data. A courier checks that before it raises one.
 */
#pragma once

#include "shards/storage/hints/key_edit.h"

/* Their order is on the wire, and their numbers are stored as fields. New ones go at the end. */
enum gf_site_fact {
    GF_FACT_VERSION, /* gf_linked_key_version_max */
    GF_FACT_TIME_MS,
    GF_FACT_LINK, /* its number; 0: the site has none */
    GF_FACT_SIDE,
    GF_FACT_TERMS,      /* gf_destination_terms */
    GF_FACT_SIZE_MAX,   /* of a key and its message: more could end the connection */
    GF_FACT_INVITATION, /* the number of that link; or 0 */
    GF_FACT_BEAT,       /* 0 until the first contact */
    GF_FACT_SEEN,       /* the other site's highest beat */
    GF_FACT_IS_COPIED,  /* the first copy has given each key its hint */
    GF_FACTS_COUNT
};

/* x's arguments are at the word behind the key. */
void gf_site_step_hello(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_merge(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_message(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_settle(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_adopt(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_copied(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_age(struct gf_exec *x, struct gf_key_edit *edit);
