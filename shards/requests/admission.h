/* The checks that a command passes before it runs: name, arity, authentication, loading, pause,
 * memory, disk. The hot path skips them while no bit of gf_attention is set. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_bytes;
struct gf_command;
struct gf_conn;
struct gf_reply;
struct gf_worker;

/* One request that is being admitted. Everything is borrowed. */
struct gf_admission {
    struct gf_conn *conn;
    struct gf_worker *worker;
    const struct gf_command *command;   /* the row that runs; NULL if unknown */
    const struct gf_command *container; /* the parent row of an unknown subcommand */
    const struct gf_bytes *words;
    uint32_t words_count;
    struct gf_reply *reply; /* where a refusal is written */
    bool queued;            /* EXEC runs the command */
};

enum gf_admission_verdict {
    GF_ADMIT_GO,
    GF_ADMIT_REFUSE, /* an error was written to `reply`; the caller ends and counts it */
    GF_ADMIT_LATER,  /* try the request again: at once, unless the connection is held */
    GF_ADMIT_PASSED, /* it was passed on to the leader, which answers it */
};

enum gf_admission_verdict gf_admit(struct gf_admission *a);

/* gf_admit_lacks_cluster - the command is refused because of `cluster-enabled no`. */
bool gf_admit_lacks_cluster(const struct gf_worker *worker, const struct gf_command *command);
