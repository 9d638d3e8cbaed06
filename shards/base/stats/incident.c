/* Quotas of log lines. See incident.h. */
#include "shards/base/stats/incident.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/log.h"
#include "shards/worker.h"

#define NS_PER_S UINT64_C(1000000000)

static const struct quota {
    enum gf_log_level level;
    uint32_t lines;
    uint32_t period_s;
    const char *topic;
} quotas[] = {
#define QUOTA(kind, level, lines, seconds, topic) {GF_LOG_##level, lines, seconds, topic},
    GF_INCIDENTS(QUOTA)
#undef QUOTA
};

bool gf_incident_is_enabled(enum gf_incident kind)
{
    return gf_log_enabled(quotas[kind].level);
}

void gf_incident_log(struct gf_worker *worker, enum gf_incident kind, const char *format, ...)
{
    struct gf_incident_period *period = &worker->incidents[kind];
    char text[GF_LOG_LINE_MAX];
    va_list args;

    if (!gf_incident_is_enabled(kind) || ++period->count > quotas[kind].lines)
        return;
    if (period->count == 1)
        period->since_ns = worker->core->now_ns;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    gf_log_line(quotas[kind].level, "%s", text);
}

void gf_incident_log_script(struct gf_worker *worker, int level, struct gf_bytes text)
{
    static const enum gf_incident kinds[] = {GF_INCIDENT_SCRIPT_DEBUG, GF_INCIDENT_SCRIPT_INFO,
                                             GF_INCIDENT_SCRIPT_NOTICE, GF_INCIDENT_SCRIPT_WARNING};
    size_t size = text.size < GF_LOG_LINE_MAX ? text.size : GF_LOG_LINE_MAX;

    gf_incident_log(worker, kinds[level], "%.*s", (int)size, text.data);
}

static void period_end(struct gf_incident_period *period, const struct quota *quota)
{
    if (period->count > quota->lines && quota->topic)
        gf_log_line(quota->level, "%" PRIu64 " more lines about %s were left out",
                    period->count - quota->lines, quota->topic);
    period->count = 0;
}

void gf_incidents_tick(struct gf_worker *worker)
{
    for (int kind = 0; kind < GF_INCIDENTS_COUNT; kind++) {
        struct gf_incident_period *period = &worker->incidents[kind];

        if (period->count > 0 &&
            worker->core->now_ns - period->since_ns >= quotas[kind].period_s * NS_PER_S)
            period_end(period, &quotas[kind]);
    }
}

void gf_incidents_stop(struct gf_worker *worker)
{
    for (int kind = 0; kind < GF_INCIDENTS_COUNT; kind++)
        period_end(&worker->incidents[kind], &quotas[kind]);
}
