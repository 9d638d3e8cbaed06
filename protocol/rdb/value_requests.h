/* A value of an RDB file, as the requests that make it on any server. */
#pragma once

#include "protocol/rdb/reader.h"
#include "protocol/rdb/requests.h"

/* gf_rdb_value_read - the value of the key just found, as requests that make it where no such key
 * is. The key's expiry is left to the caller. A value of an unknown module makes no requests.
 *
 * The reader fails when `requests` is stopped.
 */
void gf_rdb_value_read(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests);
