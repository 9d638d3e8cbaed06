/* A thread that does a core's blocking operations: tasks, and the epoll driver's file I/O, because
 * epoll cannot say when a disk is ready.
 *
 *     the core      post --> waiting                     finished --> collect, done
 *                               |                           ^
 *     the thread                +-----> the operation ------+--> wake the core
 *
 * Happy path: the first operation starts the thread, which does them one after the other.
 *
 * Failure: the disk's error is the operation's result, and so is that there is no thread to be had.
 *
 * On close: nothing is in flight; the thread ends and is waited for.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "core/driver.h"
#include "core/list.h"

struct gf_posix_driver;

struct gf_op_thread {
    struct gf_posix_driver *posix; /* whose it is; borrowed */
    pthread_t handle;
    bool running;           /* the core's: `handle` is a thread */
    uint32_t pending_count; /* the core's: posted, and not collected yet */

    pthread_mutex_t mutex;   /* for what follows */
    pthread_cond_t changed;  /* `waiting` or `stopping` has */
    struct gf_list waiting;  /* gf_op.link, oldest first */
    struct gf_list finished; /* gf_op.link: `result` is set */
    bool stopping;
};

/* All are called on the core. */
void gf_op_thread_init(struct gf_op_thread *thread, struct gf_posix_driver *posix);
void gf_op_thread_deinit(struct gf_op_thread *thread);

/* gf_op_thread_post - an operation that has begun (core/driver_posix.h). */
void gf_op_thread_post(struct gf_op_thread *thread, struct gf_op *op);

/* gf_op_thread_collect - what is finished becomes ready (gf_posix_ready). */
void gf_op_thread_collect(struct gf_op_thread *thread);
