/* The first part of an outflow: an RDB file with all keys, each as it was when the walk came by. */
#pragma once

struct gf_export_sources;
struct gf_resend;

/* gf_export_snapshot_prepare - chooses the RDB version. If the counts of keys suggest that the
 * replica cannot take them, it finds out now, while the replica can still be told why. */
void gf_export_snapshot_prepare(struct gf_export_sources *sources);

/* gf_export_snapshot_send - with the reply to SYNC or PSYNC.
 *
 * resend     takes the keys at which a replica might exit while it loads; NULL for a file
 */
void gf_export_snapshot_send(struct gf_export_sources *sources, struct gf_resend *resend);
