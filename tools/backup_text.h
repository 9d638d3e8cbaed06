/* Times, durations and sizes, as the user of gofish-backup writes and reads them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct backup_text {
    char text[48];
};

/* backup_now_ms - Unix time. */
uint64_t backup_now_ms(void);

/* backup_time_text - 2026-01-31T23:59:59.999Z */
struct backup_text backup_time_text(uint64_t time_ms);
/* backup_size_text - 1.5 GiB */
struct backup_text backup_size_text(uint64_t size);

/* backup_time_parse - 2026-01-31T23:59:59, also with a space, a fraction or an offset (UTC without
 * one); or Unix seconds, also with a fraction. */
bool backup_time_parse(const char *text, uint64_t *ret_time_ms);
/* backup_duration_parse - 30s, 15m, 12h, 7d; never 0. */
bool backup_duration_parse(const char *text, uint64_t *ret_duration_ms);
