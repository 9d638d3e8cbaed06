/* INFO hints: what waits on this node for each feed, and for the other site. */
#include <inttypes.h>

#include "core/text.h"
#include "shards/admin/commands/info.h"
#include "shards/execution/clients/permit.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

static void figures_add(struct gf_hint_figures *sum, const struct gf_hint_figures *more)
{
    sum->keys_count += more->keys_count;
    sum->size += more->size;
    sum->delivered_count += more->delivered_count;
    sum->dropped_count += more->dropped_count;
    sum->conflicts_count += more->conflicts_count;
    if (more->oldest_ms != 0 && (sum->oldest_ms == 0 || more->oldest_ms < sum->oldest_ms))
        sum->oldest_ms = more->oldest_ms;
    if (!sum->error[0])
        memcpy(sum->error, more->error, sizeof(sum->error));
}

/* Of a set of destinations, on all cores. */
static struct gf_hint_figures figures_of(const struct gf_report *report, uint32_t set)
{
    struct gf_hint_figures sum = {0};

    while (set != 0) {
        uint32_t index = gf_destinations_pop(&set);

        for (uint32_t core = 0; core < report->cores_count; core++)
            figures_add(&sum, &report->cores[core]->hints[index]);
    }
    return sum;
}

static uint64_t lag_ms(const struct gf_report *report, const struct gf_hint_figures *figures)
{
    uint64_t oldest_ms = figures->oldest_ms;

    return oldest_ms != 0 && oldest_ms < report->now_ms ? report->now_ms - oldest_ms : 0;
}

/* Clients split the line at commas and equals signs. */
static void field_write(struct gf_buf *text, const char *name, struct gf_bytes value)
{
    gf_text_format(text, ",%s=", name);
    for (; value.size > 0; value = gf_text_skip(value, 1)) {
        uint8_t byte = (uint8_t)value.data[0];

        if (byte < ' ' || byte > '~' || byte == ',' || byte == '=' || byte == '%')
            gf_text_format(text, "%%%02X", byte);
        else
            gf_buf_add(text, gf_text_head(value, 1));
    }
}

/* A stream is a key, and an error may name any key. */
static bool shows_names(const struct gf_report *report)
{
    const struct gf_user *limits = gf_permit_limits_of(report->worker, report->conn->session.user);

    return !limits || gf_rights_allow_reading_all(limits);
}

static void destination_write(const struct gf_report *report, uint32_t index, struct gf_buf *text)
{
    const struct gf_hint_figures it = figures_of(report, 1u << index);

    if (index == GF_SITE_INDEX)
        gf_buf_add_text(text, "hints_to_site");
    else
        gf_text_format(text, "hints_to_feed%" PRIu32, index);
    gf_text_format(text, ":keys=%" PRIu64 ",bytes=%" PRIu64 ",limit=%" PRIu64 ",lag_ms=%" PRIu64,
                   it.keys_count, it.size, gf_survey_limit(report->worker), lag_ms(report, &it));
    gf_text_format(text, ",delivered=%" PRIu64 ",conflicts=%" PRIu64 ",failing=%d",
                   it.delivered_count, it.conflicts_count, it.error[0] != '\0');
    if (index == GF_SITE_INDEX)
        gf_text_format(text, ",dropped=%" PRIu64, it.dropped_count);
    if (index != GF_SITE_INDEX && shows_names(report))
        field_write(text, "stream", gf_hints_destination(report->worker, index)->stream);
    if (it.error[0] && shows_names(report))
        field_write(text, "error", gf_bytes_of(it.error));
    gf_buf_add_text(text, "\r\n");
}

void gf_info_hints(const struct gf_report *report, struct gf_buf *text)
{
    uint32_t set = gf_hints_defined(report->worker);
    const struct gf_hint_figures all = figures_of(report, set);

    gf_info_number(text, "hints_destinations", (uint64_t)__builtin_popcount(set));
    gf_info_number(text, "hints_keys", all.keys_count);
    gf_info_number(text, "hints_bytes", all.size);
    gf_info_number(text, "hints_lag_ms", lag_ms(report, &all));
    gf_info_number(text, "hints_delivered", all.delivered_count);
    gf_info_number(text, "hints_conflicts", all.conflicts_count);
    while (set != 0)
        destination_write(report, gf_destinations_pop(&set), text);
}
