/* The option `hint-destinations`: who is told of changed keys. It has a line of definition.h for
 * each destination:
 *
 *     feed INDEX NUMBER STREAM [OPTION ...];        the options of FEED.CREATE
 *     site INDEX NUMBER SIDE HOST PORT OPTION ...;  those of SITE.LINK. Both sites have the number
 *
 * The server adds options of its own to a link, once both sites understand them:
 *
 *     V2                     its version of modules/sites/
 *     ALL-CONDITIONS         it refuses those races too that go-fish 0.3.0 let pass
 *     HOME prefix            the key of its facts, if that is no longer the first prefix
 *     RETURN host port tls   how the other site calls this one; tls is 1 or 0
 *     EPOCH ms role          the link has begun anew then. Its number is the first one plus ms
 *     HOLD ms                writes to its keys wait until then, so that an epoch can begin
 *
 * A key of database 0 is *covered* by the destinations that have one of its prefixes.
 */
#pragma once

#include "core/buf.h"
#include "shards/base/settings/replicaof.h"

#define GF_FEEDS_MAX 8u
#define GF_SITE_INDEX GF_FEEDS_MAX
#define GF_DESTINATIONS_MAX (GF_FEEDS_MAX + 1)
#define GF_ALL_FEEDS ((1u << GF_FEEDS_MAX) - 1) /* as a set of destinations: a bit for each */
#define GF_PREFIXES_MAX 64u
#define GF_DESTINATION_WORDS_MAX (2 * GF_PREFIXES_MAX + 16) /* of a command that defines one */
#define GF_DESTINATION_WORD_MAX 1024u /* bytes of a prefix, or of a stream's name */

struct gf_destination {
    uint64_t number;        /* tells it from others that have had its index; 0: there is none */
    struct gf_bytes *words; /* of its line; owned. The texts below point into them */
    uint32_t words_count;
    uint64_t hash; /* of those */
    struct gf_bytes prefixes[GF_PREFIXES_MAX];
    uint32_t prefixes_count; /* at least 1 */

    /* Of a feed. */
    struct gf_bytes stream;
    uint32_t classes; /* enum gf_event_class */
    bool has_values;
    uint64_t length_max; /* 0: no limit */
    uint64_t size_max;   /* bytes; the same */
    bool has_own_limit;  /* MAXLEN or MAXSIZE was given: it does not keep to a share of maxmemory */

    /* Of the other site. Its prefixes are sorted. */
    uint8_t side; /* of this one: 0 if it has linked first, or else 1 */
    struct gf_source_address address;
    bool needs_tls;
    bool allows_races;
    bool refuses_all_conditions;
    uint8_t version;
    struct gf_bytes home;
    struct gf_source_address return_address; /* its port is 0 until the other site has told it */
    bool return_needs_tls;
    uint64_t hold_ms;
    uint64_t epoch_ms;
    uint8_t role;         /* enum gf_site_role, in the first comparison of the epoch */
    bool has_own_options; /* some of those that the server adds */
};

/* The words of a link, from its number on. */
struct gf_site_words {
    struct gf_bytes all[GF_DESTINATION_WORDS_MAX + 10];
    uint32_t count;
    char numbers[7][GF_I64_TEXT_MAX];
    uint32_t numbers_count;
};

struct gf_destinations {
    uint64_t feeds_mark;                /* the XOR of the feeds' numbers, which are random */
    uint32_t defined;                   /* a set */
    uint16_t by_initial[UINT8_MAX + 1]; /* the set that may cover a key with this first byte */
    struct gf_destination all[GF_DESTINATIONS_MAX];
};

/* gf_destinations_create - NULL: the text is not valid. */
struct gf_destinations *gf_destinations_create(struct gf_bytes text);
void gf_destinations_destroy(struct gf_destinations *destinations);

/* gf_destinations_write - appends the lines of those that are in `set`. */
void gf_destinations_write(const struct gf_destinations *destinations, uint32_t set,
                           struct gf_buf *text);

/* gf_destination_parse_feed - the arguments of FEED.CREATE. Returns an error text, or NULL. */
const char *gf_destination_parse_feed(const struct gf_bytes *words, uint32_t count,
                                      struct gf_destination *ret_feed);

/* gf_destination_parse_site - the same for SITE.LINK. */
const char *gf_destination_parse_site(const struct gf_bytes *words, uint32_t count,
                                      struct gf_destination *ret_site);

/* gf_destination_spell_site - the result points into `site`, and into itself. */
void gf_destination_spell_site(const struct gf_destination *site, struct gf_site_words *ret_words);

/* gf_destination_check_new - an error for what only a stored destination may have; or NULL. */
const char *gf_destination_check_new(const struct gf_destination *destination);

/* gf_destinations_mark - a hash of which feeds there are; 0 without any, or for NULL. */
static inline uint64_t gf_destinations_mark(const struct gf_destinations *destinations)
{
    return destinations ? destinations->feeds_mark : 0;
}

/* gf_destination_terms - a hash of what both sites must agree on. */
uint64_t gf_destination_terms(const struct gf_destination *site);

bool gf_destination_has_prefix_of(const struct gf_destination *destination, struct gf_bytes key);

/* gf_destinations_find_feed - the feed with this stream; or NULL. */
const struct gf_destination *gf_destinations_find_feed(const struct gf_destinations *destinations,
                                                       struct gf_bytes stream);

/* gf_destinations_keep - this key of database 0 is not evicted: it is a stream, or is linked. A
 * cache evicts the keys of a link of version 2. */
bool gf_destinations_keep(const struct gf_destinations *destinations, struct gf_bytes key,
                          bool is_cache);

/* gf_destinations_covering - a set. It is empty for the stream of any feed. */
uint32_t gf_destinations_covering(const struct gf_destinations *destinations, struct gf_bytes key);

/* gf_destinations_pop - takes the lowest index out of a set that is not empty. */
static inline uint32_t gf_destinations_pop(uint32_t *set)
{
    uint32_t index = (uint32_t)__builtin_ctz(*set);

    *set &= *set - 1;
    return index;
}
