/* Sends shared commands to this node, and counts their replies. See adoption.h. */
#include "shards/cluster/ownership/adoption.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/shared_list.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/heartbeat.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/worker.h"

#define HERITAGE_SIZE_MAX (64u << 20) /* bytes of scripts */
#define MAP_LOOK_NS 2000000u

enum stage {
    WAITING,    /* for the first map */
    INHERITING, /* it asks another node */
    RUNNING,
};

struct gf_adoption {
    struct gf_worker *worker;
    enum stage stage;
    struct gf_shared_list *list; /* held */
    struct gf_shared_list *sent; /* the last that has run or is under way, for patches; held */
    struct gf_buf heritage;      /* requests; until they have run */
    uint16_t next_node;          /* to ask for it */
    struct gf_timer patience;    /* with the node that is asked; later a rest before a retry */
    struct gf_circuit *circuit;  /* to that node; later to this one, while commands are under way */
    uint32_t unanswered_count;
    uint64_t sent_version;
    uint64_t version;
    bool has_conflict; /* a library was refused, because another one has a function of its name */
    bool has_misfit;   /* a patch was refused, so the commands under way must run again */
    bool rebuilds;     /* the commands under way make all libraries anew */
};

static void commands_send(struct gf_adoption *adoption);
static void libraries_rebuild(struct gf_adoption *adoption);

static bool is_stopping(const struct gf_worker *worker)
{
    return worker->shutdown.since_ms != 0 || worker->nodes->has_left;
}

/* ---- running commands ------------------------------------------------------------------------ */

static bool begins_with(struct gf_bytes bytes, const char *text)
{
    return bytes.size >= strlen(text) && memcmp(bytes.data, text, strlen(text)) == 0;
}

/* The node that a FUNCTION DELETE came from has run it before. */
static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_adoption *adoption = owner;
    bool is_conflict = begins_with(reply, "-ERR Function ");

    if (begins_with(reply, "-" GF_SHARED_MISFIT))
        adoption->has_misfit = true;
    else if (gf_resp_is(reply, '-') && !begins_with(reply, "-ERR Library not found") &&
             (adoption->rebuilds || !is_conflict))
        gf_log_line(GF_LOG_WARNING, "cluster: a shared command has failed here: %.*s",
                    (int)reply.size - 3, reply.data + 1);
    adoption->has_conflict |= is_conflict;
    if (--adoption->unanswered_count > 0)
        return;
    if (adoption->has_conflict && !adoption->rebuilds) {
        libraries_rebuild(adoption);
        return;
    }
    adoption->rebuilds = false;
    gf_circuit_release(adoption->circuit);
    adoption->circuit = NULL;
    if (adoption->has_misfit)
        gf_shared_list_set(&adoption->sent, NULL);
    else
        adoption->version = adoption->sent_version;
    adoption->has_misfit = false;
    gf_buf_deinit(&adoption->heritage);
    commands_send(adoption);
    gf_heartbeat_look(adoption->worker);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_adoption *adoption = owner;

    (void)may_have_run; /* they may run twice */
    adoption->circuit = NULL;
    adoption->unanswered_count = 0;
    gf_shared_list_set(&adoption->sent, NULL);
    adoption->has_conflict |= adoption->rebuilds;
    adoption->rebuilds = false;
    if (!is_stopping(adoption->worker))
        gf_timer_start(adoption->worker->core, &adoption->patience,
                       gf_directory_timeouts_ns(adoption->worker, 1));
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

/* Anything else would end the circuit, or get another number of replies than one. */
static bool is_one_request(struct gf_bytes request)
{
    struct gf_resp_scanner scanner = {0};
    struct gf_bytes rest = gf_resp_body(request);
    struct gf_bytes word;

    if (!gf_resp_is(request, '*') || gf_resp_count(request) == 0 ||
        gf_resp_scan(&scanner, request) != request.size)
        return false;
    while ((word = gf_resp_next(&rest)).size > 0) {
        if (!gf_resp_is(word, '$') || gf_resp_is_null(word))
            return false;
    }
    return true;
}

static void request_send(struct gf_adoption *adoption, struct gf_bytes request)
{
    if (!is_one_request(request))
        return;
    if (!adoption->circuit)
        adoption->circuit =
            gf_circuit_open(gf_relay_to_self(adoption->worker), &(struct gf_circuit_terms){0},
                            &circuit_hooks, adoption);
    gf_chain_append(gf_circuit_out(adoption->circuit), request);
    adoption->unanswered_count++;
}

