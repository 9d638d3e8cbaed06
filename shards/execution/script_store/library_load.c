/* The fiber of a load, and the turns that it takes. See library_load.h. */
#include "shards/execution/script_store/library_load.h"

#include "core/core.h"
#include "core/fiber.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/payload.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/worker.h"

#define LIBRARY_LIMIT_NS 500000000u
#define PACE_STEPS 256u /* between two looks at the clock */

/* ---- on the fiber -------------------------------------------------------------------------- */

static void load_pause(struct gf_pace *pace)
{
    struct gf_library_load *load = gf_container(pace, struct gf_library_load, host.pace);

    if (gf_core_clock_ns(load->worker->core) - load->slice_start_ns >= GF_SLICE_NS)
        gf_fiber_leave(load->fiber);
    if (load->duration_ns > load->duration_limit_ns)
        load->host.abort = "ERR FUNCTION LOAD timeout";
    pace->left = PACE_STEPS;
}

static void load_log(struct gf_lua_host *host, int level, struct gf_bytes text)
{
    gf_incident_log_script(gf_container(host, struct gf_library_load, host)->worker, level, text);
}

/* The libraries of one dump must not clash with each other. */
static void load_keep(struct gf_library_load *load, struct gf_library *library)
{
    const struct gf_function *clash = gf_library_set_find_clash(load->into, library, NULL);

    if (gf_library_set_find(load->into, library->name)) {
        load->failure = GF_MSG_LIBRARY_EXISTS;
        gf_buf_add(&load->detail, library->name);
    } else if (clash) {
        load->failure = GF_MSG_FUNCTION_EXISTS;
        gf_buf_add(&load->detail, clash->program.name);
    } else {
        gf_library_set_add(load->into, library);
    }
}

/* The compiled code is dropped: a core compiles a library when it first calls a function of it. */
static void load_text(struct gf_library_load *load, struct gf_bytes text)
{
    struct gf_lua_library compiled = {0};
    struct gf_library *library;

    load_pause(&load->host.pace);
    load->host.abort = NULL;
    load->duration_limit_ns = load->duration_ns + LIBRARY_LIMIT_NS;
    if (!gf_lua_load_library(gf_catalog_lua(load->worker), text, &load->host, &compiled,
                             &load->detail)) {
        load->failure = GF_MSG_NOT_COMPILED;
        return;
    }
    library =
        gf_library_create((struct gf_bytes){.data = compiled.name.data, .size = compiled.name.size},
                          text, compiled.functions, compiled.functions_count);
    gf_lua_library_deinit(&compiled);
    load_keep(load, library);
    gf_library_release(library);
}

static void load_dump(struct gf_library_load *load)
{
    struct gf_rdb_reader reader;

    if (!gf_rdb_payload_verify(&reader, load->input, &load->host.pace)) {
        load->failure = GF_MSG_PAYLOAD_DAMAGED;
        return;
    }
    reader.cursor.room_max = load->worker->limits.bulk_size_max;
    while (load->failure == GF_MSG_NONE && gf_rdb_functions_next(&reader))
        load_text(load, reader.library);
    if (!gf_rdb_ok(&reader.cursor))
        load->failure =
            (int)reader.type == GF_RDB_FUNCTION ? GF_MSG_LIBRARY_PAYLOAD : GF_MSG_NOT_A_FUNCTION;
    gf_rdb_reader_deinit(&reader);
}

static void load_main(void *context)
{
    struct gf_library_load *load = context;

    if (load->is_dump)
        load_dump(load);
    else
        load_text(load, load->input);
}

/* ---- on the core's stack ------------------------------------------------------------------- */

/* Returns whether the load has ended. */
static bool load_slice(struct gf_catalog *catalog, struct gf_library_load *load)
{
    if (load->fiber)
        return gf_fiber_enter(&catalog->fibers, load->fiber);
    if (gf_fiber_start(&catalog->fibers, load_main, load, &load->fiber))
        return load->fiber == NULL;
    load->failure = GF_MSG_OOM;
    return true;
}

static void loads_turn(struct gf_op *op, int result)
{
    struct gf_catalog *catalog = gf_container(op, struct gf_catalog, load_op);
    struct gf_core *core = catalog->worker->core;
    struct gf_library_load *load =
        gf_container(gf_list_pop_front(&catalog->loads), struct gf_library_load, link);
    bool has_ended;

    (void)result; /* always GF_OK */
    load->slice_start_ns = gf_core_clock_ns(core);
    has_ended = load_slice(catalog, load);
    load->duration_ns += gf_core_clock_ns(core) - load->slice_start_ns;
    if (!has_ended)
        gf_list_push_back(&catalog->loads, &load->link);
    if (!gf_list_empty(&catalog->loads))
        gf_core_defer(core, GF_PHASE_WORK, op);
    if (has_ended)
        load->done(catalog->worker, load);
}

void gf_library_load_start(struct gf_worker *worker, struct gf_library_load *load)
{
    struct gf_catalog *catalog = worker->catalog;

    load->worker = worker;
    load->host = (struct gf_lua_host){.pace.pause = load_pause, .log = load_log};
    gf_list_push_back(&catalog->loads, &load->link);
    catalog->load_op.done = loads_turn;
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &catalog->load_op);
}
