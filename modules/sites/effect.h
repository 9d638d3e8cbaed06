/* What a write command does to the cells of a key, as far as its words tell. */
#pragma once

#include "modules/module.h"
#include "modules/sites/sites.h"
#include "modules/sites/value.h"

#define GF_SITE_POP_MEMBERS_MAX 1024u /* of a set that is compared before and after an SPOP */

enum gf_site_effect {
    GF_SITE_REPLACES,   /* or deletes the value; also every command that is not known */
    GF_SITE_READS,      /* changes only a cache inside the value */
    GF_SITE_EXPIRES,    /* writes only the deadline */
    GF_SITE_EDITS,      /* changes a string or whole value, perhaps by marks */
    GF_SITE_INCREMENTS, /* adds an integer to one cell */
    GF_SITE_ADDS_REAL,  /* adds a float to one cell */
    GF_SITE_WRITES,     /* writes each listed cell, even if it stays the same */
    GF_SITE_MAY_WRITE,  /* writes those listed cells that it changes */
    GF_SITE_TAKES,      /* removes members, which should be among the listed ones */
};

/* gf_site_effect_of - the effect, before the command runs. Appends the ids of the listed cells. */
enum gf_site_effect gf_site_effect_of(struct gf_site_key *key, const struct gf_site_write *write,
                                      struct gf_buf *ids);

/* gf_site_sets_deadline - the command says what the deadline is, or that there is none. The write
 * has its effect and its deadline_ms. */
bool gf_site_sets_deadline(const struct gf_site_write *write);

/* gf_site_word - empty beyond the last word. */
static inline struct gf_bytes gf_site_word(const struct gf_site_write *write, uint64_t index)
{
    return index < write->count ? write->words[index] : GF_BYTES("");
}

/* gf_site_word_number - the word as an integer, or `otherwise`. */
static inline int64_t gf_site_word_number(const struct gf_site_write *write, uint64_t index,
                                          int64_t otherwise)
{
    (void)gf_bytes_parse_i64(gf_site_word(write, index), &otherwise);
    return otherwise;
}

/* gf_site_word_find - the index of the first such word from `first` on, or write->count. */
uint32_t gf_site_word_find(const struct gf_site_write *write, uint32_t first, const char *word);

/* gf_site_write_is_in - its row has this group. */
bool gf_site_write_is_in(const struct gf_site_write *write, const char *group);
bool gf_site_write_is_of_sketch(const struct gf_site_write *write);

/* gf_site_write_lookup - the built-in command's entry, or NULL. Each entry of the table begins
 * with a command's name, and they are sorted by it. */
const void *gf_site_write_lookup(const struct gf_site_write *write, const void *table, size_t count,
                                 size_t entry_size);