static void item_send(struct gf_adoption *adoption, const struct gf_shared_item *item)
{
    struct gf_buf patch = {0}, request = {0};
    const char *option = gf_shared_item_write_patch(item, adoption->sent, &patch);

    if (option)
        gf_resp_add_request(&request,
                            GF_WORDS(GF_BYTES("CONFIG"), GF_BYTES("SET"), gf_bytes_of(option),
                                     gf_buf_bytes(&patch), GF_BYTES("PATCH")));
    else
        gf_shared_item_format(item, &request);
    request_send(adoption, gf_buf_bytes(&request));
    gf_buf_deinit(&patch);
    gf_buf_deinit(&request);
}

/* Whether a library meets a conflict depends on the lists that this node has skipped, and on its
 * own clients. So after one it runs the list from the start, like a new node, until all fit. */
static void libraries_rebuild(struct gf_adoption *adoption)
{
    struct gf_shared_list *list = adoption->list;

    adoption->has_conflict = false;
    adoption->rebuilds = true;
    request_send(adoption, GF_BYTES("*2\r\n$8\r\nFUNCTION\r\n$5\r\nFLUSH\r\n"));
    for (uint32_t i = 0; i < gf_shared_list_count(list); i++) {
        if (begins_with(list->items[i]->subject, GF_SHARED_LIBRARIES))
            item_send(adoption, list->items[i]);
    }
}

/* A list arrives before its map. Its commands may need the cluster's version in that map. */
static bool waits_for_map(struct gf_adoption *adoption)
{
    struct gf_worker *worker = adoption->worker;
    const struct gf_view *view = &worker->view;
    bool allows_all = gf_view_has_version(view, view->seats[view->self].speaks) &&
                      !(worker->attention & GF_ATTENTION_VERSION);

    if (allows_all || is_stopping(worker) ||
        worker->directory->map.version >= gf_shared_list_version(adoption->list))
        return false;
    atomic_store(&worker->server->is_adopting, true);
    gf_timer_start(worker->core, &adoption->patience, MAP_LOOK_NS);
    return true;
}

/* The heritage comes last, because its pause would hold up the list. */
static void commands_send(struct gf_adoption *adoption)
{
    struct gf_shared_list *list = adoption->list;
    struct gf_bytes rest, request;

    if (waits_for_map(adoption))
        return;
    for (uint32_t i = 0; i < gf_shared_list_count(list); i++) {
        if (list->items[i]->version <= adoption->version)
            continue;
        item_send(adoption, list->items[i]);
        adoption->sent_version = list->items[i]->version;
    }
    gf_shared_list_set(&adoption->sent, list);
    rest = gf_buf_bytes(&adoption->heritage);
    while ((request = gf_resp_next(&rest)).size > 0)
        request_send(adoption, request);
    atomic_store(&adoption->worker->server->adopted_version, adoption->version);
    atomic_store(&adoption->worker->server->is_adopting, adoption->circuit != NULL);
    if (!adoption->circuit)
        adoption->version = adoption->sent_version;
}

/* ---- the heritage ---------------------------------------------------------------------------- */

static void heritage_ask(struct gf_adoption *adoption);

static void heritage_answered(void *owner, struct gf_bytes reply)
{
    struct gf_adoption *adoption = owner;

    adoption->circuit = NULL;
    if (gf_resp_is(reply, '$') && !gf_resp_is_null(reply)) {
        gf_buf_add(&adoption->heritage, gf_resp_body(reply));
        adoption->next_node = GF_NO_NODE;
    }
    heritage_ask(adoption);
}

static void patience_fired(struct gf_timer *timer)
{
    struct gf_adoption *adoption = gf_container(timer, struct gf_adoption, patience);

    if (adoption->stage == INHERITING) {
        gf_circuit_close(adoption->circuit);
        heritage_answered(adoption, GF_BYTES(""));
    } else if (!adoption->circuit && !is_stopping(adoption->worker)) {
        commands_send(adoption);
    }
}

/* Asks the next node; after the last one, it goes on with what it has. */
static void heritage_ask(struct gf_adoption *adoption)
{
    struct gf_worker *worker = adoption->worker;
    const struct gf_directory *directory = worker->directory;

    GF_ASSERT(adoption->stage == INHERITING);
    gf_timer_stop(worker->core, &adoption->patience);
    if (is_stopping(worker))
        return;
    while (adoption->next_node < directory->map.nodes_count) {
        uint16_t node = adoption->next_node++;

        if (node == directory->self || directory->map.nodes[node].life == 0)
            continue;
        adoption->circuit = gf_circuit_ask(gf_relay_to(worker, node), &(struct gf_circuit_terms){0},
                                           heritage_answered, adoption);
        gf_resp_put_request(gf_circuit_out(adoption->circuit), &GF_BYTES("@heritage"), 1);
        gf_timer_start(worker->core, &adoption->patience, gf_directory_timeouts_ns(worker, 1));
        return;
    }
    adoption->stage = RUNNING;
    commands_send(adoption);
    gf_heartbeat_look(worker);
}

