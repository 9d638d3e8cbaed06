/* Any words as ACL rules: they are refused with a sentence, or the user's stored text makes a user
 * with the same text and the same rights.
 *
 * The first line is a request, with spaces between its words. Each further line is one word of ACL
 * SETUSER. The first line is also read as the setting, which a peer may send.
 */
#include "fuzz/fuzz.h"

#include "core/text.h"
#include "modules/builtin/builtin.h"
#include "shards/base/settings/settings.h"
#include "shards/base/users/edit.h"
#include "shards/base/users/rights.h"

#define WORDS_MAX 32

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("set a:1 v get\non\n>x\n~a:*\n%R~b\n%W~b\n&c\n+@write\n-del\ndb=3,0"),
    GF_BYTES("object encoding k\n+object|encoding\n(+@all\n~k*)\n(%RW~* ~[a-z] +get|k)\nnopass"),
    GF_BYTES("sort k by * store j\nallcommands\n%R~*\n~?\nreset\n+sort\n()\nclearselectors"),
    GF_BYTES("copy a b db 1\n+@all\nresetdbs\n(db=0,1 allkeys +copy)\n>a\n<a\nallchannels"),
    GF_BYTES("a @7 on >x (~a +get)\tdefault off\tb bogus\ta\t"),
    {0},
};

static uint32_t split(struct gf_bytes text, char separator, struct gf_bytes words[WORDS_MAX])
{
    uint32_t count = 0;

    while (text.size > 0 && count < WORDS_MAX)
        words[count++] = gf_text_cut(&text, separator);
    return count;
}

static bool allows(struct gf_user *user, const struct gf_registry *registry, struct gf_bytes line)
{
    struct gf_bytes words[WORDS_MAX];
    struct gf_rights_request request = {.registry = registry, .words = words, .databases = 16};
    const struct gf_command *container;
    bool is_allowed;

    request.words_count = split(line, ' ', words);
    if (request.words_count > 0)
        request.command = gf_registry_find_words(registry, words, request.words_count, &container);
    if (!request.command || !gf_command_arity_ok(request.command, request.words_count))
        return false;
    gf_rights_prepare(user, registry);
    is_allowed = gf_rights_check(user, &request).reason == GF_DENIED_NOTHING;
    GF_ASSERT(is_allowed || !gf_rights_are_unlimited(user));
    GF_ASSERT(is_allowed ||
              !gf_rights_allow_quickly(user, gf_registry_row_id(registry, request.command),
                                       words[request.command->key_first]));
    return is_allowed;
}

static void assert_stored(struct gf_user *user, const struct gf_registry *registry,
                          struct gf_bytes request)
{
    struct gf_buf once = {0}, twice = {0};
    struct gf_user *again;
    struct gf_bytes rest;

    gf_users_entry_format(user, &once);
    rest = gf_buf_bytes(&once);
    GF_ASSERT(!gf_text_has_any(rest, GF_BYTES("\r\n\0")));
    again = gf_users_entry_parse(gf_text_cut(&rest, '\t'));
    gf_users_entry_format(again, &twice);
    GF_ASSERT(gf_bytes_equal(gf_buf_bytes(&once), gf_buf_bytes(&twice)));
    GF_ASSERT(allows(user, registry, request) == allows(again, registry, request));
    gf_user_release(again);
    gf_buf_deinit(&once);
    gf_buf_deinit(&twice);
}

static void try_setting(struct gf_bytes text, const struct gf_registry *registry)
{
    struct gf_settings settings;
    struct gf_users users = {0};
    char why[512];

    gf_settings_init(&settings);
    if (gf_settings_set(&settings, gf_settings_find(GF_BYTES("user")), text, why, sizeof(why)) ==
        GF_OK) {
        (void)gf_users_update(&users, &settings);
        GF_ASSERT(gf_users_find_id(&users, GF_USER_DEFAULT) == users.default_user);
        GF_ASSERT(!gf_users_find_id(&users, GF_USER_UNCHECKED));
        if (gf_users_seed(&settings, registry, NULL, why, sizeof(why)) != GF_OK)
            GF_ASSERT(why[0] != '\0');
    }
    gf_users_deinit(&users);
    gf_settings_deinit(&settings);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct gf_registry *registry;
    struct gf_bytes rest = {.data = (const char *)data, .size = size};
    struct gf_bytes request = gf_text_cut(&rest, '\n');
    struct gf_user *user = gf_user_create(GF_BYTES("u"), (struct gf_rule_context){0});
    struct gf_bytes words[WORDS_MAX];
    uint32_t count = split(rest, '\n', words);
    struct gf_buf why = {0};
    char text[256];

    if (!registry)
        GF_ASSERT(gf_registry_create(NULL, 0, &registry, text, sizeof(text)) == GF_OK);
    if (gf_user_apply(user, words, count, (struct gf_rule_context){.registry = registry}, &why))
        assert_stored(user, registry, request);
    else
        GF_ASSERT(why.size > 0);
    try_setting(request, registry);
    gf_user_release(user);
    gf_buf_deinit(&why);
    return 0;
}
