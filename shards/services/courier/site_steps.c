/* See site_steps.h. */
#include "shards/services/courier/site_steps.h"

#include "core/text.h"
#include "modules/keyspace/cursor.h"
#include "shards/cluster/transport/resp.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define INVITATION_MS "60000" /* the inviting site renews it */
#define INVITATIONS_MAX 32u   /* in one partition */
#define FRAME_SIZE 1024u      /* more than the other words of SITE.MERGE */
#define COPY_PART 4u          /* of the limit of hints: the rest is for clients */

static uint64_t number_next(struct gf_args *args)
{
    return (uint64_t)gf_args_next_range(args, 0, INT64_MAX, GF_MSG_SYNTAX);
}

/* Ends the arguments. Returns false after it has answered an error. */
static bool link_check(struct gf_exec *x, const struct gf_key_edit *edit, uint64_t link)
{
    const struct gf_destination *site = gf_hints_site_of(edit->cause.worker, edit->key);

    if (!gf_args_finish(x->args, x->reply))
        return false;
    if (site && site->number == link && x->db == 0)
        return true;
    gf_reply_error_text(x->reply, "ERR this site has no such link for this key");
    return false;
}

/* ---- facts ----------------------------------------------------------------------------------- */

static struct gf_bytes state_run(struct gf_key_edit *edit, const struct gf_bytes *words,
                                 uint32_t count)
{
    return gf_key_edit_read(edit, gf_hints_db(edit->cause.worker, GF_HIDDEN_STATE), words, count);
}

static uint64_t fact_read(struct gf_key_edit *edit, enum gf_site_fact fact)
{
    struct gf_bytes text = state_run(edit, GF_WORDS(GF_BYTES("HGET"), edit->key, GF_WORD_OF(fact)));
    uint64_t value;

    return text.data && gf_bytes_parse_u64(text, &value) ? value : 0;
}

static void fact_raise(struct gf_key_edit *edit, enum gf_site_fact fact, uint64_t value)
{
    if (value > fact_read(edit, fact))
        (void)state_run(edit,
                        GF_WORDS(GF_BYTES("HSET"), edit->key, GF_WORD_OF(fact), GF_WORD_OF(value)));
}

/* The facts of another link or invitation go. */
static void facts_begin(struct gf_key_edit *edit, enum gf_site_fact kind, uint64_t link)
{
    if (fact_read(edit, kind) == link)
        return;
    (void)state_run(edit, GF_WORDS(GF_BYTES("DEL"), edit->key));
    fact_raise(edit, kind, link);
}

static const char *why_no_link(const struct gf_worker *worker, struct gf_bytes key)
{
    if (!worker->record.on)
        return "ERR a site needs a log: --durability must not be none";
    if (gf_source_clock_is_on(&worker->source_clock))
        return "ERR a site cannot be linked under REPLICAOF or import-mode";
    if (key.size > GF_DESTINATION_WORD_MAX)
        return "ERR a prefix has at most 1024 bytes";
    if (worker->destinations && gf_destinations_find_feed(worker->destinations, key))
        return "ERR a link cannot cover the stream of a feed";
    return NULL;
}

static uint64_t message_size_max(const struct gf_worker *worker)
{
    uint64_t size = worker->settings.client_query_buffer_limit - FRAME_SIZE;

    return size < worker->limits.bulk_size_max ? size : worker->limits.bulk_size_max;
}

static uint64_t fact_of(struct gf_key_edit *edit, const struct gf_destination *site,
                        enum gf_site_fact fact)
{
    switch ((int)fact) {
    case GF_FACT_VERSION:
        return gf_linked_key_version_max(edit->cause.worker);
    case GF_FACT_TIME_MS:
        return edit->cause.now_ms;
    case GF_FACT_LINK:
        return site->number;
    case GF_FACT_SIDE:
        return site->side;
    case GF_FACT_TERMS:
        return gf_destination_terms(site);
    case GF_FACT_SIZE_MAX:
        return message_size_max(edit->cause.worker);
    case GF_FACT_EPOCH_MS:
        return site->epoch_ms;
    case GF_FACT_ROLE:
        return site->role;
    case GF_FACT_PREFIXES_COUNT:
        return site->prefixes_count;
    case GF_FACT_HAS_TRACE:
        return gf_gaps_has_trace(edit);
    default:
        return fact_read(edit, fact);
    }
}

