/* Reads and writes the rules of a selector. The errors are worded as clients know them. */
#include "shards/base/users/selector.h"

#include <ctype.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "core/text.h"
#include "modules/command/category.h"
#include "modules/registry.h"
#include "shards/base/settings/command_names.h"

#define UNKNOWN_NAME "Unknown command or category name in ACL"
#define AFTER_ALL(kind, items)                                                                     \
    "Adding a pattern after the * pattern (or the 'all" kind "' flag) is not valid and does not "  \
    "have any effect. Try 'reset" kind "' to start with an empty list of " items

/* ---- lists ----------------------------------------------------------------------------------- */

static void rules_reset(struct gf_rules *rules, bool has_all)
{
    for (uint32_t i = 0; i < rules->count; i++)
        gf_free(GF_MEMORY_OTHER, (void *)rules->items[i].text.data);
    gf_free(GF_MEMORY_OTHER, rules->items);
    *rules = (struct gf_rules){.has_all = has_all};
}

/* A rule that is there already gains the grant. */
static const char *rules_add(struct gf_rules *rules, struct gf_bytes text, uint8_t grant)
{
    for (uint32_t i = 0; i < rules->count; i++) {
        if (gf_bytes_equal(rules->items[i].text, text)) {
            rules->items[i].grant |= grant;
            return NULL;
        }
    }
    if (rules->count == GF_RULES_MAX)
        return GF_RULE_TOO_MANY;
    rules->items = gf_realloc_reserved(GF_MEMORY_OTHER, rules->items,
                                       (rules->count + 1) * sizeof(*rules->items));
    GF_ASSERT(rules->items != NULL);
    rules->items[rules->count++] = (struct gf_rule){
        .text.data = memcpy(gf_alloc_zero(GF_MEMORY_OTHER, text.size + 1), text.data, text.size),
        .text.size = text.size,
        .grant = grant,
        .is_prefix = text.size > 0 && text.data[text.size - 1] == '*' &&
                     !gf_text_has_any(gf_text_head(text, text.size - 1), GF_BYTES("*?[\\")),
    };
    return NULL;
}

void gf_selector_init(struct gf_selector *selector, struct gf_rule_context context)
{
    *selector = (struct gf_selector){
        .rules[GF_RULES_CHANNELS].has_all = context.grants_channels,
        .rules[GF_RULES_DATABASES].has_all = true,
    };
}

