/* What both real drivers have in common: sockets, files, clocks, and the table of handles.
 *
 * A handle is a file descriptor. The table says what is in flight on each, so that close can end
 * it; an entry belongs to the driver that works on the handle now, and is empty in all others.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "core/driver.h"
#include "core/driver_posix_thread.h"
#include "core/list.h"

/* How long an accept rests after "too many open files": without a rest it would fail in a loop.
 * In a burst, refused connections give their handles back within this time. */
#define GF_ACCEPT_REST_NS 2000000ull
#define GF_ACCEPTS_MAX 16 /* on one socket in one turn */

/* How late the done of a send that succeeded at once may be delivered when nothing else happens.
 * Waiting for the next event instead of returning from the kernel for it saves a system call per
 * request; this bounds how long the sent bytes are held. Longer than a tick of the kernel: one
 * connection, one request at a time, took 12 us of CPU per request with 1 ms and 10 us with 20 ms,
 * because the shorter timeout has to reprogram the clock's interrupt before each sleep. */
#define GF_SEND_DONE_DELAY_NS 10000000ull

/* Sends up to this size are delivered late; 0 = none. At 16 requests deep 32768 takes 0.70 us of
 * CPU per request where 0 takes 0.82. */
#define GF_SEND_DONE_DELAY_SIZE 32768

struct gf_posix_handle {
    struct gf_op *reader;  /* the accept or receive in flight; borrowed */
    struct gf_op *writer;  /* the send or connect in flight; borrowed */
    struct gf_op *closing; /* the close in flight; borrowed */
    union {
        uint32_t interest; /* of a socket: the driver's */
        uint32_t file_ops; /* of a file: how many are in flight */
    };
    union {
        bool linger;  /* of `closing` */
        bool flushes; /* of a file: its disk needs a command of its own to keep what was written */
        bool is_scattered; /* of a file, with epoll: GF_FILE_SCATTERED */
    };
    uint8_t watch;      /* enum gf_sweep_watch, of `reader` */
    uint16_t period;    /* of gf_coalesce */
    uint32_t delivered; /* as in struct gf_input_sizes */
};

/* The first member of both real drivers. */
struct gf_posix_driver {
    struct gf_driver driver;
    struct gf_driver_options options;
    int wake_fd;                     /* an eventfd that ends the wait; any thread writes it */
    int ring_fd;                     /* the io_uring, -1 in the epoll driver */
    struct gf_posix_handle *handles; /* owned; by file descriptor */
    uint32_t handles_count;
    struct gf_list ready; /* gf_op.link: `result` is known, `done` is owed; oldest first */
    bool ready_at_once;   /* something in `ready` must not be delivered late */
    uint32_t file_ops;    /* gf_file_op and gf_remove_op in flight */
    struct gf_posix_lookup *lookups; /* of host names, under way; owned */
    int lock_fd;                     /* of the last dir_lock ... */
    int lock_pid;                    /* ... which this process made; 0: none */
    struct gf_op_thread tasks;

    /* Any thread reads these, in gf_posix_input_waits. */
    const struct io_uring_cq *completions; /* NULL in the epoll driver */
    _Atomic uint32_t next_completion;      /* the first whose delivery has not begun */
    _Atomic uint64_t delivering;           /* address of the operation that gets its result; or 0 */
};

/* gf_posix_init - Returns GF_OK, GF_EMFILE or GF_EIO. */
int gf_posix_init(struct gf_posix_driver *posix, const struct gf_driver_options *options);
/* gf_posix_deinit - accepts a zeroed driver. */
void gf_posix_deinit(struct gf_posix_driver *posix);

/* gf_posix_handle_at - the entry of a handle; the table grows as needed, which moves the
 * entries. */
struct gf_posix_handle *gf_posix_handle_at(struct gf_posix_driver *posix, int handle);

/* gf_posix_ready - op's done(result) is owed, and will be called by the next run.
 * late: it may wait for GF_SEND_DONE_DELAY_NS. */
