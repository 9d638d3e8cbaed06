/* A client inside the server, which sends CONFIG SET, ACL SETUSER and DELUSER. See acl_edits.h. */
#include "shards/admin/commands/acl_edits.h"

#include <inttypes.h>

#include "core/alloc.h"
#include "core/text.h"
#include "shards/admin/commands/acl_command.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/baseline_file.h"
#include "shards/execution/script_store/change.h"
#include "shards/server.h"
#include "shards/services/outbound/self_client.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"
#include "shards/base/placement/local_map.h"

#define LOOK_NS 2000000u
#define RETRY_NS 250000000u
#define FAILURES_PER_WARNING 40u
#define HASH_OF_NO_PASSWORD "#0000000000000000000000000000000000000000000000000000000000000000"

/* Of one edit. A single node has only MAKE. */
enum step { ASK, MAKE, MARK };

struct gf_acl_edits {
    struct gf_worker *worker;
    bool has_passwords;    /* they are still to be logged ... */
    struct gf_bytes users; /* ... and so is this rest of gf_server.edits */
    bool is_clearing;      /* the command under way empties the options: must_clear_options */
    bool has_cleared;
    enum step step;
    uint64_t seen_count; /* of the baseline at the start */
    uint32_t failures_count;
    struct gf_self_client client;
    struct gf_timer rest; /* before the client is opened */
    struct gf_timer look; /* after the last OK, until this node has caught up */
    uint64_t answered_ns; /* when that came */
    uint64_t compared;    /* gf_access_digest at the last look */
    struct gf_change end;
};

static bool is_done(const struct gf_acl_edits *it)
{
    return !it->has_passwords && it->users.size == 0;
}

static void passwords_put(struct gf_chain *out, const struct gf_settings *own)
{
    struct gf_bytes words[] = {GF_BYTES("CONFIG"),          GF_BYTES("SET"),
                               GF_BYTES("requirepass"),     gf_bytes_of(own->requirepass),
                               GF_BYTES("second-password"), gf_bytes_of(own->second_password)};

    gf_resp_put_request(out, words, GF_COUNT(words));
}

/* While requirepass is set, `default` ends with the passwords of the options, which other ones
 * would replace. Those of its line come before them, to be stored (gf_users_edit.is_own). */
static void rules_format(const struct gf_user *user, struct gf_bytes entry, struct gf_buf *text)
{
    struct gf_user *line = gf_users_entry_parse(entry);

    gf_user_format(line, text);
    gf_user_release(line);
    if (user->id != GF_USER_DEFAULT || user->takes_any_password)
        return;
    gf_buf_add_text(text, " resetpass");
    for (size_t at = 0; at < user->passwords.size; at += GF_PASSWORD_HASH_SIZE)
        gf_text_format(text, " #%.*s", (int)GF_PASSWORD_HASH_SIZE, user->passwords.data + at);
}

static void user_put(struct gf_chain *out, const struct gf_users *users, struct gf_bytes entry,
                     bool clears_options)
{
    struct gf_bytes rules = entry;
    struct gf_bytes name = gf_text_cut(&rules, ' ');
    const struct gf_user *user = gf_users_find(users, name);
    struct gf_buf text = {0};
    uint32_t count = user ? 4 : 3;

    if (user)
        rules_format(user, entry, &text);
    if (clears_options)
        gf_buf_add_text(&text, " " HASH_OF_NO_PASSWORD);
    for (size_t i = 0; i < text.size; i++)
        count += text.data[i] == ' ';
    rules = gf_buf_bytes(&text);
    (void)gf_text_cut(&rules, ' ');
    gf_resp_put_header(out, '*', count);
    gf_resp_put_word(out, GF_BYTES("ACL"));
    gf_resp_put_word(out, user ? GF_BYTES("SETUSER") : GF_BYTES("DELUSER"));
    gf_resp_put_word(out, name);
    if (user)
        gf_resp_put_word(out, GF_BYTES("reset"));
    while (rules.size > 0)
        gf_resp_put_word(out, gf_text_cut(&rules, ' '));
    gf_buf_deinit(&text);
}

