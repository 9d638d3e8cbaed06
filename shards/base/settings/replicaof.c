/* See replicaof.h. */
#include "shards/base/settings/replicaof.h"

#include <ctype.h>
#include <stdio.h>

#include "core/text.h"
#include "shards/base/settings/settings.h"

static const char *const state_names[] = {
    [GF_SOURCE_CONNECTING] = "connecting",
    [GF_SOURCE_RECEIVING] = "receiving",
    [GF_SOURCE_LOADING] = "loading",
    [GF_SOURCE_FOLLOWING] = "following",
    [GF_SOURCE_RECONNECTING] = "reconnecting",
    [GF_SOURCE_STOPPED] = "stopped",
    [GF_SOURCE_ENDING] = "ending",
};

bool gf_settings_is_of_source(const struct gf_option *row)
{
    return row && (row->offset == offsetof(struct gf_settings, replicaof) ||
                   row->offset == offsetof(struct gf_settings, replicaof_status));
}

struct gf_source_address gf_source_address_of(struct gf_bytes host, int64_t port)
{
    struct gf_source_address address = {0};

    if (host.size == 0 || host.size >= sizeof(address.host) || port <= 0 || port > UINT16_MAX)
        return address;
    for (size_t i = 0; i < host.size; i++) {
        if (!isalnum((unsigned char)host.data[i]) && !memchr(".-_:%", host.data[i], 5))
            return address;
    }
    memcpy(address.host, host.data, host.size);
    address.port = (uint16_t)port;
    return address;
}

struct gf_source_address gf_source_address_parse(const char *text)
{
    struct gf_bytes rest = gf_bytes_of(text);
    struct gf_bytes host = gf_text_cut(&rest, ' ');
    int64_t port;

    return gf_source_address_of(host, gf_bytes_parse_i64(rest, &port) ? port : 0);
}

bool gf_source_address_equal(const struct gf_source_address *a, const struct gf_source_address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

const char *gf_source_state_name(enum gf_source_state state)
{
    return state_names[state];
}

struct gf_source_status gf_source_status_parse(const char *text)
{
    struct gf_bytes rest = gf_bytes_of(text);
    struct gf_source_status status = {.needs_tls = gf_text_take(&rest, "tls ")};
    struct gf_bytes name = gf_text_cut(&rest, ' ');

    for (size_t i = 0; i < GF_COUNT(state_names); i++) {
        if (gf_bytes_is(name, state_names[i]))
            status.state = (enum gf_source_state)i;
    }
    status.has_replaced = gf_bytes_is(gf_text_cut(&rest, ' '), "replaced");
    status.is_partial = gf_text_take(&rest, "(partial)") || status.state == GF_SOURCE_LOADING;
    (void)gf_text_take(&rest, " ");
    snprintf(status.why, sizeof(status.why), "%.*s", (int)rest.size, rest.data);
    return status;
}

void gf_source_status_format(const struct gf_source_status *status,
                             char ret_text[GF_SOURCE_STATUS_MAX])
{
    snprintf(ret_text, GF_SOURCE_STATUS_MAX, "%s%s %s%s%s%s", status->needs_tls ? "tls " : "",
             state_names[status->state], status->has_replaced ? "replaced" : "kept",
             status->is_partial && status->state != GF_SOURCE_LOADING ? " (partial)" : "",
             status->why[0] ? " " : "", status->why);
}
