/* Checks a request against each selector: its databases, its command, its keys, its channels. */
#include "shards/base/users/rights.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "modules/calls.h"
#include "modules/command/category.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/settings/destinations.h"

#define ALLOWED ((struct gf_denial){.reason = GF_DENIED_NOTHING})

enum verdict { UNKNOWN, ALWAYS, NEVER, BY_ARGUMENT };

static bool patterns_grant(const struct gf_rules *rules, struct gf_bytes name, uint8_t need)
{
    for (uint32_t i = 0; i < rules->count; i++) {
        const struct gf_rule *rule = &rules->items[i];
        struct gf_bytes prefix = gf_text_head(rule->text, rule->text.size - 1);

        if ((rule->grant & need) == need &&
            (rule->is_prefix ? gf_bytes_equal(gf_text_head(name, prefix.size), prefix)
                             : gf_bytes_match(rule->text, name, false)))
            return true;
    }
    return rules->has_all;
}

static bool rules_include(const struct gf_rules *rules, struct gf_bytes text, uint8_t need)
{
    for (uint32_t i = 0; i < rules->count; i++) {
        if ((rules->items[i].grant & need) == need && gf_bytes_equal(rules->items[i].text, text))
            return true;
    }
    return rules->has_all;
}

/* A pattern that ends in a star matches whatever begins with one of its matches. After a bracket
 * or a backslash, that star may be a plain character. */
static bool patterns_cover(const struct gf_rules *keys, struct gf_bytes prefix, uint8_t need)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        const struct gf_rules one = {.items = &keys->items[i], .count = 1};
        struct gf_bytes text = one.items->text;

        if (text.size > 0 && text.data[text.size - 1] == '*' &&
            !gf_text_has_any(text, GF_BYTES("[\\")) && patterns_grant(&one, prefix, need))
            return true;
    }
    return keys->has_all;
}

/* Such a command reaches keys of database 0, whichever database its client has selected. */
static bool uses_indexes(const struct gf_command *command)
{
    return (command->flags & GF_HOME) && (command->flags & (GF_READ | GF_WRITE)) &&
           command->group && strcmp(command->group, "search") == 0;
}

/* ---- databases ------------------------------------------------------------------------------- */

/* A command refuses any other word by itself. */
static bool db_parse(const struct gf_rights_request *r, uint32_t word, uint32_t *ret_db)
{
    int64_t db;

    if (!gf_bytes_parse_i64(r->words[word], &db) || db < 0 || db >= r->databases)
        return false;
    *ret_db = (uint32_t)db;
    return true;
}

uint32_t gf_rights_db_after(const struct gf_rights_request *r)
{
    uint32_t db;

    return (r->command->traits & GF_SELECTS) && db_parse(r, 1, &db) ? db : r->db;
}

static bool db_is_allowed(const struct gf_rules *databases, uint32_t db)
{
    char text[GF_I64_TEXT_MAX];

    return rules_include(databases, gf_bytes_of_u64(text, db), GF_GRANT_ALL);
}

/* SELECT and SWAPDB name only databases. MOVE and COPY name one behind their keys. */
static struct gf_denial databases_check(const struct gf_rules *databases,
                                        const struct gf_rights_request *r)
{
    const struct gf_command *command = r->command;
    bool names_some = command->traits & GF_NAMES_DATABASES;
    bool uses_own = names_some
                        ? command->key_first > 0
                        : gf_command_has_keys(command) || (command->flags & (GF_READ | GF_WRITE));
    uint32_t db;

    if (databases->has_all || (command->flags & GF_PUBSUB))
        return ALLOWED;
    for (uint32_t i = (uint32_t)command->key_last + 1; names_some && i < r->words_count; i++) {
        if (db_parse(r, i, &db) && !db_is_allowed(databases, db))
            return (struct gf_denial){.reason = GF_DENIED_DATABASE, .word = i};
    }
    if ((command->traits & GF_ALL_DATABASES) ||
        (uses_indexes(command) && !db_is_allowed(databases, 0)) ||
        ((uses_own || (command->traits & GF_COUNTS_KEYS)) && !db_is_allowed(databases, r->db)))
        return (struct gf_denial){.reason = GF_DENIED_DATABASE};
    return ALLOWED;
}

/* ---- commands -------------------------------------------------------------------------------- */

/* +@write grants no write that administers, but -@write takes those away too. */
static uint32_t categories_revoking(const struct gf_command *command)
{
    return gf_command_categories(command) |
           (command->flags & GF_WRITE ? gf_category_find(GF_BYTES("write")) : 0);
}

