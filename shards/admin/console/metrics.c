/* See metrics.h. */
#include "shards/admin/console/metrics.h"

#include "core/text.h"
#include "protocol/messages.h"
#include "shards/admin/console/metric_table.h"

struct line {
    struct gf_bytes name, value;
};

struct writer {
    const struct line *lines;
    size_t lines_count;
    struct gf_buf *out;

    const struct gf_metric *metric;
    bool has_heading;
    const struct line *line;
    struct gf_bytes line_star, field_star; /* what the stars of the patterns have matched */
};

static bool matches(struct gf_bytes pattern, struct gf_bytes text, struct gf_bytes *ret_star)
{
    struct gf_bytes prefix = gf_text_head(pattern, pattern.size - 1);

    if (pattern.data[prefix.size] != '*')
        return gf_bytes_equal(pattern, text);
    if (!gf_bytes_equal(prefix, gf_text_head(text, prefix.size)))
        return false;
    *ret_star = gf_text_skip(text, prefix.size);
    return true;
}

static struct gf_bytes label_find(const struct writer *writer, struct gf_bytes source)
{
    if (gf_bytes_is(source, "$line"))
        return writer->line->name;
    if (gf_bytes_is(source, "$1"))
        return writer->line_star;
    if (gf_bytes_is(source, "$2"))
        return writer->field_star;
    for (struct gf_bytes rest = writer->line->value; rest.size > 0;) {
        struct gf_bytes value = gf_text_cut(&rest, ',');

        if (gf_bytes_equal(gf_text_cut(&value, '='), source))
            return value;
    }
    for (size_t i = 0; i < writer->lines_count; i++) {
        if (gf_bytes_equal(writer->lines[i].name, source))
            return writer->lines[i].value;
    }
    return GF_BYTES("");
}

static void escaped_write(struct gf_bytes text, struct gf_buf *out)
{
    for (; text.size > 0; text = gf_text_skip(text, 1)) {
        unsigned char byte = (unsigned char)text.data[0];

        if (byte < ' ' || byte > '~')
            gf_text_format(out, "\\\\x%02x", byte);
        else if (byte == '"' || byte == '\\')
            gf_text_format(out, "\\%c", byte);
        else
            gf_buf_add(out, gf_text_head(text, 1));
    }
}

static void labels_write(const struct writer *writer)
{
    gf_buf_add_text(writer->out, "{");
    for (struct gf_bytes rest = gf_bytes_of(writer->metric->labels); rest.size > 0;) {
        struct gf_bytes source = gf_text_cut(&rest, ',');
        struct gf_bytes label = gf_text_cut(&source, '=');

        gf_buf_add(writer->out, label);
        gf_buf_add_text(writer->out, "=\"");
        escaped_write(label_find(writer, source.size > 0 ? source : label), writer->out);
        gf_buf_add_text(writer->out, rest.size > 0 ? "\"," : "\"}");
    }
}

static void sample_write(struct writer *writer, struct gf_bytes value)
{
    const struct gf_metric *metric = writer->metric;
    struct gf_bytes star;
    double number;

    if (metric->is)
        value = gf_bytes_of(matches(gf_bytes_of(metric->is), value, &star) ? "1" : "0");
    if (!gf_bytes_parse_double(value, &number))
        return;
    if (metric->type && !writer->has_heading)
        gf_text_format(writer->out, "# HELP %s %s\n# TYPE %s %s\n", metric->name,
                       metric->help ? metric->help : "As in redis_exporter.", metric->name,
                       metric->type);
    writer->has_heading = true;
    gf_buf_add_text(writer->out, metric->name);
    if (metric->labels)
        labels_write(writer);
    if (metric->divisor > 0)
        gf_text_format(writer->out, " %.15g\n", number / metric->divisor);
    else
        gf_text_format(writer->out, " %.*s\n", (int)value.size, value.data);
}

static void fields_write(struct writer *writer)
{
    struct gf_bytes pattern = gf_bytes_of(writer->metric->field);

    for (struct gf_bytes rest = writer->line->value; rest.size > 0;) {
        struct gf_bytes value = gf_text_cut(&rest, ',');

        if (matches(pattern, gf_text_cut(&value, '='), &writer->field_star))
            sample_write(writer, value);
    }
}

static void metric_write(struct writer *writer, const struct gf_metric *metric)
{
    struct gf_bytes pattern = gf_bytes_of(metric->line);

    writer->metric = metric;
    writer->has_heading = false;
    for (size_t i = 0; i < writer->lines_count; i++) {
        writer->line = &writer->lines[i];
        if (!matches(pattern, writer->line->name, &writer->line_star))
            continue;
        if (metric->field)
            fields_write(writer);
        else
            sample_write(writer, writer->line->value);
    }
}

/* Those that protocol/messages.def lacks. */
static const char *const further_codes[] = {"COMPACTED", "FENCED",   "LOCKED",  "NOLEASE",
                                            "NOLOG",     "TREEFULL", "TRYAGAIN"};

/* A script can begin its error with any word, such as a value. Metrics need no login, so they
 * show only the server's own codes. */
static bool is_error_of_script(struct gf_bytes name)
{
    if (!gf_text_take(&name, "errorstat_"))
        return false;
    for (size_t i = 0; i < GF_COUNT(further_codes); i++) {
        if (gf_bytes_equal(gf_bytes_of(further_codes[i]), name))
            return false;
    }
    for (enum gf_message_id id = GF_MSG_NONE + 1; id < GF_MESSAGES_COUNT; id++) {
        struct gf_bytes text = gf_bytes_of(gf_message_text(id));

        if (gf_bytes_equal(gf_text_cut(&text, ' '), name))
            return false;
    }
    return true;
}

static void line_add(struct gf_buf *lines, struct line line)
{
    gf_buf_add(lines, (struct gf_bytes){.data = (const char *)&line, .size = sizeof(line)});
}

void gf_metrics_format(struct gf_bytes text, struct gf_buf *out)
{
    struct writer writer = {.out = out};
    struct gf_buf lines = {0};
    struct gf_buf others = {0};
    uint64_t others_count = 0;
    uint64_t count;

    while (text.size > 0) {
        struct gf_bytes rest = gf_text_cut(&text, '\n');
        struct line line = {.name = gf_text_cut(&rest, ':')};

        line.value = gf_text_cut(&rest, '\r');
        if (!is_error_of_script(line.name))
            line_add(&lines, line);
        else if (gf_text_take(&line.value, "count=") && gf_bytes_parse_u64(line.value, &count))
            others_count += count;
    }
    gf_text_format(&others, "count=%llu", (unsigned long long)others_count);
    if (others_count > 0)
        line_add(&lines, (struct line){GF_BYTES("errorstat_OTHER"), gf_buf_bytes(&others)});
    writer.lines_count = lines.size / sizeof(struct line);
    writer.lines = (const void *)lines.data;
    for (size_t i = 0; i < gf_metric_table_count; i++)
        metric_write(&writer, &gf_metric_table[i]);
    gf_buf_deinit(&lines);
    gf_buf_deinit(&others);
}
