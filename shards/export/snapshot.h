/* The first part of a feed: an RDB file with all keys, each as it was when the walk came by. */
#pragma once

struct gf_export_sources;
struct gf_feed;

/* gf_export_snapshot_prepare - chooses the RDB version. It fails the feed if the counts of keys
 * already show that the replica cannot take them, while the replica can still be told why. */
void gf_export_snapshot_prepare(struct gf_export_sources *sources);

/* gf_export_snapshot_send - with the reply to SYNC or PSYNC. */
void gf_export_snapshot_send(struct gf_feed *feed);
