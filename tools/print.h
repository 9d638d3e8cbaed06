/* What keys, values and times look like on standard output. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

/* print_word - in quotes, as redis-cli writes it; of a long one the beginning, and its size. */
void print_word(struct gf_bytes word);

/* print_time - Unix time as 2026-01-31 23:59:59.999, in UTC. */
void print_time(uint64_t time_ms);
