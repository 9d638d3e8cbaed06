/* Checks the target, keeps the claim, and outlasts failures. See backup_claim.h. */
#include "tools/backup_claim.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/list.h"
#include "core/text.h"
#include "shards/base/settings/destinations.h"
#include "shards/services/courier/site_epoch.h"
#include "tools/backup_text.h"
#include "tools/progress.h"
#include "tools/server_facts.h"

#define TIMEOUT_S 60 /* for an answer */
#define PEER_TIMEOUT_S 5
#define PATIENCE_MS 60000u
#define RETRY_MS 200u
#define COPY_WAIT_MS 5000u
#define COPIES_DEFAULT 3u
#define BULK_SIZE_DEFAULT (512u << 20)
#define REQUEST_OVERHEAD 65536u /* bytes of a RESTORE beside its value */

struct attempt {
    struct backup_claim *claim;
    void (*step)(void *context);
    void *context;
};

struct census {
    struct backup_claim *claim;
    uint64_t keys_count;
};

/* ---- trying ---------------------------------------------------------------------------------- */

/* Returns the rest of the value. The time is 0 if it is no claim. */
static struct gf_bytes value_parse(struct client_element value, uint64_t *id, uint64_t *time_ms)
{
    struct gf_bytes rest = value.type == '$' && value.number > 0 ? value.text : GF_BYTES("");

    if (!gf_bytes_parse_u64(gf_text_cut(&rest, ' '), id) ||
        !gf_bytes_parse_u64(gf_text_cut(&rest, ' '), time_ms))
        *id = *time_ms = 0;
    return rest;
}

/* From here, an address that the cluster names may lead to another server. */
static void attempt_run(void *context)
{
    const struct attempt *attempt = context;
    struct backup_claim *claim = attempt->claim;
    uint64_t id, time_ms;

    if (!claim->link.is_open && claim->link.options.host == claim->host) {
        backup_link_add(&claim->link, "GET " BACKUP_CLAIM_KEY);
        (void)value_parse(backup_link_read_any(&claim->link), &id, &time_ms);
        if (time_ms == 0 && claim->is_ending)
            return;
        if (time_ms == 0 || time_ms != claim->time_ms || id != claim->id)
            client_fail(CLIENT_FAILED, "%s:%s does not have this restore", claim->host,
                        claim->port);
    }
    attempt->step(attempt->context);
}

/* Every second try goes to the node that the user has named. */
static void contact_change(struct backup_claim *claim, uint32_t tries)
{
    const struct backup_nodes *peers = &claim->peers;
    const struct backup_node *peer =
        peers->count > 1 && tries % 2 == 0 ? &peers->all[tries / 2 % (peers->count - 1)] : NULL;

    claim->link.options.host = peers->options.host;
    claim->link.options.port = peers->options.port;
    if (peer && peer->runs && claim->time_ms != 0) {
        claim->link.options.host = memcpy(claim->host, peer->host, sizeof(claim->host));
        claim->link.options.port = memcpy(claim->port, peer->port, sizeof(claim->port));
    }
}

void backup_claim_try(struct backup_claim *claim, void (*step)(void *context), void *context)
{
    struct attempt attempt = {.claim = claim, .step = step, .context = context};
    char why[CLIENT_WHY_MAX];
    uint64_t end_ms = 0;

    for (uint32_t tries = 1; !client_try(attempt_run, &attempt, why); tries++) {
        backup_link_close(&claim->link);
        claim->failures_count++;
        claim->room.allowance_size = 0;
        if (tries == 1)
            end_ms = progress_now_ms() + PATIENCE_MS;
        if (tries == 1 && !claim->is_quiet)
            fprintf(stderr, "trying again: %s\n", why);
        if (tries % 2 == 0 && progress_now_ms() >= end_ms)
            client_stop("%s", why);
        progress_rest(RETRY_MS);
        contact_change(claim, tries);
    }
}

