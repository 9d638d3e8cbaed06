/* The seam: every operation on the world outside this process, and nothing else.
 *
 * Three implementations: driver_uring.c, driver_epoll.c, and the simulator's (test/sim). Nothing in
 * core/, protocol/, raft/, modules/ or shards/ reaches clock, random, disk, network or another
 * thread except through this table: that is what lets a test run the whole server from a seed.
 *
 * One driver belongs to one core and is called on that core only (but see `wake`, and visit.h).
 * An operation is a struct embedded in its owner; it must stay where it is until its last `done`.
 * `done` never runs inside the call that started the operation; it runs inside `run`.
 *
 * A handle is a small non-negative int (a file descriptor in the real drivers). It is valid on
 * every core of the process, one core at a time: that is what connection hand-over uses.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/driver_op.h"
#include "core/error.h"

struct gf_driver;

#define GF_ADDRESS_TEXT_MAX 64 /* "[" INET6 "%" scope "]:65535", rounded up */

/* One end of a connection, as text: "127.0.0.1:6379", "[::1]:6379", "/run/gofish.sock:0". */
struct gf_address {
    char text[GF_ADDRESS_TEXT_MAX]; /* zero-terminated */
};

enum gf_file_flag {
    GF_FILE_WRITE = 1u << 0,  /* may be written, too; only read otherwise */
    GF_FILE_CREATE = 1u << 1, /* it is made now; GF_EEXIST when it is there already */
    /* Past the system's cache, where the file system can: then, and so always, offsets and sizes
     * of operations and the address of `data` are multiples of GF_FILE_BLOCK. */
    GF_FILE_DIRECT = 1u << 2,
    GF_FILE_SYNC = 1u << 3,      /* opening syncs what an earlier process has written to it */
    GF_FILE_SCATTERED = 1u << 4, /* many small reads at once, which must not wait for other files */
};
#define GF_FILE_BLOCK 4096u

enum gf_listen_mode {
    GF_LISTEN_ALONE,
    GF_LISTEN_SHARED, /* with other cores, on the same port (SO_REUSEPORT) */
    GF_LISTEN_TRIAL,  /* only fails as ALONE would: no client gets in, whom the close would reset */
};

/* A Unix domain socket to listen on. */
struct gf_unix_socket {
    const char *path;
    const char *group; /* of the file; empty = the process's */
    uint32_t mode;     /* of the file; 0 = what the umask gives */
};

struct gf_driver_options {
    uint32_t recv_buffer_size;  /* bytes of one receive buffer */
    uint32_t recv_buffer_count; /* at most; a power of two */
    uint32_t queue_size;        /* operations that can be started in one turn before a flush */
    uint32_t tcp_keepalive_s;   /* 0 = off; for accepted and connected sockets */
    uint32_t backlog;           /* of listening sockets */
    uint32_t accept_ceiling, connect_ceiling; /* GF_EMFILE unless a lower handle is free; or 0 */
};

/* The input of a connection, for gf_driver_ops.input_waits. */
struct gf_input {
    struct gf_driver *driver; /* that receives it; borrowed */
    int handle;
    uint64_t reader; /* that driver's name for the receive */
};

struct gf_input_sizes {
    uint32_t delivered; /* bytes, to the receive's done; it wraps around */
    uint32_t waiting;   /* bytes that have arrived behind those; rarely some count twice */
};

struct gf_driver_ops {
    const char *name; /* "io_uring", "epoll", "simulator" */

