/* What the files of the hashes share: one hash as its commands see it, whatever its form.
 *
 * The form is ours: packed while it is small, a dict (modules/shapes/dict.h) when it is big. The
 * name is Redis's: "listpack" up to hash-max-listpack-entries and -value, then and for ever
 * "hashtable".
 *
 * A field with an expiry is absent to every command once expire_ms <= now_ms. It is removed by the
 * next command that changes the hash, or in the background (of a big hash some at a time).
 */
#pragma once

#include "core/bytes.h"
#include "modules/hashes/hashes_columns.h"
#include "modules/hashes/hashes_packed.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "modules/module.h"
#include "modules/shapes/dict.h"
#include "modules/subkeys.h"

/* Bits of a hash's encoding. The other two are GF_HASH_OBSERVED and GF_ENCODING_GOES. */
enum gf_hash_encoding {
    GF_HASH_TABLE = 1u << 0, /* its name is "hashtable" */
    GF_HASH_DICT = 1u << 1,  /* a dict behind a pointer, not bytes */
};

/* A hash on its way through a command. */
struct gf_hash {
    struct gf_exec *x;
    struct gf_bytes key;
    struct gf_object *object; /* NULL: there is no such key */
};

/* gf_hash_find - the hash of the command's first key, to be read.
 *
 * Returns    false when the key holds another type: the error is answered then
 */
bool gf_hash_find(struct gf_exec *x, struct gf_bytes key, struct gf_hash *ret_hash);

/* gf_hash_purge - a hash that is about to be changed: fields whose time has come go first. */
void gf_hash_purge(struct gf_hash *hash);

/* gf_hash_find_to_change - both. */
bool gf_hash_find_to_change(struct gf_exec *x, struct gf_bytes key, struct gf_hash *ret_hash);

/* gf_hash_get - a live field. Its views are good until the hash is changed. */
bool gf_hash_get(const struct gf_hash *hash, struct gf_bytes field,
                 struct gf_dict_entry *ret_entry);

/* gf_hash_count - live fields. */
uint64_t gf_hash_count(const struct gf_hash *hash);

/* gf_hash_put - set a field; the key is made when there is none. */
enum gf_dict_put_result gf_hash_put(struct gf_hash *hash, struct gf_bytes field,
                                    const struct gf_dict_draft *draft);

/* gf_hash_set_expire - of a live field; 0 = never. False when there is no memory. */
bool gf_hash_set_expire(struct gf_hash *hash, struct gf_bytes field, uint64_t expire_ms);

/* gf_hash_remove - false when there is no such live field. The key stays, see gf_hash_done. */
bool gf_hash_remove(struct gf_hash *hash, struct gf_bytes field);

/* gf_hash_changed - tells of a change, after it. A hash without live fields is no more: its key
 * goes, which is told as well.
 *
 * fields     a list of subkeys.h, which is used up; or NULL
 */
void gf_hash_changed(struct gf_hash *hash, const char *event, struct gf_buf *fields);

/* gf_hash_note - adds a field to such a list, if somebody listens. */
static inline void gf_hash_note(const struct gf_hash *hash, struct gf_buf *fields,
                                struct gf_bytes field)
{
    gf_subkeys_note(hash->x, GF_EVENT_FIELDS, fields, field);
}

/* gf_hash_reply_random, gf_hash_reply_random_one - what HRANDFIELD answers with a count, which is
 * above INT64_MIN, and without one. They may postpone the command. */
void gf_hash_reply_random(const struct gf_hash *hash, int64_t wanted, bool with_values);
void gf_hash_reply_random_one(const struct gf_hash *hash);

enum gf_hash_walk_form {
    GF_HASH_WALK_PLAIN,   /* small, and nothing else */
    GF_HASH_WALK_COLUMNS, /* small, in columns */
    GF_HASH_WALK_EXPIRING,
    GF_HASH_WALK_DICT,
};

/* A walk over the live fields; the hash must not change. */
struct gf_hash_walk {
    enum gf_hash_walk_form form;
    struct gf_hash_columns columns;
    const char *at; /* of a small one: the next field */
    const char *end;
    struct gf_dict_walk dict;
    uint64_t now_ms;
    struct gf_pace *pace; /* borrowed; others may run where expired fields are passed; or NULL */
};

void gf_hash_walk_init(struct gf_hash_walk *walk, const struct gf_hash *hash);
/* gf_hash_walk_all - over all fields, expired or not. */
void gf_hash_walk_all(struct gf_hash_walk *walk, const struct gf_object *object);

/* gf_hash_walk_next_long - the slow half of gf_hash_walk_next. */
bool gf_hash_walk_next_long(struct gf_hash_walk *walk, struct gf_dict_entry *ret_entry);

/* gf_hash_walk_next - false at the end. */
static inline bool gf_hash_walk_next(struct gf_hash_walk *walk, struct gf_dict_entry *ret_entry)
{
    if (walk->form >= GF_HASH_WALK_EXPIRING)
        return gf_hash_walk_next_long(walk, ret_entry);
    if (walk->at == walk->end)
        return false;
    if (GF_LIKELY(walk->form == GF_HASH_WALK_PLAIN))
        walk->at = gf_hash_plain_read(walk->at, ret_entry);
    else
        walk->at = gf_hash_columns_read(&walk->columns, walk->at, ret_entry);
    return true;
}

/* gf_hash_dict - the dict of an object with GF_HASH_DICT. */
static inline struct gf_dict *gf_hash_dict(const struct gf_object *object)
{
    return gf_object_pointer(object);
}

/* gf_hash_packed_of - the bytes of one without, to be read. */
struct gf_hash_packed gf_hash_packed_of(const struct gf_object *object);

/* The type's (hashes.c); see struct gf_type. */
extern const struct gf_type gf_hash_type;
/* gf_hash_gone - has every field expired? */
bool gf_hash_gone(const struct gf_object *object, uint64_t now_ms);
/* gf_hash_deadlines - it looks at all fields. */
struct gf_deadlines gf_hash_deadlines(const struct gf_object *object);
/* gf_hash_purge_fields - fields whose time has come go, of a big hash some. */
void gf_hash_purge_fields(struct gf_purge *purge);
/* gf_hash_backdate_fields - all such fields stay, but have expired by to_ms, an earlier time. */
void gf_hash_backdate_fields(struct gf_purge *purge, uint64_t to_ms);

/* Words of commands about expiry (hashes_expire.c). They return false when what they found is a
 * mistake, and have answered it then. */

/* gf_hash_read_when - a word that is a time: base_ms and so many times unit_ms. */
bool gf_hash_read_when(struct gf_exec *x, struct gf_bytes word, int64_t unit_ms, uint64_t base_ms,
                       uint64_t *ret_when_ms);
/* gf_hash_read_fields - FIELDS, how many, and that many words behind it: the cursor is at the first
 * then. */
bool gf_hash_read_fields(struct gf_exec *x);
/* gf_hash_take_fields - what follows FIELDS where options may come behind the fields: a number, and
 * `step` words for each field.
 *
 * number_error  when that is no number, or too small
 * fields        zero at first; becomes a cursor over those words
 */
bool gf_hash_take_fields(struct gf_exec *x, uint32_t step, enum gf_message_id number_error,
                         struct gf_args *fields);

/* gf_hash_digest - gf_type.digest of the fields that have not expired at now_ms. */
uint64_t gf_hash_digest(const struct gf_object *object, uint64_t seed, uint64_t now_ms);
