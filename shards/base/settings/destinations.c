/* Reads the lines of destinations.h, and matches keys against them. */
#include "shards/base/settings/destinations.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "modules/sites/sites.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/notify_flags.h"

#define LENGTH_DEFAULT 1000000u
#define EPOCH_MS_MAX (UINT64_C(1) << 43) /* fits a stamp */
#define HEAD_WORDS 2u                    /* the index and the number */

static const char *prefix_add(struct gf_destination *destination, struct gf_bytes prefix)
{
    if (destination->prefixes_count == GF_PREFIXES_MAX || prefix.size > GF_DESTINATION_WORD_MAX)
        return "ERR there can be at most 64 prefixes, of at most 1024 bytes each";
    destination->prefixes[destination->prefixes_count++] = prefix;
    return NULL;
}

static const char *classes_parse(struct gf_bytes letters, uint32_t *ret_classes)
{
    char text[GF_NOTIFY_TEXT_MAX] = "";

    if (letters.size > 0 && letters.size < sizeof(text) &&
        !gf_text_has_any(letters, GF_BYTES("KEmnSTIV\0")))
        memcpy(text, letters.data, letters.size);
    if (!text[0] || !gf_notify_parse(text, ret_classes))
        return "ERR EVENTS takes some of the letters Ag$lshzxetda";
    return NULL;
}

static const char *feed_option_parse(struct gf_destination *feed, struct gf_bytes name,
                                     struct gf_bytes value)
{
    if (gf_bytes_is(name, "PREFIX"))
        return prefix_add(feed, value);
    if (gf_bytes_is(name, "EVENTS"))
        return classes_parse(value, &feed->classes);
    feed->has_own_limit = true;
    if (gf_bytes_is(name, "MAXSIZE"))
        return value.size > 0 && gf_bytes_parse_memory(value, &feed->size_max) &&
                       feed->size_max <= INT64_MAX
                   ? NULL
                   : "ERR MAXSIZE takes a size such as 100mb, or 0 for no limit";
    if (!gf_bytes_is(name, "MAXLEN"))
        return "ERR syntax error";
    if (!gf_bytes_parse_u64(value, &feed->length_max) || feed->length_max > INT64_MAX)
        return "ERR MAXLEN takes a number of entries, or 0 for no limit";
    return NULL;
}

const char *gf_destination_parse_feed(const struct gf_bytes *words, uint32_t count,
                                      struct gf_destination *ret_feed)
{
    const char *error;

    GF_ASSERT(count > 0);
    *ret_feed = (struct gf_destination){.stream = words[0], .length_max = LENGTH_DEFAULT};
    error = classes_parse(GF_BYTES("A"), &ret_feed->classes);
    if (words[0].size > GF_DESTINATION_WORD_MAX)
        return "ERR the name of a feed's stream has at most 1024 bytes";
    for (uint32_t i = 1; i < count && !error; i++) {
        if (gf_bytes_is(words[i], "VALUES"))
            ret_feed->has_values = true;
        else if (++i < count)
            error = feed_option_parse(ret_feed, words[i - 1], words[i]);
        else
            error = "ERR syntax error";
    }
    return error || ret_feed->prefixes_count > 0 ? error : prefix_add(ret_feed, GF_BYTES(""));
}

static int prefix_compare(const void *a, const void *b)
{
    return gf_bytes_compare(*(const struct gf_bytes *)a, *(const struct gf_bytes *)b);
}

static struct gf_source_address address_parse(const struct gf_bytes *words)
{
    int64_t port;

    return gf_bytes_parse_i64(words[1], &port) ? gf_source_address_of(words[0], port)
                                               : (struct gf_source_address){0};
}

/* Returns how many words the option has; 0 if it is none that the server adds. */
static uint32_t own_option_parse(struct gf_destination *site, const struct gf_bytes *words,
                                 uint32_t count)
{
    uint64_t role;

    site->has_own_options = true;
    if (gf_bytes_is(words[0], "ALL-CONDITIONS"))
        return site->refuses_all_conditions = true;
    if (gf_bytes_is(words[0], "V2")) {
        site->version = 2;
        return 1;
    }
    if (count >= 2 && gf_bytes_is(words[0], "HOME")) {
        site->home = words[1];
        return 2;
    }
    if (count >= 2 && gf_bytes_is(words[0], "HOLD"))
        return gf_bytes_parse_u64(words[1], &site->hold_ms) ? 2 : 0;
    if (count >= 4 && gf_bytes_is(words[0], "RETURN")) {
        site->return_address = address_parse(words + 1);
        site->return_needs_tls = gf_bytes_is(words[3], "1");
        return 4;
    }
    if (count < 3 || !gf_bytes_is(words[0], "EPOCH") ||
        !gf_bytes_parse_u64(words[1], &site->epoch_ms) || site->epoch_ms >= EPOCH_MS_MAX ||
        !gf_bytes_parse_u64(words[2], &role) || role > GF_SITE_YIELDS_SHARED)
        return 0;
    site->role = (uint8_t)role;
    return 3;
}

