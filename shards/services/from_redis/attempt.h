/* Work of several routines that ends for all of them at once. The first outcome counts. */
#pragma once

#include "shards/base/settings/replicaof.h"
#include "shards/services/outbound/routine.h"

enum gf_attempt_outcome {
    GF_ATTEMPT_OPEN,
    GF_ATTEMPT_RETRY, /* a new full copy may succeed */
    GF_ATTEMPT_STOP,  /* an operator has to act */
    GF_ATTEMPT_DONE,  /* the cut-over: all is applied */
};

struct gf_attempt {
    struct gf_worker *worker;
    struct gf_routines *routines;
    enum gf_attempt_outcome outcome;
    char why[GF_SOURCE_WHY_MAX]; /* printable */
};

static inline bool gf_attempt_is_open(const struct gf_attempt *attempt)
{
    return attempt->outcome == GF_ATTEMPT_OPEN;
}

/* gf_attempt_make_printable - for the log and for INFO. */
void gf_attempt_make_printable(char *why);

/* gf_attempt_end - returns false. */
bool gf_attempt_end(struct gf_attempt *attempt, enum gf_attempt_outcome outcome, const char *format,
                    ...) __attribute__((format(printf, 3, 4)));

/* gf_attempt_wait - for one wake-up. gf_attempt_rest - for some time. false: it has ended. */
bool gf_attempt_wait(struct gf_attempt *attempt);
bool gf_attempt_rest(struct gf_attempt *attempt, uint64_t duration_ns);

uint64_t gf_attempt_now_ns(const struct gf_attempt *attempt);
