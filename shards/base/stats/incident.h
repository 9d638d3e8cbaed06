/* Log lines about events that clients can cause as often as they like.
 *
 * Each core has a quota for each kind of incident: so many lines in a period. Further incidents are
 * only counted, and one line reports their number when the period ends. So no client can fill the
 * disk through the log, and a flood of one kind does not hide another kind.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_worker;

/* A kind without a topic describes a lasting state: its repetitions are not worth a report. */
/* clang-format off */
/*    kind             level    lines  seconds  topic */
#define GF_INCIDENTS(X)                                                  \
    X(REFUSED,         WARNING, 10,    60,      "refused connections")   \
    X(CUT_OFF,         WARNING, 20,    60,      "clients over a limit")  \
    X(AUTH_FAILED,     WARNING, 10,    60,      "failed authentication") \
    X(TLS,             WARNING, 10,    60,      "failures of TLS")       \
    X(PEER,            WARNING, 20,    60,      "trouble with peers")    \
    X(REPLICA_LOST,    WARNING, 10,    60,      "dropped replicas")      \
    X(MEMORY_FULL,     WARNING, 1,     60,      NULL)                    \
    X(EVICTION_BEHIND, WARNING, 1,     60,      NULL)                    \
    X(COLD_READ,       WARNING, 1,     60,      NULL)                    \
    X(COLD_WRITE,      WARNING, 1,     60,      NULL)                    \
    X(COLD_SLOW,       WARNING, 1,     60,      NULL)                    \
    X(COLD_FULL,       NOTICE,  1,     3600,    NULL)                    \
    X(EVICTING,        NOTICE,  1,     3600,    NULL)                    \
    X(CLOSED,          NOTICE,  20,    60,      "closed clients")        \
    X(REPLICA,         NOTICE,  20,    60,      "replicas")              \
    X(CONFIG_SET,      NOTICE,  100,   60,      "CONFIG SET")            \
    X(FLUSH,           NOTICE,  20,    60,      "flushes")               \
    X(REWRITE,         NOTICE,  20,    60,      "rewrites")              \
    X(RESTORE,         NOTICE,  20,    60,      "restores")              \
    X(CONNECTION,      INFO,    1000,  1,       "connections")           \
    X(SCRIPT_WARNING,  WARNING, 1000,  60,      "redis.log")             \
    X(SCRIPT_NOTICE,   NOTICE,  1000,  60,      "redis.log")             \
    X(SCRIPT_INFO,     INFO,    1000,  60,      "redis.log")             \
    X(SCRIPT_DEBUG,    DEBUG,   1000,  60,      "redis.log")             \
    X(STATUS,          DEBUG,   1,     5,       NULL)

enum gf_incident {
#define GF_INCIDENT(kind, level, lines, seconds, topic) GF_INCIDENT_##kind,
    GF_INCIDENTS(GF_INCIDENT)
#undef GF_INCIDENT
    GF_INCIDENTS_COUNT
};
/* clang-format on */

/* The current period of one kind on one core. */
struct gf_incident_period {
    uint64_t count;    /* incidents, logged or not; 0 = no period has begun */
    uint64_t since_ns; /* time of the first one */
};

/* gf_incident_is_enabled - whether `loglevel` includes this kind. */
bool gf_incident_is_enabled(enum gf_incident kind);

/* gf_incident_log - writes one line, if `loglevel` and the quota allow it. */
void gf_incident_log(struct gf_worker *worker, enum gf_incident kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* gf_incident_log_script - the same for redis.log; level 0 (debug) to 3 (warning). */
void gf_incident_log_script(struct gf_worker *worker, int level, struct gf_bytes text);

/* gf_incidents_tick - ends the periods that are over; gf_incidents_stop - ends all of them. */
void gf_incidents_tick(struct gf_worker *worker);
void gf_incidents_stop(struct gf_worker *worker);
