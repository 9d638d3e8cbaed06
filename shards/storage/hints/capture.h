/* Turns one write into hints, in the same entry of the log.
 *
 *     gf_capture_init --> gf_capture_prepare --> the write, and its logging --> gf_capture_end
 *                         removes its expired keys   a sink notes the changes   writes the hints
 */
#pragma once

#include "modules/row.h"
#include "shards/base/settings/destinations.h"
#include "shards/storage/hints/feed_stream.h"
#include "shards/storage/hints/linked_key.h"

/* On the stack of the write, which may pause. */
struct gf_capture {
    struct gf_capture *next;
    struct gf_edit_cause cause;
    const struct gf_exec *x;      /* whose events count; its `command` may be NULL */
    struct gf_bytes command_name; /* if `x` has no command, because that ran on another node */
    struct gf_buf changes;        /* as capture.c lays them out */
    struct gf_buf said;           /* GF_EXEC_DID of the next change, in RESP */
    struct gf_site_writes site;
    bool has_stamped; /* after the end: it has written a hint for the site */
    bool is_flush;
    struct gf_feed_flush flush;
};

/* gf_capture_is_needed - false: this command, which does not pause, changes no covered key. */
static inline bool gf_capture_is_needed(const struct gf_destinations *destinations,
                                        const struct gf_command *command,
                                        const struct gf_bytes *words)
{
    struct gf_bytes key;

    if (!(command->flags & GF_WRITE) || (command->more_flags & GF_EDITS_HINTS))
        return false;
    if (!gf_command_has_one_key(command))
        return true;
    key = words[command->key_first];
    return (key.size == 0 || destinations->by_initial[(uint8_t)key.data[0]] != 0) &&
           gf_destinations_covering(destinations, key) != 0;
}

/* gf_capture_may_change - x's command may change the key in word `at`, in database 0. */
bool gf_capture_may_change(const struct gf_exec *x, uint32_t at);

/* gf_capture_init - gf_capture_end must follow, with the write's partitions at hand. */
void gf_capture_init(struct gf_capture *capture, const struct gf_edit_cause *cause,
                     const struct gf_exec *x);

/* gf_capture_prepare - for the keys of x's command. gf_capture_prepare_copy - for a value that a
 * command has changed on another node, with the event of that change. */
void gf_capture_prepare(struct gf_capture *capture);
void gf_capture_prepare_copy(struct gf_capture *capture, struct gf_bytes key,
                             struct gf_bytes event);

void gf_capture_end(struct gf_capture *capture);

/* gf_captures_listen - after a change of the destinations. */
void gf_captures_listen(struct gf_worker *worker);
