/* A short list that is searched from its start. See error_codes.h. */
#include "shards/base/stats/error_codes.h"

#include <string.h>

static void code_add(struct gf_error_codes *table, const struct gf_error_code *code)
{
    uint32_t i = 0;

    if (table->count == 0)
        table->codes[table->count++] = (struct gf_error_code){.name = "ERR"};
    while (i < table->count && strcmp(table->codes[i].name, code->name) != 0)
        i++;
    if (i == table->count && i < GF_ERROR_CODES_MAX)
        table->codes[table->count++] = *code;
    else
        table->codes[i < table->count ? i : 0].count += code->count;
}

/* Other bytes would break a line of INFO, or a client that decodes it. */
static bool is_safe(char c)
{
    return c > ' ' && c <= '~' && c != ':' && c != '#';
}

void gf_error_codes_add(struct gf_error_codes *table, struct gf_bytes text, uint64_t count)
{
    struct gf_error_code code = {.count = count};
    size_t size = 0;

    for (; size < text.size && size < GF_ERROR_CODE_SIZE_MAX && text.data[size] != ' '; size++)
        code.name[size] = is_safe(text.data[size]) ? text.data[size] : '_';
    if (size == 0 || size == text.size || text.data[size] != ' ')
        code = (struct gf_error_code){.name = "ERR", .count = count};
    code_add(table, &code);
}

void gf_error_codes_merge(struct gf_error_codes *table, const struct gf_error_codes *more)
{
    for (uint32_t i = 0; i < more->count; i++)
        code_add(table, &more->codes[i]);
}
