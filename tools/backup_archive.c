/* Archiving without end: one backup after another, each in a process of its own.
 *
 * Happy path: `next` takes a full backup, and says so with SIGUSR1. It then becomes `current`, and
 * its predecessor is stopped. So the two overlap, and no second is left out.
 *
 * Failure: whatever ends a process, a new full backup begins after a pause. The program ends, so
 * that its supervisor tells somebody, if nothing is being stored and it is refused again and again,
 * or fails for long. It ends at once before the first full backup: that is likely a wrong option.
 * If the retention fails after several full backups in a row, it stops as on SIGTERM, and fails.
 * An earlier end would fill the store faster, because each start takes a full backup.
 *
 * On SIGTERM or SIGINT: `current` stores one more mark. A second signal ends all at once.
 */
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/backup_actions.h"
#include "tools/backup_file.h"
#include "tools/progress.h"

#define PAUSE_MAX_S 64u
#define REFUSALS_MAX 4u
#define FAILED_PRUNES_MAX 3u
#define FAILURES_MAX 15u /* with their pauses, about ten minutes */

struct archive {
    const struct backup_request *request;
    pid_t next, current, pruner; /* or 0 */
    uint64_t due_ms;             /* of the next full backup, by progress_now_ms */
    unsigned pause_s;            /* after the next failure; 0 before the first full backup */
    unsigned failures_count, refusals_count; /* since anything was stored */
    unsigned failed_prunes_count;            /* in a row */
    bool wants_prune;
    bool is_stopping;
    int status;
};

static pid_t child_start(const struct archive *archive,
                         int (*action)(const struct backup_request *))
{
    pid_t parent = getpid();
    pid_t child = fork();
    sigset_t none;

    if (child < 0)
        backup_file_fail("start", "a process");
    if (child > 0)
        return child;
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        exit(CLIENT_FAILED);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    exit(action(archive->request));
}

static void child_stop(pid_t child)
{
    if (child > 0)
        kill(child, SIGTERM);
}

static void child_tell_parent(void)
{
    kill(getppid(), SIGUSR1);
}

static int child_write(const struct backup_request *request)
{
    return backup_take_and_continue(request, child_tell_parent);
}

static void archive_start_due(struct archive *archive)
{
    if (!archive->next && progress_now_ms() >= archive->due_ms)
        archive->next = child_start(archive, child_write);
    if (!archive->pruner && archive->wants_prune) {
        archive->pruner = child_start(archive, backup_prune);
        archive->wants_prune = false;
    }
}

static void archive_promote(struct archive *archive)
{
    child_stop(archive->current);
    archive->wants_prune |= !archive->current; /* otherwise when the predecessor has ended */
    archive->current = archive->next;
    archive->next = 0;
    archive->due_ms = progress_now_ms() + archive->request->full_every_ms;
    archive->pause_s = 1;
    archive->failures_count = archive->refusals_count = 0;
}

static void archive_retry(struct archive *archive, bool is_refused)
{
    if (archive->is_stopping || archive->next)
        return;
    if (!archive->current && (++archive->failures_count == FAILURES_MAX ||
                              (is_refused && ++archive->refusals_count == REFUSALS_MAX)))
        client_fail(CLIENT_FAILED, "the archive gives up after %u failures in a row",
                    archive->failures_count);
    fprintf(stderr, "a new full backup begins in %u s\n", archive->pause_s);
    archive->due_ms = progress_now_ms() + (uint64_t)archive->pause_s * 1000;
    if (archive->pause_s < PAUSE_MAX_S)
        archive->pause_s *= 2;
}

static void archive_stop(struct archive *archive)
{
    if (archive->is_stopping)
        client_fail(CLIENT_FAILED, "stopped without storing the last changes");
    archive->is_stopping = true;
    child_stop(archive->next);
    child_stop(archive->current);
    child_stop(archive->pruner);
}

static void archive_prune_done(struct archive *archive, int status)
{
    archive->pruner = 0;
    if (archive->is_stopping)
        return;
    archive->failed_prunes_count = status == EXIT_SUCCESS ? 0 : archive->failed_prunes_count + 1;
    if (archive->failed_prunes_count < FAILED_PRUNES_MAX)
        return;
    fprintf(stderr, "the archive gives up: its retention has failed %u times in a row\n",
            FAILED_PRUNES_MAX);
    archive_stop(archive);
}

static void archive_child_done(struct archive *archive, pid_t child, int status)
{
    bool is_refused = status == BACKUP_REFUSED;

    if (is_refused)
        status = CLIENT_FAILED;
    if (archive->pause_s == 0)
        exit(status);
    if (child == archive->pruner) {
        archive_prune_done(archive, status);
    } else if (child == archive->next) {
        archive->next = 0;
        archive_retry(archive, is_refused);
    } else if (child == archive->current) {
        archive->current = 0;
        archive->status = status;
        archive_retry(archive, is_refused);
    } else {
        archive->wants_prune = true;
    }
}

/* Returns whether any child is left. */
static bool archive_reap(struct archive *archive)
{
    pid_t child;
    int status;

    while ((child = waitpid(-1, &status, WNOHANG)) > 0)
        archive_child_done(archive, child, WIFEXITED(status) ? WEXITSTATUS(status) : CLIENT_FAILED);
    return child == 0;
}

int backup_archive(const struct backup_request *request)
{
    struct archive archive = {.request = request};
    sigset_t signals;
    siginfo_t sent;

    if (backup_location_is_pipe(&request->location))
        return backup_take_and_continue(request, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    for (;;) {
        if (!archive.is_stopping)
            archive_start_due(&archive);

        int number = sigtimedwait(&signals, &sent, &(struct timespec){.tv_sec = 1});

        if (number == SIGTERM || number == SIGINT)
            archive_stop(&archive);
        else if (number == SIGUSR1 && sent.si_pid == archive.next)
            archive_promote(&archive);
        else if (!archive_reap(&archive) && archive.is_stopping)
            return archive.failed_prunes_count == FAILED_PRUNES_MAX ? CLIENT_FAILED
                                                                    : archive.status;
    }
}
