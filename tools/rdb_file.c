/* Files that are there as a whole or not at all; and what is no file, which has no such choice. */
#include "tools/rdb_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/assert.h"
#include "protocol/rdb/crc64.h"
#include "protocol/rdb/format.h"
#include "protocol/rdb/writer.h"
#include "tools/client.h"

#define WRITE_SIZE 65536

static _Noreturn void file_fail(const struct rdb_file *file)
{
    client_fail(CLIENT_FAILED, "%s: %s", file->part_path ? file->part_path : file->path,
                strerror(errno));
}

/* When the program ends, in whatever way it does that itself. */
static void part_remove(int status, void *path)
{
    (void)status;
    (void)unlink(path); /* a complete file has another name */
}

static void part_open(struct rdb_file *file)
{
    if (asprintf(&file->part_path, "%s.part", file->path) < 0)
        client_fail(CLIENT_FAILED, "no memory");
    file->fd = open(file->part_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file->fd >= 0)
        (void)on_exit(part_remove, file->part_path); /* else it stays there */
}

/* Is that where standard output goes? It may be a socket, which cannot be opened by a name. */
static bool is_stdout(const struct stat *there)
{
    struct stat out;

    return fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == there->st_dev &&
           out.st_ino == there->st_ino;
}

void rdb_file_open(struct rdb_file *file, const char *path, uint32_t version)
{
    char *target = realpath(path, NULL); /* a link stays one */
    struct stat there;
    bool is_there = stat(path, &there) == 0;

    *file = (struct rdb_file){.path = target ? target : strdup(path)};
    GF_ASSERT(file->path != NULL);
    if (is_there && is_stdout(&there))
        file->fd = STDOUT_FILENO;
    else if (is_there && !S_ISREG(there.st_mode))
        file->fd = open(path, O_WRONLY | O_CLOEXEC);
    else
        part_open(file);
    if (file->fd < 0)
        file_fail(file);
    gf_rdb_write_header(&file->out, version);
}

static void bytes_write(struct rdb_file *file, struct gf_bytes bytes)
{
    file->crc = gf_rdb_crc64(file->crc, bytes, NULL);
    file->size += bytes.size;
    while (bytes.size > 0) {
        ssize_t written = write(file->fd, bytes.data, bytes.size);

        if (written < 0 && errno != EINTR)
            file_fail(file);
        if (written > 0) {
            bytes.data += written;
            bytes.size -= (size_t)written;
        }
    }
}

static void out_write(struct rdb_file *file)
{
    gf_chain_seal(&file->out);
    for (const struct gf_chunk *chunk = file->out.first; chunk; chunk = chunk->next)
        bytes_write(file, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(&file->out);
}

void rdb_file_write(struct rdb_file *file)
{
    if (gf_chain_size(&file->out) >= WRITE_SIZE)
        out_write(file);
}

void rdb_file_close(struct rdb_file *file)
{
    gf_rdb_write_number(&file->out, GF_RDB_END, 1);
    out_write(file);
    gf_rdb_write_number(&file->out, file->crc, sizeof(file->crc));
    out_write(file);
    if ((fsync(file->fd) != 0 && errno != EINVAL) || close(file->fd) != 0) /* EINVAL: a pipe */
        file_fail(file);
    if (file->part_path && rename(file->part_path, file->path) != 0)
        file_fail(file);
    free(file->path);
}
