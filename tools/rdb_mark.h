/* The key by which a go-fish knows that an import is unfinished (shards/storage/log/partial.h).
 *
 * Only an empty server gets it. The other data of a server is whole, and its backups must go on.
 */
#pragma once

#include "tools/client.h"

/* Both select other databases. A user who may not see all of them, or write the key, does without.
 *
 * file_size  tells this import from that of another file, and from a restore
 */
void rdb_mark_set(struct client *client, uint64_t file_size);

/* rdb_mark_clear - also the mark of an earlier try. */
void rdb_mark_clear(struct client *client, uint64_t file_size);
