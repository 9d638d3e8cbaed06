/* A script or a function, as all cores know it. The catalog of each core finds it by its text, its
 * SHA or its name, and keeps its compiled code for that core's interpreter. */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "modules/lua/lua.h"

struct gf_registry;
struct gf_worker;

enum gf_program_source { GF_PROGRAM_BY_TEXT, GF_PROGRAM_BY_SHA, GF_PROGRAM_BY_NAME };

enum gf_program_proof { GF_PROGRAM_UNEXAMINED, GF_PROGRAM_PROVEN, GF_PROGRAM_UNPROVEN };

/* Only the atomic fields change. Any core may use a program while it has a reference. */
struct gf_program {
    struct gf_bytes name; /* the SHA of a script, the name of a function          */
    uint32_t flags;       /* enum gf_script_flag                                  */
    bool is_function;
    _Atomic bool everywhere; /* every core has heard of it, and so has a majority    */
    _Atomic uint32_t habits; /* what its runs have done so far (job.h); 0 at first   */
    _Atomic enum gf_program_proof proof;
    _Atomic enum gf_program_proof silence;
};

/* gf_program_find - in this core's catalog. A new text is compiled, added, and sent to the other
 * cores; `everywhere` follows.
 *
 * Returns    a reference; or NULL, and the error is written to `reply`
 */
struct gf_program *gf_program_find(struct gf_worker *worker, enum gf_program_source source,
                                   struct gf_bytes word, struct gf_reply *reply);

/* gf_program_is_proven - it can use only its declared keys. The first call examines its text. */
bool gf_program_is_proven(struct gf_program *program, const struct gf_registry *registry);

/* gf_program_is_silent - it is proven, and neither it nor its library can publish. */
bool gf_program_is_silent(struct gf_program *program, const struct gf_registry *registry);

/* gf_program_release - on any core. */
void gf_program_release(struct gf_program *program);

/* gf_program_run - gf_lua_run in this core's interpreter, on a fiber. Compiles the program first if
 * this core has not; also one that is no longer, or not yet, in its catalog. */
void gf_program_run(struct gf_worker *worker, struct gf_program *program,
                    const struct gf_bytes *words, uint32_t keys_count, uint32_t words_count,
                    struct gf_lua_host *host, struct gf_reply *reply);
