/* The clients of a spread cache, and the histories of their keys.
 *
 * Each connects to any node, and to another when the connection ends. Requests are what costs time,
 * so users send few of them, except around a fault or a move.
 */
#pragma once

#include "sim/client.h"
#include "sim/cluster/cluster.h"
#include "sim/spread/order.h"

#define SIM_CACHE_USERS 13
#define SIM_FAMILIES 5
#define SIM_KEY_TEXT_MAX 24
#define SIM_OPERATIONS_MAX 4096
#define SIM_MESSAGES_MAX 1024

/* A user's id is its role. */
enum sim_role {
    SIM_OPERATOR, /* also reads all keys at a rest, and feeds the blockers */
    SIM_SUBSCRIBER,
    SIM_FIRST_CACHER,
    SIM_FIRST_BLOCKER = SIM_FIRST_CACHER + 2,
    SIM_FIRST_WORKER = SIM_FIRST_BLOCKER + 2,
};

/* No request but FLUSHALL has keys of two families, so each has a history of its own. */
struct sim_family {
    enum sim_family_type type;
    char keys[SIM_FAMILY_KEYS][SIM_KEY_TEXT_MAX];
    uint32_t elements_max;            /* that its lists may have */
    int32_t audited[SIM_FAMILY_KEYS]; /* its strings at the last audit */
    bool is_unchecked;                /* a search for its order was cut short */
    uint32_t operations_count;
    struct sim_operation operations[SIM_OPERATIONS_MAX];
};

struct sim_cached {
    bool is_there;
    int32_t value;
};

struct sim_cache_user {
    struct sim_client client;
    struct sim_cache_users *users;
    struct sim_event turn;
    struct sim_member *member;         /* that it is connected to */
    uint32_t connection;               /* no other has had this number */
    uint32_t haste;                    /* turns that it still makes without a pause */
    bool may_be_dropped;               /* its node was asked to stop, or to spread */
    bool has_erred;                    /* in a command before the last of its call */
    bool is_listening;                 /* SUBSCRIBE or CLIENT TRACKING is confirmed */
    bool is_watching;                  /* between WATCH and EXEC */
    struct sim_family *watched_family; /* the EXEC is due at its next turn; or NULL */
    struct sim_arguments watched;
    struct sim_cached cache[SIM_FAMILIES][SIM_FAMILY_KEYS];
};

struct sim_message {
    uint32_t publisher; /* its connection */
    uint32_t owed_to;   /* the connection of a subscriber; or 0 */
    uint32_t heard_by;  /* ... that has heard it last */
};

struct sim_cache_users {
    struct sim_cluster *cluster;
    struct sim_cache_user all[SIM_CACHE_USERS];
    struct sim_family families[SIM_FAMILIES];
    struct sim_message messages[SIM_MESSAGES_MAX];
    uint32_t messages_count;
    uint32_t favorite; /* the family that gets the most calls in this run */
    /* Or NULL. Most calls are for the first family, with verbs for which it holds. */
    bool (*focus)(const struct sim_verb *verb);
    uint32_t flush_one_in; /* of the calls; 0: none */
    uint64_t ticks;        /* see sim/client.h */
    struct gf_list calls;  /* under way */
    uint32_t calls_count;  /* so far */
    uint32_t connections;  /* so far */
    uint64_t answers_count;
    bool has_ballast; /* keys that only a rest writes, and that KEYS must find exactly once */
    bool streams;     /* a worker in haste does not wait for its answers */
    bool are_paused;
    bool spares_plain; /* no error and no disconnect for a user that has no state on the leader */
    bool is_calm;      /* no fault since the last rest: no error, no disconnect, and no lost key */
};

/* One command or transaction. */
struct sim_cache_call {
    struct sim_request request; /* of its last command */
    struct gf_link link;
    struct sim_cache_user *user;
    struct sim_family *family; /* or NULL */
    struct sim_operation *operation;
    uint32_t number;
    bool may_fail; /* any error is an answer */
    /* Or NULL. `reply` is NULL if the call was refused, or its connection has ended. */
    void (*ended)(struct sim_cache_call *call, const struct sim_reply *reply);
    char text[128];
};

/* sim_cache_users_init - they begin paused. */
void sim_cache_users_init(struct sim_cache_users *users, struct sim_cluster *cluster);
void sim_cache_users_deinit(struct sim_cache_users *users);

/* sim_cache_users_hurry - everybody makes up to so many turns at once. */
void sim_cache_users_hurry(struct sim_cache_users *users, uint32_t turns);

/* sim_cache_users_feed - pushes an element for a blocker whose lists are empty. */
void sim_cache_users_feed(struct sim_cache_users *users);

/* sim_cache_users_audit - reads all keys, and writes the ballast. */
void sim_cache_users_audit(struct sim_cache_users *users);

/* sim_cache_users_check - at a rest: checks the histories. Nothing can run any more. */
void sim_cache_users_check(struct sim_cache_users *users);

/* sim_cache_users_lose - at this moment the key goes missing; if not `is_certain`, it may. */
void sim_cache_users_lose(struct sim_cache_users *users, struct sim_family *family, uint32_t key,
                          bool is_certain);

/* sim_cache_user_connect - it hangs up first. */
void sim_cache_user_connect(struct sim_cache_user *user, struct sim_member *member);

/* sim_cache_call_create - NULL: the user finds no node. The caller sends it. */
struct sim_cache_call *sim_cache_call_create(struct sim_cache_user *user);
void sim_cache_call_send(struct sim_cache_call *call, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_cache_call_verb - creates and sends one that goes into the family's history; or NULL. */
struct sim_cache_call *sim_cache_call_verb(struct sim_cache_user *user, struct sim_family *family,
                                           const struct sim_verb *verb,
                                           const struct sim_arguments *arguments);

/* sim_arguments_draw - with this key as $a. */
struct sim_arguments sim_arguments_draw(struct sim_world *world, uint32_t first);
