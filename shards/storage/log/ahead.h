/* Which partitions of a deposed leader are ahead of the committed log. Only those are rebuilt.
 *
 * A leader changes its memory first, so a partition can be ahead in two ways:
 *
 *   an entry    with changes was dropped, or is not known to be committed. That covers staged
 *               changes and undecided joint commits, too: all commands run to their end before the
 *               node follows, and append their parts and their DONE steps
 *   expiry      has freed a key or a field later than the committed promise (promise.h). The next
 *               leader may have run a command that still saw it
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_partition;

/* gf_ahead_entry_changes - gf_replicas_options.changes_data. */
bool gf_ahead_entry_changes(struct gf_bytes entry);

/* gf_ahead_take_freed_ms - the latest expiry for which it has freed memory since the last call. */
uint64_t gf_ahead_take_freed_ms(const struct gf_partition *partition);
