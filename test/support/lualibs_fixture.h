/* An interpreter with modules/lualibs, but without a sandbox or a count hook.
 *
 * Scripts also see these globals:
 *   original.NAME         Lua's own function from the libraries base, string or table
 *   show(...)             the values as text, tables included
 *   hex(string)           its bytes in hex digits
 *   agree(NAME, ...)      raises an error unless both versions of a function give the same
 */
#pragma once

#include "core/bytes.h"
#include "modules/lualibs/lualibs.h"

struct lualibs_fixture {
    struct gf_lualibs_context context;
    struct gf_pace pace;
    lua_State *L;
    size_t memory_used;
    size_t memory_limit;
    uint32_t pauses;       /* in the current or last run */
    uint32_t pauses_limit; /* further pauses raise the error "killed" */
    const char *meanwhile; /* a script that runs in each pause, or NULL */
};

void lualibs_fixture_init(struct lualibs_fixture *fixture);
/* lualibs_fixture_deinit - asserts that all memory was freed. */
void lualibs_fixture_deinit(struct lualibs_fixture *fixture);

/* lualibs_fixture_run - run a script with `input` as its argument.
 *
 * Returns    show() of its results, or its error; valid until the next run
 */
const char *lualibs_fixture_run(struct lualibs_fixture *fixture, const char *script,
                                struct gf_bytes input);