static void facts_reply(struct gf_exec *x, struct gf_key_edit *edit)
{
    static const struct gf_destination none;
    const struct gf_destination *site =
        gf_hints_destination(edit->cause.worker, GF_SITE_INDEX) ?: &none;

    gf_reply_array(x->reply, GF_FACTS_COUNT + 3);
    for (enum gf_site_fact fact = 0; fact < GF_FACTS_COUNT; fact++)
        gf_reply_int(x->reply, (int64_t)fact_of(edit, site, fact));
    gf_reply_bulk_text(x->reply, gf_bytes_equal(site->home, edit->key) ? site->address.host : "");
    gf_reply_int(x->reply, site->address.port);
    gf_reply_int(x->reply, site->needs_tls);
}

static void beat_note(struct gf_key_edit *edit, const struct gf_destination *site, uint64_t beat,
                      bool steps)
{
    if (site->version > 1 && beat > fact_read(edit, GF_FACT_SEEN))
        fact_raise(edit, GF_FACT_SEEN_MS, edit->cause.now_ms);
    fact_raise(edit, GF_FACT_SEEN, beat);
    fact_raise(edit, GF_FACT_BEAT, fact_read(edit, GF_FACT_BEAT) + steps);
}

static bool invitation_fits(struct gf_key_edit *edit)
{
    uint32_t db = gf_hints_db(edit->cause.worker, GF_HIDDEN_STATE);

    return fact_read(edit, GF_FACT_INVITATION) != 0 ||
           gf_keyspace_count(gf_partition_keyspace(edit->partition, db)) < INVITATIONS_MAX;
}

void gf_site_step_hello(struct gf_exec *x, struct gf_key_edit *edit)
{
    const struct gf_destination *site = gf_hints_destination(edit->cause.worker, GF_SITE_INDEX);
    const char *error = why_no_link(edit->cause.worker, edit->key);
    uint64_t link = number_next(x->args);
    uint64_t beat = number_next(x->args);
    bool steps = gf_args_skip_if(x->args, "STEP");
    bool is_restored = !steps && gf_args_skip_if(x->args, "RESTORED");

    if (!gf_args_finish(x->args, x->reply))
        return;
    if (error) {
        gf_reply_error_text(x->reply, error);
        return;
    }
    if (site && gf_bytes_equal(site->home, edit->key)) {
        facts_begin(edit, GF_FACT_LINK, site->number);
        if (site->version > 1)
            gf_gaps_leave_trace(edit);
        if (site->number == link)
            beat_note(edit, site, beat, steps);
    } else if (is_restored) {
        gf_gaps_leave_trace(edit);
    } else if (!site && link != 0 && beat == 0 && !steps) {
        if (!invitation_fits(edit)) {
            gf_reply_error_text(x->reply, "ERR too many open invitations: try again in a minute");
            return;
        }
        facts_begin(edit, GF_FACT_INVITATION, link);
        (void)state_run(edit, GF_WORDS(GF_BYTES("PEXPIRE"), edit->key, GF_BYTES(INVITATION_MS)));
    }
    facts_reply(x, edit);
}

static void fact_note(struct gf_exec *x, struct gf_key_edit *edit, uint64_t link,
                      enum gf_site_fact fact, uint64_t value)
{
    if (!link_check(x, edit, link))
        return;
    facts_begin(edit, GF_FACT_LINK, link);
    fact_raise(edit, fact, value);
    gf_reply_ok(x->reply);
}

void gf_site_step_note(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    int64_t fact = gf_args_next_range(x->args, 0, GF_FACTS_COUNT - 1, GF_MSG_SYNTAX);

    fact_note(x, edit, link, (enum gf_site_fact)fact, number_next(x->args));
}

void gf_site_step_copied(struct gf_exec *x, struct gf_key_edit *edit)
{
    fact_note(x, edit, number_next(x->args), GF_FACT_IS_COPIED, true);
}

/* ---- messages -------------------------------------------------------------------------------- */

void gf_site_step_message(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    struct gf_bytes previous = gf_args_next(x->args);
    struct gf_buf message = {0}, receipt = {0};
    struct gf_linked_key linked;
    struct gf_site_key *key;

    if (!link_check(x, edit, link))
        return;
    gf_departure_reap(edit);
    key = gf_linked_key_open(&linked, edit);
    if (previous.size == 0 ? gf_site_read(key, &message, &receipt)
                           : gf_site_read_sequel(key, previous, &message, &receipt)) {
        gf_reply_array(x->reply, 2);
        gf_reply_bulk(x->reply, gf_buf_bytes(&message));
        gf_reply_bulk(x->reply, gf_buf_bytes(&receipt));
    } else {
        gf_reply_array(x->reply, 0);
    }
    gf_buf_deinit(&message);
    gf_buf_deinit(&receipt);
}

