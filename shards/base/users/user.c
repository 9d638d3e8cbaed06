/* Reads and writes the rules that are about a user as a whole. */
#include "shards/base/users/user.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/word_list.h"

#define SANITIZES "sanitize-payload"
#define SHOWN_MAX 256u /* bytes of a wrong rule in its error */

/* Rules arrive word by word. */
struct reader {
    struct gf_user *user;
    struct gf_rule_context context;
    struct gf_buf selector; /* its words so far, while the parenthesis is open */
    struct gf_buf *why;
};

static struct gf_selector *selector_add(struct gf_user *user, struct gf_rule_context context)
{
    user->selectors = gf_realloc_reserved(GF_MEMORY_OTHER, user->selectors,
                                          (user->selectors_count + 1) * sizeof(*user->selectors));
    GF_ASSERT(user->selectors != NULL);
    gf_selector_init(&user->selectors[user->selectors_count], context);
    return &user->selectors[user->selectors_count++];
}

static void selectors_keep(struct gf_user *user, uint32_t count)
{
    while (user->selectors_count > count)
        gf_selector_deinit(&user->selectors[--user->selectors_count]);
}

static void passwords_reset(struct gf_user *user, bool takes_any)
{
    gf_buf_deinit(&user->passwords);
    user->takes_any_password = takes_any;
}

static void user_reset(struct gf_user *user, struct gf_rule_context context)
{
    user->is_on = false;
    user->sanitizing = user->id == GF_USER_DEFAULT ? NULL : SANITIZES;
    passwords_reset(user, false);
    selectors_keep(user, 0);
    (void)selector_add(user, context);
}

struct gf_user *gf_user_create(struct gf_bytes name, struct gf_rule_context context)
{
    struct gf_user *user = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*user) + name.size + 1);

    memcpy(user->name, name.data, name.size);
    user->refs = 1;
    user->id = gf_bytes_equal(name, GF_BYTES("default"))
                   ? GF_USER_DEFAULT
                   : gf_hash64(name.data, name.size, 0) | (GF_USER_DEFAULT + 1);
    user_reset(user, context);
    return user;
}

void gf_user_release(struct gf_user *user)
{
    if (!user || --user->refs > 0)
        return;
    selectors_keep(user, 0);
    gf_free(GF_MEMORY_OTHER, user->selectors);
    gf_free(GF_MEMORY_OTHER, user->is_quick);
    gf_buf_deinit(&user->passwords);
    gf_free(GF_MEMORY_OTHER, user);
}

bool gf_user_name_is_valid(struct gf_bytes name)
{
    return name.size > 0 && name.size <= GF_USER_NAME_MAX && !gf_text_has_any(name, GF_RULE_SPACES);
}

/* ---- passwords ------------------------------------------------------------------------------- */

static size_t password_offset(const struct gf_user *user, const char *hash)
{
    size_t at = 0;

    while (at < user->passwords.size && !gf_password_equal(user->passwords.data + at, hash))
        at += GF_PASSWORD_HASH_SIZE;
    return at;
}

bool gf_user_has_password(const struct gf_user *user, const char *hash)
{
    return password_offset(user, hash) < user->passwords.size;
}

/* >password and #hash add one. <password and !hash remove it. */
static const char *password_apply(struct gf_user *user, char sign, struct gf_bytes text)
{
    struct gf_password_hash of_text = gf_password_hash(text);
    struct gf_bytes hash = sign == '>' || sign == '<' ? gf_bytes_of(of_text.text) : text;
    struct gf_buf *all = &user->passwords;
    size_t at;

    if (!gf_password_is_hash(hash))
        return "The password hash must be exactly 64 characters and contain only lowercase "
               "hexadecimal characters";
    at = password_offset(user, hash.data);
    if (sign == '>' || sign == '#') {
        if (at == all->size)
            gf_buf_add(all, hash);
        user->takes_any_password = false;
        return all->size / hash.size > GF_RULES_MAX ? GF_RULE_TOO_MANY : NULL;
    }
    if (at == all->size)
        return "The password you are trying to remove from the user does not exist";
    all->size -= hash.size;
    memmove(all->data + at, all->data + at + hash.size, all->size - at);
    return NULL;
}

/* ---- rules ----------------------------------------------------------------------------------- */

static bool closes(struct gf_bytes word)
{
    return word.size > 0 && word.data[word.size - 1] == ')';
}

