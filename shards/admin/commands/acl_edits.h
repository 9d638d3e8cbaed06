/* Brings the edits of a node's configuration (users/baseline.h) into the log, and so to all nodes.
 *
 * Happy path: the edits hold on this node from its start. Core 0 sends them as ordinary commands,
 * one at a time. Once this node has applied them, it renews the baseline, and all cores go by the
 * log again.
 *
 * In a cluster, it first asks whether another node has made the edit, and afterwards marks it
 * (users/history.h). Both are an ACL DELUSER with a name that no user can have, so an older leader
 * answers 0:
 *
 *     "has MARK SEEN-COUNT"    "add MARK"
 *
 * Failure: a command is repeated until it succeeds, as after LOADING or without a leader.
 *
 * On close: the baseline stays, so the next start finds the edits that the log still lacks.
 */
#pragma once

struct gf_worker;

void gf_acl_edits_init(struct gf_worker *worker);
void gf_acl_edits_deinit(struct gf_worker *worker);
