/* The clock of writes while the data is that of a source, the server that REPLICAOF follows.
 *
 * The source may have extended a key's life in a command that has not come yet. So nothing may
 * expire for its writes, and they run at a time far in the past. The log holds that time like any
 * other, so the replay and the followers agree. Clients read by the true clock.
 *
 * With import-mode, an outside tool brings the source's commands, beside ordinary clients. Its
 * clock stands at the moment when the mode began. It must not be earlier: the replay would then see
 * keys that had been freed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_exec;
struct gf_worker;

/* 198 days. After just this time, the access times of LRU and LFU come round, so they stay true. */
#define GF_SOURCE_CLOCK_LAG_MS (UINT64_C(1) << 34)

struct gf_source_clock {
    uint64_t lag_ms;    /* of REPLICAOF; or 0 */
    uint64_t import_ms; /* when import-mode began; or 0 */
    uint32_t refusal;   /* enum gf_message_id: see gf_source_mode_note_error; or 0 */
};

/* gf_source_clock_is_on - this server neither frees expired keys nor evicts. */
static inline bool gf_source_clock_is_on(const struct gf_source_clock *clock)
{
    return clock->lag_ms != 0 || clock->import_ms != 0;
}

void gf_source_clock_apply_settings(struct gf_worker *worker);

/* gf_source_clock_now_ms - what has not expired by then must be kept. */
uint64_t gf_source_clock_now_ms(const struct gf_worker *worker);

/* gf_source_clock_set - gives a command of the source its time. */
void gf_source_clock_set(const struct gf_worker *worker, bool imports, struct gf_exec *x);
