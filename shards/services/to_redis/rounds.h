/* The course of an outflow: the snapshot, and then rounds that send what has changed.
 *
 * The taps are open before the snapshot begins, and a key is read after its note was taken. So each
 * change is in what is sent, or has a note. Once the replica acknowledges a round, it has all
 * writes from before that round's oldest remaining note.
 */
#pragma once

struct gf_outflow;

/* gf_export_run - the code of an outflow. */
void gf_export_run(struct gf_outflow *outflow);
