/* What the files of the simulated driver share: a driver, and the life of an operation. */
#pragma once

#include "core/alloc.h"
#include "core/core.h"
#include "core/driver.h"
#include "sim/network.h"
#include "sim/world.h"

/* gf_op.state; 0 is idle. */
enum sim_op_state {
    SIM_OP_ACCEPT = 1,
    SIM_OP_RECV,
    SIM_OP_SEND,
    SIM_OP_CONNECT,
    SIM_OP_CLOSE,
    SIM_OP_FILE,
    SIM_OP_DEAD_END, /* a connect that fails */
    SIM_OP_TASK,
    SIM_OP_KIND = 15,
    SIM_OP_READY = 16,    /* on `ready` */
    SIM_OP_LATE = 32,     /* on `late` */
    SIM_OP_STOPPING = 64, /* asked to end: its next done may be the last */
};

struct sim_driver {
    struct gf_driver driver;
    struct sim_world *world;
    struct sim_machine *machine;
    struct sim_task *task;
    struct gf_core *core;         /* that entered first; everything else must be on it too */
    struct gf_list ready;         /* gf_op.link: owed dones                                */
    struct gf_list late;          /* gf_op.link: owed dones that may wait                  */
    struct sim_event wake_event;  /* a wake on its way                                     */
    struct gf_list tasks;         /* gf_op.link: that have not run yet */
    struct sim_event tasks_event; /* the first of them runs */
    uint32_t in_flight;           /* operations started and not yet done                   */
    bool running;
};

/* What is in flight on one handle. */
struct port {
    struct sim_driver *driver; /* that works on it now; NULL = none          */
    struct sim_socket *socket;
    struct gf_op *reader;
    struct gf_op *writer;
    struct gf_op *closing;
    bool linger;
    struct sim_event reader_event;
    struct sim_event writer_event;
    struct sim_event close_event;
    uint64_t rests_until_ns; /* an accept after GF_EMFILE                  */
    char *copy;              /* of what is being sent; owned               */
    size_t copy_size;
    uint32_t delivered; /* as in struct gf_input_sizes */
};

static inline struct sim_driver *sim_driver_of(struct gf_driver *driver)
{
    return (struct sim_driver *)driver;
}

/* sim_driver_enter - every call from the server: on this core, by the one who owns it. What the
 * simulator allocates is booked to nobody until sim_driver_leave. */
struct gf_memory_account *sim_driver_enter(struct sim_driver *driver);
void sim_driver_leave(struct gf_memory_account *account);

/* The life of an operation: started, ready, and its last done, after which it may be gone. */
void sim_op_start(struct sim_driver *driver, struct gf_op *op, enum sim_op_state kind, int handle);
void sim_op_ready(struct sim_driver *driver, struct gf_op *op);
void sim_op_done(struct sim_driver *driver, struct gf_op *op, int result);

/* The operations on files, over sim/disk.h (driver_sim_file.c). */
int sim_file_read(struct gf_driver *base, const char *path, char **ret_data, size_t *ret_size);
int sim_file_replace(struct gf_driver *base, const char *path, struct gf_bytes content);
int sim_file_open(struct gf_driver *base, const char *path, uint32_t flags);
int sim_file_size(struct gf_driver *base, int handle, uint64_t *ret_size);
int sim_file_allocate(struct gf_driver *base, int handle, uint64_t size);
void sim_file_read_at(struct gf_driver *base, int handle, struct gf_file_op *op);
int sim_file_read_now(struct gf_driver *base, int handle, struct gf_file_op *op);
void sim_file_write_at(struct gf_driver *base, int handle, struct gf_file_op *op);
void sim_file_remove_start(struct gf_driver *base, struct gf_remove_op *op);
void sim_file_close(struct gf_driver *base, int handle);
int sim_file_rename(struct gf_driver *base, const char *from, const char *to);
int sim_file_remove(struct gf_driver *base, const char *path);
int sim_dir_make(struct gf_driver *base, const char *path);
int sim_dir_list(struct gf_driver *base, const char *path,
                 void (*each)(void *context, const char *name), void *context);
int sim_dir_lock(struct gf_driver *base, const char *path);
int sim_disk_free(struct gf_driver *base, const char *path, uint64_t *ret_size);

/* What has arrived on a connection (driver_sim_input.c). */
bool sim_driver_hung_up(struct gf_driver *base, int handle);
struct gf_input sim_driver_input(struct gf_driver *base, int handle);
bool sim_driver_input_waits(struct gf_driver *base, const struct gf_input *input);
struct gf_input_sizes sim_driver_input_sizes(struct gf_driver *base, const struct gf_input *input);

/* The thread for tasks (driver_sim_task.c). */
void sim_driver_task_start(struct gf_driver *base, struct gf_task_op *op);

/* The machine's clocks, random bytes and host names (driver_sim_host.c). */
uint64_t sim_host_now_ns(struct gf_driver *base);
uint64_t sim_host_wall_us(struct gf_driver *base);
uint64_t sim_host_cpu_ns(struct gf_driver *base, bool system);
void sim_host_random(struct gf_driver *base, void *bytes, size_t size);
uint64_t sim_host_resident_size(struct gf_driver *base);
bool sim_host_look_up(struct gf_driver *base, const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX]);
