/* Brings each proposal to the store that this node's layout has. See shared_state.h. */
#include "shards/admin/commands/shared_state.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/admin/commands/config_apply.h"
#include "shards/base/placement/shared.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/splice.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_NS 1000000u /* between two looks at the followers */

/* ---- for the map ----------------------------------------------------------------------------- */

static void proposal_fill(struct gf_proposal *proposal, enum gf_proposal_kind kind,
                          const struct gf_bytes *words, uint32_t count)
{
    struct gf_chain request = {0};

    GF_ASSERT(proposal->kind == GF_PROPOSAL_NONE);
    proposal->kind = kind;
    gf_resp_put_request(&request, words, count);
    gf_buf_take_chain(&proposal->request, &request);
}

/* Options that are set together may be valid only together. So their names are one subject. */
static void settings_propose(struct gf_proposal *proposal, enum gf_proposal_kind kind,
                             const struct gf_bytes *words, uint32_t count)
{
    char(*hidden)[GF_PASSWORD_HIDDEN_SIZE] = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*hidden));
    struct gf_bytes *shared = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*shared));
    struct gf_buf names = {0};
    uint32_t shared_count = 2;

    shared[0] = words[0];
    shared[1] = words[1];
    for (uint32_t i = 2; i + 1 < count; i += 2) {
        const struct gf_option *row = gf_settings_find(words[i]);

        if (!gf_settings_is_shared(row))
            continue;
        gf_buf_add_text(&names, row->name);
        gf_buf_add_text(&names, " ");
        shared[shared_count++] = words[i];
        shared[shared_count++] = gf_password_hide(row, words[i + 1], hidden[i]);
    }
    if (names.size > 0) { /* the empty name would replace all settings */
        gf_shared_subject(&proposal->subject, GF_SHARED_SETTINGS, gf_buf_bytes(&names));
        proposal_fill(proposal, kind, shared, shared_count);
    }
    gf_buf_deinit(&names);
    gf_free(GF_MEMORY_OTHER, hidden);
    gf_free(GF_MEMORY_OTHER, shared);
}

/* ---- changes that this node makes first ------------------------------------------------------ */

/* A connection has no place for a proposal if the log is the store, or if it brings what has been
 * proposed before. */
void gf_shared_propose_settings(struct gf_fanout_command *fanout, const struct gf_bytes *words,
                                uint32_t count)
{
    if (fanout->conn->proposal)
        settings_propose(fanout->conn->proposal, GF_PROPOSAL_APPLIED, words, count);
}

void gf_shared_propose_libraries(struct gf_fanout_command *fanout, struct gf_bytes name,
                                 const struct gf_bytes *words, uint32_t count)
{
    struct gf_proposal *proposal = fanout->conn->proposal;

    if (!proposal)
        return;
    gf_shared_subject(&proposal->subject, GF_SHARED_LIBRARIES, name);
    proposal_fill(proposal, GF_PROPOSAL_APPLIED, words, count);
}

void gf_shared_propose_scripts(struct gf_fanout_command *fanout, const struct gf_bytes *words,
                               uint32_t count)
{
    if (fanout->conn->proposal)
        proposal_fill(fanout->conn->proposal, GF_PROPOSAL_BROADCAST, words, count);
}

bool gf_shared_note_status(struct gf_worker *worker, const char *option, const char *status)
{
    if (!gf_shared_awaits_log(worker))
        return false;
    gf_worker_set_option(worker, gf_settings_find(gf_bytes_of(option)), gf_bytes_of(status), 0);
    return true;
}

bool gf_shared_awaits_log(const struct gf_worker *worker)
{
    return worker->layout.replicates_settings;
}

/* ---- edits ----------------------------------------------------------------------------------- */

static bool has_values(const struct gf_shared_edit *edit)
{
    return edit->set_count > 2;
}

static void edit_apply(struct gf_worker *worker, const struct gf_change *change)
{
    const struct gf_shared_edit *edit =
        gf_container((uintptr_t)change, struct gf_shared_edit, change);

    if (edit->version == 0)
        return;
    if (edit->list)
        gf_worker_set_list(worker, gf_settings_find(edit->set[2]), edit->list, edit->version);
    for (uint32_t i = edit->list ? 4 : 2; i < edit->set_count; i += 2)
        gf_worker_set_option(worker, gf_settings_find(edit->set[i]), edit->set[i + 1],
                             edit->version);
    edit->kind->apply_settings(worker);
}

