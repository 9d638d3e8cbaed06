/* One message on its way into a key: what the receiver's files share. */
#pragma once

#include "modules/sites/message.h"
#include "modules/sites/sites.h"

#define GF_SITE_NO_ROOM "this site cannot store the value"
#define GF_SITE_LATER_TYPE "a value of a new type waits until both sites are updated"

/* See overlay.h. */
struct gf_site_overlay {
    enum gf_site_kind kind; /* of the marks; GF_SITE_NONE: there is nothing to lay */
    struct gf_buf kept;     /* of this site's value; owned */
};

struct gf_site_merge {
    struct gf_site_key *key;
    struct gf_site_hint hint;
    struct gf_site_message message;
    /* The whole value is erased, but its DEL is put off: a SET over a SET is one event. */
    bool is_erased;
    bool has_new_ground; /* the message has brought one, with all of its marks */
    /* The cells that outlast the erased value: each is 1 if it is unconfirmed or else 0, and then
     * as in a message. They are merged after the message's own. */
    struct gf_buf survivors;
    struct gf_buf joined; /* see tail.h */
    struct gf_site_overlay overlay;
    uint64_t last_write; /* the latest stamp of what arrives, or is unconfirmed here */
    struct gf_site_merged result;
};

static inline const struct gf_object *gf_site_merge_value(struct gf_site_merge *merge)
{
    return merge->is_erased ? NULL : gf_site_find(merge->key, GF_SITE_DATA);
}

/* The value may be from before the epoch, and the comparison may not have replaced it yet. */
static inline bool gf_site_merge_is_outdated(struct gf_site_merge *merge)
{
    const struct gf_site_head *head = &merge->hint.head;

    return merge->key->yields && merge->key->epoch_ms != 0 && head->floor == GF_STAMP_NEVER &&
           merge->hint.dropped_cells == GF_STAMP_NEVER &&
           (head->since_ms < merge->key->epoch_ms ||
            !gf_site_hint_has_records(&merge->hint, GF_SITE_UNCONFIRMED));
}

/* gf_site_replace - all that the message's floor and its part of a value ask for. Returns true if
 * its cells have gone into the draft, and are not to be merged. */
bool gf_site_replace(struct gf_site_merge *merge);

/* gf_site_replace_ground - erases the value, but for its marks. */
void gf_site_replace_ground(struct gf_site_merge *merge);

/* gf_site_replace_delete - runs the DEL that was put off. */
void gf_site_replace_delete(struct gf_site_merge *merge);
