/* What a backup needs beside the logs. The formats build on log/archive_format.h. */
#pragma once

#include "core/buf.h"

struct gf_worker;

/* gf_archive_describe - the origin; the number of nodes, and each one's host and port (0: it does
 * not run); in a spread cluster, each partition's owner. A single node lists no nodes. */
void gf_archive_describe(const struct gf_worker *worker, struct gf_chain *description);

/* gf_archive_shared - on core 0. The logs of a spread cluster lack the settings and libraries:
 * these as one entry of a single node's log. Elsewhere the entry has only the definitions of
 * indexes, which a restore reads from its own server. */
void gf_archive_shared(const struct gf_worker *worker, struct gf_chain *entry);