static bool is_crowded(const struct gf_worker *worker)
{
    return gf_survey_above(worker, gf_survey_limit(worker) / COPY_PART) >> GF_SITE_INDEX;
}

static void check_merge(struct gf_exec *x, struct gf_key_edit *edit, uint64_t dropped_ms,
                        struct gf_bytes check)
{
    struct gf_site_merged merged = {0};
    struct gf_linked_key linked;

    gf_departure_reap(edit);
    (void)gf_linked_key_open(&linked, edit);
    if (linked.key.version == 1)
        merged.refusal = "the link has yet to rise to version 2 at this site";
    else if (linked.gaps.dropped_ms <= dropped_ms)
        merged = gf_site_check(&linked.key, check);
    if (merged.refusal)
        gf_linked_key_reply_refusal(x->reply, merged.refusal);
    else
        gf_reply_int(x->reply, (merged.wants_value ? GF_CHECKED_WANTS_VALUE : 0) |
                                   (is_crowded(edit->cause.worker) ? GF_CHECKED_IS_CROWDED : 0));
}

static void message_merge(struct gf_exec *x, struct gf_key_edit *edit, struct gf_bytes message)
{
    struct gf_linked_key linked;
    struct gf_site_merged merged;

    gf_departure_reap(edit);
    edit->cause.is_merge = true;
    merged = gf_site_merge(gf_linked_key_open(&linked, edit), message);
    edit->cause.worker->hints->figures[GF_SITE_INDEX].conflicts_count += merged.lost_count;
    if (merged.lost_count > 0)
        gf_exec_event(x, 0, edit->key, GF_EVENT_GENERIC, "conflict");
    if (merged.refusal && !merged.is_early)
        gf_linked_key_reply_refusal(x->reply, merged.refusal);
    else if (merged.wants_value)
        gf_reply_int(x->reply, (int64_t)(merged.resend_ms ?: x->now_ms));
    else
        gf_reply_int(x->reply, !merged.is_early);
}

void gf_site_step_merge(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    uint64_t side = number_next(x->args);
    uint64_t deadline_ms = number_next(x->args);
    struct gf_bytes message = gf_args_next(x->args);

    if (!link_check(x, edit, link))
        return;
    if (side != !gf_hints_destination(edit->cause.worker, GF_SITE_INDEX)->side)
        gf_reply_error_text(x->reply, "ERR this message is not from the other site");
    else if (gf_site_is_check(message))
        check_merge(x, edit, deadline_ms, message);
    else if (x->now_ms > deadline_ms)
        gf_reply_error_text(x->reply, "TRYAGAIN a message has taken over 30 seconds");
    else if (deadline_ms < gf_gaps_of(edit).deadline_min_ms)
        gf_reply_int(x->reply, 0);
    else if (message.size > 0 &&
             (uint8_t)message.data[0] > gf_linked_key_version_max(edit->cause.worker))
        gf_reply_error_text(x->reply, "ERR the message has a format that this site does not know");
    else
        message_merge(x, edit, message);
}

void gf_site_step_settle(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    struct gf_bytes receipt = gf_args_next(x->args);
    struct gf_linked_key linked;

    if (!link_check(x, edit, link))
        return;
    gf_departure_reap(edit);
    edit->cause.worker->hints->figures[GF_SITE_INDEX].delivered_count++;
    gf_reply_int(x->reply, gf_site_confirm(gf_linked_key_open(&linked, edit), receipt));
}

void gf_site_step_resend(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    uint64_t time_ms = number_next(x->args);
    struct gf_linked_key linked;

    if (!link_check(x, edit, link))
        return;
    gf_departure_reap(edit);
    edit->cause.worker->hints->figures[GF_SITE_INDEX].delivered_count++;
    gf_site_resend(gf_linked_key_open(&linked, edit), time_ms);
    gf_reply_ok(x->reply);
}

/* ---- dropping -------------------------------------------------------------------------------- */

void gf_site_step_drop(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    uint64_t ticket_ms = number_next(x->args);
    bool is_full = number_next(x->args);
    struct gf_linked_key linked;
    struct gf_buf items = {0};
    uint64_t stamp = 0;

    if (!link_check(x, edit, link))
        return;
    gf_departure_reap(edit);
    if (x->now_ms <= ticket_ms)
        stamp = gf_site_drop(gf_linked_key_open(&linked, edit), &items);
    if (stamp != 0)
        gf_gaps_add_dropped(edit, is_full ? GF_BYTES("") : gf_buf_bytes(&items), stamp, ticket_ms);
    edit->cause.worker->hints->figures[GF_SITE_INDEX].dropped_count += stamp != 0;
    gf_buf_deinit(&items);
    gf_reply_int(x->reply, stamp != 0);
}