/* argument   the request's first; or NULL, for a verdict that holds for all requests */
static enum verdict verdict_find(const struct gf_rules *commands, const struct gf_rights_request *r,
                                 const struct gf_bytes *argument)
{
    uint32_t granting = gf_command_categories(r->command),
             revoking = categories_revoking(r->command);
    enum verdict refusal = NEVER;
    struct gf_bytes subcommand;
    struct gf_bytes command;
    char name[64];

    gf_registry_row_name(r->registry, gf_registry_row_id(r->registry, r->command), name);
    subcommand = gf_bytes_of(name);
    command = gf_text_cut(&subcommand, '|');
    for (uint32_t i = commands->count; i-- > 0;) {
        const struct gf_rule *rule = &commands->items[i];
        struct gf_bytes second = rule->text;
        struct gf_bytes first = gf_text_cut(&second, '|');
        uint32_t categories = rule->grant ? granting : revoking;

        if (gf_text_take(&first, "@") ? !(categories & gf_category_find(first))
                                      : !gf_bytes_equal(first, command))
            continue;
        if (second.size == 0 || gf_bytes_equal(second, subcommand))
            return rule->grant ? ALWAYS : refusal;
        if (subcommand.size > 0 || !rule->grant)
            continue;
        if (argument && gf_bytes_is(*argument, second.data))
            return ALWAYS;
        refusal = BY_ARGUMENT;
    }
    return commands->has_all ? ALWAYS : refusal;
}

static bool command_is_allowed(struct gf_selector *selector, const struct gf_rights_request *r)
{
    const struct gf_rules *commands = &selector->rules[GF_RULES_COMMANDS];
    uint8_t *verdict = &selector->verdicts[gf_registry_row_id(r->registry, r->command)];

    if (*verdict == UNKNOWN)
        *verdict = r->command->flags & GF_NO_AUTH ? ALWAYS : verdict_find(commands, r, NULL);
    if (*verdict == BY_ARGUMENT && r->words_count > 1)
        return verdict_find(commands, r, &r->words[1]) == ALWAYS;
    return *verdict == ALWAYS;
}

/* ---- feeds ----------------------------------------------------------------------------------- */

static bool patterns_cover_feed(const struct gf_rules *keys, const struct gf_destination *feed)
{
    for (uint32_t i = 0; i < feed->prefixes_count; i++) {
        if (!patterns_cover(keys, feed->prefixes[i], GF_GRANT_READ))
            return false;
    }
    return true;
}

/* The key is the stream of a feed that shows more than these rules do. That bars every command,
 * because some show entries although their rows only say that they write: XCLAIM does. */
static bool is_barred_stream(const struct gf_rules *keys, const struct gf_rights_request *r,
                             struct gf_bytes key)
{
    const struct gf_destination *feed =
        r->destinations && r->db == 0 ? gf_destinations_find_feed(r->destinations, key) : NULL;

    return feed && !patterns_cover_feed(keys, feed);
}

static bool prefix_has_barred_stream(const struct gf_user *user, const struct gf_destinations *all)
{
    for (uint32_t feeds = all ? all->defined & GF_ALL_FEEDS : 0; feeds != 0;) {
        const struct gf_destination *feed = &all->all[gf_destinations_pop(&feeds)];

        if (gf_bytes_equal(gf_text_head(feed->stream, user->prefix.size), user->prefix) &&
            !patterns_cover_feed(&user->selectors[0].rules[GF_RULES_KEYS], feed))
            return true;
    }
    return false;
}

/* ---- keys and channels ----------------------------------------------------------------------- */

/* A module's row may not say what it does with its keys. */
static uint8_t need_of(const struct gf_rights_request *r, uint32_t word)
{
    uint32_t flags = gf_command_key_flags(r->command, r->words, r->words_count, word);

    if (flags == 0)
        return r->command->flags & GF_WRITE ? GF_GRANT_ALL : GF_GRANT_READ;
    return (flags & GF_KEY_ACCESS ? GF_GRANT_READ : 0) |
           (flags & (GF_KEY_UPDATE | GF_KEY_INSERT | GF_KEY_DELETE) ? GF_GRANT_WRITE : 0);
}

static struct gf_denial keys_check(const struct gf_rules *rules, const struct gf_rights_request *r)
{
    const struct gf_command *command = r->command;
    struct gf_denial denial = ALLOWED;
    struct gf_keys keys;

