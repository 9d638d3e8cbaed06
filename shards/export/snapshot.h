/* The first part of a feed: an RDB file with all keys, each as it was when the walk came by. */
#pragma once

struct gf_export_sources;
struct gf_key_queue;

/* gf_export_snapshot_prepare - chooses the RDB version. If the counts of keys suggest that the
 * replica cannot take them, it finds out now, while the replica can still be told why. */
void gf_export_snapshot_prepare(struct gf_export_sources *sources);

/* gf_export_snapshot_send - with the reply to SYNC or PSYNC.
 *
 * postponed  takes the keys that fail gf_rdb_is_portable; NULL: they are in the file too
 */
void gf_export_snapshot_send(struct gf_export_sources *sources, struct gf_key_queue *postponed);
