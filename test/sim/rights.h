/* Users that are changed and deleted while their clients log in, read, block and change cores.
 *
 * Each user has one administrator, who numbers its changes. Version N deletes the user, or gives it
 * the password N and the keys of N, and no others. Once N is acknowledged, on every node and after
 * any restart:
 *
 *   - no earlier password or key is allowed, and nobody gets an element from an earlier list;
 *   - those of N are allowed, until the next change is sent;
 *   - if N deletes, no client that had logged in before gets another reply.
 *
 * A node that is behind may judge by earlier users, but it must not serve their keys.
 *
 * At the end all users are deleted, and the server must close their connections.
 */
#pragma once

#include "sim/client.h"

#define SIM_RIGHTS_USERS 3
#define SIM_ACCOUNT_CLIENTS 5 /* the first is the administrator */

struct sim_account_client {
    struct sim_client client;
    struct sim_account *account;
    struct sim_machine *machine; /* of its connection */
    struct sim_event think;
    uint32_t login; /* the version whose password it has used; 0: none */
};

struct sim_account {
    struct sim_rights *rights;
    uint32_t id;
    uint32_t sent, acknowledged; /* the latest such versions */
    uint32_t deleted;            /* the latest acknowledged version that deletes */
    struct sim_account_client clients[SIM_ACCOUNT_CLIENTS];
};

struct sim_rights {
    /* Set by the caller; the rest is zero. */
    struct sim_world *world;
    struct sim_machine *machine; /* clients use any machine of its network */
    uint16_t port;
    uint64_t pause_max_ns;                          /* between two actions of a client */
    bool (*is_behind)(struct sim_machine *machine); /* or NULL: no node ever is */

    bool is_ending; /* the caller sets it to have the users deleted for good */
    uint64_t ticks;
    uint64_t allowed_count, denied_count;
    struct sim_account accounts[SIM_RIGHTS_USERS];
};

void sim_rights_start(struct sim_rights *rights);

/* sim_rights_are_tried - enough requests were allowed, and enough denied, for a run to count. */
bool sim_rights_are_tried(const struct sim_rights *rights);

/* sim_rights_lack - after is_ending: what has not happened yet; or NULL. */
const char *sim_rights_lack(const struct sim_rights *rights);

void sim_rights_stop(struct sim_rights *rights);