const char *gf_destination_parse_site(const struct gf_bytes *words, uint32_t count,
                                      struct gf_destination *ret_site)
{
    const char *error = NULL;

    *ret_site = (struct gf_destination){.version = 1};
    if (count >= 2)
        ret_site->address = address_parse(words);
    if (ret_site->address.port == 0)
        return "ERR invalid host or port";
    for (uint32_t i = 2, taken = 1; i < count && !error; i += taken, taken = 1) {
        if (gf_bytes_is(words[i], "TLS"))
            ret_site->needs_tls = true;
        else if (gf_bytes_is(words[i], "ALLOW-RACES"))
            ret_site->allows_races = true;
        else if (gf_bytes_is(words[i], "PREFIX") && i + 1 < count)
            error = prefix_add(ret_site, words[++i]);
        else if ((taken = own_option_parse(ret_site, words + i, count - i)) == 0)
            error = "ERR syntax error";
    }
    qsort(ret_site->prefixes, ret_site->prefixes_count, sizeof(struct gf_bytes), prefix_compare);
    if (!ret_site->home.data)
        ret_site->home = ret_site->prefixes[0];
    return error || ret_site->prefixes_count > 0 ? error : "ERR a link needs at least one PREFIX";
}

static void word_add(struct gf_site_words *words, struct gf_bytes word)
{
    GF_ASSERT(words->count < GF_COUNT(words->all));
    words->all[words->count++] = word;
}

static void number_add(struct gf_site_words *words, uint64_t number)
{
    GF_ASSERT(words->numbers_count < GF_COUNT(words->numbers));
    word_add(words, gf_bytes_of_u64(words->numbers[words->numbers_count++], number));
}

static void own_options_spell(const struct gf_destination *site, struct gf_site_words *words)
{
    if (site->version > 1)
        word_add(words, GF_BYTES("V2"));
    if (site->refuses_all_conditions)
        word_add(words, GF_BYTES("ALL-CONDITIONS"));
    if (!gf_bytes_equal(site->home, site->prefixes[0])) {
        word_add(words, GF_BYTES("HOME"));
        word_add(words, site->home);
    }
    if (site->return_address.port != 0) {
        word_add(words, GF_BYTES("RETURN"));
        word_add(words, gf_bytes_of(site->return_address.host));
        number_add(words, site->return_address.port);
        word_add(words, gf_bytes_of(site->return_needs_tls ? "1" : "0"));
    }
    if (site->hold_ms != 0) {
        word_add(words, GF_BYTES("HOLD"));
        number_add(words, site->hold_ms);
    }
    if (site->epoch_ms != 0) {
        word_add(words, GF_BYTES("EPOCH"));
        number_add(words, site->epoch_ms);
        number_add(words, site->role);
    }
}

void gf_destination_spell_site(const struct gf_destination *site, struct gf_site_words *ret_words)
{
    struct gf_site_words *words = ret_words;

    words->count = words->numbers_count = 0;
    number_add(words, site->number);
    number_add(words, site->side);
    word_add(words, gf_bytes_of(site->address.host));
    number_add(words, site->address.port);
    for (uint32_t i = 0; i < site->prefixes_count; i++) {
        word_add(words, GF_BYTES("PREFIX"));
        word_add(words, site->prefixes[i]);
    }
    if (site->needs_tls)
        word_add(words, GF_BYTES("TLS"));
    if (site->allows_races)
        word_add(words, GF_BYTES("ALLOW-RACES"));
    own_options_spell(site, words);
}

const char *gf_destination_check_new(const struct gf_destination *destination)
{
    for (uint32_t i = 0; i < destination->prefixes_count; i++) {
        struct gf_bytes prefix = destination->prefixes[i];

        if (prefix.size > 0 && prefix.data[prefix.size - 1] == '*')
            return "ERR a prefix is no pattern, so this one would cover only keys with a * in "
                   "their names: leave the * out";
    }
    return destination->has_own_options ? "ERR syntax error" : NULL;
}

uint64_t gf_destination_terms(const struct gf_destination *site)
{
    uint64_t hash = site->allows_races;

    for (uint32_t i = 0; i < site->prefixes_count; i++)
        hash = gf_hash64(site->prefixes[i].data, site->prefixes[i].size, hash);
    return hash & INT64_MAX;
}

/* ---- the whole list -------------------------------------------------------------------------- */

static const char *kind_of(uint64_t index)
{
    return index == GF_SITE_INDEX ? "site" : "feed";
}

