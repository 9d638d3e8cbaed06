/* The course of a feed: the snapshot, and then rounds that send what has changed.
 *
 * The taps are open before the snapshot begins, and a key is read after its note was taken. So each
 * change is in what is sent, or has a note. Once the replica acknowledges a round, it has all
 * writes from before that round's oldest remaining note.
 */
#pragma once

struct gf_feed;

/* gf_export_run - the code of a feed. */
void gf_export_run(struct gf_feed *feed);
