/* An RDB file being written: its bytes, their checksum, and a name only when all are on the
 * disk. A pipe, a device or what else has that name already is written into as it is. */
#pragma once

#include <stdint.h>

#include "core/buf.h"

struct rdb_file {
    struct gf_chain out; /* what comes next in the file; written now and then */
    uint64_t size;       /* bytes written before that */
    uint64_t crc;        /* of those */
    char *path;          /* owned */
    char *part_path;     /* the name while it is written, or NULL; kept to the end of the program */
    int fd;              /* STDOUT_FILENO when the path is that of standard output */
};

/* rdb_file_open - a file with its header. Whatever fails here and below ends the program. */
void rdb_file_open(struct rdb_file *file, const char *path, uint32_t version);

/* rdb_file_write - write what has come together in `out`, if it is worth a write. */
void rdb_file_write(struct rdb_file *file);

/* rdb_file_close - the end of the file; it replaces the file that had its name. */
void rdb_file_close(struct rdb_file *file);
