/* A sandboxed Lua 5.1 interpreter with the API that Redis gives to scripts and functions.
 *
 * Each core has one. It knows nothing of keys, locks or connections: a run reaches the server only
 * through its gf_lua_host. Several runs may be under way at once, each on a C stack of its own
 * (core/fiber.h), because every callback of the host may switch to another stack.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/pace.h"
#include "protocol/reply.h"

#define GF_LUA_STACK_SIZE (4u << 20) /* of the C stack that a run needs */
#define GF_SHA_TEXT_SIZE 40

/* What `#!lua flags=…` and redis.register_function say. */
enum gf_script_flag {
    GF_SCRIPT_NO_WRITES = 1u << 0,
    GF_SCRIPT_ALLOW_OOM = 1u << 1,
    GF_SCRIPT_ALLOW_STALE = 1u << 2,
    GF_SCRIPT_NO_CLUSTER = 1u << 3,
    GF_SCRIPT_ALLOW_CROSS_SLOT = 1u << 4,
    GF_SCRIPT_LEGACY = 1u << 5, /* a script without a first line of flags */
};

struct gf_lua;
struct gf_lua_code; /* a compiled script or a registered function, of one interpreter */

/* The server, as one run sees it. */
struct gf_lua_host {
    /* Stepped by the count hook and by the loops of C functions. Its `pause` lets others run. */
    struct gf_pace pace;
    /* Runs a command. Returns its reply in RESP, valid until the next `call` or `release_reply`.
     * The host words all refusals (unknown command, arity, read-only script …) as error replies. */
    struct gf_bytes (*call)(struct gf_lua_host *host, const struct gf_bytes *words, uint32_t count,
                            uint8_t resp);
    /* The reply has been converted. An error during the conversion skips this callback. */
    void (*release_reply)(struct gf_lua_host *host);
    /* For redis.acl_check_cmd: a command of this name exists; and the caller may run it. */
    bool (*knows)(struct gf_lua_host *host, const struct gf_bytes *words, uint32_t count,
                  bool *ret_is_allowed);
    /* redis.log; level 0 (debug) to 3 (warning). */
    void (*log)(struct gf_lua_host *host, int level, struct gf_bytes text);
    /* os.clock. */
    uint64_t (*clock_ns)(struct gf_lua_host *host);
    /* Set by `call` or `pause`: the run ends with this error ("ERR …"), whatever pcall says. */
    const char *abort;
    uint64_t seed;       /* of math.random */
    bool has_error;      /* out: the whole reply is an error */
    bool error_of_call;  /* ... that `call` had returned */
    char error_head[33]; /* ... and that begins so; enough for its code */
};

struct gf_lua *gf_lua_create(void);
/* gf_lua_destroy - all code has been released. */
void gf_lua_destroy(struct gf_lua *lua);

/* gf_lua_memory - bytes in use. gf_lua_set_limit - a run that needs more fails with an error. */
size_t gf_lua_memory(const struct gf_lua *lua);
void gf_lua_set_limit(struct gf_lua *lua, size_t size);

/* gf_lua_charge_host - count memory that a host holds for a run. false: it would exceed the limit.
 * gf_lua_refund - charged memory has been freed. */
bool gf_lua_charge_host(struct gf_lua *lua, size_t size);
void gf_lua_refund(struct gf_lua *lua, size_t size);

/* gf_lua_has_room - less than half of the limit is in use. */
bool gf_lua_has_room(const struct gf_lua *lua);

/* gf_lua_collect - a bounded step of garbage collection, for a core with time to spare. */
void gf_lua_collect(struct gf_lua *lua);

/* gf_lua_sha - SHA-1 in lower-case hex digits, not zero-terminated. */
void gf_lua_sha(struct gf_bytes bytes, char ret_text[GF_SHA_TEXT_SIZE]);

/* gf_lua_compile - the body of an EVAL, with or without `#!lua`. Runs nothing.
 *
 * Returns    the code, with one reference; or NULL, and Redis's error ("ERR …") in `error`
 */
struct gf_lua_code *gf_lua_compile(struct gf_lua *lua, struct gf_bytes body, uint32_t *ret_flags,
                                   struct gf_buf *error);

/* One function of a library. The texts live as long as its code. */
struct gf_lua_function {
    struct gf_bytes name;
    struct gf_bytes description; /* data NULL: none */
    uint32_t flags;              /* enum gf_script_flag */
    struct gf_lua_code *code;    /* one reference */
};

struct gf_lua_library {
    struct gf_buf name;
    struct gf_lua_function *functions; /* in the order of registration; owned */
    uint32_t functions_count;
};

/* gf_lua_load_library - run the body of a FUNCTION LOAD, which registers its functions. Uses only
 * pace, log and abort of the host. false: Redis's error is in `error`. */
bool gf_lua_load_library(struct gf_lua *lua, struct gf_bytes body, struct gf_lua_host *host,
                         struct gf_lua_library *ret_library, struct gf_buf *error);
void gf_lua_library_deinit(struct gf_lua_library *library);

/* gf_lua_code_release - a run that is under way keeps its own reference. */
void gf_lua_code_release(struct gf_lua_code *code);

/* gf_lua_run - run a script or function, and write its result or its error as one element.
 *
 * words      the keys, then the other arguments
 */
void gf_lua_run(struct gf_lua_code *code, const struct gf_bytes *words, uint32_t keys_count,
                uint32_t words_count, struct gf_lua_host *host, struct gf_reply *reply);
