/* What the files of sets share: how a set is stored, found and changed.
 *
 *   GF_SET_INTS    modules/shapes/ints.h                          few members, all integers
 *   GF_SET_PACKED  count (2 bytes, low first), then a run  few members, all short
 *                  of modules/shapes/packed.h
 *   GF_SET_TABLE   pointer to a struct gf_dict of keys     all others
 *
 * A set that has come further down this list never goes back.
 *
 * Only a table has members that expire, and GF_ENCODING_GOES then. They are absent to every command
 * once expire_ms <= now_ms, and are purged as the fields of a hash are. With a now_ms of 0, the
 * functions here see them all.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/hashes/hashes.h"
#include "modules/keyspace/object.h"
#include "modules/module.h"
#include "modules/place.h"
#include "modules/shapes/dict.h"
#include "modules/shapes/ints.h"
#include "modules/shapes/packed.h"

enum gf_set_encoding { GF_SET_INTS, GF_SET_PACKED, GF_SET_TABLE };

#define GF_SET_PACKED_HEAD 2 /* bytes in front of the run */

/* A set under its key. */
struct gf_set {
    struct gf_place place;
    struct gf_object *object; /* NULL: there is none. Moves when the set changes. */
};

static inline bool gf_set_is_table(const struct gf_object *object)
{
    return (gf_object_encoding(object) & ~GF_ENCODING_GOES) == GF_SET_TABLE;
}

/* gf_set_as_hash - a table is a big hash without values, as far as expiries go. The set must be
 * under the command's first key. */
static inline struct gf_hash gf_set_as_hash(struct gf_exec *x, const struct gf_set *set)
{
    _Static_assert((int)GF_SET_TABLE == (int)GF_HASH_DICT, "both have this encoding");
    return (struct gf_hash){.x = x, .key = set->place.key, .object = set->object};
}

/* gf_set_purge - of a set under the first key that is about to be changed: see gf_hash_purge. */
static inline void gf_set_purge(struct gf_exec *x, const struct gf_set *set)
{
    if (GF_UNLIKELY(set->object && gf_object_goes(set->object)))
        gf_hash_purge((struct gf_hash[]){gf_set_as_hash(x, set)});
}

/* gf_set_find - the live set of the next word; false: another type is there, and answered. */
bool gf_set_find(struct gf_exec *x, struct gf_set *ret_set);

/* Reading: */

/* gf_set_count - members; 0 of NULL. */
uint64_t gf_set_count(const struct gf_object *object, uint64_t now_ms);

/* gf_set_has - false of NULL. */
bool gf_set_has(const struct gf_object *object, struct gf_bytes member, uint64_t now_ms);
/* gf_set_has_view - the same for a member as it was read from another set. */
bool gf_set_has_view(const struct gf_object *object, const struct gf_packed_view *member,
                     uint64_t now_ms);

/* All members, in an order that depends on history only. The keyspace must not change. */
struct gf_set_walk {
    enum gf_set_encoding encoding;
    struct gf_ints ints;
    uint32_t index; /* of the next integer */
    const char *at; /* the next packed member */
    const char *end;
    struct gf_dict_walk dict;
    struct gf_exec *x;
};

/* gf_set_walk_init - of NULL, too: nothing.
 *
 * x          may pause while expired members are passed. NULL: they are walked, too
 */
void gf_set_walk_init(struct gf_set_walk *walk, const struct gf_object *object, struct gf_exec *x);
/* gf_set_walk_next - false at the end. */
bool gf_set_walk_next(struct gf_set_walk *walk, struct gf_packed_view *ret_member);

/* gf_set_random - a member, each with the same probability. seed moves on. Not of NULL, and
 * not of a set whose members expire. */
void gf_set_random(const struct gf_object *object, uint64_t *seed,
                   struct gf_packed_view *ret_member);

/* Changing. Nothing here tells of the change (gf_exec_changed). */

enum gf_set_added {
    GF_SET_ADDED,
    GF_SET_PRESENT,
    GF_SET_NO_MEMORY, /* nothing has changed; not answered yet */
};

/* gf_set_become_table - false when there is no memory. */
bool gf_set_become_table(struct gf_exec *x, struct gf_set *set);

/* gf_set_expect - `count` members are about to come: a small set that cannot hold as many takes its
 * large form at once. False when there is no memory (nothing has changed, nothing is answered). */
bool gf_set_expect(struct gf_exec *x, struct gf_set *set, uint64_t count);

/* gf_set_add - makes the set when there is none.
 *
 * expected   members about to come, 1 or more: what form a new set gets
 */
enum gf_set_added gf_set_add(struct gf_exec *x, struct gf_set *set, struct gf_bytes member,
                             uint64_t expected);

/* gf_set_remove - false when it is not there. The last one leaves an empty set: call
 * gf_set_remove_empty before the command ends. */
bool gf_set_remove(struct gf_set *set, struct gf_bytes member, uint64_t now_ms);

/* gf_set_remove_empty - a set without live members has no key; true when that was so. */
bool gf_set_remove_empty(struct gf_set *set, uint64_t now_ms);

/* gf_set_put_table - a set of all keys of `dict`, in the smallest of the forms from `first` on,
 * takes the place of what is under the key. A live set keeps its expiry, anything else does not
 * (set->object is NULL then, even though there may be something). The dict is used up. False when
 * there is no memory: nothing has changed. */
bool gf_set_put_table(struct gf_exec *x, struct gf_set *set, struct gf_dict *dict,
                      enum gf_set_encoding first);

/* What the type needs: */

/* gf_set_save, gf_set_load - see struct gf_type. */
void gf_set_save(const struct gf_object *object, struct gf_saver *saver);
bool gf_set_load(struct gf_loader *loader, struct gf_value *ret_value);

/* gf_set_table_fits - a loaded table may have this encoding. */
bool gf_set_table_fits(const struct gf_dict *dict, uint64_t encoding);

/* gf_set_digest - gf_type.digest of the members that have not expired at now_ms. */
uint64_t gf_set_digest(const struct gf_object *object, uint64_t seed, uint64_t now_ms);

/* gf_set_payload_expires - this payload of RESTORE is a set whose members can expire.
 * gf_set_words_expire - these words of SADDEX have a time. */
bool gf_set_payload_expires(struct gf_bytes payload);
bool gf_set_words_expire(const struct gf_bytes *words, uint32_t count);

/* gf_set_check - asserts every invariant; O(n). */
void gf_set_check(const struct gf_object *object);
