/* The checksum of RDB files: CRC-64 with the polynomial of David Jones, low bits first. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"
#include "core/pace.h"

/* gf_rdb_crc64 - the checksum `crc` (0 at first), continued over `bytes`. pace may be NULL. */
uint64_t gf_rdb_crc64(uint64_t crc, struct gf_bytes bytes, struct gf_pace *pace);
