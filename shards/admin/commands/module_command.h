/* The list of modules, which MODULE LIST, HELLO and INFO share. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_exec;
struct gf_plugin_set;

struct gf_listed_module {
    const char *name;
    uint32_t version;
    const char *path; /* empty: it is built in */
};

/* gf_modules_next - the loaded modules, then the built-in ones that are modules in Redis.
 * `cursor` begins at 0. false: there are no more. */
bool gf_modules_next(const struct gf_plugin_set *set, uint32_t *cursor,
                     struct gf_listed_module *ret_module);

/* gf_modules_reply - an array of them: MODULE LIST, and part of HELLO. */
void gf_modules_reply(struct gf_exec *x);