/* Waits until the writes so far are on the leader's disk, and on those of a majority. UNBLOCKED
 * says that a failover may have lost some. A server without a log refuses, or answers 0. */
static void writes_await(struct backup_claim *claim)
{
    struct client_element answer;
    bool is_stored, is_copied;

    backup_link_add(&claim->link, "WAITAOF 1 %u %u", claim->followers_count,
                    (uint64_t)COPY_WAIT_MS);
    backup_link_drain(&claim->link, 1);
    answer = backup_link_read_any(&claim->link);
    if (answer.type != '*' || answer.number != 2) {
        client_skip(&claim->link.client, &answer);
        return;
    }
    is_stored = client_read(&claim->link.client).number > 0;
    is_copied = client_read(&claim->link.client).number >= (int64_t)claim->followers_count;
    if (claim->has_log && !is_stored)
        client_fail(CLIENT_FAILED, "the target has not confirmed that the keys are on its disk");
    if (claim->has_log && !is_copied)
        client_fail(CLIENT_FAILED, "the target has not confirmed that a majority has the keys");
}

static void value_set(struct backup_claim *claim)
{
    struct gf_buf value = {0};

    gf_text_format(&value, "%" PRIu64 " %" PRIu64, claim->id, claim->time_ms);
    if (claim->torn.size > 0) {
        gf_buf_add_text(&value, " ");
        gf_buf_add(&value, gf_buf_bytes(&claim->torn));
    }
    backup_link_add(&claim->link, "SELECT 0");
    backup_link_add(&claim->link, "SET " BACKUP_CLAIM_KEY " %b", gf_buf_bytes(&value));
    gf_buf_deinit(&value);
}

static void renew_step(void *context)
{
    value_set(context);
    writes_await(context);
}

/* The claim may be among the evicted keys, and the next run needs it. One try will do: a target
 * that refuses the write for lack of memory evicts only keys with an expiry. */
static void room_evicted(struct backup_room *room)
{
    char why[CLIENT_WHY_MAX];

    (void)client_try(renew_step, gf_container(room, struct backup_claim, room), why);
}

/* ---- opening --------------------------------------------------------------------------------- */

static uint64_t keys_count(struct backup_claim *claim)
{
    uint64_t count = 0;

    for (uint64_t db = 0; db < claim->databases_count; db++) {
        backup_link_add(&claim->link, "SELECT %u", db);
        count += (uint64_t)backup_link_ask(&claim->link, "DBSIZE").number;
    }
    return count;
}

/* A user who may not see the option gets `otherwise`. */
static uint64_t option_ask(struct backup_link *link, const char *name, uint64_t otherwise)
{
    struct client_element answer;
    uint64_t value;

    backup_link_add(link, "CONFIG GET %b", gf_bytes_of(name));
    answer = backup_link_read_any(link);
    if (answer.type != '*' || answer.number != 2)
        return otherwise;
    (void)client_read(&link->client);
    return gf_bytes_parse_u64(client_read(&link->client).text, &value) ? value : otherwise;
}

/* A spread cluster with fewer nodes than copies has a copy on each. */
static uint64_t copies_ask(struct backup_claim *claim, uint64_t nodes_count)
{
    uint64_t count =
        option_ask(&claim->link, claim->room.is_spread ? "cluster-copies" : "cluster-size", 0);

    count = count > 0 ? count : COPIES_DEFAULT;
    return claim->room.is_spread && nodes_count < count ? nodes_count : count;
}

