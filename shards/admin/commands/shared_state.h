/* The one way by which a command changes what all nodes share: settings, users, indexes, libraries,
 * scripts and a pause of clients. The command proposes its change, and does not know the store:
 *
 *   the log   Of GF_LIBRARIES_PARTITION, on a single node and with one leader. The keeper logs a
 *             change as it makes it (config_log.h, script_store/), so a proposal adds nothing.
 *   the map   In a spread cluster. The proposal becomes a shared command (placement/shared.h).
 *             routing/session_calls.c submits it when the command has ended here, and holds the
 *             reply back until all serving nodes have run it.
 *
 * A proposal does not depend on the reply, so it also counts if the client has gone.
 */
#pragma once

#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/script_store/change.h"

/* ---- changes that this node makes first -------------------------------------------------------
 *
 * Call one of these at most once, on the home core, while `fanout` holds its connection. The words
 * are copied. */

/* gf_shared_propose_settings - the words of a valid CONFIG SET. A node's own options stay here. */
void gf_shared_propose_settings(struct gf_fanout_command *fanout, const struct gf_bytes *words,
                                uint32_t count);

/* gf_shared_propose_libraries - a request that must not fail on a node that has run it before. It
 * replaces earlier ones about `name`; if that is empty, about all libraries. */
void gf_shared_propose_libraries(struct gf_fanout_command *fanout, struct gf_bytes name,
                                 const struct gf_bytes *words, uint32_t count);

/* gf_shared_propose_scripts - a SCRIPT LOAD or FLUSH. */
void gf_shared_propose_scripts(struct gf_fanout_command *fanout, const struct gf_bytes *words,
                               uint32_t count);

/* gf_shared_note_status - for a shared option that describes what a command does on all cores. Each
 * core calls this in the step in which it does that; the command then proposes the setting. Returns
 * whether this core's option has the value now. */
bool gf_shared_note_status(struct gf_worker *worker, const char *option, const char *status);

/* gf_shared_awaits_log - a shared setting or script counts only once the log commits it. */
bool gf_shared_awaits_log(const struct gf_worker *worker);

/* ---- edits of a list: users and indexes -------------------------------------------------------
 *
 * An edit reads an option and replaces it, so the keeper decides all edits in turn
 * (script_store/change.h). A spread cluster uses the new value only once it is committed. */

#define GF_SHARED_EDIT_OPTIONS_MAX 3

struct gf_rope;
struct gf_shared_edit;

struct gf_shared_edit_kind {
    struct gf_fanout_command_kind fanout; /* its `deinit` calls gf_shared_edit_deinit */
    /* On the keeper: calls gf_shared_edit_decide, at once or later. NULL: at once. */
    void (*prepare)(struct gf_worker *keeper, struct gf_shared_edit *edit);
    /* On the keeper: calls gf_shared_propose for each new value. Returns whether the answer is a
     * promise, which must wait until all earlier edits are committed too. */
    bool (*decide)(struct gf_worker *keeper, struct gf_shared_edit *edit);
    void (*apply_settings)(struct gf_worker *worker); /* on each core that has the new values */
    bool awaits_followers; /* they judge their own clients by the new values */
};

/* The first member of the command's own struct. */
struct gf_shared_edit {
    struct gf_fanout_command fanout; /* first; it keeps the words */
    const struct gf_shared_edit_kind *kind;
    struct gf_change change;
    struct gf_bytes set[2 + 2 * GF_SHARED_EDIT_OPTIONS_MAX]; /* a CONFIG SET of the new values */
    uint32_t set_count;
    struct gf_rope *list; /* in the place of the first value; or NULL */
    struct gf_buf patch;  /* from the keeper's list to that one, for the map; or empty */
    uint64_t version;     /* of the settings; 0: this node changes nothing now */
    uint64_t patient_until_ns;
};

/* gf_shared_edit_create - NULL: it has answered an error. Else fill in the rest, and start it. */
struct gf_shared_edit *gf_shared_edit_create(struct gf_exec *x,
                                             const struct gf_shared_edit_kind *kind);
void gf_shared_edit_start(struct gf_shared_edit *edit);
void gf_shared_edit_decide(struct gf_worker *keeper, struct gf_shared_edit *edit);
void gf_shared_edit_deinit(struct gf_shared_edit *edit);

/* gf_shared_propose - in `decide`. `value` is valid for the option, and lasts until `deinit`. */
void gf_shared_propose(struct gf_shared_edit *edit, const char *option, struct gf_bytes value);
void gf_shared_propose_list(struct gf_shared_edit *edit, const char *option, struct gf_rope *list);

/* gf_shared_edits_meet_other_options - a node that takes the new value may have been started with
 * other options than the keeper, such as another requirepass. */
bool gf_shared_edits_meet_other_options(const struct gf_worker *keeper);