static void pause_put(struct gf_chain *out, const struct gf_worker *worker)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    if (worker->pause.until_ms <= now_ms || worker->settings.client_pause_status[0])
        return;
    gf_resp_put_request(out, GF_WORDS(GF_BYTES("CLIENT"), GF_BYTES("PAUSE"),
                                      GF_WORD_OF(worker->pause.until_ms - now_ms),
                                      gf_bytes_of(worker->pause.writes_only ? "WRITE" : "ALL")));
}

/* Only those of SCRIPT LOAD: whoever has used EVAL has the text, and expects NOSCRIPT. */
static void scripts_put(struct gf_chain *out, const struct gf_worker *worker)
{
    const struct gf_list *pinned = &worker->catalog->scripts.lists[GF_CACHED_PINNED];

    for (struct gf_link *link = gf_list_peek_front(pinned);
         link && gf_chain_size(out) < HERITAGE_SIZE_MAX; link = gf_list_next(pinned, link)) {
        struct gf_bytes words[] = {GF_BYTES("SCRIPT"), GF_BYTES("LOAD"),
                                   gf_container(link, struct gf_cached_script, link)->script->text};

        gf_resp_put_request(out, words, GF_COUNT(words));
    }
}

/* A node without a lease so far may not have inherited yet, and answers null. */
void gf_adoption_bequeath(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_chain requests = {0};

    (void)words; /* there is only the name */
    (void)count;
    if (conn->worker->directory->lease_end_ns == 0) {
        gf_chain_append(&conn->out, GF_BYTES("$-1\r\n"));
        return;
    }
    scripts_put(&requests, conn->worker);
    pause_put(&requests, conn->worker);
    gf_resp_put_chain(&conn->out, &requests);
}

/* ---- for others ------------------------------------------------------------------------------ */

static void list_run(struct gf_adoption *adoption)
{
    if (adoption->stage >= RUNNING && !adoption->circuit)
        commands_send(adoption);
}

void gf_adoption_take(struct gf_worker *worker, struct gf_bytes list)
{
    (void)gf_shared_list_parse(&worker->nodes->adoption->list, list); /* else its front runs */
    list_run(worker->nodes->adoption);
}

bool gf_adoption_take_change(struct gf_worker *worker, struct gf_bytes change)
{
    struct gf_adoption *adoption = worker->nodes->adoption;
    struct gf_loader loader = gf_loader_of(change);
    struct gf_shared_list *list = NULL;
    bool fits;

    gf_shared_list_set(&list, adoption->list);
    fits =
        gf_load_u64(&loader) == gf_shared_list_version(list) && gf_shared_list_play(&list, &loader);
    if (fits) {
        gf_shared_list_set(&adoption->list, list);
        list_run(adoption);
    }
    gf_shared_list_set(&list, NULL);
    return fits;
}

struct gf_shared_list *gf_adoption_list(const struct gf_worker *worker)
{
    return worker->nodes->adoption->list;
}

void gf_adoption_look(struct gf_worker *worker)
{
    struct gf_adoption *adoption = worker->nodes->adoption;

    if (adoption->stage != WAITING || worker->directory->self == GF_NO_NODE)
        return;
    adoption->stage = INHERITING;
    heritage_ask(adoption);
}

uint64_t gf_adoption_version(const struct gf_worker *worker)
{
    return worker->nodes->adoption->version;
}

bool gf_adoption_is_whole(const struct gf_worker *worker)
{
    return worker->nodes->adoption->stage == RUNNING && !atomic_load(&worker->server->is_adopting);
}

void gf_adoption_start(struct gf_worker *worker)
{
    struct gf_adoption *adoption = gf_alloc(GF_MEMORY_OTHER, sizeof(*adoption));

    *adoption = (struct gf_adoption){.worker = worker, .patience.fired = patience_fired};
    worker->nodes->adoption = adoption;
}

void gf_adoption_stop(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->nodes->adoption->patience);
    gf_shared_list_set(&worker->nodes->adoption->list, NULL);
    gf_shared_list_set(&worker->nodes->adoption->sent, NULL);
    gf_buf_deinit(&worker->nodes->adoption->heritage);
    gf_free(GF_MEMORY_OTHER, worker->nodes->adoption);
}
