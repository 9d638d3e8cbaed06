/* The value of search-indexes is shared, not copied. */
#include <criterion/criterion.h>

#include "core/error.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/settings.h"

static int set(struct gf_settings *settings, struct gf_bytes value)
{
    char why[512];

    return gf_settings_set(settings, gf_settings_find(GF_BYTES("search-indexes")), value, why,
                           sizeof(why));
}

Test(list_option, a_copy_of_the_settings_holds_the_same_text)
{
    struct gf_settings first, second;

    gf_settings_init(&first);
    cr_assert_eq(set(&first, GF_BYTES("alias a i;")), GF_OK);
    gf_settings_copy(&second, &first);
    cr_expect_eq(second.search_indexes, first.search_indexes);
    cr_expect_eq(set(&first, GF_BYTES("alias\na i;")), GF_EINVAL);
    cr_expect_eq(set(&first, GF_BYTES("alias\0a i;")), GF_EINVAL);
    cr_assert_eq(set(&first, GF_BYTES("")), GF_OK);
    gf_settings_deinit(&first);
    cr_expect_str_eq(gf_rope_flatten(gf_settings_indexes(&second)).data, "alias a i;");
    cr_expect_eq(gf_settings_indexes(&second)->holders_count, 1);
    gf_settings_deinit(&second);
}
