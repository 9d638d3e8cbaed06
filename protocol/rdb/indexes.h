/* The definitions of search indexes that RediSearch 2 and Redis 8 keep in an RDB file, as requests.
 *
 * They are one record of the module `ft_index0`. This reads its versions from 17 on. A list begins
 * with its count, an [optional] text with 0 or 1, and most texts end with a zero byte.
 *
 *   record    when it was saved, indexes
 *   index     name, flags, fields, rule, stop words and synonyms (by its flags), timeout, aliases
 *   field     name, [path], type, options, place among the sortable ones, what its type needs
 *   rule      type of the keys, prefixes, [filter], [language field], [score field],
 *             [payload field], score, language, INDEXALL
 *   synonym   term, its groups
 *
 * Each number and text says its kind, so a later version is tried too: a changed layout shows.
 */
#pragma once

#include "protocol/rdb/reader.h"

/* Both may pause. Their arguments are valid during the call. */
struct gf_rdb_index_visitor {
    /* An FT.CREATE, and then its FT.SYNUPDATEs and FT.ALIASUPDATEs. */
    void (*request)(struct gf_rdb_index_visitor *visitor, const struct gf_bytes *words,
                    uint32_t count);
    /* Something is left out. `what` may have any bytes. */
    void (*loss)(struct gf_rdb_index_visitor *visitor, struct gf_bytes what, const char *why);
};

/* gf_rdb_has_indexes - after GF_RDB_FOUND_MODULE: it was that record. */
bool gf_rdb_has_indexes(const struct gf_rdb_reader *reader);

/* gf_rdb_indexes_read - an index yields requests only if all of it is understood. What is not is a
 * loss, and no damage of the file. */
void gf_rdb_indexes_read(const struct gf_rdb_reader *reader, struct gf_rdb_index_visitor *visitor);