    if (rules->has_all || (command->traits & GF_ROUTED_ONLY))
        return ALLOWED;
    /* A change of indexes that names none is about all. indexes/edit.c checks the others. */
    if (command->arity == 1 && (command->flags & GF_WRITE) && uses_indexes(command) &&
        !patterns_cover(rules, GF_BYTES(""), GF_GRANT_WRITE))
        return (struct gf_denial){.reason = GF_DENIED_KEY};
    gf_keys_init(&keys, command, r->words, r->words_count);
    if (keys.count == 0 && command->key_first > 0 && (uint32_t)command->key_first < r->words_count)
        keys.indexes[keys.count++] = (uint32_t)command->key_first; /* of a malformed request */
    for (uint32_t i = 0; i < keys.count && !denial.reason; i++) {
        struct gf_bytes key = r->words[keys.indexes[i]];

        if (!patterns_grant(rules, key, need_of(r, keys.indexes[i])) ||
            is_barred_stream(rules, r, key))
            denial = (struct gf_denial){.reason = GF_DENIED_KEY, .word = keys.indexes[i]};
    }
    gf_keys_deinit(&keys);
    if (!denial.reason && command->finds_more && command->finds_more(r->words, r->words_count) &&
        !rules_include(rules, GF_BYTES("*"), GF_GRANT_READ))
        denial.reason = GF_DENIED_PATTERN;
    return denial;
}

/* A pattern that a rule merely matches could match more than the rule does. */
static bool channel_is_allowed(const struct gf_rules *rules, struct gf_bytes name, bool is_pattern)
{
    return is_pattern ? rules_include(rules, name, GF_GRANT_ALL)
                      : patterns_grant(rules, name, GF_GRANT_ALL);
}

static struct gf_denial channels_check(const struct gf_rules *rules,
                                       const struct gf_rights_request *r)
{
    uint32_t traits = r->command->traits;
    uint32_t last = traits & GF_SUBSCRIBES ? r->words_count - 1 : (traits & GF_PUBLISHES) != 0;

    for (uint32_t i = 1; i <= last; i++) {
        if (!channel_is_allowed(rules, r->words[i], traits & GF_NAMES_PATTERNS))
            return (struct gf_denial){.reason = GF_DENIED_CHANNEL, .word = i};
    }
    return ALLOWED;
}

/* ---- users ----------------------------------------------------------------------------------- */

static struct gf_denial selector_check(struct gf_selector *selector,
                                       const struct gf_rights_request *r)
{
    struct gf_denial denial = databases_check(&selector->rules[GF_RULES_DATABASES], r);

    if (denial.reason)
        return denial;
    if (!command_is_allowed(selector, r))
        return (struct gf_denial){.reason = GF_DENIED_COMMAND};
    if (r->command->traits & (GF_SUBSCRIBES | GF_PUBLISHES))
        return channels_check(&selector->rules[GF_RULES_CHANNELS], r);
    if (r->command->traits & GF_SUBSCRIBER_OK)
        return ALLOWED; /* SUNSUBSCRIBE has channels in the places of keys */
    return keys_check(&selector->rules[GF_RULES_KEYS], r);
}

struct gf_denial gf_rights_check(struct gf_user *user, const struct gf_rights_request *r)
{
    uint32_t row_id = gf_registry_row_id(r->registry, r->command);
    uint32_t first = (uint32_t)r->command->key_first;
    struct gf_denial told;

    if ((first < r->words_count && gf_rights_allow_quickly(user, row_id, r->words[first])) ||
        (r->command->more_flags & GF_INTERNAL)) /* another node has checked its caller */
        return ALLOWED;
    told = selector_check(&user->selectors[0], r);
    user->is_quick[row_id] = user->prefix.data && user->selectors[0].verdicts[row_id] == ALWAYS &&
                             gf_command_has_one_key(r->command) && !r->command->finds_more &&
                             !(r->command->flags & (GF_PUBSUB | GF_HOME | GF_DISABLED)) &&
                             r->command->subcommands_count == 0 &&
                             !prefix_has_barred_stream(user, r->destinations);
    for (uint32_t i = 1; i < user->selectors_count && told.reason; i++) {
        struct gf_denial next = selector_check(&user->selectors[i], r);

        if (!next.reason || next.reason > told.reason ||
            (next.reason == told.reason && next.word > told.word))
            told = next;
    }
    return told;
}

/* Without data if there is none. */
static struct gf_bytes prefix_of(const struct gf_rules *keys)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        if (keys->items[i].is_prefix && keys->items[i].grant == GF_GRANT_ALL)
            return gf_text_head(keys->items[i].text, keys->items[i].text.size - 1);
    }
    return keys->has_all ? GF_BYTES("") : (struct gf_bytes){0};
}

