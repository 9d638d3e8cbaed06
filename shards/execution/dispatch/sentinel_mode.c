/* The commands of sentinel-port. See sentinel_mode.h. */
#include "shards/execution/dispatch/sentinel_mode.h"

#include "modules/trait.h"
#include "shards/base/users/history.h"
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

#define SUBSCRIPTIONS_MAX 128u /* Redis Sentinel has some fifty channels */

static const struct offer {
    const char *name;
    const char *subcommand; /* NULL: any */
} offers[] = {
    {.name = "SENTINEL"},
    {.name = "SUBSCRIBE"},
    {.name = "UNSUBSCRIBE"},
    {.name = "PSUBSCRIBE"},
    {.name = "PUNSUBSCRIBE"},
    {.name = "PING"},
    {.name = "INFO"},
    {.name = "ROLE"},
    {.name = "AUTH"},
    {.name = "HELLO"},
    {.name = "RESET"},
    {.name = "QUIT"},
    {.name = "CLIENT", .subcommand = "ID"},
    {.name = "CLIENT", .subcommand = "INFO"},
    {.name = "CLIENT", .subcommand = "GETNAME"},
    {.name = "CLIENT", .subcommand = "SETNAME"},
    {.name = "CLIENT", .subcommand = "SETINFO"},
};

static bool is_offered(const struct gf_bytes *words, uint32_t count)
{
    for (const struct offer *offer = offers; offer < offers + GF_COUNT(offers); offer++) {
        if (gf_bytes_is(words[0], offer->name) &&
            (!offer->subcommand || (count > 1 && gf_bytes_is(words[1], offer->subcommand))))
            return true;
    }
    return false;
}

enum gf_admission_verdict gf_sentinel_mode_check_offered(struct gf_admission *a)
{
    if (!a->command || is_offered(a->words, a->words_count))
        return GF_ADMIT_GO;
    gf_reply_error_unknown(a->reply, a->words, a->words_count);
    return GF_ADMIT_REFUSE;
}

static bool subscribes_too_much(const struct gf_admission *a)
{
    uint32_t count = a->worker->request_hooks->subscriptions_count(a->conn);

    return (a->command->traits & GF_SUBSCRIBES) && count + a->words_count - 1 > SUBSCRIPTIONS_MAX;
}

/* A change of the leader closes connections, so it must not be easier to get than the data. */
static bool bypasses_password(const struct gf_admission *a)
{
    const struct gf_settings *settings = &a->worker->settings;
    bool leader_may_have_one =
        a->worker->access.is_unconfirmed && a->worker->view.leader != GF_NO_SEAT;

    return (a->command->traits & GF_MOVES_LEADER) && !settings->sentinel_password[0] &&
           (settings->requirepass[0] || !gf_history_is_all(settings) || leader_may_have_one);
}

enum gf_admission_verdict gf_sentinel_mode_check_allowed(struct gf_admission *a)
{
    if (subscribes_too_much(a))
        gf_reply_error(a->reply, GF_MSG_SENTINEL_SUBSCRIPTIONS);
    else if (bypasses_password(a))
        gf_reply_error(a->reply, GF_MSG_SENTINEL_IS_OPEN);
    else
        return GF_ADMIT_GO;
    return GF_ADMIT_REFUSE;
}
