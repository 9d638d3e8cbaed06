/* The texts of --help, from the rows of the options. */
#include "shards/base/settings/help.h"

#include "core/assert.h"
#include "core/text.h"
#include "shards/base/settings/settings.h"

#define WIDTH 80

static const char usage[] =
    "gofish " GOFISH_VERSION ", a data structure server that speaks the Redis protocol\n\n"
    "usage: gofish [FILE] [--option value] ...\n"
    "       gofish alive|ready [FILE] [--option value] ...\n\n"
    "  alive, ready\n"
    "      Exit with 0 if the local server with these options answers; or is ready.\n"
    "  --config FILE, or FILE in front\n"
    "      Read options from FILE, one `name value` a line, as in redis.conf.\n"
    "  --help, --help=all, --version\n"
    "      Print the main options, all options, or the version.\n";
static const char variables[] =
    "\nEvery option can also be set by a variable: GOFISH_MAXMEMORY=1gb.\n";
static const char *const main_options[] = {
    "port",  "bind",  "requirepass", "tls-port",  "http-port", "dir",  "durability",
    "cores", "cache", "maxmemory",   "cold-size", "peers",     "join",
};

/* Appends words as indented lines. */
static void append_wrapped(struct gf_buf *buf, const char *indent, struct gf_bytes words)
{
    size_t line_start = buf->size;

    while (words.size > 0) {
        struct gf_bytes word = gf_text_cut(&words, ' ');

        if (buf->size - line_start + 1 + word.size > WIDTH) {
            gf_buf_add_text(buf, "\n");
            line_start = buf->size;
        }
        gf_buf_add_text(buf, buf->size == line_start ? indent : " ");
        gf_buf_add(buf, word);
    }
    gf_buf_add_text(buf, "\n");
}

/* "none|async|sync", "yes|no", "N", "SIZE", "TEXT". */
static void append_values(struct gf_buf *buf, const struct gf_option *row)
{
    switch (row->type) {
    case GF_OPTION_BOOL:
        gf_buf_add_text(buf, "yes|no");
        return;
    case GF_OPTION_ENUM:
        for (const struct gf_option_value *value = row->values; value->name; value++) {
            gf_buf_add_text(buf, value == row->values ? "" : "|");
            gf_buf_add_text(buf, value->name);
        }
        return;
    case GF_OPTION_UINT:
    case GF_OPTION_INT:
        gf_buf_add_text(buf, "N");
        return;
    case GF_OPTION_SIZE:
        gf_buf_add_text(buf, "SIZE");
        return;
    case GF_OPTION_TEXT:
        gf_buf_add_text(buf, "TEXT");
        return;
    }
}

/* A brief entry has only the first sentence, and no choices that would make its line too wide. */
static void append_option(struct gf_buf *buf, const struct gf_option *row,
                          const struct gf_settings *defaults, bool is_brief)
{
    const char *stop = is_brief ? strstr(row->doc, ". ") : NULL;
    size_t doc_size = stop ? (size_t)(stop + 1 - row->doc) : strlen(row->doc);
    char name[64];
    char value[1024];
    size_t size = gf_option_format(row, defaults, value, sizeof(value));
    struct gf_buf head = {0};
    struct gf_buf doc = {0};

    gf_text_format(&head, "  --%s ", gf_option_public_name(row, name));
    append_values(&head, row);
    if (is_brief && head.size > WIDTH)
        gf_text_format(buf, "  --%s NAME\n", name);
    else
        gf_text_format(buf, "%.*s\n", (int)head.size, head.data);
    gf_text_format(&doc, "%.*s [%.*s]", (int)doc_size, row->doc, (int)size, value);
    append_wrapped(buf, "      ", gf_buf_bytes(&doc));
    gf_buf_deinit(&doc);
    gf_buf_deinit(&head);
}

void gf_help_format(struct gf_buf *buf)
{
    struct gf_settings defaults;

    gf_settings_init(&defaults);
    gf_buf_add_text(buf, usage);
    for (size_t i = 0; i < GF_COUNT(main_options); i++) {
        const struct gf_option *row = gf_settings_find(gf_bytes_of(main_options[i]));

        GF_ASSERT(row != NULL);
        append_option(buf, row, &defaults, true);
    }
    gf_buf_add_text(buf, variables);
    gf_buf_add_text(buf, "These are the main options, in brief: --help=all has everything.\n");
    gf_settings_deinit(&defaults);
}

void gf_help_format_all(struct gf_buf *buf)
{
    struct gf_settings defaults;
    struct gf_buf ignored = {0};
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    gf_settings_init(&defaults);
    gf_buf_add_text(buf, usage);
    for (size_t i = 0; i < count; i++) {
        char name[64];

        if (gf_option_has_effect(&rows[i]))
            append_option(buf, &rows[i], &defaults, false);
        else
            gf_text_format(&ignored, "%s ", gf_option_public_name(&rows[i], name));
    }
    gf_buf_add_text(buf, "\nKnown from Redis, and without effect here:\n");
    append_wrapped(buf, "    ", gf_buf_bytes(&ignored));
    gf_buf_add_text(buf, variables);
    gf_buf_deinit(&ignored);
    gf_settings_deinit(&defaults);
}
