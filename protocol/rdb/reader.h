/* An RDB file, read key by key: a dump of Redis or Valkey.
 *
 *     gf_rdb_reader_init(&reader, file);
 *     while ((found = gf_rdb_reader_next(&reader)) == GF_RDB_FOUND_KEY)
 *         gf_rdb_value_read(&reader, &requests);      // that make it on a server
 *     gf_rdb_reader_deinit(&reader);
 *
 * The whole file is in memory, or mapped there: texts are used where they are. It is believed in
 * nothing. What it says about how long a key was not used, or how often it was, is left out.
 * A file of any version is tried, and refused only at a record whose type is not known.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "protocol/rdb/cursor.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/module.h"

enum gf_rdb_found {
    GF_RDB_FOUND_KEY,      /* its value is to be read next */
    GF_RDB_FOUND_FUNCTION, /* a library of functions; its text is in `library` */
    GF_RDB_FOUND_MODULE,   /* what a module keeps besides keys; it is passed over */
    GF_RDB_FOUND_END,      /* of the file, whose checksum is right */
    GF_RDB_FOUND_DAMAGE,   /* cursor.problem says what, and cursor.problem_offset where */
};

struct gf_rdb_reader {
    struct gf_rdb_cursor cursor;
    uint32_t version;
    bool is_valkey;           /* types have the numbers of Valkey 9 */
    struct gf_bytes made_by;  /* version of the server, as far as the file says */
    struct gf_bytes library;  /* text of a function library; valid until the next record */
    uint64_t stream_database; /* in which the replication stream behind the file begins */
    uint64_t crc; /* of the bytes before cursor.start, for a caller that reads in windows */
    /* The last key. */
    uint64_t database;
    uint64_t key_offset; /* of its record */
    struct gf_bytes key; /* valid until the next one */
    enum gf_rdb_type type;
    uint64_t expire_ms;                   /* 0 = never */
    bool has_meta;                        /* GF_RDB_KEY_META was read; its key comes next */
    char module[GF_RDB_MODULE_NAME_SIZE]; /* whose value or data was read last */
    uint32_t module_version;              /* of that value */
    struct gf_bytes module_record;        /* the id and fields that were passed over last */
    /* Texts that are not in the file as they are; owned. */
    struct gf_buf key_room;
    struct gf_buf text_room;
    struct gf_buf block_room;
};

/* gf_rdb_reader_init - in front of the first record.
 *
 * file       borrowed until gf_rdb_reader_deinit
 */
void gf_rdb_reader_init(struct gf_rdb_reader *reader, struct gf_bytes file);
void gf_rdb_reader_deinit(struct gf_rdb_reader *reader);

/* gf_rdb_reader_next - go on to the next thing that is worth telling. After a key its value must be
 * read first (values.h, value_requests.h); the next call tells of damage in it. */
enum gf_rdb_found gf_rdb_reader_next(struct gf_rdb_reader *reader);

/* gf_rdb_module_skip - pass over what a module wrote; its name is in `module` then. */
void gf_rdb_module_skip(struct gf_rdb_reader *reader);

/* gf_rdb_module_peek - in front of a module's value: notes its name and version, which decide the
 * value's kind. */
void gf_rdb_module_peek(struct gf_rdb_reader *reader);
