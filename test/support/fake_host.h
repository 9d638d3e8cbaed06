/* A host for Lua runs that needs no server. It knows three commands:
 *
 *   raw BYTES     answers with these bytes of RESP, if `allows_raw` is set
 *   abort         aborts the run
 *   anything else answers with its own words, as an array
 */
#pragma once

#include "core/fiber.h"
#include "modules/lua/lua.h"

#define FAKE_HOST_ABORT "ERR aborted"

struct fake_host {
    struct gf_lua_host host;
    uint8_t resp;        /* of the client */
    uint32_t pauses_max; /* the run is aborted at this pause */
    bool allows_raw;
    struct gf_fiber *fiber; /* if set, every pause and every call leaves it */

    uint32_t pauses_count;
    uint8_t call_resp;          /* of the last call */
    enum gf_message_id failure; /* of the last reply */
    struct gf_buf answer;       /* of the last call */
    struct gf_buf log;
    struct gf_buf output; /* the last reply or refusal, with a zero behind it */
};

void fake_host_init(struct fake_host *fake);
void fake_host_deinit(struct fake_host *fake);

/* fake_host_run - with one key, and the arguments "a" and "b". Returns `output`. */
const char *fake_host_run(struct fake_host *fake, struct gf_lua_code *code, const char *key);

/* fake_host_eval - compile and run a script. A refusal is returned as a bare text. */
const char *fake_host_eval(struct fake_host *fake, struct gf_lua *lua, struct gf_bytes body);

/* fake_host_fcall - the same for a library and its first function. */
const char *fake_host_fcall(struct fake_host *fake, struct gf_lua *lua, struct gf_bytes body);
