/* One round of the office: every core carries out the same order, and reports. */
#pragma once

#include "raft/replicas.h"
#include "shards/base/partitions/view.h"
#include "shards/cluster/tenure/tenure.h"
#include "shards/storage/log/fanout.h"

enum gf_order {
    GF_ORDER_REPORT,
    GF_ORDER_CONNECT,
    GF_ORDER_LEAVE,
    /* These six are skipped on a core whose groups have changed hands since gf_round_pin. */
    GF_ORDER_CONFIRM,
    GF_ORDER_LIST,
    GF_ORDER_TESTIFY,
    GF_ORDER_PROPOSE,
    GF_ORDER_SPREAD,
    GF_ORDER_SERVE,
    GF_ORDER_END, /* skipped on a core that does not serve */
};

/* Of one core, or the sum of all. */
struct gf_round_report {
    struct gf_standing standing;
    struct gf_tenure_report tenure;
    uint64_t clock_ms;  /* no answer has depended on a later time */
    uint64_t cold_size; /* bytes of values on disk */
    /* On all cores: */
    bool is_applied; /* all of it, and the data is whole; never on a witness */
    bool is_decided; /* no joint commit is open */
    bool is_steady;  /* no group has changed hands since gf_round_pin */
    bool is_drained;
    bool may_stop;
    bool holds_requests; /* GF_NODE_HOLDS_REQUESTS */
};

/* A core's own during a round, and core 0's between two. */
struct gf_round_core {
    struct gf_round_report report;
    uint64_t pinned;       /* gf_standing.tenure at gf_round_pin */
    uint64_t clock_ms;     /* gf_promise_logged_ms ... */
    uint64_t clock_offset; /* ... when exactly this gf_standing.offset was applied; or 0 */
    struct gf_tenure_watch watch;
};

struct gf_round {
    struct gf_fanout fanout;
    enum gf_order order;
    enum gf_tenure tenure;
    struct gf_view view;
    struct gf_course course;
    struct gf_verdicts *verdicts; /* from LIST to PROPOSE; owned */
    struct gf_round_core *cores;  /* owned */
    uint16_t cores_count;
};

/* gf_round_on_core - the `on_core` of its fanout. */
void gf_round_on_core(struct gf_worker *worker, struct gf_fanout *fanout);

/* Between two rounds: */
struct gf_round_report gf_round_sum(const struct gf_round *round);
void gf_round_pin(struct gf_round *round);