static void initials_add(struct gf_destinations *destinations, uint32_t index)
{
    const struct gf_destination *it = &destinations->all[index];

    for (uint32_t i = 0; i < it->prefixes_count; i++) {
        for (uint32_t byte = 0; byte <= UINT8_MAX; byte++) {
            if (it->prefixes[i].size == 0 || (uint8_t)it->prefixes[i].data[0] == byte)
                destinations->by_initial[byte] |= (uint16_t)(1u << index);
        }
    }
}

/* Takes the words of a valid line. */
static bool line_add(struct gf_destinations *destinations, struct gf_definition *line)
{
    const struct gf_bytes *rest = line->words + HEAD_WORDS;
    uint32_t count = line->words_count - HEAD_WORDS;
    struct gf_destination *it;
    uint64_t index, number;

    if (count == 0 || !gf_bytes_parse_u64(line->words[0], &index) || index >= GF_DESTINATIONS_MAX ||
        !gf_bytes_parse_u64(line->words[1], &number) || number == 0 ||
        (destinations->defined >> index & 1) || !gf_bytes_is(line->kind, kind_of(index)))
        return false;
    it = &destinations->all[index];
    if (index == GF_SITE_INDEX) {
        if (gf_destination_parse_site(rest + 1, count - 1, it))
            return false;
        it->side = gf_bytes_is(rest[0], "1");
    } else if (gf_destinations_find_feed(destinations, rest[0]) ||
               gf_destination_parse_feed(rest, count, it)) {
        return false;
    }
    it->number = number;
    it->words = line->words;
    it->words_count = line->words_count;
    for (uint32_t i = 0; i < it->words_count; i++)
        it->hash = gf_hash64(it->words[i].data, it->words[i].size, it->hash);
    line->words = NULL;
    destinations->defined |= 1u << index;
    destinations->feeds_mark ^= index == GF_SITE_INDEX ? 0 : number;
    initials_add(destinations, (uint32_t)index);
    return true;
}

struct gf_destinations *gf_destinations_create(struct gf_bytes text)
{
    struct gf_destinations *destinations = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*destinations));
    struct gf_definition line = {0};
    bool is_valid = true;

    while (gf_definition_next(&text, &line))
        is_valid = is_valid && line_add(destinations, &line);
    if (is_valid)
        return destinations;
    gf_destinations_destroy(destinations);
    return NULL;
}

void gf_destinations_destroy(struct gf_destinations *destinations)
{
    for (uint32_t i = 0; destinations && i < GF_DESTINATIONS_MAX; i++)
        gf_free(GF_MEMORY_OTHER, destinations->all[i].words);
    gf_free(GF_MEMORY_OTHER, destinations);
}

void gf_destinations_write(const struct gf_destinations *destinations, uint32_t set,
                           struct gf_buf *text)
{
    for (set &= destinations->defined; set != 0;) {
        uint32_t index = gf_destinations_pop(&set);
        const struct gf_destination *it = &destinations->all[index];

        gf_definition_write(text, kind_of(index), it->words, it->words_count);
    }
}

/* ---- keys ------------------------------------------------------------------------------------ */

bool gf_destination_has_prefix_of(const struct gf_destination *destination, struct gf_bytes key)
{
    for (uint32_t i = 0; i < destination->prefixes_count; i++) {
        struct gf_bytes prefix = destination->prefixes[i];

        if (gf_bytes_equal(gf_text_head(key, prefix.size), prefix))
            return true;
    }
    return false;
}

const struct gf_destination *gf_destinations_find_feed(const struct gf_destinations *destinations,
                                                       struct gf_bytes stream)
{
    for (uint32_t feeds = destinations->defined & GF_ALL_FEEDS; feeds != 0;) {
        const struct gf_destination *feed = &destinations->all[gf_destinations_pop(&feeds)];

        if (gf_bytes_equal(feed->stream, stream))
            return feed;
    }
    return NULL;
}

uint32_t gf_destinations_covering(const struct gf_destinations *destinations, struct gf_bytes key)
{
    uint32_t rest = destinations->by_initial[key.size > 0 ? (uint8_t)key.data[0] : 0];
    uint32_t set = 0;

    while (rest != 0) {
        uint32_t index = gf_destinations_pop(&rest);

        set |= (uint32_t)gf_destination_has_prefix_of(&destinations->all[index], key) << index;
    }
    return set != 0 && gf_destinations_find_feed(destinations, key) ? 0 : set;
}

bool gf_destinations_keep(const struct gf_destinations *destinations, struct gf_bytes key,
                          bool is_cache)
{
    return gf_destinations_find_feed(destinations, key) ||
           ((!is_cache || destinations->all[GF_SITE_INDEX].version == 1) &&
            gf_destination_has_prefix_of(&destinations->all[GF_SITE_INDEX], key));
}