    /* Network. host is a numeric address or "*" / "::*" (all of IPv4 / IPv6); port 0 picks one.
     * Returns a handle, or GF_EADDRINUSE, GF_EACCES, GF_EINVAL (not an address), GF_EIO. */
    int (*listen)(struct gf_driver *driver, const char *host, uint16_t port,
                  enum gf_listen_mode mode);
    /* These four are NULL in a driver that has no real sockets.
     *
     * resolve           replaces a host name by its first IPv4 address, and leaves anything else.
     *                   It may block, so no core may call it
     * listen_unix       replaces a socket or an empty file at the path, but nothing else
     *                   (GF_EADDRINUSE). A handle, or an error; GF_EINVAL: the path is too long or
     *                   the group unknown
     * listen_undo       closes at once a listening socket on which no accept was started
     * listen_keepalive  tcp_keepalive_s for the connections that arrive from now on */
    void (*resolve)(struct gf_driver *driver, char *host, size_t capacity);
    int (*listen_unix)(struct gf_driver *driver, const struct gf_unix_socket *file);
    void (*listen_undo)(struct gf_driver *driver, int handle);
    void (*listen_keepalive)(struct gf_driver *driver, int handle, uint32_t keepalive_s);
    void (*accept_start)(struct gf_driver *driver, int handle, struct gf_accept_op *op);
    void (*recv_start)(struct gf_driver *driver, int handle, struct gf_recv_op *op);
    /* Ask a receive to stop; it ends with done(GF_ECANCELED), or with what ended it before. Pieces
     * that had already arrived may still be delivered first. */
    void (*recv_stop)(struct gf_driver *driver, struct gf_recv_op *op);
    /* Receive buffers are to take about `size` bytes at most. NULL where there is only one. */
    void (*recv_limit)(struct gf_driver *driver, size_t size);
    void (*send)(struct gf_driver *driver, int handle, struct gf_send_op *op);
    /* done(result): the new connection's handle or a negative error. host as in listen. */
    void (*connect)(struct gf_driver *driver, const char *host, uint16_t port, struct gf_op *op);
    /* These three may be NULL in a driver that has no real sockets.
     *
     * connect_stop  makes a connect end soon. Its done may still bring a handle
     * look_up       never blocks. It writes the address that the last lookup of a host name found,
     *               if there is a new answer, and otherwise begins a lookup
     * host_name     of this machine */
    void (*connect_stop)(struct gf_driver *driver, struct gf_op *op);
    bool (*look_up)(struct gf_driver *driver, const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX]);
    void (*host_name)(struct gf_driver *driver, char *ret_name, size_t capacity);
    /* Close. Operations in flight on the handle get their last done (GF_ECANCELED or how they
     * ended) before op's done(GF_OK) runs; the handle is then gone. linger: let the peer read what
     * was sent; otherwise reset the connection. */
    void (*close)(struct gf_driver *driver, int handle, bool linger, struct gf_op *op);
    /* The peer has closed the connection, or sends no more; known before its recv hears of it.
     * May be asked on every core, and of a handle that is being closed. */
    bool (*hung_up)(struct gf_driver *driver, int handle);
    /* Names the input of a connection on which this driver receives. */
    struct gf_input (*input)(struct gf_driver *driver, int handle);
    /* Bytes have arrived for which the receive's done has not returned yet. A done that
     * `driver` itself is running does not count. May be asked like hung_up. */
    bool (*input_waits)(struct gf_driver *driver, const struct gf_input *input);
    /* Of an input of this driver. All zero once its receive has ended. */
    struct gf_input_sizes (*input_sizes)(struct gf_driver *driver, const struct gf_input *input);
    /* Both ends of a connection or a listening socket (peer is then empty). */
    void (*addresses)(struct gf_driver *driver, int handle, struct gf_address *ret_local,
                      struct gf_address *ret_peer);

    /* Files, whole, at start-up and on an operator's command only (they block): the config file,
     * and what a data directory says about itself. file_read gives a gf_alloc'd block of kind
     * OTHER. file_replace writes a new file beside the old one with the same permissions (or
     * 0600), syncs it, renames it over, and syncs the directory: the old or the new, never half. */
    int (*file_read)(struct gf_driver *driver, const char *path, char **ret_data, size_t *ret_size);
    int (*file_replace)(struct gf_driver *driver, const char *path, struct gf_bytes content);

    /* Files in pieces: the log. Those that return an int block, for what a rename or an open costs;
     * they are for start-up and rare moments. Names that were made, changed or removed are on the
     * disk when the call returns.
     *
     * file_open      flags: enum gf_file_flag. A handle, or GF_ENOENT, GF_EEXIST, GF_EACCES,
     *                GF_EREADONLY, GF_EMFILE, GF_ENOSPACE, GF_EIO
     * file_size      bytes
     * file_read_now  file_read_at without `done`, on any core; a last resort
     * file_close     nothing may be in flight
     * file_allocate  the first `size` bytes have their place on the disk; contents are not promised
     * file_rename    takes the place of `to`, if that is there
     * file_remove    a small file, or an empty folder; GF_EEXIST: there is something in it
     * dir_make       with its parents; GF_OK when it is there
     * dir_list       calls `each` with every name but . and .., in order of strcmp
     * dir_lock       this process has it until it ends; GF_EBUSY: another one has
     * disk_free      bytes that may still be written to the file system of `path` */
    int (*file_open)(struct gf_driver *driver, const char *path, uint32_t flags);
    int (*file_size)(struct gf_driver *driver, int handle, uint64_t *ret_size);
    int (*file_allocate)(struct gf_driver *driver, int handle, uint64_t size);
    void (*file_read_at)(struct gf_driver *driver, int handle, struct gf_file_op *op);
    int (*file_read_now)(struct gf_driver *driver, int handle, struct gf_file_op *op);
    void (*file_write_at)(struct gf_driver *driver, int handle, struct gf_file_op *op);
    void (*file_remove_start)(struct gf_driver *driver, struct gf_remove_op *op);
    void (*file_close)(struct gf_driver *driver, int handle);
    int (*file_rename)(struct gf_driver *driver, const char *from, const char *to);
    int (*file_remove)(struct gf_driver *driver, const char *path);
    int (*dir_make)(struct gf_driver *driver, const char *path);
    int (*dir_list)(struct gf_driver *driver, const char *path,
                    void (*each)(void *context, const char *name), void *context);
    int (*dir_lock)(struct gf_driver *driver, const char *path);
    int (*disk_free)(struct gf_driver *driver, const char *path, uint64_t *ret_size);

    void (*task_start)(struct gf_driver *driver, struct gf_task_op *op); /* may be NULL */

    /* Submit what was started, wait for something to happen for at most timeout_ns (0 = do not
     * wait, UINT64_MAX = for ever), and run the `done` of everything that did. Returns how many
     * ran. */
    uint32_t (*run)(struct gf_driver *driver, uint64_t timeout_ns);
    /* Make another core's `run` return soon. Called on this core with that core's driver. */
    void (*wake)(struct gf_driver *driver, struct gf_driver *peer);
    /* The same, without waiting for this core's next `run`; may be NULL. */
    void (*wake_now)(struct gf_driver *peer);

    uint64_t (*now_ns)(struct gf_driver *driver);              /* monotonic; any origin */
    uint64_t (*wall_us)(struct gf_driver *driver);             /* Unix time, microseconds */
    uint64_t (*cpu_ns)(struct gf_driver *driver, bool system); /* the process's CPU time so far */
    uint64_t (*thread_cpu_ns)(struct gf_driver *driver, bool system);   /* this thread's */
    void (*random)(struct gf_driver *driver, void *bytes, size_t size); /* from the system */
    /* Stop this thread, DEBUG SLEEP: everything else on the core waits. NULL: cannot. */
    void (*sleep)(struct gf_driver *driver, uint64_t duration_ns);

    /* What the machine says about this process, for INFO and for memory limits. 0 = not known. */
    uint64_t (*resident_size)(struct gf_driver *driver); /* RSS, bytes */
    uint64_t (*idle_ns)(struct gf_driver *driver);       /* of all CPUs that it may use, so far */

    /* End the process at once, as it is: what it promises it could not keep. Does not return. */
    void (*end)(struct gf_driver *driver, int status);
    void (*destroy)(struct gf_driver *driver); /* nothing may be in flight */
};

/* The first member of every driver. */
struct gf_driver {
    const struct gf_driver_ops *ops;
    /* Set by the core, may be NULL: `run` calls it once, when the wait is over and before the first
     * `done`, so that results are handled under the turn's own clock. */
    void (*awake)(void *context);
    void *awake_context;
    /* Set by the core before each `run`: how long a result may be held back so that more come with
     * it, as a network card coalesces its interrupts. 0 = not at all. */
    uint64_t coalesce_ns;
};

/* The drivers, best first: constant, value of --io-driver, constructor. */
#define GF_DRIVERS(X)                                                                              \
    X(GF_IO_URING, "io_uring", gf_driver_uring_create)                                             \
    X(GF_IO_EPOLL, "epoll", gf_driver_epoll_create)

/* The constructors. Called on the core's own thread (single issuer).
 *
 * Returns    GF_OK, GF_EUNSUPPORTED where the kernel or a seccomp profile refuses the driver, or
 *            another error.
 */
#define GF_DRIVER_CREATE(id, text, create)                                                         \
    int create(const struct gf_driver_options *options, struct gf_driver **ret_driver);
GF_DRIVERS(GF_DRIVER_CREATE)
#undef GF_DRIVER_CREATE
