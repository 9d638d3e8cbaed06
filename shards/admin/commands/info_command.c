/* INFO: the list of sections, and which of them a request selects. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/sentinel_command.h"
#include "shards/base/settings/settings.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"

void gf_info_line(struct gf_buf *text, const char *format, ...)
{
    char line[512];
    va_list arguments;

    va_start(arguments, format);
    int size = vsnprintf(line, sizeof(line) - 2, format, arguments);

    va_end(arguments);
    GF_ASSERT(size >= 0);
    if ((size_t)size > sizeof(line) - 3)
        size = sizeof(line) - 3; /* a path that is too long: cut */
    line[size++] = '\r';
    line[size++] = '\n';
    gf_buf_add(text, (struct gf_bytes){.data = line, .size = (size_t)size});
}

void gf_info_number(struct gf_buf *text, const char *name, uint64_t value)
{
    gf_info_line(text, "%s:%llu", name, (unsigned long long)value);
}

void gf_info_zeros(struct gf_buf *text, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        gf_info_number(text, names[i], 0);
}

void gf_info_size(struct gf_buf *text, const char *name, uint64_t size)
{
    static const char units[] = {'K', 'M', 'G', 'T', 'P'};
    double value = (double)size;
    int unit = -1;

    gf_info_number(text, name, size);
    while (value >= 1024 && unit + 1 < (int)sizeof(units)) {
        value /= 1024;
        unit++;
    }
    if (unit < 0)
        gf_info_line(text, "%s_human:%lluB", name, (unsigned long long)size);
    else
        gf_info_line(text, "%s_human:%.2f%c", name, value, units[unit]);
}

void gf_info_option(const struct gf_report *report, const char *label, const char *name,
                    struct gf_buf *text)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    struct gf_bytes value =
        gf_settings_value(report->settings, gf_settings_find(gf_bytes_of(name)), number);

    gf_info_line(text, "%s:%.*s", label, (int)value.size, value.data);
}

void gf_info_gauges(const struct gf_report *report, const char *section, struct gf_buf *text)
{
#define GAUGE_LINE(name, shown_in, how, value)                                                     \
    if (strcmp(section, #shown_in) == 0)                                                           \
        gf_info_number(text, #name, report->sum.name);
    GF_GAUGES(GAUGE_LINE)
#undef GAUGE_LINE
}

/* Which word shows a section, beside its name. */
enum section_shown { SHOWN_DEFAULT, SHOWN_ALL, SHOWN_EVERYTHING, SHOWN_NAME /* none */ };

struct section {
    const char *name;
    const char *title;
    enum section_shown shown;
    void (*write)(const struct gf_report *report, struct gf_buf *text);
};

static const struct section sections[] = {
#define SECTION(section, heading, by)                                                              \
    {                                                                                              \
        .name = #section,                                                                          \
        .title = heading,                                                                          \
        .shown = SHOWN_##by,                                                                       \
        .write = gf_info_##section,                                                                \
    },
    GF_INFO_SECTIONS(SECTION)
#undef SECTION
};

_Static_assert(GF_COUNT(sections) <= 64, "a set of sections is 64 bits");

static uint64_t sections_shown_by(enum section_shown shown)
{
    uint64_t set = 0;

    for (size_t i = 0; i < GF_COUNT(sections); i++) {
        if (sections[i].shown <= shown)
            set |= UINT64_C(1) << i;
    }
    return set;
}

/* The sections that one word asks for; none when it is not known. */
static uint64_t sections_of(struct gf_bytes word)
{
    if (gf_bytes_is(word, "default"))
        return sections_shown_by(SHOWN_DEFAULT);
    if (gf_bytes_is(word, "all"))
        return sections_shown_by(SHOWN_ALL);
    if (gf_bytes_is(word, "everything"))
        return sections_shown_by(SHOWN_EVERYTHING);
    for (size_t i = 0; i < GF_COUNT(sections); i++) {
        if (gf_bytes_is(word, sections[i].name))
            return UINT64_C(1) << i;
    }
    return 0;
}

static void title_write(struct gf_buf *text, const char *title)
{
    if (text->size > 0)
        gf_info_line(text, "%s", "");
    gf_info_line(text, "# %s", title);
}

static void info_write(const struct gf_report *report, struct gf_reply *reply)
{
    struct gf_buf text = {0};

    for (size_t i = 0; i < GF_COUNT(sections); i++) {
        if ((report->argument & UINT64_C(1) << i) == 0)
            continue;
        title_write(&text, sections[i].title);
        sections[i].write(report, &text);
    }
    gf_reply_verbatim(reply, "txt", (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
}

static bool asks_for(const struct gf_args *args, const char *name)
{
    uint64_t usual = sections_shown_by(SHOWN_DEFAULT);

    for (uint32_t i = 1; i < args->count; i++) {
        if (gf_bytes_is(args->words[i], name) || (sections_of(args->words[i]) & usual) == usual)
            return true;
    }
    return args->count == 1;
}

static void info_of_sentinel(struct gf_exec *x)
{
    struct gf_buf text = {0};

    if (asks_for(x->args, "server")) {
        title_write(&text, "Server");
        gf_sentinel_info_server(gf_session_of(x)->worker, &text);
    }
    if (asks_for(x->args, "sentinel")) {
        title_write(&text, "Sentinel");
        gf_sentinel_info(gf_session_of(x)->worker, &text);
    }
    gf_reply_verbatim(x->reply, "txt", (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
}

static void info(struct gf_exec *x)
{
    uint64_t set = x->args->count == 1 ? sections_shown_by(SHOWN_DEFAULT) : 0;
    bool asks_for_keys = false; /* by name: monitoring must get through when the log stands still */
    struct gf_fanout_command *fanout;

    for (uint32_t i = 1; i < x->args->count; i++) {
        set |= sections_of(x->args->words[i]);
        asks_for_keys |= gf_bytes_is(x->args->words[i], "keyspace");
    }
    if (gf_session_of(x)->conn->session.on_sentinel_port) {
        info_of_sentinel(x);
        return;
    }
    fanout = gf_report_gather(x, info_write);
    fanout->argument = set;
    fanout->reads_keys = asks_for_keys;
}

static const struct gf_history info_history[] = {
    {.since = "7.0.0", .what = "Several sections at once."},
};

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "INFO", .run = info, .arity = -1,
        .flags = GF_HOME | GF_LOADING_OK | GF_STALE_OK | GF_DANGEROUS,
        .since = "1.0.0", .group = "server", .complexity = "O(P), P = partitions",
        .summary = "What the server is, does and has done, in sections.",
        .tips = "nondeterministic_output|request_policy:all_shards|response_policy:special",
        .history = info_history, .history_count = GF_COUNT(info_history),
        GF_ARGS({.name = "section", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
};
/* clang-format on */

const struct gf_module gf_info_module = {
    .abi = GF_MODULE_ABI,
    .name = "info",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
