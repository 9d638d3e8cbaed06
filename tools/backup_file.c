/* Files for gofish-backup. See backup_file.h. */
#include "tools/backup_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "core/error.h"
#include "core/text.h"
#include "tools/client.h"

#define OPEN_FOLDERS_MAX 8

void backup_file_fail(const char *verb, const char *name)
{
    client_fail(CLIENT_FAILED, "cannot %s %s: %s", verb, name, strerror(errno));
}

const char *backup_file_path(char path[PATH_MAX], const char *format, ...)
{
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = vsnprintf(path, PATH_MAX, format, arguments);
    va_end(arguments);
    if (size >= PATH_MAX)
        client_fail(CLIENT_FAILED, "the path %.60s... is too long", path);
    return path;
}

void backup_file_write(int fd, struct gf_bytes bytes, const char *name)
{
    while (bytes.size > 0) {
        ssize_t size = write(fd, bytes.data, bytes.size);

        if (size < 0)
            backup_file_fail("write", name);
        bytes = gf_text_skip(bytes, (size_t)size);
    }
}

void backup_file_read(int fd, struct gf_buf *buf, size_t size, const char *name)
{
    size_t end = buf->size + size;

    if (gf_buf_reserve(buf, size) != GF_OK)
        client_fail(CLIENT_FAILED, "no memory to read %s", name);
    while (buf->size < end) {
        ssize_t got = read(fd, buf->data + buf->size, end - buf->size);

        if (got < 0)
            backup_file_fail("read", name);
        if (got == 0)
            return;
        buf->size += (size_t)got;
    }
}

int backup_file_open_nameless(const char *dir)
{
    char path[PATH_MAX];
    int fd = open(backup_file_path(path, "%s/spool", dir), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC,
                  0600);

    if (fd < 0 || unlink(path) != 0)
        backup_file_fail("make", path);
    return fd;
}

static int file_remove(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status;
    (void)kind;
    (void)walk;
    return remove(path);
}

void backup_file_remove_all(const char *dir)
{
    (void)nftw(dir, file_remove, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS); /* it may be gone */
}

bool backup_file_list(const char *path, struct gf_buf *names)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;

    if (!folder && errno == ENOENT)
        return false;
    if (!folder)
        backup_file_fail("list", path);
    for (errno = 0; (entry = readdir(folder)) != NULL; errno = 0) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            gf_buf_add(names, (struct gf_bytes){entry->d_name, strlen(entry->d_name) + 1});
    }
    if (errno != 0)
        backup_file_fail("list", path);
    closedir(folder);
    return true;
}

void backup_file_sync_name(const char *path)
{
    char copy[PATH_MAX];
    int fd;

    backup_file_path(copy, "%s", path);
    fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0)
        backup_file_fail("sync the folder of", path);
    close(fd);
}

void backup_file_rename(const char *from, const char *to)
{
    if (rename(from, to) != 0)
        backup_file_fail("make", to);
    backup_file_sync_name(to);
}