/* The leader may still have the passwords of this node's `default` as options. It would not store
 * them then, and this node would have none. So the user is first sent with one hash more, which
 * makes the leader empty the options. */
static bool must_clear_options(const struct gf_acl_edits *it)
{
    const struct gf_worker *worker = it->worker;
    struct gf_bytes entry = it->users;

    return !it->has_cleared && worker->layout.replicates_settings &&
           gf_text_take(&entry, "default ") && !worker->server->edits.has_passwords &&
           !worker->settings.requirepass[0] && !worker->users.default_user->takes_any_password;
}

static void history_put(struct gf_chain *out, const struct gf_acl_edits *it)
{
    struct gf_bytes rest = it->users;
    struct gf_history_mark mark = it->has_passwords
                                      ? gf_history_mark_of_passwords(&it->worker->server->settings)
                                      : gf_history_mark_of(gf_text_cut(&rest, '\t'));
    struct gf_bytes words[3] = {GF_BYTES("ACL"), GF_BYTES("DELUSER")};
    struct gf_buf text = {0};

    if (it->step == ASK)
        gf_text_format(&text, "has %s %" PRIu64, mark.text, it->seen_count);
    else
        gf_text_format(&text, "add %s", mark.text);
    words[2] = gf_buf_bytes(&text);
    gf_resp_put_request(out, words, GF_COUNT(words));
    gf_buf_deinit(&text);
}

static void command_submit(struct gf_acl_edits *it)
{
    struct gf_bytes rest = it->users;
    struct gf_chain out = {0};
    struct gf_buf command = {0};

    GF_ASSERT(!is_done(it));
    it->is_clearing = must_clear_options(it);
    if (it->step != MAKE)
        history_put(&out, it);
    else if (it->has_passwords)
        passwords_put(&out, &it->worker->server->settings);
    else
        user_put(&out, &it->worker->users, gf_text_cut(&rest, '\t'), it->is_clearing);
    gf_buf_take_chain(&command, &out);
    gf_self_client_submit(&it->client, &command, 1);
}

static void end_apply(struct gf_worker *worker, const struct gf_change *change)
{
    (void)change;
    worker->access.has_edits = false;
    gf_acl_apply_settings(worker);
}

static void end_decide(struct gf_worker *keeper, struct gf_change *change)
{
    end_apply(keeper, change);
    gf_change_spread(keeper, change);
}

static void end_done(struct gf_worker *home, struct gf_change *change)
{
    (void)home;
    (void)change;
    gf_log_line(GF_LOG_NOTICE, "the edited users and passwords of the configuration are stored");
}

static bool are_edits_logged(const struct gf_worker *worker)
{
    struct gf_buf logged = {0}, edited = {0};
    struct gf_users users = {0};
    bool is_same;

    (void)gf_users_update(&users, &worker->settings);
    gf_users_format(&users, "", "\n", &logged);
    gf_users_format(&worker->users, "", "\n", &edited);
    is_same = gf_bytes_equal(gf_buf_bytes(&logged), gf_buf_bytes(&edited));
    gf_users_deinit(&users);
    gf_buf_deinit(&logged);
    gf_buf_deinit(&edited);
    return is_same;
}

/* A later command may have replaced the edits. But what a follower has heard of its leader's values
 * can be an election timeout old. In a spread cluster, the OK covers all nodes with a lease. */
static bool is_current(const struct gf_acl_edits *it)
{
    const struct gf_worker *worker = it->worker;
    uint64_t now_ns = worker->core->now_ns;

    if (!worker->layout.replicates_settings)
        return now_ns < gf_local_lease_end_ns(worker);
    return !worker->access.is_unconfirmed &&
           now_ns > it->answered_ns + worker->settings.cluster_election_timeout * 1000000u;
}

