/* Where a key is in a scan: gf_keyspace_scan goes through keys in the order of their hashes, and a
 * cursor is the upper part of one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_keyspace;
struct gf_object;
struct gf_table;

#define GF_CURSOR_SHIFT 16 /* a cursor is the upper 48 bits of a hash */

/* gf_cursor_of - of a key with this hash: a scan that starts there, or before, visits it. */
static inline uint64_t gf_cursor_of(uint64_t hash)
{
    return hash >> GF_CURSOR_SHIFT;
}

/* gf_keyspace_scan_while - gf_keyspace_scan that ends early when `visit` returns false. Keys with
 * the same cursor are still visited together. It shows stubs (stub.h). */
uint64_t gf_keyspace_scan_while(struct gf_keyspace *keyspace, uint64_t cursor, uint32_t count,
                                uint64_t now_ms,
                                bool (*visit)(void *context, struct gf_object *object),
                                void *context);

/* gf_keyspace_table - the table that scans go through, to measure it. */
const struct gf_table *gf_keyspace_table(const struct gf_keyspace *keyspace);
