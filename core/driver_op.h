/* The operations that a driver carries out. driver.h has their rules, and starts them. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/list.h"

/* What all operations share. `done` is set by the owner before the start call. */
struct gf_op {
    void (*done)(struct gf_op *op, int result);
    struct gf_link link; /* the driver's, or the reactor's: a queue of results to deliver */
    int handle;          /* the driver's */
    int result;          /* the driver's */
    uint32_t state;      /* the driver's; 0 = idle */
};

/* Accept connections until the handle is closed. done(result) comes once per connection with
 * result = its handle (close-on-exec, non-blocking, TCP_NODELAY set), or a negative error: with
 * GF_EMFILE the driver rests for a moment, while callers wait; GF_ECANCELED is the last one. */
struct gf_accept_op {
    struct gf_op op;
};

/* Receive until stopped. done(result) comes once per piece, result = its size in bytes and `data`
 * pointing at it, borrowed until done returns. 0 = the peer closed, <0 = error or GF_ECANCELED
 * after recv_stop; each of these is the last one. */
struct gf_recv_op {
    struct gf_op op;
    const char *data;
};

/* Send all parts, in order. One send per handle at a time. done(result) once: the number of bytes
 * sent (always all of them), or a negative error. The parts must stay until then. The done of a
 * small send may come up to 10 ms late when nothing else happens: it costs no wake-up of its
 * own. */
#define GF_SEND_PARTS_MAX 64
struct gf_send_op {
    struct gf_op op;
    struct gf_bytes *parts; /* borrowed; the driver may change them while it works */
    uint32_t parts_count;   /* 1 .. GF_SEND_PARTS_MAX */
    size_t sent;            /* bytes the kernel took so far; readable any time */
};

/* Read or write a piece of a file. Several operations may be in flight on one handle and finish in
 * any order, so no two that write may overlap. done(GF_OK) when all of it is done, or a negative
 * error, after which what is in the place of a write is anything; GF_ENOSPACE: the disk is full. */
struct gf_file_op {
    struct gf_op op;
    char *data;      /* borrowed until done */
    size_t size;     /* bytes */
    uint64_t offset; /* of the first one in the file */
    bool sync;       /* a write: with done(GF_OK) it is on the disk and survives a power cut */
    size_t read; /* a read, set with GF_OK: bytes there were; less than `size` at the end only */
};

/* Remove a file while the core goes on: to give back the place of a large one takes a file system
 * tens of milliseconds. done(GF_OK): its name is gone, and no power cut brings it back; or a
 * negative error, as of file_remove. */
struct gf_remove_op {
    struct gf_op op;
    const char *path; /* borrowed until done */
};

/* Work that would keep a core for too long. Another thread runs a core's tasks, one after the
 * other. `run` is on no core, and may use only file_read and dir_list of the driver. done(GF_OK)
 * follows on the core; or done(GF_ENOMEM) without a run, if there is no thread to be had. */
struct gf_task_op {
    struct gf_op op;
    void (*run)(struct gf_task_op *task);
};
