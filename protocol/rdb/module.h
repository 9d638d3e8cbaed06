/* What a Redis module writes to an RDB file: its id, then fields that each begin with their kind.
 *
 * An id is a name of nine letters of 6 bits, and 10 bits of a version.
 */
#pragma once

#include "protocol/rdb/cursor.h"

#define GF_RDB_MODULE_NAME_SIZE 10 /* nine letters and a zero */
#define GF_RDB_MODULE_VERSIONS 1024u

enum gf_rdb_field {
    GF_RDB_FIELD_END,
    GF_RDB_FIELD_SIGNED,
    GF_RDB_FIELD_UNSIGNED,
    GF_RDB_FIELD_FLOAT,
    GF_RDB_FIELD_DOUBLE,
    GF_RDB_FIELD_STRING,
};

void gf_rdb_module_name(uint64_t id, char name[GF_RDB_MODULE_NAME_SIZE]);

/* gf_rdb_fields_skip - passes over fields, up to and with their end. */
void gf_rdb_fields_skip(struct gf_rdb_cursor *cursor);

/* gf_rdb_field_expect - reads the kind of the next field, and fails if it is another. */
void gf_rdb_field_expect(struct gf_rdb_cursor *cursor, enum gf_rdb_field kind);
uint64_t gf_rdb_field_read_unsigned(struct gf_rdb_cursor *cursor);
double gf_rdb_field_read_double(struct gf_rdb_cursor *cursor);

/* gf_rdb_module_write_begin - the RDB type of a module's value, and the id. */
void gf_rdb_module_write_begin(struct gf_chain *chain, const char *name, uint32_t version);
void gf_rdb_field_write_unsigned(struct gf_chain *chain, uint64_t number);
void gf_rdb_field_write_double(struct gf_chain *chain, double number);
void gf_rdb_field_write_string(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace);
void gf_rdb_module_write_end(struct gf_chain *chain);
