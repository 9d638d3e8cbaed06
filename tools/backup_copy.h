/* Copies what the tool's own server has (backup_scratch.h) to the target of a restore.
 *
 * Every request may be sent twice. What goes wrong for good ends the program, as in client.h.
 */
#pragma once

#include "tools/backup_claim.h"
#include "tools/progress.h"

struct backup_copy {
    struct backup_link *source;  /* borrowed */
    struct backup_claim *target; /* the same */
    struct progress *progress;   /* the same */
    bool only_missing;           /* the target may have some of the keys, and keeps those */
    uint64_t expected_count;     /* keys of all parts, for the progress */

    uint64_t keys_count;  /* so far, sent or found */
    uint64_t added_count; /* with only_missing: of those, the ones that were missing */
};

/* backup_copy_keys - of all databases. */
void backup_copy_keys(struct backup_copy *copy);

/* backup_copy_shared - function libraries, indexes, and the users that the target lacks.
 *
 * warns      about an index or a user that the target has in another form
 */
void backup_copy_shared(struct backup_link *source, struct backup_claim *target, bool warns);

/* backup_copy_feeds - creates those of backup_chunks.feeds. Call it after the last key, so that the
 * restore itself makes no entries. */
void backup_copy_feeds(struct gf_bytes lines, struct backup_claim *target);
