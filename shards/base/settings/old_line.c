/* The options for which old_line.h makes a difference. Later options are not to be added. */
#include "shards/base/settings/old_line.h"

#include "shards/base/settings/settings.h"

static const struct {
    const char *name;
    bool takes_any_text; /* otherwise only the empty value differs */
} options[] = {
    {.name = "aclfile"},
    {.name = "appenddirname", .takes_any_text = true},
    {.name = "appendfilename", .takes_any_text = true},
    {.name = "client-output-buffer-limit"},
    {.name = "dir", .takes_any_text = true},
    {.name = "load-module", .takes_any_text = true},
    {.name = "logfile", .takes_any_text = true},
    {.name = "masterauth"},
    {.name = "masteruser"},
    {.name = "notify-keyspace-events"},
    {.name = "oom-score-adj", .takes_any_text = true},
    {.name = "oom-score-adj-values", .takes_any_text = true},
    {.name = "pidfile"},
    {.name = "proc-title-template", .takes_any_text = true},
    {.name = "repl-diskless-load", .takes_any_text = true},
    {.name = "replica-announce-ip", .takes_any_text = true},
    {.name = "replicaof"},
    {.name = "requirepass", .takes_any_text = true},
    {.name = "unixsocket"},
};

static bool is_blank(char byte)
{
    return byte == ' ' || byte == '\t';
}

static bool was_taken(const struct gf_option *row, struct gf_bytes value)
{
    for (size_t i = 0; i < GF_COUNT(options); i++) {
        if (row == gf_settings_find(gf_bytes_of(options[i].name)))
            return options[i].takes_any_text || value.size == 0;
    }
    return row && row->type == GF_OPTION_SIZE && value.size == 0;
}

bool gf_old_line_read(struct gf_bytes line, struct gf_bytes *ret_name, struct gf_bytes *ret_value)
{
    const char *at = line.data;
    const char *end = line.data + line.size;

    while (end > at && is_blank(end[-1]))
        end--;
    while (at < end && !is_blank(*at))
        at++;
    *ret_name = (struct gf_bytes){.data = line.data, .size = (size_t)(at - line.data)};
    while (at < end && is_blank(*at))
        at++;
    if (end - at >= 2 && at[0] == '"' && end[-1] == '"') {
        at++;
        end--;
    }
    *ret_value = (struct gf_bytes){.data = at, .size = (size_t)(end - at)};
    return was_taken(gf_settings_find(*ret_name), *ret_value);
}
