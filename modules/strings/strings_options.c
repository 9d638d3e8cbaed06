/* The options are one table: each row says which others may not come before it. */
#include "modules/strings/strings_options.h"

#include "core/assert.h"
#include "modules/arguments/expire.h"

#define CONDITIONS (GF_STRING_EXISTENCE | GF_STRING_COMPARES)

static const struct option_row {
    const char *word;
    uint32_t option;
    uint32_t excludes; /* repeating the option itself is allowed; the last one counts */
} option_rows[] = {
    {.word = "EX", .option = GF_STRING_EX, .excludes = GF_STRING_TTL},
    {.word = "PX", .option = GF_STRING_PX, .excludes = GF_STRING_TTL},
    {.word = "NX", .option = GF_STRING_NX, .excludes = GF_STRING_XX},
    {.word = "XX", .option = GF_STRING_XX, .excludes = GF_STRING_NX},
    {.word = "GET", .option = GF_STRING_GET},
    {.word = "KEEPTTL", .option = GF_STRING_KEEPTTL, .excludes = GF_STRING_TTL},
    {.word = "EXAT", .option = GF_STRING_EXAT, .excludes = GF_STRING_TTL},
    {.word = "PXAT", .option = GF_STRING_PXAT, .excludes = GF_STRING_TTL},
    {.word = "PERSIST", .option = GF_STRING_PERSIST, .excludes = GF_STRING_TTL},
    {.word = "IFEQ", .option = GF_STRING_IFEQ, .excludes = CONDITIONS},
    {.word = "IFNE", .option = GF_STRING_IFNE, .excludes = CONDITIONS},
    {.word = "IFDEQ", .option = GF_STRING_IFDEQ, .excludes = CONDITIONS},
    {.word = "IFDNE", .option = GF_STRING_IFDNE, .excludes = CONDITIONS},
};

static const struct option_row *option_find(struct gf_bytes word)
{
    for (size_t i = 0; i < GF_COUNT(option_rows); i++) {
        if (gf_bytes_is(word, option_rows[i].word))
            return &option_rows[i];
    }
    return NULL;
}

uint32_t gf_string_option_of(struct gf_bytes word)
{
    const struct option_row *row = option_find(word);

    return row != NULL ? row->option : 0;
}

bool gf_string_options_read(struct gf_exec *x, uint32_t allowed,
                            struct gf_string_options *ret_options)
{
    struct gf_string_options options = {0};

    while (gf_args_left(x->args) > 0) {
        const struct option_row *row = option_find(gf_args_next(x->args));

        if (row == NULL || (row->option & allowed) == 0 ||
            (row->excludes & ~row->option & options.given) != 0) {
            gf_args_fail(x->args, GF_MSG_SYNTAX);
            break;
        }
        options.given |= row->option;
        if ((row->option & GF_STRING_EXPIRES) != 0)
            options.amount = gf_args_next(x->args);
        else if ((row->option & GF_STRING_COMPARES) != 0)
            options.match = gf_args_next(x->args);
    }
    *ret_options = options;
    return gf_args_ok(x->args, x->reply);
}

bool gf_string_options_expire(struct gf_exec *x, const struct gf_string_options *options,
                              uint64_t *ret_expire_ms)
{
    bool in_seconds = (options->given & (GF_STRING_EX | GF_STRING_EXAT)) != 0;
    bool from_now = (options->given & (GF_STRING_EX | GF_STRING_PX)) != 0;
    int64_t amount;
    int64_t when_ms;

    if ((options->given & GF_STRING_EXPIRES) == 0)
        return true;
    if (!gf_bytes_parse_i64(options->amount, &amount)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
        return false;
    }
    if (amount <= 0 ||
        !gf_expire_when(amount, in_seconds ? 1000 : 1, from_now ? x->now_ms : 0, &when_ms)) {
        gf_expire_reply_invalid(x);
        return false;
    }
    *ret_expire_ms = (uint64_t)when_ms;
    return true;
}
