/* Reports slow commands and slow turns of a core to the slow log and the latency monitor.
 *
 * A fast command costs one comparison with worker->notable_ns, the lower of the two thresholds.
 * Large requests and replies go to logs of the same form, for COMMANDLOG.
 */
#pragma once

#include <stdint.h>

#include "shards/base/stats/slowlog.h"

struct gf_command;
struct gf_conn;
struct gf_settings;
struct gf_worker;

/* gf_slow_event_add - on the client's core: the command took `duration_ns`, at least notable_ns. */
void gf_slow_event_add(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t words_count, uint64_t duration_ns);

/* gf_slow_event_draft, gf_slow_event_drafted - the same in two steps, for a command that ends after
 * its words are gone. The first keeps what the slow log would show of them. The second takes the
 * draft, with any duration, and applies the thresholds that hold by then. */
struct gf_slowlog_entry *gf_slow_event_draft(const struct gf_conn *conn,
                                             const struct gf_command *command,
                                             const struct gf_bytes *words, uint32_t words_count);
void gf_slow_event_drafted(struct gf_conn *conn, const struct gf_command *command,
                           struct gf_slowlog_entry *draft, uint64_t duration_ns);

/* gf_slow_event_is_large - by a threshold of the settings, where -1 means that nothing is. */
static inline bool gf_slow_event_is_large(size_t size, int64_t threshold)
{
    return size >= (uint64_t)threshold;
}

/* gf_slow_event_keep - takes a draft that has reached the threshold of that log.
 *
 * amount     microseconds, or bytes
 */
void gf_slow_event_keep(struct gf_conn *conn, enum gf_slowlog_kind kind,
                        struct gf_slowlog_entry *draft, uint64_t amount);

/* gf_slow_event_reply - the command has made its client's output grow by a large `size`. */
void gf_slow_event_reply(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t words_count, size_t size);

/* gf_slow_event_max_len - how many entries that log keeps. */
uint64_t gf_slow_event_max_len(const struct gf_settings *settings, enum gf_slowlog_kind kind);

/* gf_slow_event_turns - now and then: was one of this core's turns long since the last time? */
void gf_slow_event_turns(struct gf_worker *worker);

/* gf_slow_event_settings - the thresholds may have changed. */
void gf_slow_event_settings(struct gf_worker *worker);
