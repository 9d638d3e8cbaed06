/* One EVAL or FCALL: its words, what is known of its program's habits, and its run. */
#pragma once

#include "shards/execution/script_store/program.h"
#include "shards/execution/scripts/hold.h"

struct gf_batch;
struct gf_call;
struct gf_call_reply;
struct gf_conn;
struct gf_request;

#define GF_EVAL_KEY_FIRST 3 /* EVAL text count key … */

/* What earlier runs of a program have done. Runs whose keys share a hash tag have habits of
 * their own, because the same script stays in one partition then. */
enum gf_habit {
    GF_HABIT_WRITES = 1u << 0, /* a run that wrote has come to its end                */
    GF_HABIT_ROAMS = 1u << 1,  /* a run used an undeclared key, outside its tag       */
    GF_HABIT_QUICK = 1u << 2,  /* the last run was over in a few slices               */
    GF_HABIT_TIMED = 1u << 3,  /* a run has called TIME                               */
};

struct gf_eval {
    const struct gf_command *command;
    const struct gf_bytes *words; /* borrowed */
    uint32_t words_count;
    bool cached_only; /* a new text is not compiled and added */
    bool admitted;    /* its transaction had room in memory and on disk when it began */
    /* Set by gf_eval_open: */
    uint32_t keys_count;
    struct gf_program *program; /* a reference */
    bool read_only;
    bool tagged;                    /* it declares keys, and all have the same hash tag */
    const struct gf_hold_key *keys; /* set before it runs; borrowed */
};

/* A script while it runs; on the stack of its fiber. */
struct gf_eval_run {
    struct gf_lua_host host; /* first */
    struct gf_batch *batch;
    const struct gf_eval *script;
    enum gf_txn_verdict verdict; /* why it was aborted; or GO                      */
    uint32_t number;             /* among the runs of its core                     */
    uint32_t db;
    struct gf_user *limits; /* as they were when it began; a reference, or NULL */
    uint32_t denials_count;
    uint32_t pauses;
    uint16_t partition; /* of its first key                               */
    uint64_t since_ns;
    uint64_t paused_ns; /* when it last paused between two calls */
    bool had_memory;    /* under maxmemory, when it began */
    bool had_effect;    /* it has written or published */
    bool wrote;
    size_t written_size; /* bytes of the words of its writes               */
    struct gf_call_reply *call_reply;
};

enum gf_program_source gf_eval_source_of(const struct gf_command *command);

/* gf_eval_open - check the words, and find the program. false: `reply` has the error. */
bool gf_eval_open(const struct gf_conn *conn, struct gf_eval *script, struct gf_reply *reply);

/* gf_eval_book - its reply is written: end that, and count the command. */
void gf_eval_book(struct gf_worker *worker, const struct gf_eval *script, struct gf_reply *reply,
                  uint64_t duration_ns);

uint32_t gf_eval_habits(const struct gf_eval *script);
void gf_eval_learn(const struct gf_eval *script, enum gf_habit habit);
void gf_eval_unlearn(const struct gf_eval *script, enum gf_habit habit);

/* gf_eval_needs_token - neither proven to keep to its keys, nor trusted to keep to its tag. */
bool gf_eval_needs_token(const struct gf_worker *worker, const struct gf_eval *script);

/* ---- on the fiber (eval_run.c) ------------------------------------------------------------- */

/* gf_eval_run - the batch has its declared keys. Appends to the reply of `request`, in its
 * database and protocol. Returns GO; or RESTART or BUSY, and has had no effect. */
enum gf_txn_verdict gf_eval_run(struct gf_batch *batch, const struct gf_eval *script,
                                struct gf_request *request, uint64_t *ret_duration_ns);

/* gf_eval_note_keys - a command of the run is about to use these keys. */
void gf_eval_note_keys(const struct gf_eval_run *run, const struct gf_hold_key *keys,
                       uint32_t count);

/* gf_eval_before_call - a command of the run has its keys. It runs if this returns GO. */
enum gf_txn_verdict gf_eval_before_call(struct gf_eval_run *run, const struct gf_call *call);

/* gf_eval_yield - the `yield` of a batch's slice. */
void gf_eval_yield(struct gf_slice *slice, uint64_t rest_ns);
