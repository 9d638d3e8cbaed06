/* A vector set in the RDB form of Redis, for DUMP and RESTORE. */
#pragma once

#include "modules/vectorsets/set.h"

/* gf_vset_rdb_write - appends the RDB type and the value, with its graph. Returns the RDB version
 * that this needs; or 0 if there is no memory for the projection. */
uint32_t gf_vset_rdb_write(const struct gf_vset *set, struct gf_chain *chain, struct gf_pace *pace);

/* gf_vset_rdb_read - reads the value in front of the reader, with its graph. Returns NULL
 * after the reader has failed, or for a set without elements. */
struct gf_vset *gf_vset_rdb_read(struct gf_rdb_reader *reader);