/* For a key that stands for its partition, and need not be covered. */
static bool partition_link_check(struct gf_exec *x, const struct gf_key_edit *edit, uint64_t link)
{
    const struct gf_destination *site = gf_hints_destination(edit->cause.worker, GF_SITE_INDEX);

    if (!gf_args_finish(x->args, x->reply))
        return false;
    if (!site || site->number != link)
        gf_reply_error_text(x->reply, "ERR this site has no such link");
    return site && site->number == link;
}

static void draft_note(void *keys, struct gf_object *draft)
{
    gf_resp_add_word(keys, gf_object_key(draft));
}

void gf_site_step_fence(struct gf_exec *x, struct gf_key_edit *edit)
{
    struct gf_keyspace *drafts =
        edit->partition->databases[gf_hints_db(edit->cause.worker, GF_HIDDEN_DRAFT)];
    uint64_t link = number_next(x->args);
    uint64_t deadline_ms = number_next(x->args), cursor = 0;
    struct gf_buf keys = {0};

    if (!partition_link_check(x, edit, link))
        return;
    gf_gaps_fence(edit, deadline_ms);
    while (drafts && (cursor = gf_keyspace_scan(drafts, cursor, UINT16_MAX, 0, draft_note, &keys)))
        continue;
    gf_reply_bulk(x->reply, gf_buf_bytes(&keys));
    gf_buf_deinit(&keys);
}

void gf_site_step_forget(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    uint64_t dropped_ms = number_next(x->args);

    if (!partition_link_check(x, edit, link))
        return;
    gf_gaps_forget_dropped(edit, dropped_ms);
    gf_reply_bulk_text(x->reply, "");
}

/* ---- comparing, and waiting ------------------------------------------------------------------ */

static enum gf_site_role role_next(struct gf_args *args)
{
    return (enum gf_site_role)gf_args_next_range(args, 0, GF_SITE_YIELDS_SHARED, GF_MSG_SYNTAX);
}

void gf_site_step_check(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t link = number_next(x->args);
    enum gf_site_role role = role_next(x->args);
    struct gf_linked_key linked;
    struct gf_buf check = {0};

    if (!link_check(x, edit, link))
        return;
    gf_departure_reap(edit);
    gf_site_check_read(gf_linked_key_open(&linked, edit), role, &check);
    gf_reply_bulk(x->reply, gf_buf_bytes(&check));
    gf_buf_deinit(&check);
}

void gf_site_step_adopt(struct gf_exec *x, struct gf_key_edit *edit)
{
    const struct gf_object *object = gf_key_edit_peek(edit, 0, x->now_ms);
    uint64_t link = number_next(x->args);
    enum gf_site_role role = gf_args_left(x->args) > 0 ? role_next(x->args) : GF_SITE_MERGES;
    uint64_t dropped_ms = gf_args_left(x->args) > 0 ? number_next(x->args) : 0;
    const char *reason = NULL;
    struct gf_linked_key linked;

    if (link != 0 && !link_check(x, edit, link))
        return;
    if (link == 0) {
        reason = object ? gf_site_value_refusal(x->keyspace, object) : NULL;
    } else if (gf_gaps_of(edit).dropped_ms <= dropped_ms) {
        reason = gf_site_adopt(gf_linked_key_open(&linked, edit), role);
    }
    if (reason)
        gf_linked_key_reply_refusal(x->reply, reason);
    else
        gf_reply_int(x->reply, is_crowded(edit->cause.worker));
}

static uint64_t hints_count(const struct gf_key_edit *edit, uint32_t hidden)
{
    const struct gf_keyspace *keyspace =
        edit->partition->databases[gf_hints_db(edit->cause.worker, hidden)];

    return keyspace ? gf_keyspace_count(keyspace) : 0;
}

void gf_site_step_age(struct gf_exec *x, struct gf_key_edit *edit)
{
    uint64_t waiting_count = hints_count(edit, GF_SITE_INDEX);
    uint64_t others_count = hints_count(edit, GF_HIDDEN_STAMPS) +
                            hints_count(edit, GF_HIDDEN_ORDER) + hints_count(edit, GF_HIDDEN_DRAFT);
    uint64_t confirmed = gf_survey_confirmed(edit->cause.worker, edit->partition->id);

    gf_reply_array(x->reply, 3);
    gf_reply_int(x->reply, (int64_t)gf_survey_sequence_end(edit->cause.worker));
    gf_reply_int(x->reply, waiting_count > 0 ? (int64_t)confirmed : INT64_MAX);
    gf_reply_int(x->reply, (int64_t)(waiting_count + others_count));
}
