/* The child that restores and starts a backup. See backup_replay.h. */
#include "tools/backup_replay.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/text.h"
#include "core/thread.h"
#include "shards/base/placement/wire_format.h"
#include "shards/storage/log/archive_format.h"
#include "tools/backup_file.h"
#include "tools/backup_scratch.h"
#include "tools/backup_target.h"

/* In front of each record. Zeroes end a backup that is whole. */
struct head {
    uint64_t time_ms;
    uint64_t size;
};

/* ---- the child ------------------------------------------------------------------------------- */

/* Returns the backup's number of cores, or 0 if it ends early. */
static uint16_t records_restore(int fd, struct backup_target *target)
{
    struct gf_archive_origin origin = {0};
    struct gf_buf chunk = {0};
    struct head head;
    bool is_whole = false;

    while (recv(fd, &head, sizeof(head), MSG_WAITALL) == sizeof(head)) {
        chunk.size = 0;
        backup_file_read(fd, &chunk, head.size, "the backup");
        is_whole = head.time_ms == 0 && head.size == 0;
        if (is_whole || chunk.size < head.size)
            break;
        backup_marks_add(&target->marks,
                         (struct backup_record){head.time_ms, gf_buf_bytes(&chunk)});
        if (origin.cores_count == 0 && head.time_ms == 0) {
            struct gf_loader loader = gf_loader_of(gf_text_skip(gf_buf_bytes(&chunk), 1));

            (void)gf_archive_load_origin(&loader, &origin); /* the target has taken it */
        }
    }
    gf_buf_deinit(&chunk);
    return is_whole ? origin.cores_count : 0;
}

/* It outlives an interrupt, which ends its input or its server. */
static _Noreturn void child_run(int fd, const struct backup_request *request, const char *name)
{
    struct backup_scratch scratch;
    struct backup_target target;
    uint16_t cores_count;
    bool is_good = false;

    gf_signals_block();
    backup_scratch_open(&scratch, request, name, BACKUP_SCRATCH_VERIFY);
    backup_target_open(&target, scratch.dir, false);
    cores_count = records_restore(fd, &target);
    if (cores_count > 0) {
        backup_target_finish(&target);
        is_good = backup_scratch_start(&scratch, cores_count) && backup_scratch_is_whole(&scratch);
    }
    backup_scratch_close(&scratch);
    _exit(is_good ? EXIT_SUCCESS : CLIENT_FAILED);
}

/* ---- the parent ------------------------------------------------------------------------------ */

void backup_replay_open(struct backup_replay *replay, const struct backup_request *request,
                        const char *name)
{
    int ends[2];

    fflush(NULL);
    replay->child = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 ? fork() : -1;
    if (replay->child < 0)
        backup_file_fail("replay", name);
    if (replay->child == 0) {
        close(ends[1]);
        child_run(ends[0], request, name);
    }
    close(ends[0]);
    replay->fd = ends[1];
}

/* If the child has ended, it has said why, and its status tells. */
static void bytes_send(int fd, struct gf_bytes bytes)
{
    while (bytes.size > 0) {
        ssize_t count = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);

        if (count < 0 && errno != EINTR)
            return;
        bytes = gf_text_skip(bytes, count > 0 ? (size_t)count : 0);
    }
}

void backup_replay_add(const struct backup_replay *replay, struct backup_record record)
{
    const struct head head = {.time_ms = record.time_ms, .size = record.chunk.size};

    bytes_send(replay->fd, (struct gf_bytes){(const char *)&head, sizeof(head)});
    bytes_send(replay->fd, record.chunk);
}

bool backup_replay_finish(const struct backup_replay *replay, bool is_whole)
{
    int status;

    if (is_whole)
        backup_replay_add(replay, (struct backup_record){0});
    close(replay->fd);
    return waitpid(replay->child, &status, 0) == replay->child && status == 0;
}
