/* The chunks that wait for their mark. See backup_marks.h. */
#include "tools/backup_marks.h"

#include <unistd.h>

#include "core/text.h"
#include "tools/backup_file.h"

static void chunk_hold(const struct backup_marks *marks, struct gf_bytes chunk)
{
    backup_file_write(marks->fd, (struct gf_bytes){(const char *)&chunk.size, sizeof(chunk.size)},
                      marks->dir);
    backup_file_write(marks->fd, chunk, marks->dir);
}

static void chunks_release(struct backup_marks *marks)
{
    struct gf_buf chunk = {0};
    ssize_t got;
    size_t size;

    lseek(marks->fd, 0, SEEK_SET);
    while ((got = read(marks->fd, &size, sizeof(size))) == sizeof(size)) {
        chunk.size = 0;
        backup_file_read(marks->fd, &chunk, size, marks->dir);
        marks->take(marks, gf_buf_bytes(&chunk));
    }
    if (got != 0 || ftruncate(marks->fd, 0) != 0)
        backup_file_fail("use", marks->dir);
    gf_buf_deinit(&chunk);
}

void backup_marks_open(struct backup_marks *marks, const char *dir,
                       void (*take)(struct backup_marks *marks, struct gf_bytes chunk))
{
    *marks = (struct backup_marks){.take = take, .dir = dir, .fd = backup_file_open_nameless(dir)};
}

void backup_marks_add(struct backup_marks *marks, struct backup_record record)
{
    if (record.time_ms > 0) {
        chunks_release(marks);
        marks->has_mark = true;
    } else if (marks->has_mark) {
        chunk_hold(marks, record.chunk);
    } else {
        marks->take(marks, record.chunk);
    }
}

void backup_marks_close(struct backup_marks *marks)
{
    GF_ASSERT(marks->has_mark);
    close(marks->fd);
}
