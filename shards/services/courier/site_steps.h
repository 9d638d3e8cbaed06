/* The commands of a link that run where their key is. hints_command.c has their rows.
 *
 * From the other site:
 *   SITE.HELLO key link beat [STEP]             notes the other site's beat, with STEP raises this
 *                                               one's, and answers the numbers of enum gf_site_fact
 *   SITE.HELLO key 0 0 RESTORED                 (from a restore) leaves the trace of hints/gaps.h
 *   SITE.MERGE key link side deadline message   1: merged; 0: send it again; or a time for RESEND
 *   SITE.MERGE key link side dropped check      the bits of enum gf_site_checked
 *
 * From this site's couriers:
 *   HINTS MESSAGE key link previous             the next message and its receipt; or nothing.
 *                                               `previous` is empty, or the receipt before it
 *   HINTS SETTLE key link receipt               that message is merged; 1: there is more to send
 *   HINTS RESEND key link time                  the other site wants the whole value
 *   HINTS CHECK key link role                   the key's check
 *   HINTS ADOPT key link [role dropped]         sends the key; 1: pause. Link 0 only checks
 *   HINTS DROP key link ticket is_full          drops the hint, unless the ticket's time has passed
 *   HINTS FENCE key link deadline               the key's partition merges no message with an
 *                                               earlier one; answers its keys that have a draft
 *   HINTS FORGET key link dropped               removes the filter of the key's partition
 *   HINTS NOTE key link fact value              raises a fact
 *   HINTS COPIED key link                       the same for GF_FACT_IS_COPIED, also in version 1
 *   HINTS AGE key                               a number of the core's sequence, which ends; up to
 *                                               which the key's partition is confirmed
 *                                               (hints/survey.h); and its number of hints
 *
 * `dropped` is the GF_FACT_DROPPED_MS of the site that runs the command, as the comparison knows
 * it. After a later drop the command does nothing, since the comparison will begin again.
 *
 * The key of HELLO, NOTE and COPIED is the link's home. GF_HIDDEN_STATE has the facts there. Behind
 * them, HELLO answers the host and the port of the link, and 1 if it has TLS.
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
    /* go-fish 0.3.0 ends here. */
    GF_FACT_EPOCH_MS,
    GF_FACT_ROLE,
    GF_FACT_PREFIXES_COUNT,
    GF_FACT_HAS_TRACE,  /* of a link with this home (hints/gaps.h) */
    GF_FACT_SEEN_MS,    /* when GF_FACT_SEEN last rose */
    GF_FACT_DROPPED_MS, /* the latest *ticket*: hints may be dropped until then; or 0 */
    GF_FACT_OVERFLOWED, /* some were dropped without their items */
    GF_FACT_STAGE,      /* of the comparison: see site_comparison.h */
    GF_FACT_COMPARED,   /* the site's goal in the last one that has ended; or 0 */
    GF_FACTS_COUNT
};

enum gf_site_checked {
    GF_CHECKED_WANTS_VALUE = 1,
    GF_CHECKED_IS_CROWDED = 2, /* the site has enough hints for now */
};

/* x's arguments are at the word behind the key. */
void gf_site_step_hello(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_merge(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_message(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_settle(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_adopt(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_resend(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_check(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_drop(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_fence(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_forget(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_note(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_copied(struct gf_exec *x, struct gf_key_edit *edit);
void gf_site_step_age(struct gf_exec *x, struct gf_key_edit *edit);
