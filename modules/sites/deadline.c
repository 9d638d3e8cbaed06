/* See deadline.h. */
#include "modules/sites/deadline.h"

#include "modules/sites/dropped.h"

/* Just above the deadline of the old value, so that every other one wins. A stamp that is
 * forgotten or dropped is not above the key's highest. */
static uint64_t removal_stamp(const struct gf_site_hint *hint)
{
    uint64_t known = hint->head.deadline_stamp;

    return gf_stamp_after(known > GF_STAMP_OLD ? known : hint->known_top, hint->key->site);
}

/* A drop may have taken what this site knew of that deadline. Beside a draft, a deadline that is
 * not over belongs to the arriving value. */
static bool old_value_may_have_deadline(const struct gf_site_hint *hint)
{
    bool is_of_draft =
        hint->head.draft_floor != GF_STAMP_NEVER && hint->known_deadline_ms > hint->key->now_ms;

    return (hint->known_deadline_ms != 0 && !is_of_draft) || gf_site_dropped_has_key(hint);
}

/* Version 1 knows no rule for a deadline that the new key's site has forgotten. */
void gf_site_deadline_follow(struct gf_site_hint *hint, const struct gf_site_write *write,
                             uint64_t stamp)
{
    bool is_new = write->kind == GF_SITE_NONE;

    if (write->sets_deadline || hint->head.deadline_ms != write->deadline_ms ||
        (is_new && hint->key->version == 1)) {
        gf_site_hint_stamp_deadline(hint, stamp);
    } else if (is_new && old_value_may_have_deadline(hint)) {
        gf_site_hint_stamp_deadline(hint, removal_stamp(hint));
        gf_site_hint_echo_deadline(hint);
    }
}

/* The sender has known the deadline of a value that is gone, and has forgotten both. If it has
 * another stamp, its message is rather late, unless it was written after that deadline.
 * In version 1 a new key stamps its deadline, so that stamp decides. */
static bool key_is_made_anew(const struct gf_site_head *head, const struct gf_site_message *message)
{
    return message->version > 1 && !head->sends_deadline && head->deadline_ms != 0 &&
           message->deadline_ms == 0 && message->live_top > head->deadline_stamp &&
           (message->deadline_stamp <= GF_STAMP_OLD ||
            message->live_top >> GF_STAMP_TIME_SHIFT >= head->deadline_ms);
}

/* This site has set that deadline, has forgotten it with its value, and has made the key anew. */
static bool deadline_is_outlived(const struct gf_site_hint *hint,
                                 const struct gf_site_message *message)
{
    return hint->head.deadline_stamp == GF_STAMP_OLD &&
           gf_stamp_is_of(message->deadline_stamp, hint->key->site) &&
           message->deadline_ms != hint->head.deadline_ms && message->version > 1;
}

/* Under one stamp, no deadline is only what key_is_made_anew has concluded from a late message. */
static bool deadline_wins(const struct gf_site_hint *hint, const struct gf_site_message *message)
{
    const struct gf_site_head *head = &hint->head;

    if (message->is_deadline_over) /* this site may have forgotten it, and made the key anew */
        return false;
    if (message->deadline_stamp != head->deadline_stamp)
        return message->deadline_stamp > head->deadline_stamp;
    return head->deadline_stamp == GF_STAMP_OLD ? hint->key->yields : message->deadline_ms != 0;
}

void gf_site_deadline_merge(struct gf_site_hint *hint, const struct gf_site_message *message,
                            bool had_value)
{
    struct gf_site_head *head = &hint->head;

    /* The other site may forget this stamp before it hears of the expiry. */
    if (message->deadline_stamp >= head->cause.expired_stamp)
        head->cause.expired_stamp = GF_STAMP_NEVER;
    if (had_value && deadline_is_outlived(hint, message)) {
        gf_site_hint_stamp_deadline(hint, gf_stamp_after(message->deadline_stamp, hint->key->site));
        gf_site_hint_echo_deadline(hint);
    } else if (message->deadline_stamp == head->deadline_stamp &&
               message->deadline_ms == head->deadline_ms) {
        /* A later message may have shown that the sender has lost it. */
        if (head->sends_deadline != GF_SITE_DEADLINE_REPEATED)
            head->sends_deadline = false;
    } else if (deadline_wins(hint, message)) {
        head->deadline_ms = message->deadline_ms;
        head->deadline_stamp = message->deadline_stamp;
        head->sends_deadline = false;
    } else if (!had_value && key_is_made_anew(head, message)) {
        head->deadline_ms = 0;
        head->sends_deadline = true;
        gf_site_hint_echo_deadline(hint);
    }
}

void gf_site_deadline_apply(struct gf_site_hint *hint, const struct gf_site_message *message)
{
    struct gf_site_key *key = hint->key;
    const struct gf_object *object = gf_site_find_key(key, GF_SITE_DATA);
    uint64_t deadline_ms = hint->head.deadline_ms;
    char text[GF_I64_TEXT_MAX];

    /* The sender may have forgotten it, with its own copy of the value. */
    if (object && deadline_ms != message->deadline_ms && message->version > 1)
        gf_site_hint_echo_deadline(hint);
    if (!object || gf_object_expire_ms(object) == deadline_ms)
        return;
    if (deadline_ms == 0) {
        gf_site_run_plain(key, GF_SITE_DATA, "PERSIST");
    } else if (deadline_ms > key->now_ms) {
        (void)GF_SITE_RUN(key, GF_SITE_DATA, "PEXPIREAT", gf_bytes_of_u64(text, deadline_ms));
    } else {
        gf_site_run_plain(key, GF_SITE_DATA, "DEL");
        gf_site_hint_expire(hint);
    }
}