void gf_shared_edit_decide(struct gf_worker *keeper, struct gf_shared_edit *edit)
{
    struct gf_change *change = &edit->change;
    bool is_promise = edit->kind->decide(keeper, edit);

    if (keeper->layout.logs_shared_state) {
        change->awaits_commit = is_promise;
        if (has_values(edit))
            edit->version = atomic_fetch_add(&keeper->server->next_setting, 1) + 1;
    } else if (edit->list && edit->set_count == 4) {
        const struct gf_rope *old =
            gf_settings_list(&keeper->settings, gf_settings_find(edit->set[2]));

        if (old->size >= GF_SPLICE_TEXT_MIN)
            gf_rope_write_patch(old, edit->list, &edit->patch);
    }
    edit_apply(keeper, change);
    gf_change_spread(keeper, change);
}

static void edit_arrive(struct gf_worker *keeper, struct gf_change *change)
{
    struct gf_shared_edit *edit = gf_container(change, struct gf_shared_edit, change);

    (edit->kind->prepare ?: gf_shared_edit_decide)(keeper, edit);
}

/* A transaction holds keys, and cannot wait. */
static void followers_await(struct gf_timer *timer)
{
    struct gf_shared_edit *edit = gf_container(timer, struct gf_shared_edit, fanout.rest);
    struct gf_fanout_command *fanout = &edit->fanout;

    if (edit->kind->awaits_followers && !fanout->queued && gf_conn_is_open(fanout->conn) &&
        fanout->worker->core->now_ns < edit->patient_until_ns &&
        gf_access_is_spreading(fanout->worker))
        gf_timer_start(fanout->worker->core, timer, REST_NS);
    else
        gf_fanout_command_finish(fanout);
}

static void edit_propose(struct gf_shared_edit *edit, struct gf_proposal *proposal)
{
    if (edit->list && edit->patch.size == 0)
        edit->set[3] = gf_rope_flatten(edit->list);
    settings_propose(proposal, GF_PROPOSAL_EDIT, edit->set, edit->set_count);
    if (edit->patch.size == 0)
        return;
    gf_buf_deinit(&proposal->request);
    proposal->option = edit->set[2];
    proposal->list = gf_rope_acquire(edit->list);
    gf_buf_add(&proposal->patch, gf_buf_bytes(&edit->patch));
}

static void edit_done(struct gf_worker *home, struct gf_change *change)
{
    struct gf_shared_edit *edit = gf_container(change, struct gf_shared_edit, change);

    if (edit->version == 0 && has_values(edit))
        edit_propose(edit, edit->fanout.conn->proposal);
    edit->patient_until_ns =
        home->core->now_ns + home->settings.cluster_election_timeout * 1000000u;
    edit->fanout.rest.fired = followers_await;
    followers_await(&edit->fanout.rest);
}

struct gf_shared_edit *gf_shared_edit_create(struct gf_exec *x,
                                             const struct gf_shared_edit_kind *kind)
{
    const struct gf_conn *conn = gf_session_of(x)->conn;
    struct gf_shared_edit *edit;

    /* No node sends an edit over a circuit, where nobody would submit it. */
    if (!conn->worker->layout.logs_shared_state && !conn->proposal) {
        gf_reply_error_text(x->reply, "ERR another node cannot pass this change on");
        return NULL;
    }
    GF_ASSERT(kind->fanout.size >= sizeof(*edit));
    edit = gf_container(gf_fanout_command_create(x, &kind->fanout), struct gf_shared_edit, fanout);
    edit->kind = kind;
    gf_fanout_command_keep_words(&edit->fanout, x);
    edit->set[edit->set_count++] = GF_BYTES("CONFIG");
    edit->set[edit->set_count++] = GF_BYTES("SET");
    return edit;
}

void gf_shared_edit_start(struct gf_shared_edit *edit)
{
    edit->change = (struct gf_change){.decide = edit_arrive,
                                      .apply = edit_apply,
                                      .done = edit_done,
                                      .scope = edit->fanout.worker->catalog->scope};
    gf_fanout_command_hold(&edit->fanout);
    gf_change_start(edit->fanout.worker, &edit->change);
}

void gf_shared_edit_deinit(struct gf_shared_edit *edit)
{
    gf_buf_deinit(&edit->patch);
}

void gf_shared_propose(struct gf_shared_edit *edit, const char *option, struct gf_bytes value)
{
    GF_ASSERT(edit->set_count < GF_COUNT(edit->set));
    edit->set[edit->set_count++] = gf_bytes_of(option);
    edit->set[edit->set_count++] = value;
}

void gf_shared_propose_list(struct gf_shared_edit *edit, const char *option, struct gf_rope *list)
{
    GF_ASSERT(!has_values(edit));
    edit->list = list;
    gf_shared_propose(edit, option, GF_BYTES(""));
}

bool gf_shared_edits_meet_other_options(const struct gf_worker *keeper)
{
    return !keeper->layout.logs_shared_state;
}
