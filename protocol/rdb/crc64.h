/* The checksum of RDB files: CRC-64 with the polynomial of David Jones, low bits first. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

/* Eight bytes at once: row n is for a byte with n more behind it. */
struct gf_rdb_crc64 {
    uint64_t rows[8][256];
    uint64_t value; /* of what was added */
};

/* gf_rdb_crc64_init - the checksum of nothing. */
void gf_rdb_crc64_init(struct gf_rdb_crc64 *crc);
void gf_rdb_crc64_add(struct gf_rdb_crc64 *crc, struct gf_bytes bytes);