static void look_fired(struct gf_timer *timer)
{
    struct gf_acl_edits *it = gf_container(timer, struct gf_acl_edits, look);
    struct gf_worker *worker = it->worker;

    if (is_current(it) || (it->compared != gf_access_digest(worker) && are_edits_logged(worker))) {
        gf_baseline_file_renew(worker->server, worker->core->driver, &worker->settings);
        if (atomic_load(&worker->server->stopping) == 0)
            gf_change_start(worker, &it->end);
    } else if (atomic_load(&worker->server->stopping) == 0) {
        it->compared = gf_access_digest(worker);
        gf_timer_start(worker->core, timer, LOOK_NS);
    }
}

static void edit_pop(struct gf_acl_edits *it)
{
    if (!it->has_passwords)
        (void)gf_text_cut(&it->users, '\t');
    it->has_passwords = false;
    it->step = it->worker->layout.has_peers ? ASK : MAKE;
}

/* Returns whether the next command can follow. */
static bool reply_take(struct gf_acl_edits *it, struct gf_bytes reply)
{
    if (gf_text_take(&reply, "-")) {
        if (++it->failures_count % FAILURES_PER_WARNING == 0)
            gf_log_line(GF_LOG_WARNING,
                        "the edited users and passwords hold only on this node so far: %.*s",
                        (int)reply.size - 2, reply.data);
        return false;
    }
    if (it->step == ASK && !gf_text_take(&reply, ":1"))
        it->step = MAKE;
    else if (it->step == MAKE && it->is_clearing)
        it->has_cleared = true;
    else if (it->step == MAKE && it->worker->layout.has_peers)
        it->step = MARK;
    else
        edit_pop(it);
    if (!is_done(it))
        return true;
    it->answered_ns = it->worker->core->now_ns;
    look_fired(&it->look);
    return false;
}

static void client_pumped(struct gf_self_client *client)
{
    struct gf_acl_edits *it = gf_container(client, struct gf_acl_edits, client);

    if (!client->is_open) {
        if (!is_done(it))
            gf_timer_start(it->worker->core, &it->rest, RETRY_NS);
    } else if (gf_bridge_replies(&client->bridge).size > 0) {
        if (reply_take(it, gf_bridge_replies(&client->bridge)))
            command_submit(it);
        else
            gf_self_client_hang_up(client);
        gf_bridge_consume(&client->bridge);
    } else if (!gf_self_client_is_busy(client) && !client->closes) {
        gf_self_client_hang_up(client); /* there was no memory for the reply */
    }
}

static void rest_fired(struct gf_timer *timer)
{
    struct gf_acl_edits *it = gf_container(timer, struct gf_acl_edits, rest);
    struct gf_worker *worker = it->worker;

    if (atomic_load(&worker->server->stopping) != 0)
        return;
    if (gf_loading_is_on(worker)) {
        gf_timer_start(worker->core, timer, LOOK_NS);
        return;
    }
    gf_self_client_open(&it->client, worker, client_pumped);
    command_submit(it);
}

void gf_acl_edits_init(struct gf_worker *worker)
{
    struct gf_acl_edits *it;

    if (!worker->access.has_edits || worker->core->id != 0)
        return;
    it = worker->access.edits = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));
    *it = (struct gf_acl_edits){
        .worker = worker,
        .has_passwords = worker->server->edits.has_passwords,
        .users = gf_buf_bytes(&worker->server->edits.users),
        .step = worker->layout.has_peers ? ASK : MAKE,
        .seen_count = gf_baseline_file_seen(worker),
        .rest.fired = rest_fired,
        .look.fired = look_fired,
        .end = {.decide = end_decide, .apply = end_apply, .done = end_done},
    };
    gf_timer_start(worker->core, &it->rest, LOOK_NS);
}

void gf_acl_edits_deinit(struct gf_worker *worker)
{
    if (!worker->access.edits)
        return;
    gf_timer_stop(worker->core, &worker->access.edits->rest);
    gf_timer_stop(worker->core, &worker->access.edits->look);
    gf_free(GF_MEMORY_OTHER, worker->access.edits);
}
