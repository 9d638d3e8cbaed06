/* One core's part of an index, as its writer sees it. Queries use lookup.h.
 *
 * A document has a number, which it keeps until it is removed. New ones get the lowest free number.
 * One change runs at a time. While a change is paused, only gf_index_schema,
 * gf_index_add_statistics, gf_index_first_expire_ms, gf_index_backlog, gf_index_tend and the counts
 * may be called. Any pace may be NULL.
 *
 * Retired documents, and those of hidden partitions, are in the columns but not in gf_index_all.
 * A query must leave them out.
 */
#pragma once

#include "modules/index/docset.h"
#include "modules/index/extract.h"

struct gf_index;

/* gf_index_create - it holds the schema. `seed` keys its hashes. Returns NULL without memory. */
struct gf_index *gf_index_create(const struct gf_schema *schema, uint64_t seed);

/* gf_index_destroy - pauses as it frees. NULL is ignored. */
void gf_index_destroy(struct gf_index *index, struct gf_pace *pace);

const struct gf_schema *gf_index_schema(const struct gf_index *index);

/* gf_index_extend - takes a schema that extends its own. A document lacks the new fields until it
 * is put again. It never pauses. Returns false without memory, and keeps the old schema then. */
bool gf_index_extend(struct gf_index *index, const struct gf_schema *schema);

/* gf_index_put - adds or updates a document. A rejected or failed extract removes it.
 * Returns false if the budget has ended: the key is then not in the index, and may be put again.
 *
 * budget     pays for working memory and for growth. Its steps are unlimited. A pause may lower
 *            its bytes, but must not end it
 */
bool gf_index_put(struct gf_index *index, struct gf_bytes key, uint32_t partition,
                  const struct gf_extract *extract, struct gf_budget *budget);

/* gf_index_remove - the key need not be there. It needs no memory. */
void gf_index_remove(struct gf_index *index, struct gf_bytes key, struct gf_pace *pace);

/* gf_index_retire - the same for queries, but it takes no longer for a large document. Its memory
 * stays until gf_index_sweep, or until the key is put again. */
void gf_index_retire(struct gf_index *index, struct gf_bytes key, struct gf_pace *pace);

/* gf_index_sweep - frees one retired document. Returns false if there is none. */
bool gf_index_sweep(struct gf_index *index, struct gf_pace *pace);
uint32_t gf_index_retired_count(const struct gf_index *index);

/* gf_index_stored_count - the documents in the columns, with the hidden and retired ones. */
uint32_t gf_index_stored_count(const struct gf_index *index);

/* gf_index_drop_partition - retires up to `count` of its documents. Returns whether none is
 * left. */
bool gf_index_drop_partition(struct gf_index *index, uint32_t partition, uint32_t count,
                             struct gf_pace *pace);

/* gf_index_hide_partition - one without documents. Queries find none that are put into it, until
 * gf_index_show_partition. Both return false without memory: drop the partition then. */
bool gf_index_hide_partition(struct gf_index *index, uint32_t partition);
bool gf_index_show_partition(struct gf_index *index, uint32_t partition, struct gf_pace *pace);

/* As gf_vectors_backlog and gf_vectors_tend, for all fields. Changes and queries may run while
 * gf_index_tend pauses. */
struct gf_vectors_backlog gf_index_backlog(const struct gf_index *index);
bool gf_index_tend(struct gf_index *index, struct gf_pace *pace);

/* gf_index_first_expire_ms - the earliest `expire_ms` of all extracts; or UINT64_MAX. */
uint64_t gf_index_first_expire_ms(const struct gf_index *index);

/* gf_index_pop_due - a document with expire_ms <= now_ms; or GF_NO_DOC. The index forgets that
 * expiry, so the caller must see to it that the key is put again or removed. It may be the key of a
 * failure that ends with the expiry of a field; then it has only a key and a partition. */
uint32_t gf_index_pop_due(struct gf_index *index, uint64_t now_ms);

/* gf_index_find - the number of a key's document; or GF_NO_DOC. */
uint32_t gf_index_find(const struct gf_index *index, struct gf_bytes key);

/* gf_index_key - valid until the document is put or removed. */
struct gf_bytes gf_index_key(const struct gf_index *index, uint32_t doc);
uint32_t gf_index_partition(const struct gf_index *index, uint32_t doc);

/* gf_index_check - asserts that records, dictionaries and trees agree. */
void gf_index_check(const struct gf_index *index);
