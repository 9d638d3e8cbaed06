/* What the key proof knows of values and variables. Private to proof*.c.
 *
 * The proof sees every call of a command, because it fails if `redis` or `redis.call` *escapes*:
 * goes anywhere but into a new local variable. The sandbox keeps all globals constant.
 *
 * That a value is a declared key rests on *premises*, such as "nothing changes KEYS" or "this
 * variable is only ever given keys". One place of the text may need a premise, and another may
 * break it. The proof fails if both happen, in either order. So it can ignore the flow of control.
 */
#pragma once

#include <stdint.h>

#include "modules/lua/tokens.h"

#define GF_PROOF_LOCALS_MAX 200u /* in scope at once */
#define GF_PROOF_PREMISES_MAX 1024u

enum gf_proof_kind {
    GF_PROOF_ANY,
    GF_PROOF_ANY_LIST, /* any number of values: a call, or `...` */
    GF_PROOF_STRING,   /* a literal */
    GF_PROOF_KEY,      /* a declared key; or nil, which no command accepts */
    GF_PROOF_KEY_LIST, /* unpack(KEYS) */
    GF_PROOF_KEYS,
    GF_PROOF_KEY_LOOP, /* ipairs(KEYS) */
    GF_PROOF_CALLBACK, /* a function of a library; its premise: only FCALL calls it */
    GF_PROOF_HELPER,   /* a function of a script; its premise: the proof sees all its calls */
    GF_PROOF_UNPACK,
    GF_PROOF_PAIRS, /* or ipairs */
    GF_PROOF_REDIS,
    GF_PROOF_CALL,     /* redis.call or redis.pcall */
    GF_PROOF_REGISTER, /* redis.register_function */
};

struct gf_proof_premise {
    struct gf_proof_premise *parent; /* is needed whenever this one is; or NULL */
    bool needed;
    bool broken;
    bool is_of_parameter;      /* or of a copy of one */
    uint16_t parameters_count; /* of a HELPER; their premises follow this one */
};

struct gf_proof_value {
    enum gf_proof_kind kind;
    struct gf_proof_premise *premise; /* or NULL */
    struct gf_bytes text;             /* of a STRING */
};

struct gf_proof_local {
    struct gf_bytes name;
    struct gf_proof_value value;
};

/* A call whose arguments are being read. */
struct gf_proof_call {
    enum gf_proof_kind callee;
    struct gf_proof_premise *helper; /* the premise of a HELPER; or NULL */
    uint32_t count;
    struct gf_proof_value first;
    const struct gf_command *command; /* known from the second argument on */
};

struct gf_proof {
    const struct gf_registry *registry;
    bool is_library;
    bool must_be_silent; /* a command that publishes fails the proof */
    bool failed;

    struct gf_lua_token token;
    struct gf_bytes rest; /* behind the token */
    uint32_t depth;

    uint32_t locals_count;
    uint32_t outer_count; /* so many locals belong to enclosing functions */
    uint32_t premises_count;
    struct gf_proof_premise keys_unchanged;
    struct gf_proof_local locals[GF_PROOF_LOCALS_MAX];
    struct gf_proof_premise premises[GF_PROOF_PREMISES_MAX];
};

/* gf_proof_require - otherwise the proof fails, and the text ends here. Returns `condition`. */
bool gf_proof_require(struct gf_proof *proof, bool condition);

/* gf_proof_escape - the value goes where the proof does not follow it. */
void gf_proof_escape(struct gf_proof *proof, struct gf_proof_value value);

/* gf_proof_function - the value of a new function. */
struct gf_proof_value gf_proof_function(struct gf_proof *proof);

/* gf_proof_declare_parameter - the next one of a HELPER. It is a key if all calls give it one. */
void gf_proof_declare_parameter(struct gf_proof *proof, struct gf_bytes name,
                                struct gf_proof_value helper);

/* gf_proof_index - the value of table.field. The field is empty for table[expression]. */
struct gf_proof_value gf_proof_index(struct gf_proof *proof, struct gf_proof_value table,
                                     struct gf_bytes field);

void gf_proof_declare(struct gf_proof *proof, struct gf_bytes name, struct gf_proof_value value);
void gf_proof_assign(struct gf_proof *proof, struct gf_bytes name, struct gf_proof_value value);
struct gf_proof_value gf_proof_read(struct gf_proof *proof, struct gf_bytes name);

struct gf_proof_call gf_proof_call_begin(struct gf_proof *proof, struct gf_proof_value callee);
void gf_proof_call_add(struct gf_proof *proof, struct gf_proof_call *call,
                       struct gf_proof_value argument, bool is_last);
/* gf_proof_call_result - after the last argument. */
struct gf_proof_value gf_proof_call_result(const struct gf_proof_call *call);