static void facts_step(void *context)
{
    struct backup_claim *claim = context;
    struct backup_link *link = &claim->link;
    struct gf_bytes info = backup_link_ask(link, "INFO").text;
    uint64_t nodes_count = backup_field_number(info, "\ncluster_nodes:");
    uint64_t request_size_max;
    bool has_copies;

    if (backup_field(info, "\ngofish_version:").size == 0)
        client_stop("the target is no go-fish: restore into a directory, and export an RDB file");
    if (backup_field(info, "\nport_of_core:").size > 0)
        client_stop("this port shows the keys of one core: use the node's main port");
    claim->room.is_spread = backup_field(info, "\ncluster_map_version:").size > 0;
    claim->has_log = backup_field_number(info, "\naof_enabled:") > 0;
    has_copies = claim->room.is_spread || backup_field(info, "\ncluster_version:").size > 0;
    claim->room.peers = has_copies && !claim->room.is_spread ? &claim->peers : NULL;
    claim->followers_count = has_copies ? copies_ask(claim, nodes_count) / 2 : 0;
    claim->bulk_size_max = option_ask(link, "proto-max-bulk-len", BULK_SIZE_DEFAULT);
    request_size_max = option_ask(link, "client-query-buffer-limit", UINT64_MAX);
    if (request_size_max > REQUEST_OVERHEAD &&
        request_size_max - REQUEST_OVERHEAD < claim->bulk_size_max)
        claim->bulk_size_max = request_size_max - REQUEST_OVERHEAD;
    for (claim->databases_count = 1; claim->databases_count < SERVER_DATABASES_MAX;
         claim->databases_count++) {
        backup_link_add(link, "SELECT %u", claim->databases_count);
        if (backup_link_read_any(link).type == '-')
            break;
    }
    backup_room_look(&claim->room);
}

static void claim_read_step(void *context)
{
    struct backup_claim *claim = context;
    struct gf_bytes torn;
    uint64_t count;

    backup_link_add(&claim->link, "SELECT 0");
    torn = value_parse(backup_link_ask(&claim->link, "GET " BACKUP_CLAIM_KEY), &claim->id,
                       &claim->time_ms);
    claim->torn.size = 0;
    gf_buf_add(&claim->torn, torn);
    count = claim->time_ms == 0 ? keys_count(claim) : 0;
    if (count > 0)
        client_stop("the target is not empty: it has %" PRIu64
                    " keys, and a restore overwrites nothing",
                    count);
}

void backup_claim_open(struct backup_claim *claim, const struct client_options *options,
                       bool is_quiet)
{
    *claim = (struct backup_claim){.room = {.link = &claim->link, .evicted = room_evicted},
                                   .is_quiet = is_quiet};
    backup_link_init(&claim->link, "the target", *options);
    claim->link.options.timeout_s = TIMEOUT_S;
    backup_nodes_init(&claim->peers, options, PEER_TIMEOUT_S);
    client_wait(backup_link_connect(&claim->link), is_quiet);
    backup_claim_try(claim, facts_step, claim);
    backup_claim_try(claim, claim_read_step, claim);
    if (claim->room.is_spread)
        (void)backup_nodes_describe(&claim->peers); /* a cache does not; then none stands in */
    backup_link_close(&claim->link);                /* it would be idle for long */
}

void backup_claim_close(struct backup_claim *claim)
{
    backup_link_close(&claim->link);
    backup_room_deinit(&claim->room);
    backup_nodes_deinit(&claim->peers);
    gf_buf_deinit(&claim->torn);
}

/* ---- the claim ------------------------------------------------------------------------------- */

void backup_claim_demand(const struct backup_claim *claim, uint64_t id, uint64_t time_ms)
{
    if (claim->time_ms != 0 && (claim->id != id || claim->time_ms != time_ms))
        client_stop("the target is not empty: it has an unfinished restore of other data, of %s. "
                    "Finish that one, or send FLUSHALL",
                    backup_time_text(claim->time_ms).text);
}

struct trace {
    struct backup_link *link;
    const struct gf_destination *site;
};

