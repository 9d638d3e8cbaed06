/* A value of any type, seen as cells. It is read directly, and changed by ordinary commands. */
#pragma once

#include "modules/keyspace/object.h"
#include "modules/shapes/dict.h"
#include "modules/sites/cell.h"
#include "modules/sites/site_key.h"

/* GF_SITE_RUN - runs a command, given by its name and the words after the key. */
#define GF_SITE_RUN(key, db, verb, ...)                                                            \
    (key)->run((key), (db), (const struct gf_bytes[]){GF_BYTES(verb), (key)->name, __VA_ARGS__},   \
               2 + sizeof((const struct gf_bytes[]){__VA_ARGS__}) / sizeof(struct gf_bytes))

static inline bool gf_site_reply_is_ok(struct gf_bytes reply)
{
    return reply.size == 0 || reply.data[0] != '-';
}

/* gf_site_run_plain - runs a command that has no word after the key, and cannot fail. */
void gf_site_run_plain(struct gf_site_key *key, enum gf_site_db db, const char *verb);

/* gf_site_find, gf_site_find_key - the live object, or NULL. The second may return a stub. */
const struct gf_object *gf_site_find(struct gf_site_key *key, enum gf_site_db db);
const struct gf_object *gf_site_find_key(struct gf_site_key *key, enum gf_site_db db);

/* gf_site_kind_of - also of a stub, and of NULL. */
enum gf_site_kind gf_site_kind_of(const struct gf_object *object);

/* gf_site_type_goes_whole - values of this type are sent as one cell of GF_SITE_WHOLE. */
bool gf_site_type_goes_whole(uint8_t type);

/* gf_site_count - elements of a collection, with expired fields; 0 for anything else. */
uint64_t gf_site_count(const struct gf_object *object);

/* gf_site_field - a field of a hash, which may be NULL. An expired field is returned, too. */
bool gf_site_field(const struct gf_object *hash, struct gf_bytes name,
                   struct gf_dict_entry *ret_entry);

/* gf_site_fits - the object can have this cell. */
bool gf_site_fits(const struct gf_object *object, struct gf_bytes id);

/* gf_site_get - is the cell in the key's object, which may be NULL?
 *
 * text       GF_SITE_TEXT_MAX bytes, which the value may point at
 * ret_value  a score as text; empty for a member of a set, and for GF_SITE_WHOLE
 */
bool gf_site_get(struct gf_site_key *key, const struct gf_object *object, struct gf_bytes id,
                 char *text, struct gf_bytes *ret_value);

/* gf_site_scan - appends the ids of about `count` cells, or of all in a small form. The object may
 * be NULL. Of the marks, only a filter's layers are among them. Cursors are those of
 * gf_dict_scan. */
uint64_t gf_site_scan(const struct gf_object *object, uint64_t cursor, uint32_t count,
                      struct gf_buf *ids);

/* Through the cells of the value or its draft, or through the records of a hint, which must stay as
 * they are. The owner sets the first two fields, zeroes the rest, and walks to the end. */
struct gf_site_walk {
    struct gf_site_key *key;
    enum gf_site_db db;
    uint64_t cursor;
    bool has_begun;
    struct gf_buf ids;
    struct gf_loader rest;
};

/* gf_site_walk_next - the id is valid until the next call. false: the walk is over. */
bool gf_site_walk_next(struct gf_site_walk *walk, struct gf_bytes *ret_id);

/* gf_site_set - gives a cell its value. A string or whole value replaces any type, and gets the
 * deadline if that is in the future. Returns false if the command failed. */
bool gf_site_set(struct gf_site_key *key, struct gf_bytes id, struct gf_bytes value,
                 uint64_t deadline_ms);

/* gf_site_set_in - the same for a field or member, in any database. */
bool gf_site_set_in(struct gf_site_key *key, enum gf_site_db db, struct gf_bytes id,
                    struct gf_bytes value);

/* gf_site_increment - returns false if the cell is no integer, or would overflow. */
bool gf_site_increment(struct gf_site_key *key, struct gf_bytes id, int64_t amount);

/* gf_site_remove - the cell must be there. */
void gf_site_remove(struct gf_site_key *key, struct gf_bytes id);
