/* What the files of the strings module share: how a string is found, answered and stored. */
#pragma once

#include "core/assert.h"
#include "core/bytes.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/object.h"
#include "modules/lookups.h"
#include "modules/module.h"

#define GF_STRING_EMBSTR_MAX 44 /* bytes; the limit OBJECT ENCODING of Redis shows */

/* gf_string_check - is `object` a string, or NULL? false: the error is answered. */
static inline bool gf_string_check(struct gf_exec *x, const struct gf_object *object)
{
    if (GF_LIKELY(object == NULL || gf_object_type(object) == GF_TYPE_STRING))
        return true;
    gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
    return false;
}

/* gf_string_find - the live string of the command's first key.
 *
 * ret_object NULL when there is no such key
 * Returns    false when the key holds another type: the error is answered then
 */
static inline bool gf_string_find(struct gf_exec *x, struct gf_bytes key,
                                  struct gf_object **ret_object)
{
    *ret_object = gf_keyspace_find(x->keyspace, x->key_hash, key, x->now_ms);
    gf_exec_looked_up(x, key, *ret_object != NULL);
    return gf_string_check(x, *ret_object);
}

/* gf_string_find_long - the stub of the first key, if that has a long string on disk; it counts as
 * found then. Otherwise NULL, and nothing has happened. */
const struct gf_object *gf_string_find_long(struct gf_exec *x, struct gf_bytes key);

/* gf_string_find_old - the same for a command that writes and answers what was there before: a
 * client reads with it, so it counts as a hit or a miss. */
static inline bool gf_string_find_old(struct gf_exec *x, struct gf_bytes key,
                                      struct gf_object **ret_object)
{
    *ret_object = gf_keyspace_find(x->keyspace, x->key_hash, key, x->now_ms);
    gf_exec_answered(x, key, *ret_object != NULL);
    return gf_string_check(x, *ret_object);
}

/* gf_string_reply - a string as a bulk; null for NULL. */
static inline void gf_string_reply(struct gf_reply *reply, const struct gf_object *object)
{
    if (object == NULL)
        gf_reply_null(reply);
    else if (gf_object_encoding(object) == GF_STRING_INT)
        gf_reply_bulk_int(reply, gf_object_int(object));
    else
        gf_reply_bulk(reply, gf_object_bytes(object));
}

/* gf_string_bytes - the bytes of a string; of a number its text, written to `text`
 * (GF_I64_TEXT_MAX bytes). */
static inline struct gf_bytes gf_string_bytes(const struct gf_object *object, char *text)
{
    if (gf_object_encoding(object) != GF_STRING_INT)
        return gf_object_bytes(object);
    return (struct gf_bytes){.data = text, .size = gf_i64_format(text, gf_object_int(object))};
}

/* gf_string_value - how `bytes` are stored: as a number where they are the text of one.
 *
 * number     room for the number; must live as long as the value
 */
static inline struct gf_value gf_string_value(struct gf_bytes bytes, int64_t *number)
{
    struct gf_value value = {.type = GF_TYPE_STRING, .bytes = bytes};

    if (bytes.size <= GF_STRING_EMBSTR_MAX) {
        value.encoding = GF_STRING_EMBSTR;
        /* All digits and '-' are below ':'; most values are refused by their first byte. */
        if (bytes.size - 1 < GF_I64_TEXT_MAX && bytes.data[0] < ':' &&
            gf_bytes_parse_i64(bytes, number)) {
            value.encoding = GF_STRING_INT;
            value.bytes = (struct gf_bytes){.data = (const char *)number, .size = sizeof(*number)};
        }
    } else {
        value.encoding = GF_STRING_RAW;
    }
    return value;
}

/* gf_string_is_long - see gf_exec_is_long: so many bytes are about to be copied. */
static inline bool gf_string_is_long(struct gf_exec *x, size_t size)
{
    return gf_exec_is_long(x, size / GF_PACE_STEP_SIZE);
}

/* gf_string_answer_shared - answers a string with GF_OBJECT_BLOCK without copying it. Returns
 * false, and answers nothing, where that cannot be done. */
bool gf_string_answer_shared(struct gf_reply *reply, const struct gf_keyspace *keyspace,
                             struct gf_object *object);

/* gf_string_answer_long - bytes of an object, pausing on the way; or nothing, when that is put off
 * (gf_string_is_long). */
void gf_string_answer_long(struct gf_exec *x, struct gf_bytes bytes);

/* gf_string_put_paced - gf_string_put in a command that may pause. */
bool gf_string_put_paced(struct gf_exec *x, struct gf_bytes key, struct gf_bytes bytes,
                         uint64_t expire_ms);

/* gf_string_put - store `bytes` under the command's first key.
 *
 * expire_ms  0 = none, GF_KEEP_EXPIRE = as it is
 * Returns    false when there is no memory: the error is answered then
 */
static inline bool gf_string_put(struct gf_exec *x, struct gf_bytes key, struct gf_bytes bytes,
                                 uint64_t expire_ms)
{
    int64_t number;
    struct gf_value value;

    if (GF_UNLIKELY(x->pace.pause != NULL))
        return gf_string_put_paced(x, key, bytes, expire_ms);
    value = gf_string_value(bytes, &number);
    if (GF_LIKELY(gf_keyspace_put(x->keyspace, x->key_hash, key, &value, expire_ms, x->now_ms) !=
                  NULL))
        return true;
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

/* gf_string_make_raw - a string of at least `size` bytes under the command's first key, its old
 * content kept, zeroes behind it.
 *
 * object     what the key holds; NULL: the key is made
 * Returns    its bytes, writable; NULL when there is no memory (answered, nothing has changed)
 */
char *gf_string_make_raw(struct gf_exec *x, struct gf_bytes key, struct gf_object *object,
                         size_t size);

/* gf_string_edit - the same for a command that changes a little of what may be long, and makes it
 * no shorter. After each write to the old bytes it calls gf_string_edited, so that a string which
 * is being saved in pieces need not begin again. */
char *gf_string_edit(struct gf_exec *x, struct gf_bytes key, struct gf_object *object, size_t size);
void gf_string_edited(struct gf_exec *x, struct gf_bytes key, const char *data, size_t offset,
                      size_t size);

extern const struct gf_type gf_string_type;
extern const struct gf_piece_type gf_string_pieces;
