/* Calls on files that end the program when they fail, as in client.h. `name` is for messages. */
#pragma once

#include <limits.h>

#include "core/buf.h"

/* backup_file_fail - "cannot <verb> <name>", and errno. */
_Noreturn void backup_file_fail(const char *verb, const char *name);

/* backup_file_path - formats into `path`, and returns it. */
const char *backup_file_path(char path[PATH_MAX], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

void backup_file_write(int fd, struct gf_bytes bytes, const char *name);
/* backup_file_read - appends `size` bytes, or fewer if the file ends. */
void backup_file_read(int fd, struct gf_buf *buf, size_t size, const char *name);

/* backup_file_open_nameless - a new file in this folder, which goes when it is closed. All writes
 * append. */
int backup_file_open_nameless(const char *dir);

/* backup_file_remove_all - a folder with all that is in it, as far as possible. It never fails. */
void backup_file_remove_all(const char *dir);

/* backup_file_list - appends the names in a folder, each with a 0. false if there is no folder. */
bool backup_file_list(const char *path, struct gf_buf *names);

/* backup_file_sync_name - makes durable that `path` exists, or that it no longer does. */
void backup_file_sync_name(const char *path);
/* backup_file_rename - durably. */
void backup_file_rename(const char *from, const char *to);