void gf_posix_ready(struct gf_posix_driver *posix, struct gf_op *op, int result, bool late);

/* gf_posix_ready_timeout - how long a run that wants to wait `timeout_ns` may wait. */
uint64_t gf_posix_ready_timeout(const struct gf_posix_driver *posix, uint64_t timeout_ns);

/* gf_posix_ready_run - call the done of everything that is ready now. Returns how many. */
uint32_t gf_posix_ready_run(struct gf_posix_driver *posix);

/* gf_posix_awake - tell the core that the wait is over. */
static inline void gf_posix_awake(struct gf_posix_driver *posix)
{
    if (posix->driver.awake)
        posix->driver.awake(posix->driver.awake_context);
}

/* gf_uring_received_size - bytes of this receive in completions that await their delivery. An end
 * or an error counts as one. On any core. */
uint32_t gf_uring_received_size(const struct gf_posix_driver *owner, uint64_t reader);

/* gf_posix_error - our code for an errno. */
int gf_posix_error(int system_error);

/* gf_posix_accept - never blocks. Returns a handle, or a negative errno. -EMFILE stands for every
 * shortage, also of handles below the accept_ceiling. */
int gf_posix_accept(const struct gf_posix_driver *posix, int listener);

/* gf_posix_connect - start to connect. Returns an error, or a handle that is writable when it is
 * decided. */
int gf_posix_connect(struct gf_posix_driver *posix, const char *host, uint16_t port);
/* gf_posix_connect_result - how a pending connect ended: the handle, or an error and it is
 * closed. */
int gf_posix_connect_result(int handle);

_Static_assert(sizeof(struct gf_bytes) == sizeof(struct iovec), "parts are passed as iovecs");
_Static_assert(offsetof(struct gf_bytes, size) == offsetof(struct iovec, iov_len),
               "parts are passed as iovecs");

/* gf_posix_send_iovecs - the parts that are left, as sendmsg takes them. */
static inline struct iovec *gf_posix_send_iovecs(const struct gf_send_op *op)
{
    return (struct iovec *)op->parts;
}

/* gf_posix_send_advance - `count` more bytes of a send are gone. True when all are. */
bool gf_posix_send_advance(struct gf_send_op *op, size_t count);
/* gf_posix_send_result - what done gets for a send that is complete. */
int gf_posix_send_result(const struct gf_send_op *op);
/* gf_posix_send_size - bytes not sent yet. */
size_t gf_posix_send_size(const struct gf_send_op *op);

/* gf_posix_close - close the descriptor; linger as in gf_driver_ops.close. */
void gf_posix_close(int handle, bool linger);

/* gf_op.state of a gf_file_op, gf_remove_op or gf_task_op in flight. */
enum gf_posix_file_state {
    GF_POSIX_FILE_READ = 1,
    GF_POSIX_FILE_WRITE,
    GF_POSIX_FILE_REMOVE,
    GF_POSIX_FILE_REMOVED, /* its folder is being synced */
    GF_POSIX_TASK,
};

/* gf_posix_file_begin - the operation is in flight from now on. Its `read` counts the bytes that
 * are read or written until it has ended. */
void gf_posix_file_begin(struct gf_posix_driver *posix, int handle, struct gf_file_op *op,
                         enum gf_posix_file_state state);
/* gf_posix_file_left - what to read or write next, at offset + read: all that is left, if one call
 * takes so much. */
struct iovec gf_posix_file_left(const struct gf_file_op *op);
/* gf_posix_file_advance - a call gave `result`: bytes, or a negative errno. True when the operation
 * is over, with what done gets. */
bool gf_posix_file_advance(struct gf_file_op *op, int64_t result, int *ret_result);
/* gf_posix_file_end - it is not in flight any more; its done is owed. */
void gf_posix_file_end(struct gf_posix_driver *posix, struct gf_op *op);

