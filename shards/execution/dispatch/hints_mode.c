/* See hints_mode.h. */
#include "shards/execution/dispatch/hints_mode.h"

#include "shards/base/partitions/keys.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

/* The commands that a request runs, each with its database. */
struct calls {
    const struct gf_admission *a;
    uint32_t next;
    struct gf_rights_request call;
};

static bool calls_next(struct calls *calls)
{
    const struct gf_admission *a = calls->a;
    const struct gf_transaction *queue =
        a->conn && gf_command_is_exec(a->command) ? a->conn->transaction : NULL;
    uint32_t db = a->conn ? a->conn->session.db : a->script.db;

    if (calls->next == (queue ? queue->commands_count : 1))
        return false;
    if (calls->next > 0)
        db = gf_rights_db_after(&calls->call);
    if (queue) {
        const struct gf_queued *it = &queue->commands[calls->next];

        calls->call = gf_permit_request(a->worker, it->command, it->words, it->words_count);
    } else {
        calls->call = gf_permit_request(a->worker, a->command, a->words, a->words_count);
    }
    calls->call.db = db;
    calls->next++;
    return true;
}

/* The destinations that cover a key which the call may change. */
static uint32_t covering_of(const struct gf_worker *worker, const struct gf_rights_request *call)
{
    uint32_t set = 0;
    struct gf_keys keys;

    if (call->db != 0 && !(call->command->traits & GF_NAMES_DATABASES))
        return 0;
    gf_keys_init(&keys, call->command, call->words, call->words_count);
    for (uint32_t i = 0; i < keys.count; i++) {
        uint32_t at = keys.indexes[i];

        if (!(gf_command_key_flags(call->command, call->words, call->words_count, at) & GF_KEY_RO))
            set |= gf_hints_covering(worker, call->words[at]);
    }
    gf_keys_deinit(&keys);
    return set;
}

static bool swaps_first_database(const struct gf_rights_request *call)
{
    return (call->command->flags & GF_ALL_KEYS) && (call->command->traits & GF_NAMES_DATABASES) &&
           gf_bytes_is(call->words[1], "0") != gf_bytes_is(call->words[2], "0");
}

static const char *why_not_merged(const struct gf_worker *worker,
                                  const struct gf_rights_request *call)
{
    const struct gf_destination *site = gf_hints_destination(worker, GF_SITE_INDEX);
    const struct gf_site_write write = {
        .row = call->command, .words = call->words, .count = call->words_count};
    uint32_t traits = call->command->traits;
    bool is_covered = traits & GF_FLUSHES;

    if (!site)
        return NULL;
    if ((gf_bytes_is(call->words[0], "REPLICAOF") || gf_bytes_is(call->words[0], "SLAVEOF")) &&
        !gf_bytes_is(call->words[1], "NO"))
        return "a linked site cannot follow another server: unlink it first";
    for (uint32_t i = 1; (traits & GF_WATCHES) && i < call->words_count; i++)
        is_covered |= gf_destination_has_prefix_of(site, call->words[i]);
    if (!is_covered || (call->db != 0 && !(traits & GF_ALL_DATABASES)))
        return NULL;
    return gf_site_refusal(NULL, &write, gf_linked_key_races(site));
}

static const char *why_refused(const struct gf_admission *a)
{
    if (a->container && (a->command->more_flags & GF_EDITS_HINTS) &&
        a->conn->session.user != GF_USER_UNCHECKED)
        return "only the server itself can use HINTS";
    for (struct calls calls = {.a = a}; a->worker->destinations && calls_next(&calls);) {
        const char *reason = why_not_merged(a->worker, &calls.call);

        if (reason)
            return reason;
        if (swaps_first_database(&calls.call))
            return "database 0 cannot be swapped while it has a feed or is linked to a site";
    }
    return NULL;
}

enum gf_admission_verdict gf_hints_mode_check_allowed(struct gf_admission *a)
{
    const char *error = why_refused(a);

    if (!error)
        return GF_ADMIT_GO;
    gf_linked_key_reply_refusal(a->reply, error);
    return GF_ADMIT_REFUSE;
}

/* A script is not stopped halfway. It waits for room for the keys that it declares, and for a held
 * link whatever it declares. */
enum gf_admission_verdict gf_hints_mode_check_room(struct gf_admission *a)
{
    uint32_t needed = 0;

    if (!a->conn && a->script.has_begun)
        return GF_ADMIT_GO;
    for (struct calls calls = {.a = a}; calls_next(&calls);) {
        const struct gf_command *command = calls.call.command;

        if (!(command->flags & (GF_WRITE | GF_MAY_REPLICATE)))
            continue;
        needed |= covering_of(a->worker, &calls.call);
        if ((command->traits & GF_RUNS_SCRIPT) && gf_survey_link_is_held(a->worker))
            needed |= 1u << GF_SITE_INDEX;
    }
    if (a->command->more_flags & GF_EDITS_HINTS) /* only a merge grows, and makes feeds' hints */
        needed &= a->command->flags & GF_GROWS ? GF_ALL_FEEDS : 0;
    gf_survey_note_want(a->worker, needed);
    if (needed & gf_survey_stuck(a->worker)) {
        gf_obstacle_note(a->worker, GF_OBSTACLE_HINTS); /* EXEC wraps the error */
        gf_reply_error(a->reply, GF_MSG_HINTS_FULL);
        return GF_ADMIT_REFUSE;
    }
    if (!a->conn || !(needed & gf_survey_held(a->worker)))
        return GF_ADMIT_GO;
    gf_throttle_hold(a->conn);
    return GF_ADMIT_LATER;
}