void gf_selector_deinit(struct gf_selector *selector)
{
    for (size_t kind = 0; kind < GF_RULES_KINDS; kind++)
        rules_reset(&selector->rules[kind], false);
    gf_free(GF_MEMORY_OTHER, selector->verdicts);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* ~pattern, or %RW~pattern with either letter or both. */
static const char *key_apply(struct gf_rules *keys, struct gf_bytes rule)
{
    struct gf_bytes letters = gf_text_cut(&rule, '~');
    uint8_t grant = letters.size == 0 ? GF_GRANT_ALL : GF_GRANT_NONE;

    if (keys->has_all)
        return AFTER_ALL("keys", "patterns");
    for (size_t i = 1; i < letters.size; i++) {
        int letter = tolower((unsigned char)letters.data[i]);
        uint8_t bit = letter == 'r' ? GF_GRANT_READ : GF_GRANT_WRITE;

        if ((letter != 'r' && letter != 'w') || (grant & bit))
            return GF_RULE_SYNTAX;
        grant |= bit;
    }
    return grant == GF_GRANT_NONE ? GF_RULE_SYNTAX : rules_add(keys, rule, grant);
}

static int number_compare(const void *a, const void *b)
{
    struct gf_bytes left = ((const struct gf_rule *)a)->text;
    struct gf_bytes right = ((const struct gf_rule *)b)->text;

    return left.size != right.size ? (int)left.size - (int)right.size
                                   : gf_bytes_compare(left, right);
}

static const char *databases_apply(struct gf_rules *databases, struct gf_bytes list)
{
    if (list.size == 0 || list.data[list.size - 1] == ',')
        return GF_RULE_SYNTAX;
    rules_reset(databases, false);
    while (list.size > 0) {
        struct gf_bytes text = gf_text_cut(&list, ',');
        int64_t number;

        if (!gf_bytes_parse_i64(text, &number))
            return GF_RULE_SYNTAX;
        if (number < 0 || number > INT32_MAX)
            return "The provided database ID is out of range";
        if (rules_add(databases, text, GF_GRANT_ALL))
            return GF_RULE_TOO_MANY;
    }
    qsort(databases->items, databases->count, sizeof(*databases->items), number_compare);
    return NULL;
}

/* Behind a bar stands a subcommand, or the one first argument that the rule allows. */
static const char *command_check(const struct gf_registry *registry, struct gf_bytes name,
                                 bool grants)
{
    struct gf_bytes rest = name;
    struct gf_bytes words[2] = {gf_text_cut(&rest, '|')};
    const struct gf_command *row = gf_registry_find(registry, words[0]);

    if (gf_command_name_is_foreign(name))
        return NULL;
    if (gf_text_take(&name, "@"))
        return gf_category_find(name) != 0 ? NULL : UNKNOWN_NAME;
    if (!row || words[0].size == name.size)
        return row ? NULL : UNKNOWN_NAME;
    if (grants && rest.size == 0)
        return GF_RULE_SYNTAX;
    words[1] = gf_text_cut(&rest, '|');
    if (row->subcommands_count == 0)
        return grants && rest.size == 0 ? NULL : UNKNOWN_NAME;
    if (!gf_registry_find_words(registry, words, 2, &row))
        return UNKNOWN_NAME;
    if (words[0].size + 1 + words[1].size == name.size)
        return NULL;
    return grants ? "Allowing first-arg of a subcommand is not supported" : UNKNOWN_NAME;
}

/* The new rule makes the earlier ones for that name and for its subcommands void. */
static const char *command_apply(struct gf_rules *commands, struct gf_bytes name, bool grants)
{
    struct gf_buf lower = {0};
    uint32_t kept = 0;
    const char *why;

    gf_buf_add(&lower, name);
    for (size_t i = 0; i < lower.size; i++)
        lower.data[i] = (char)tolower((unsigned char)lower.data[i]);
    name = gf_buf_bytes(&lower);
    for (uint32_t i = 0; i < commands->count; i++) {
        struct gf_bytes old = commands->items[i].text;

        if (gf_bytes_equal(old, name) || gf_bytes_equal(gf_text_cut(&old, '|'), name))
            gf_free(GF_MEMORY_OTHER, (void *)commands->items[i].text.data);
        else
            commands->items[kept++] = commands->items[i];
    }
    commands->count = kept;
    why = rules_add(commands, name, grants ? GF_GRANT_ALL : GF_GRANT_NONE);
    gf_buf_deinit(&lower);
    return why;
}

static const struct {
    const char *word;
    enum gf_rule_kind kind;
    bool has_all;
} resets[] = {
    {.word = "allkeys", .kind = GF_RULES_KEYS, .has_all = true},
    {.word = "~*", .kind = GF_RULES_KEYS, .has_all = true},
    {.word = "resetkeys", .kind = GF_RULES_KEYS},
    {.word = "allchannels", .kind = GF_RULES_CHANNELS, .has_all = true},
    {.word = "&*", .kind = GF_RULES_CHANNELS, .has_all = true},
    {.word = "resetchannels", .kind = GF_RULES_CHANNELS},
    {.word = "alldbs", .kind = GF_RULES_DATABASES, .has_all = true},
    {.word = "resetdbs", .kind = GF_RULES_DATABASES},
    {.word = "allcommands", .kind = GF_RULES_COMMANDS, .has_all = true},
    {.word = "+@all", .kind = GF_RULES_COMMANDS, .has_all = true},
    {.word = "nocommands", .kind = GF_RULES_COMMANDS},
    {.word = "-@all", .kind = GF_RULES_COMMANDS},
};

const char *gf_selector_apply(struct gf_selector *selector, struct gf_bytes rule,
                              struct gf_rule_context context)
{
    struct gf_rules *rules = selector->rules;
    struct gf_bytes rest = gf_text_skip(rule, 1);
    char sign = rule.data[0];
    const char *why;

    GF_ASSERT(!selector->verdicts);
    for (size_t i = 0; i < GF_COUNT(resets); i++) {
        if (gf_bytes_is(rule, resets[i].word)) {
            rules_reset(&rules[resets[i].kind], resets[i].has_all);
            return NULL;
        }
    }
    if (gf_text_has_any(rule, GF_RULE_SPACES))
        return GF_RULE_SYNTAX;
    if (sign == '~' || sign == '%')
        return key_apply(&rules[GF_RULES_KEYS], rule);
    if (sign == '&' && rules[GF_RULES_CHANNELS].has_all)
        return AFTER_ALL("channels", "channels");
    if (sign == '&')
        return rules_add(&rules[GF_RULES_CHANNELS], rest, GF_GRANT_ALL);
    if (gf_text_take(&rule, "db="))
        return databases_apply(&rules[GF_RULES_DATABASES], rule);
    if (sign != '+' && sign != '-')
        return GF_RULE_SYNTAX;
    why = context.registry ? command_check(context.registry, rest, sign == '+') : NULL;
    return why ? why : command_apply(&rules[GF_RULES_COMMANDS], rest, sign == '+');
}

/* ---- writing --------------------------------------------------------------------------------- */

/* "~*" would drop the patterns before it, and refuse those behind it. */
static const char *sign_of(const struct gf_rules *rules, enum gf_rule_kind kind, uint32_t index)
{
    const struct gf_rule *rule = &rules->items[index];

    if (kind == GF_RULES_COMMANDS)
        return rule->grant ? " +" : " -";
    if (kind == GF_RULES_DATABASES)
        return index == 0 ? " db=" : ",";
    if (kind == GF_RULES_CHANNELS)
        return " &";
    if (rule->grant != GF_GRANT_ALL)
        return rule->grant == GF_GRANT_READ ? " %R~" : " %W~";
    return gf_bytes_is(rule->text, "*") ? " %RW~" : " ~";
}

void gf_selector_format_kind(const struct gf_selector *selector, enum gf_rule_kind kind,
                             struct gf_buf *out)
{
    const struct gf_rules *rules = &selector->rules[kind];

    if (kind == GF_RULES_COMMANDS)
        gf_buf_add_text(out, rules->has_all ? " +@all" : " -@all");
    else if (rules->has_all && kind != GF_RULES_DATABASES) /* Redis could not read "alldbs" */
        gf_buf_add_text(out, kind == GF_RULES_KEYS ? " ~*" : " &*");
    for (uint32_t i = 0; i < rules->count; i++)
        gf_text_format(out, "%s%s", sign_of(rules, kind, i), rules->items[i].text.data);
}

void gf_selector_format(const struct gf_selector *selector, struct gf_buf *out)
{
    for (enum gf_rule_kind kind = 0; kind < GF_RULES_KINDS; kind++) {
        const struct gf_rules *rules = &selector->rules[kind];

        if (kind == GF_RULES_CHANNELS && !rules->has_all)
            gf_buf_add_text(out, " resetchannels");
        if (kind == GF_RULES_DATABASES && !rules->has_all && rules->count == 0)
            gf_buf_add_text(out, " resetdbs");
        gf_selector_format_kind(selector, kind, out);
    }
}