/* gf_posix_remove_begin - in flight from now on, until gf_posix_file_end: op->op.handle is the
 * folder, which must be synced when the file is gone; or an error, and it is not. */
int gf_posix_remove_begin(struct gf_posix_driver *posix, struct gf_remove_op *op);
/* gf_posix_remove_run - do it, and wait for the disk. Returns what done gets. On any thread. */
int gf_posix_remove_run(const struct gf_remove_op *op);

/* gf_posix_dir_sync - names that were made, changed or removed beside `path` are on the disk. */
int gf_posix_dir_sync(const char *path);

/* gf_posix_wake - end the wait of another core's driver through its eventfd. */
void gf_posix_wake(struct gf_driver *peer);

/* gf_posix_lookups_end - abandons those that are under way. */
void gf_posix_lookups_end(struct gf_posix_driver *posix);

/* Rows of gf_driver_ops that are the same in both. */
int gf_posix_listen(struct gf_driver *driver, const char *host, uint16_t port,
                    enum gf_listen_mode mode);
int gf_posix_listen_unix(struct gf_driver *driver, const struct gf_unix_socket *file);
void gf_posix_resolve(struct gf_driver *driver, char *host, size_t capacity);
bool gf_posix_look_up(struct gf_driver *driver, const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX]);
void gf_posix_host_name(struct gf_driver *driver, char *ret_name, size_t capacity);
void gf_posix_listen_undo(struct gf_driver *driver, int handle);
void gf_posix_listen_keepalive(struct gf_driver *driver, int handle, uint32_t keepalive_s);
bool gf_posix_hung_up(struct gf_driver *driver, int handle);
struct gf_input gf_posix_input(struct gf_driver *driver, int handle);
bool gf_posix_input_waits(struct gf_driver *driver, const struct gf_input *input);
struct gf_input_sizes gf_posix_input_sizes(struct gf_driver *driver, const struct gf_input *input);
void gf_posix_addresses(struct gf_driver *driver, int handle, struct gf_address *ret_local,
                        struct gf_address *ret_peer);
int gf_posix_file_read(struct gf_driver *driver, const char *path, char **ret_data,
                       size_t *ret_size);
int gf_posix_file_replace(struct gf_driver *driver, const char *path, struct gf_bytes content);
int gf_posix_file_open(struct gf_driver *driver, const char *path, uint32_t flags);
int gf_posix_file_size(struct gf_driver *driver, int handle, uint64_t *ret_size);
int gf_posix_file_allocate(struct gf_driver *driver, int handle, uint64_t size);
int gf_posix_file_read_now(struct gf_driver *driver, int handle, struct gf_file_op *op);
void gf_posix_file_close(struct gf_driver *driver, int handle);
int gf_posix_file_rename(struct gf_driver *driver, const char *from, const char *to);
int gf_posix_file_remove(struct gf_driver *driver, const char *path);
int gf_posix_dir_make(struct gf_driver *driver, const char *path);
int gf_posix_dir_list(struct gf_driver *driver, const char *path,
                      void (*each)(void *context, const char *name), void *context);
int gf_posix_dir_lock(struct gf_driver *driver, const char *path);
int gf_posix_disk_free(struct gf_driver *driver, const char *path, uint64_t *ret_size);
void gf_posix_task_start(struct gf_driver *driver, struct gf_task_op *op);
uint64_t gf_posix_now_ns(struct gf_driver *driver);
uint64_t gf_posix_wall_us(struct gf_driver *driver);
uint64_t gf_posix_cpu_ns(struct gf_driver *driver, bool system);
uint64_t gf_posix_thread_cpu_ns(struct gf_driver *driver, bool system);
void gf_posix_random(struct gf_driver *driver, void *bytes, size_t size);
void gf_posix_end(struct gf_driver *driver, int status);
void gf_posix_sleep(struct gf_driver *driver, uint64_t duration_ns);
uint64_t gf_posix_resident_size(struct gf_driver *driver);
uint64_t gf_posix_idle_ns(struct gf_driver *driver);
