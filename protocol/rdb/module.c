/* Ids and fields of modules, read and written. */
#include "protocol/rdb/module.h"

#include <string.h>

#include "protocol/rdb/writer.h"

static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void gf_rdb_module_name(uint64_t id, char name[GF_RDB_MODULE_NAME_SIZE])
{
    for (uint32_t i = 0; i + 1 < GF_RDB_MODULE_NAME_SIZE; i++)
        name[i] = letters[id >> (58 - 6 * i) & 0x3f];
    name[GF_RDB_MODULE_NAME_SIZE - 1] = '\0';
}

void gf_rdb_fields_skip(struct gf_rdb_cursor *cursor)
{
    uint64_t kind;

    while ((kind = gf_rdb_read_length(cursor)) != GF_RDB_FIELD_END) {
        gf_pace_step(cursor->pace, 1);
        if (kind == GF_RDB_FIELD_SIGNED || kind == GF_RDB_FIELD_UNSIGNED)
            (void)gf_rdb_read_length(cursor);
        else if (kind == GF_RDB_FIELD_FLOAT || kind == GF_RDB_FIELD_DOUBLE)
            (void)gf_rdb_read_number(cursor, kind == GF_RDB_FIELD_FLOAT ? 4 : 8);
        else if (kind == GF_RDB_FIELD_STRING)
            gf_rdb_skip_string(cursor);
        else
            gf_rdb_fail(cursor, "a module's data of no kind");
    }
}

void gf_rdb_field_expect(struct gf_rdb_cursor *cursor, enum gf_rdb_field kind)
{
    if (gf_rdb_read_length(cursor) != kind)
        gf_rdb_fail(cursor, "a module's data of the wrong kind");
}

uint64_t gf_rdb_field_read_unsigned(struct gf_rdb_cursor *cursor)
{
    gf_rdb_field_expect(cursor, GF_RDB_FIELD_UNSIGNED);
    return gf_rdb_read_length(cursor);
}

double gf_rdb_field_read_double(struct gf_rdb_cursor *cursor)
{
    uint64_t bits;
    double number;

    gf_rdb_field_expect(cursor, GF_RDB_FIELD_DOUBLE);
    bits = gf_rdb_read_number(cursor, sizeof(bits));
    memcpy(&number, &bits, sizeof(number));
    return number;
}

void gf_rdb_module_write_begin(struct gf_chain *chain, const char *name, uint32_t version)
{
    uint64_t id = 0;

    GF_ASSERT(strspn(name, letters) == GF_RDB_MODULE_NAME_SIZE - 1);
    for (; *name != '\0'; name++)
        id = id << 6 | (uint64_t)(strchr(letters, *name) - letters);
    gf_rdb_write_number(chain, GF_RDB_MODULE_2, 1);
    gf_rdb_write_length(chain, id * GF_RDB_MODULE_VERSIONS + version);
}

void gf_rdb_field_write_unsigned(struct gf_chain *chain, uint64_t number)
{
    gf_rdb_write_length(chain, GF_RDB_FIELD_UNSIGNED);
    gf_rdb_write_length(chain, number);
}

void gf_rdb_field_write_double(struct gf_chain *chain, double number)
{
    uint64_t bits;

    memcpy(&bits, &number, sizeof(bits));
    gf_rdb_write_length(chain, GF_RDB_FIELD_DOUBLE);
    gf_rdb_write_number(chain, bits, sizeof(bits));
}

void gf_rdb_field_write_string(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace)
{
    gf_rdb_write_length(chain, GF_RDB_FIELD_STRING);
    gf_rdb_write_string_paced(chain, text, pace);
}

void gf_rdb_module_write_end(struct gf_chain *chain)
{
    gf_rdb_write_length(chain, GF_RDB_FIELD_END);
}
