/* A stream of an RDB file, as requests that make it. */
#pragma once

#include "protocol/rdb/reader.h"
#include "protocol/rdb/requests.h"

/* gf_rdb_stream_requests - the value of the key just found, which is a stream.
 *
 * Entries, groups, consumers and what is pending come out as they were; not so when consumers were
 * last seen, for which there is no command. XSETID with all its arguments is of Redis 7.0.
 */
void gf_rdb_stream_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests);