/* A target with another error is older or has no log, and so cannot be linked that way either. */
static void trace_step(void *context)
{
    const struct trace *trace = context;
    uint64_t facts[GF_FACTS_COUNT] = {0};
    struct client_element answer;

    backup_link_add(trace->link, "SITE.HELLO %b 0 0 RESTORED", trace->site->home);
    answer = backup_link_read_any(trace->link);
    if (answer.type == '-' && gf_text_take(&answer.text, "NOPERM"))
        client_stop("the backup is of a linked site, so the tool's user needs SITE.HELLO");
    for (int64_t i = 0; answer.type == '*' && i < answer.number; i++) {
        uint64_t number = (uint64_t)client_read(&trace->link->client).number;

        if (i < GF_FACTS_COUNT)
            facts[i] = number;
    }
    if (gf_site_epoch_first_number(facts[GF_FACT_LINK], facts[GF_FACT_EPOCH_MS]) ==
        gf_site_epoch_first_number(trace->site->number, trace->site->epoch_ms))
        client_stop("the other site has linked the target again, and gives it its newer keys");
}

void backup_claim_leave_trace(struct backup_claim *claim, struct gf_bytes line)
{
    struct gf_destinations *all = line.size > 0 ? gf_destinations_create(line) : NULL;

    if (all)
        backup_claim_try(claim, trace_step,
                         &(struct trace){&claim->link, &all->all[GF_SITE_INDEX]});
    gf_destinations_destroy(all);
}

void backup_claim_touch(struct backup_claim *claim)
{
    backup_link_add(&claim->link, "SELECT 0");
    backup_link_add(&claim->link, "TOUCH " BACKUP_CLAIM_KEY);
}

void backup_claim_note(struct backup_claim *claim, uint64_t db, const struct gf_bytes *key)
{
    if (!key)
        writes_await(claim);
    claim->torn.size = 0;
    if (key) {
        gf_text_format(&claim->torn, "%" PRIu64 " ", db);
        gf_buf_add(&claim->torn, *key);
    }
    value_set(claim);
    backup_link_add(&claim->link, "SELECT %u", db);
    writes_await(claim);
}

static void begin_step(void *context)
{
    struct backup_claim *claim = context;
    struct gf_bytes key = gf_buf_bytes(&claim->torn);

    if (key.size > 0) {
        backup_link_add(&claim->link, "SELECT %b", gf_text_cut(&key, ' '));
        backup_link_add(&claim->link, "UNLINK %b", key);
    }
    backup_claim_note(claim, 0, NULL);
}

/* Reading the backup has taken time, so the first call looks at the target again. */
void backup_claim_begin(struct backup_claim *claim, uint64_t id, uint64_t time_ms)
{
    if (!claim->room.forbids_evictions)
        backup_claim_try(claim, claim_read_step, claim);
    backup_claim_demand(claim, id, time_ms);
    claim->id = id;
    claim->time_ms = time_ms;
    claim->room.forbids_evictions = true;
    backup_claim_try(claim, begin_step, claim);
}

static void count_step(void *context)
{
    struct census *census = context;
    struct backup_claim *claim = census->claim;
    uint64_t own_count, count;

    writes_await(claim);
    backup_room_look(&claim->room);
    backup_link_add(&claim->link, "SELECT 0");
    own_count = (uint64_t)backup_link_ask(&claim->link, "EXISTS " BACKUP_CLAIM_KEY).number;
    count = keys_count(claim);
    census->keys_count = count > own_count ? count - own_count : 0;
}

uint64_t backup_claim_count(struct backup_claim *claim)
{
    struct census census = {.claim = claim};

    backup_claim_try(claim, count_step, &census);
    return census.keys_count;
}

static void end_step(void *context)
{
    struct backup_claim *claim = context;

    backup_link_add(&claim->link, "SELECT 0");
    backup_link_add(&claim->link, "DEL " BACKUP_CLAIM_KEY);
    writes_await(claim);
}

static void health_step(void *context)
{
    struct backup_claim *claim = context;

    server_await_whole(backup_link_connect(&claim->link));
}

void backup_claim_end(struct backup_claim *claim)
{
    char why[CLIENT_WHY_MAX];

    claim->is_ending = true;
    backup_claim_try(claim, end_step, claim);
    (void)client_try(health_step, claim, why); /* the restore is whole in any case */
}
