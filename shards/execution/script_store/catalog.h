/* One core's scripts, function libraries and Lua interpreter. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/fiber.h"
#include "core/list.h"
#include "shards/execution/script_store/library_set.h"
#include "shards/execution/script_store/script_cache.h"

struct gf_worker;

struct gf_catalog {
    struct gf_worker *worker;
    struct gf_lua *lua; /* NULL until its first use; owned */
    struct gf_script_cache scripts;
    struct gf_library_set libraries;
    struct gf_op sweep;            /* deferred while flushed scripts wait to be freed */
    uint32_t changes_live;         /* that this core has started (change.h) */
    struct gf_change_scope *scope; /* of the session command that runs now; or NULL */

    bool has_unlogged_scripts; /* on the keeper: the log has missed a change (script_record.h) */

    /* On the keeper: gf_library_change.link. The first is in the log, and waits for the disk;
     * or all wait for the end of GF_ATTENTION_LIBRARIES. */
    struct gf_list library_changes;

    /* library_load.h */
    struct gf_fibers fibers;
    struct gf_list loads; /* gf_library_load.link; the first gets the next slice */
    struct gf_op load_op; /* deferred while there are some */
};

struct gf_catalog *gf_catalog_create(struct gf_worker *worker);
void gf_catalog_destroy(struct gf_catalog *catalog);

/* gf_catalog_is_quiet - nothing that this core has started is under way. */
bool gf_catalog_is_quiet(const struct gf_worker *worker);

/* gf_catalog_lua - this core's interpreter. The first call creates it. */
struct gf_lua *gf_catalog_lua(struct gf_worker *worker);

/* An error of Lua is "ERR" and any text, like one of the protocol. */
#define GF_MSG_NOT_COMPILED GF_MSG_PROTOCOL

/* gf_catalog_reply_error - answer an error of the interpreter ("ERR …"), and free its text. */
void gf_catalog_reply_error(struct gf_reply *reply, struct gf_buf *error);

/* gf_catalog_compile - gf_lua_compile in this core's interpreter; an error goes to `reply`. */
struct gf_lua_code *gf_catalog_compile(struct gf_worker *worker, struct gf_bytes text,
                                       uint32_t *ret_flags, struct gf_reply *reply);

/* gf_catalog_apply_settings - lua-memory-limit or maxmemory may have changed. */
void gf_catalog_apply_settings(struct gf_worker *worker);

/* gf_catalog_limit_lua - fit the interpreter's limit to the memory that is free now. */
void gf_catalog_limit_lua(struct gf_worker *worker);

/* gf_catalog_tick - collect some of the interpreter's garbage; log scripts that the log lacks. */
void gf_catalog_tick(struct gf_worker *worker);

/* gf_catalog_sweep - free the flushed scripts, some in each turn. */
void gf_catalog_sweep(struct gf_catalog *catalog);

void gf_catalog_count(const struct gf_worker *worker, uint64_t *ret_libraries,
                      uint64_t *ret_functions);

/* Bytes of this core, for INFO. Core 0 also counts the texts, which all cores share. */
size_t gf_catalog_lua_size(const struct gf_worker *worker);
size_t gf_catalog_scripts_size(const struct gf_worker *worker);
size_t gf_catalog_functions_size(const struct gf_worker *worker);
