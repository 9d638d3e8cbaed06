/* The thread that waits for the disk, or runs tasks. */
#include "core/driver_posix_thread.h"

#include <errno.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/assert.h"
#include "core/driver_posix.h"
#include "core/thread.h"

/* qemu-user lacks pwritev2, which glibc reports as ENOTSUP. */
static ssize_t file_write(const struct gf_file_op *op, const struct iovec *bytes, off_t offset)
{
    ssize_t size = pwritev2(op->op.handle, bytes, 1, offset, op->sync ? RWF_DSYNC : 0);

    if (size >= 0 || (errno != ENOSYS && errno != ENOTSUP))
        return size;
    size = pwritev(op->op.handle, bytes, 1, offset);
    return size > 0 && op->sync && fdatasync(op->op.handle) < 0 ? -1 : size;
}

static int file_op_run(struct gf_file_op *op)
{
    int result;
    ssize_t size;

    do {
        struct iovec left = gf_posix_file_left(op);
        off_t offset = (off_t)(op->offset + op->read);

        if (op->op.state == GF_POSIX_FILE_READ)
            size = preadv(op->op.handle, &left, 1, offset);
        else
            size = file_write(op, &left, offset);
    } while (!gf_posix_file_advance(op, size < 0 ? -errno : size, &result));
    return result;
}

int gf_posix_file_read_now(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    int result;

    (void)driver;
    GF_ASSERT(op->op.state == 0);
    op->op.handle = handle;
    op->op.state = GF_POSIX_FILE_READ;
    op->read = 0;
    result = file_op_run(op);
    op->op.state = 0;
    return result;
}

static int op_run(struct gf_op *op)
{
    if (op->state == GF_POSIX_TASK) {
        struct gf_task_op *task = gf_container(op, struct gf_task_op, op);

        task->run(task);
        return GF_OK;
    }
    if (op->state == GF_POSIX_FILE_REMOVE)
        return gf_posix_remove_run(gf_container(op, struct gf_remove_op, op));
    return file_op_run(gf_container(op, struct gf_file_op, op));
}

static void *thread_main(void *context)
{
    struct gf_op_thread *thread = context;

    if (thread == &thread->posix->tasks)
        gf_thread_give_way();
    pthread_mutex_lock(&thread->mutex);
    for (;;) {
        struct gf_link *link = gf_list_pop_front(&thread->waiting);
        struct gf_op *op;

        if (!link && thread->stopping)
            break;
        if (!link) {
            pthread_cond_wait(&thread->changed, &thread->mutex);
            continue;
        }
        pthread_mutex_unlock(&thread->mutex);
        op = gf_container(link, struct gf_op, link);
        op->result = op_run(op);
        pthread_mutex_lock(&thread->mutex);
        gf_list_push_back(&thread->finished, link);
        pthread_mutex_unlock(&thread->mutex); /* the core may take this CPU, and wants the lock */
        gf_posix_wake(&thread->posix->driver);
        pthread_mutex_lock(&thread->mutex);
    }
    pthread_mutex_unlock(&thread->mutex);
    return NULL;
}

void gf_op_thread_init(struct gf_op_thread *thread, struct gf_posix_driver *posix)
{
    *thread = (struct gf_op_thread){
        .posix = posix, .mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    gf_list_init(&thread->waiting);
    gf_list_init(&thread->finished);
}

void gf_op_thread_deinit(struct gf_op_thread *thread)
{
    if (thread->running) {
        pthread_mutex_lock(&thread->mutex);
        thread->stopping = true;
        pthread_cond_signal(&thread->changed);
        pthread_mutex_unlock(&thread->mutex);
        pthread_join(thread->handle, NULL);
    }
    GF_ASSERT(gf_list_empty(&thread->waiting));
    GF_ASSERT(gf_list_empty(&thread->finished));
    pthread_cond_destroy(&thread->changed);
    pthread_mutex_destroy(&thread->mutex);
}

static void op_end(struct gf_op_thread *thread, struct gf_op *op, int result)
{
    if (op->state != GF_POSIX_TASK)
        gf_posix_file_end(thread->posix, op);
    gf_posix_ready(thread->posix, op, result, false);
}

void gf_op_thread_post(struct gf_op_thread *thread, struct gf_op *op)
{
    if (!thread->running) {
        if (pthread_create(&thread->handle, NULL, thread_main, thread) != 0) {
            op_end(thread, op, GF_ENOMEM);
            return;
        }
        thread->running = true;
    }
    thread->pending_count++;
    pthread_mutex_lock(&thread->mutex);
    gf_list_push_back(&thread->waiting, &op->link);
    pthread_cond_signal(&thread->changed);
    pthread_mutex_unlock(&thread->mutex);
}

void gf_op_thread_collect(struct gf_op_thread *thread)
{
    struct gf_list list;
    struct gf_link *link;

    if (thread->pending_count == 0)
        return;
    gf_list_init(&list);
    pthread_mutex_lock(&thread->mutex);
    gf_list_splice_back(&list, &thread->finished);
    pthread_mutex_unlock(&thread->mutex);
    while ((link = gf_list_pop_front(&list))) {
        struct gf_op *op = gf_container(link, struct gf_op, link);

        thread->pending_count--;
        op_end(thread, op, op->result);
    }
}

void gf_posix_task_start(struct gf_driver *driver, struct gf_task_op *op)
{
    GF_ASSERT(op->op.state == 0);
    op->op.state = GF_POSIX_TASK;
    gf_op_thread_post(&((struct gf_posix_driver *)driver)->tasks, &op->op);
}
