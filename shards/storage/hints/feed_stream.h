/* A feed's stream, and the receipts by which each record gets into it exactly once.
 *
 * Beside the stream, GF_HIDDEN_STATE has a *receipt* for each partition: a token, and the courier's
 * own note of what it has last delivered from there. A delivery is a compare-and-swap of that
 * token. A courier may use a token only after it has confirmed the records in its note, and only
 * for hints that it has read after that. So a new leader first removes what its predecessor has
 * delivered, and a late delivery of that predecessor is refused.
 *
 * A flush replaces all tokens, so no change from before it follows its entry.
 */
#pragma once

#include "modules/streams/id_tree.h"
#include "shards/base/settings/destinations.h"
#include "shards/storage/hints/feed_record.h"
#include "shards/storage/hints/key_edit.h"

struct gf_stream;

#define GF_FEED_TOKEN_SIZE 8u /* the first bytes of a receipt; all zero in the beginning */

/* In these, `stream` edits the feed's stream. */

/* gf_feed_stream_receipt - valid until the edit's next run. `partition` is its number, as text. */
struct gf_bytes gf_feed_stream_receipt(struct gf_key_edit *stream, struct gf_bytes partition);
void gf_feed_stream_set_receipt(struct gf_key_edit *stream, struct gf_bytes partition,
                                struct gf_bytes receipt);

/* gf_feed_stream_add - makes an entry. false: the edit's reply has the error. */
bool gf_feed_stream_add(struct gf_key_edit *stream, struct gf_bytes key,
                        const struct gf_feed_record *record);

/* gf_feed_stream_trim - to its limits, or to its share of maxmemory. Readers that lose entries find
 * a `gap` in their place, unless an older release must be able to apply the log. */
void gf_feed_stream_trim(struct gf_key_edit *edit, const struct gf_destination *feed);

/* gf_feed_stream_grows_unshared - new entries would take memory beyond the share of feeds. */
bool gf_feed_stream_grows_unshared(const struct gf_key_edit *edit,
                                   const struct gf_destination *feed);

/* gf_feed_stream_of - whatever stream the edit's key holds in memory; or NULL. */
const struct gf_stream *gf_feed_stream_of(const struct gf_key_edit *edit);

/* gf_feed_stream_is_read - the command may show entries of a feed. Its answer then waits for the
 * commit: a reader that went on from an entry that is undone could pass those that replace it. */
bool gf_feed_stream_is_read(const struct gf_worker *worker, const struct gf_command *command,
                            const struct gf_bytes *words, uint32_t count);

/* gf_feed_stream_last_id - of whatever stream the edit's key holds in memory; or zero. */
struct gf_id gf_feed_stream_last_id(const struct gf_key_edit *edit);

/* Around a command that flushes database 0 of the partitions in its space. Their hints go too, and
 * each stream among them begins anew with a `flush` entry. */
struct gf_feed_flush {
    uint32_t streams; /* the feeds that have theirs in the space */
    struct gf_id last_ids[GF_FEEDS_MAX];
};

void gf_feed_flush_begin(struct gf_feed_flush *flush, const struct gf_edit_cause *cause,
                         const struct gf_exec *x);
void gf_feed_flush_end(const struct gf_feed_flush *flush, const struct gf_edit_cause *cause,
                       const struct gf_exec *x);
