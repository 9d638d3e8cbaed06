/* A subject is a family of keys, the requests for them, and the checks of the answers. */
#pragma once

#include "sim/client.h"

/* One command or transaction. It ends in one of three ways: it is answered, it is refused and has
 * not run, or its connection ends and it may run at any later time. */
struct sim_call {
    struct sim_request request; /* of its last command */
    struct sim_world *world;
    struct sim_users *users;
    struct sim_user *user;
    void *state;   /* the subject's */
    uint64_t tick; /* before it was sent */
    char text[96]; /* its beginning, for messages */
    /* Set by the subject; any may stay zero: */
    void (*answered)(struct sim_call *call, const struct sim_reply *reply);
    void (*refused)(struct sim_call *call);
    void (*lost)(struct sim_call *call);
    bool may_fail; /* any error is an answer */
    uint32_t key;
    uint32_t value;
    uint32_t floor; /* what was known of the key when the call was sent */
};

/* Each function that gets a call sends it. All but `write` and `read` may be NULL. */
struct sim_subject {
    size_t state_size; /* it begins zeroed */
    void (*prepare)(struct sim_call *call);
    void (*write)(struct sim_call *call);
    void (*read)(struct sim_call *call);
    /* At the end, once for each call->key below keys_count. */
    void (*audit)(struct sim_call *call);
    uint32_t keys_count;
    /* The last checks. It frees what the state owns. */
    void (*finish)(struct sim_users *users, void *state);
};

extern const struct sim_subject sim_registers;
extern const struct sim_subject sim_appends;
extern const struct sim_subject sim_transfers;
extern const struct sim_subject sim_queues;
extern const struct sim_subject sim_lifetimes;
extern const struct sim_subject sim_churn;

/* For the users with a special role. */
void sim_appends_read_stale(struct sim_call *call);
void sim_appends_subscribe(struct sim_call *call);
void sim_appends_hear(struct sim_world *world, void *state, struct gf_bytes message);
void sim_transfers_block(struct sim_call *call);
void sim_queues_block(struct sim_call *call);

/* sim_call_send - words are separated by spaces, and commands by semicolons. */
void sim_call_send(struct sim_call *call, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_call_count_write - the call has changed a key, which shows that the cluster is alive. */
void sim_call_count_write(const struct sim_call *call);

/* sim_call_draw - a number below `limit`. */
uint32_t sim_call_draw(const struct sim_call *call, uint32_t limit);
/* sim_call_number - an integer, or the number that a string begins with; 0 for null. */
int64_t sim_call_number(const struct sim_call *call, const struct sim_reply *reply);

/* sim_call_expect - the run fails with this symptom unless `holds`. sim_call_expect_durable - the
 * same, for what no longer holds when `async` has lost acknowledged writes. */
void sim_call_expect(const struct sim_call *call, bool holds, const char *symptom);
void sim_call_expect_durable(const struct sim_call *call, bool holds, const char *symptom);