/* A rule that ends in a parenthesis could not be read back from the user's text. */
static const char *selector_apply(const struct reader *reader, struct gf_bytes rules)
{
    struct gf_selector *selector = selector_add(reader->user, reader->context);
    const char *why = reader->user->selectors_count > GF_SELECTORS_MAX ? GF_RULE_TOO_MANY : NULL;
    struct gf_bytes rule;

    while (!why && (rule = gf_word_list_next(&rules)).size > 0)
        why = closes(rule) ? GF_RULE_SYNTAX : gf_selector_apply(selector, rule, reader->context);
    return why;
}

static const char *rule_apply(const struct reader *reader, struct gf_bytes rule)
{
    struct gf_user *user = reader->user;

    if (gf_bytes_is(rule, "on") || gf_bytes_is(rule, "off"))
        user->is_on = gf_bytes_is(rule, "on");
    else if (gf_bytes_is(rule, "nopass") || gf_bytes_is(rule, "resetpass"))
        passwords_reset(user, gf_bytes_is(rule, "nopass"));
    else if (gf_bytes_is(rule, SANITIZES) || gf_bytes_is(rule, "skip-" SANITIZES))
        user->sanitizing = gf_bytes_is(rule, SANITIZES) ? SANITIZES : "skip-" SANITIZES;
    else if (gf_bytes_is(rule, "clearselectors"))
        selectors_keep(user, 1);
    else if (gf_bytes_is(rule, "reset"))
        user_reset(user, reader->context);
    else if (memchr("><#!", rule.data[0], 4))
        return password_apply(user, rule.data[0], gf_text_skip(rule, 1));
    else if (rule.data[0] == '(')
        return selector_apply(reader, (struct gf_bytes){rule.data + 1, rule.size - 2});
    else
        return gf_selector_apply(&user->selectors[0], rule, reader->context);
    return NULL;
}

static bool reader_take(struct reader *reader, struct gf_bytes word)
{
    const char *why;

    if (word.size == 0)
        return true;
    if (reader->selector.size > 0 || word.data[0] == '(') {
        gf_buf_add_text(&reader->selector, reader->selector.size > 0 ? " " : "");
        gf_buf_add(&reader->selector, word);
        if (!closes(word))
            return true;
        word = gf_buf_bytes(&reader->selector);
    }
    why = rule_apply(reader, word);
    if (why)
        gf_text_format(reader->why, "Error in ACL SETUSER modifier '%.*s': %s",
                       (int)gf_text_head(word, SHOWN_MAX).size, word.data, why);
    gf_buf_deinit(&reader->selector);
    return !why;
}

static bool reader_finish(struct reader *reader)
{
    struct gf_bytes rest = gf_text_head(gf_buf_bytes(&reader->selector), SHOWN_MAX);
    struct gf_bytes open = gf_text_cut(&rest, ' ');

    if (open.size > 0)
        gf_text_format(reader->why, "Unmatched parenthesis in acl selector starting at '%.*s'.",
                       (int)open.size, open.data);
    gf_buf_deinit(&reader->selector);
    return open.size == 0;
}

bool gf_user_apply(struct gf_user *user, const struct gf_bytes *words, uint32_t count,
                   struct gf_rule_context context, struct gf_buf *ret_why)
{
    struct reader reader = {.user = user, .context = context, .why = ret_why};

    for (uint32_t i = 0; i < count; i++) {
        if (!reader_take(&reader, words[i]))
            return false;
    }
    return reader_finish(&reader);
}

bool gf_user_apply_text(struct gf_user *user, struct gf_bytes *rest, struct gf_rule_context context,
                        struct gf_buf *ret_why)
{
    struct reader reader = {.user = user, .context = context, .why = ret_why};

    while (rest->size > 0) {
        if (!reader_take(&reader, gf_word_list_next(rest)))
            return false;
    }
    return reader_finish(&reader);
}

void gf_user_format(const struct gf_user *user, struct gf_buf *out)
{
    gf_text_format(out, "%s %s%s", user->name, user->is_on ? "on" : "off",
                   user->takes_any_password ? " nopass" : "");
    if (user->sanitizing)
        gf_text_format(out, " %s", user->sanitizing);
    for (size_t at = 0; at < user->passwords.size; at += GF_PASSWORD_HASH_SIZE) {
        gf_buf_add_text(out, " #");
        gf_buf_add(out, (struct gf_bytes){user->passwords.data + at, GF_PASSWORD_HASH_SIZE});
    }
    gf_selector_format(&user->selectors[0], out);
    for (uint32_t i = 1; i < user->selectors_count; i++) {
        size_t start = out->size + 1;

        gf_buf_add_text(out, " ");
        gf_selector_format(&user->selectors[i], out);
        out->data[start] = '('; /* in place of the first rule's space */
        gf_buf_add_text(out, ")");
    }
}
