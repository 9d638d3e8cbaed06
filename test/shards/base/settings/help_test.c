/* The texts of --help. */
#include "shards/base/settings/help.h"

#include <criterion/criterion.h>
#include <string.h>

#include "core/text.h"
#include "shards/base/settings/settings.h"

Test(help, the_long_one_lists_every_option)
{
    struct gf_buf text = {0};
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    gf_help_format_all(&text);
    for (size_t i = 0; i < count; i++) {
        char name[64];
        size_t size = strlen(gf_option_public_name(&rows[i], name));

        cr_expect_not_null(memmem(text.data, text.size, name, size), "%s", name);
    }
    gf_buf_deinit(&text);
}

Test(help, the_short_one_fits_on_two_screens)
{
    struct gf_buf text = {0};
    size_t lines = 0;

    gf_help_format(&text);
    for (struct gf_bytes rest = gf_buf_bytes(&text); rest.size > 0; lines++) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');

        cr_expect_leq(line.size, 80, "%.*s", (int)line.size, line.data);
    }
    cr_expect_leq(lines, 48);
    gf_buf_deinit(&text);
}
