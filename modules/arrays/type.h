/* Arrays as a type, and in Redis's format. */
#pragma once

#include "modules/keyspace/keyspace.h"
#include "protocol/rdb/reader.h"

/* gf_array_rdb_write - the RDB type and the value. Returns the RDB version that has them. */
uint32_t gf_array_rdb_write(const struct gf_object *object, struct gf_chain *chain,
                            struct gf_pace *pace);

/* gf_array_rdb_read - the array in front of the reader, as gf_keyspace_take gives a value. If the
 * reader has failed, the value is only good for being freed. */
struct gf_value gf_array_rdb_read(struct gf_rdb_reader *reader);
