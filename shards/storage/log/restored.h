/* The first start on a data directory that gofish-backup has made.
 *
 * A backup may come from many nodes, and be far larger than this node's maxmemory. So the tool
 * leaves the file GF_RESTORED_FILE in the directory. While that is there, a node that would evict
 * at once does not start. The first start that serves removes the file.
 */
#pragma once

#include <stdbool.h>

struct gf_worker;

#define GF_RESTORED_FILE "restored"

/* gf_restored_is_at_risk - the file is there, and the node's options let it evict. Blocks. */
bool gf_restored_is_at_risk(const struct gf_worker *worker);

/* gf_restored_check - all cores have read their logs, and this one may not evict yet. Ends the
 * process if it would. */
void gf_restored_check(struct gf_worker *worker);

/* gf_restored_accept - on one core: from now on, the node evicts like any other. Blocks. */
void gf_restored_accept(const struct gf_worker *worker);
