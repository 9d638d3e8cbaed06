/* The simulated network: machines, their sockets, and streams of bytes between them.
 *
 * A connection has two ends. What one end writes is under way for a while and then can be read at
 * the other, in order, in pieces of any size; a full window makes the writer wait. An end can close
 * (the other reads to the end, then 0) or reset (what the other has not read is lost, and it is
 * told).
 *
 * A machine is one process on one host: a table of handles that all its cores share, and a
 * disk. Several machines can be joined in a network, whose routes may be slow or cut.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/driver.h"
#include "core/list.h"
#include "sim/cold_disk.h"
#include "sim/disk.h"
#include "sim/world.h"

#define SIM_HANDLES_MAX 1024
#define SIM_MACHINES_MAX 50

struct sim_socket;

/* From one machine to another. Clients have no routes: they reach every machine. */
struct sim_route {
    bool is_cut;
    uint64_t delay_max_ns; /* on top of the climate's */
    size_t packet_max;     /* a larger write stops its stream until the route is mended; 0: any */
    uint32_t loss_percent; /* of packets; each is sent again after `resend_ns`, then twice that */
    uint64_t resend_ns;
    struct gf_list held; /* what arrives when the cut is mended, in order */
};

struct sim_network {
    struct sim_machine *machines[SIM_MACHINES_MAX]; /* borrowed */
    uint32_t count;
    struct sim_route routes[SIM_MACHINES_MAX][SIM_MACHINES_MAX]; /* by sender, then receiver */
    uint32_t names[SIM_MACHINES_MAX]; /* the id that the name "node-<place>" resolves to */
    bool has_liars;                   /* a node may be told an address that cannot be */
};

struct sim_machine {
    struct sim_world *world;
    uint32_t id;                                 /* its address is 10.0.0.<id> */
    struct sim_socket *handles[SIM_HANDLES_MAX]; /* owned                      */
    uint32_t open_count;
    uint64_t sends_count;
    struct sim_disk disk;
    struct sim_cold_disk cold;
    bool ended;                  /* its process has ended itself, and waits to be taken down */
    uint32_t processes;          /* that are gone: who wanted to connect to them is told     */
    struct sim_network *network; /* borrowed; NULL: it is alone */
    uint32_t place;              /* in the network */
    bool refuses_machines;       /* only clients can connect to it */
    /* How its clocks differ from the world's: */
    int64_t drift_ppm;
    uint64_t uptime_ns;
    int64_t wall_offset_us;
};

/* What one end receives. */
struct sim_stream {
    struct gf_buf bytes; /* arrived ones, then those under way       */
    size_t arrived;      /* that can be read now                     */
    size_t window;       /* bytes it holds at most                   */
    uint64_t last_ns;    /* when the last of what is under way comes */
    bool is_stuck;       /* behind a packet that is too large       */
    bool ended;          /* the end has arrived                      */
    bool broken;         /* a reset has arrived                      */
};

struct sim_connection;

/* One end of a connection, or a listening socket. */
struct sim_socket {
    struct sim_world *world;
    struct sim_machine *machine;       /* NULL: a client's                                  */
    struct sim_connection *connection; /* NULL: listening                                   */
    int side;                          /* 0 = connected, 1 = accepted                       */
    int handle;                        /* -1 = none yet, or a client's                      */
    bool closed;                       /* this end is gone                                  */
    bool solid;                        /* never breaks by itself                            */
    struct sim_stream in;
    struct gf_address local;
    struct gf_address peer;
    uint32_t process; /* machine->processes when it began to connect        */
    uint16_t port;    /* of a listening socket                             */
    bool shared;
    struct gf_list backlog; /* sim_socket.link: connections to accept            */
    struct gf_link link;
    /* Whoever uses the socket: something may be read (or the end was seen), or written again.  */
    void (*readable)(struct sim_socket *socket);
    void (*writable)(struct sim_socket *socket);
    void *user; /* a driver's view of it, or a client                */
};

/* sim_machine_init - a blank host. */
void sim_machine_init(struct sim_machine *machine, struct sim_world *world, uint32_t id);
void sim_machine_deinit(struct sim_machine *machine);

/* sim_machine_drifted_ns - the world's time at the pace of its clocks. */
uint64_t sim_machine_drifted_ns(const struct sim_machine *machine);

/* sim_network_join - adds a machine. A zeroed network is empty. */
void sim_network_join(struct sim_network *network, struct sim_machine *machine);
/* sim_network_reach - the machine with this address; NULL if there is none, or a route is cut. */
struct sim_machine *sim_network_reach(const struct sim_machine *from, const char *ip);
/* sim_route_mend - it is not cut, slow or lossy any more. */
void sim_route_mend(struct sim_route *route);

/* sim_silence - what this end sends from now on does not arrive before until_ns. */
void sim_silence(struct sim_socket *socket, uint64_t until_ns);
/* sim_break - both ends get a reset. */
void sim_break(struct sim_socket *socket);

/* sim_break_here - this end has its reset now, and loses what is on its way to it. */
void sim_break_here(struct sim_socket *socket);
/* sim_peer - the other end of a connection. */
struct sim_socket *sim_peer(const struct sim_socket *socket);

/* sim_listen - Returns a handle or GF_EADDRINUSE. */
int sim_listen(struct sim_machine *machine, uint16_t port, bool shared);
/* sim_handle_open - the lowest free handle, as a system does; GF_EMFILE. */
int sim_handle_open(struct sim_machine *machine, struct sim_socket *socket);
struct sim_socket *sim_handle_find(struct sim_machine *machine, int handle);

/* sim_connect - from a client or a machine (from may be NULL) to a port. The end can write at once;
 * when nobody listens it reads a reset. */
struct sim_socket *sim_connect(struct sim_world *world, struct sim_machine *from,
                               struct sim_machine *to, uint16_t port);

/* sim_make_local - the other end of this new connection sees it come from 127.0.0.1. */
void sim_make_local(struct sim_socket *socket);

/* sim_write - as much as the window takes, at most `size`. Returns bytes taken; 0 = wait for
 * writable; GF_EIO = the connection is broken. */
int sim_write(struct sim_socket *socket, const char *data, size_t size);
/* sim_read - at most `size` of what has arrived. Returns bytes; 0 = none now or the end: see
 * sim_at_end; GF_EIO. */
int sim_read(struct sim_socket *socket, char *data, size_t size);

static inline bool sim_at_end(const struct sim_socket *socket)
{
    return socket->in.ended && socket->in.arrived == 0;
}

/* sim_end - this end writes no more; it can still read. */
void sim_end(struct sim_socket *socket);

/* sim_is_whole - neither end has closed or ended, and nothing that breaks it is under way. */
bool sim_is_whole(const struct sim_socket *socket);

/* sim_close - this end is gone and must not be used any more. linger: the peer reads what was
 * sent. */
void sim_close(struct sim_socket *socket, bool linger);
