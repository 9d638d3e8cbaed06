/* Making a data directory, all or nothing. See backup_target.h. */
#include "tools/backup_target.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/list.h"
#include "core/text.h"
#include "shards/storage/log/restored.h"
#include "tools/backup_file.h"
#include "tools/backup_restore.h"
#include "tools/client.h"

#define DRAFT ".gofish-restoring"
#define IDENTITY "gofish" /* the file that makes a folder a data directory */

static char draft[PATH_MAX]; /* atexit passes no argument */

static void draft_remove(void)
{
    backup_file_remove_all(draft);
}

static int draft_lock(void)
{
    int fd = open(draft, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        backup_file_fail("open", draft);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        client_fail(CLIENT_FAILED, "another restore is writing %s", draft);
    return fd;
}

/* Returns its lock. */
static int draft_make(void)
{
    int fd;

    if (access(draft, F_OK) == 0) {
        fd = draft_lock();
        draft_remove();
        close(fd);
    }
    if (mkdir(draft, 0700) != 0)
        backup_file_fail("make", draft);
    fd = draft_lock();
    atexit(draft_remove);
    return fd;
}

static void draft_move(const char *name, const char *dir)
{
    char from[PATH_MAX], to[PATH_MAX];

    backup_file_rename(backup_file_path(from, "%s/%s", draft, name),
                       backup_file_path(to, "%s/%s", dir, name));
}

static void draft_move_all(const char *dir)
{
    struct gf_buf names = {0};

    backup_file_list(draft, &names);
    for (struct gf_bytes rest = gf_buf_bytes(&names); rest.size > 0;) {
        const char *name = gf_text_cut(&rest, '\0').data;

        if (strcmp(name, IDENTITY) != 0)
            draft_move(name, dir);
    }
    draft_move(IDENTITY, dir);
    gf_buf_deinit(&names);
}

/* Returns whether it exists. */
static bool dir_demand_empty(const char *dir)
{
    struct gf_buf names = {0};
    bool exists = backup_file_list(dir, &names);

    for (struct gf_bytes rest = gf_buf_bytes(&names); rest.size > 0;) {
        const char *name = gf_text_cut(&rest, '\0').data;

        if (strcmp(name, DRAFT) != 0 && strcmp(name, "lost+found") != 0)
            client_fail(CLIENT_FAILED, "%s is not empty, and a restore overwrites nothing", dir);
    }
    gf_buf_deinit(&names);
    return exists;
}

static void note_write(void)
{
    char path[PATH_MAX];
    int fd = open(backup_file_path(path, "%s/" GF_RESTORED_FILE, draft),
                  O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        backup_file_fail("make", path);
    backup_file_write(
        fd, GF_BYTES("While this file is here, gofish refuses to evict at its start.\n"), path);
    close(fd);
}

static void chunk_take(struct backup_marks *marks, struct gf_bytes chunk)
{
    backup_restore_chunk(gf_container(marks, struct backup_target, marks)->restore, chunk);
}

void backup_target_open(struct backup_target *target, const char *dir, bool without_settings)
{
    struct backup_restore_options options = {.dir = draft, .without_settings = without_settings};
    size_t size = strlen(dir);

    while (size > 1 && dir[size - 1] == '/')
        size--;
    *target = (struct backup_target){.exists = dir_demand_empty(dir)};
    backup_file_path(target->dir, "%.*s", (int)size, dir);
    backup_file_path(draft, "%s%s" DRAFT, target->dir, target->exists ? "/" : "");
    target->lock_fd = draft_make();
    backup_marks_open(&target->marks, draft, chunk_take);
    target->restore = backup_restore_open(&options);
}

void backup_target_finish(struct backup_target *target)
{
    backup_marks_close(&target->marks);
    note_write();
    target->was_linked = backup_restore_finish(target->restore);
    dir_demand_empty(target->dir); /* a server may have started there meanwhile */
    if (target->exists)
        draft_move_all(target->dir);
    else
        backup_file_rename(draft, target->dir);
    close(target->lock_fd);
}