void gf_rights_prepare(struct gf_user *user, const struct gf_registry *registry)
{
    const struct gf_rules *rules = user->selectors[0].rules;
    uint32_t rows_count = gf_registry_rows_max(registry);

    if (user->is_quick)
        return;
    user->is_quick = gf_alloc_zero(GF_MEMORY_OTHER, rows_count * sizeof(*user->is_quick));
    for (uint32_t i = 0; i < user->selectors_count; i++)
        user->selectors[i].verdicts = gf_alloc_zero(GF_MEMORY_OTHER, rows_count);
    if (rules[GF_RULES_DATABASES].has_all)
        user->prefix = prefix_of(&rules[GF_RULES_KEYS]);
}

void gf_rights_forget(struct gf_user *user, const struct gf_registry *registry)
{
    if (user->is_quick)
        memset(user->is_quick, 0, gf_registry_rows_max(registry) * sizeof(*user->is_quick));
}

bool gf_rights_are_unlimited(const struct gf_user *user)
{
    const struct gf_rules *rules = user->selectors[0].rules;

    for (size_t kind = 0; kind < GF_RULES_KINDS; kind++) {
        if (!rules[kind].has_all || rules[kind].count > 0)
            return false;
    }
    return true;
}

bool gf_rights_allow_channel(const struct gf_user *user, struct gf_bytes name, bool is_pattern)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        if (channel_is_allowed(&user->selectors[i].rules[GF_RULES_CHANNELS], name, is_pattern))
            return true;
    }
    return false;
}

bool gf_rights_allow_reading_all(const struct gf_user *user)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        const struct gf_rules *rules = user->selectors[i].rules;

        if (rules[GF_RULES_DATABASES].has_all &&
            rules_include(&rules[GF_RULES_KEYS], GF_BYTES("*"), GF_GRANT_READ))
            return true;
    }
    return false;
}

static bool selector_runs(struct gf_selector *selector, const struct gf_rights_request *r)
{
    return db_is_allowed(&selector->rules[GF_RULES_DATABASES], r->db) &&
           command_is_allowed(selector, r);
}

static bool key_is_allowed(struct gf_user *user, const struct gf_rights_request *r,
                           struct gf_bytes key, uint8_t need)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        struct gf_selector *selector = &user->selectors[i];
        const struct gf_rules *keys = &selector->rules[GF_RULES_KEYS];

        if (patterns_grant(keys, key, need) && selector_runs(selector, r) &&
            (need == GF_GRANT_READ || !is_barred_stream(keys, r, key)))
            return true;
    }
    return false;
}

bool gf_rights_allow_finding(struct gf_user *user, const struct gf_rights_request *r,
                             struct gf_bytes key)
{
    return key_is_allowed(user, r, key, GF_GRANT_READ);
}

bool gf_rights_allow_writing(struct gf_user *user, const struct gf_rights_request *r,
                             struct gf_bytes key)
{
    return key_is_allowed(user, r, key, GF_GRANT_WRITE);
}

uint64_t gf_rights_finding_digest(struct gf_user *user, const struct gf_rights_request *r,
                                  uint64_t seed)
{
    uint64_t digest = seed;

    for (uint32_t i = 0; i < user->selectors_count; i++) {
        const struct gf_rules *keys = &user->selectors[i].rules[GF_RULES_KEYS];

        if (!selector_runs(&user->selectors[i], r))
            continue;
        if (keys->has_all)
            return gf_hash64("*", 1, seed);
        for (uint32_t k = 0; k < keys->count; k++) {
            if (keys->items[k].grant & GF_GRANT_READ)
                digest = gf_hash64(keys->items[k].text.data, keys->items[k].text.size, digest);
        }
    }
    return digest;
}

bool gf_rights_allow_prefixes(struct gf_user *user, const struct gf_rights_request *r,
                              const struct gf_bytes *prefixes, uint32_t count, enum gf_grant need)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        const struct gf_rules *keys = &user->selectors[i].rules[GF_RULES_KEYS];
        uint32_t covered = 0;

        while (covered < count && patterns_cover(keys, prefixes[covered], (uint8_t)need))
            covered++;
        if (covered == count && selector_runs(&user->selectors[i], r))
            return true;
    }
    return false;
}

/* Any pattern will do, as it does for EXISTS. */
bool gf_rights_allow_news(const struct gf_user *user, struct gf_bytes db, struct gf_bytes key)
{
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        const struct gf_rules *rules = user->selectors[i].rules;

        if (patterns_grant(&rules[GF_RULES_KEYS], key, GF_GRANT_NONE) &&
            rules_include(&rules[GF_RULES_DATABASES], db, GF_GRANT_ALL))
            return true;
    }
    return false;
}
