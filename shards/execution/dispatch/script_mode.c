/* The checks of redis.call. See script_mode.h. */
#include "shards/execution/dispatch/script_mode.h"

#include "modules/trait.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/worker.h"

/* COMMAND INFO has the flags of Redis 7.0. Since 7.2, commands that would wait answer at once. */
static bool is_forbidden(const struct gf_command *command)
{
    return (command->flags & GF_NOSCRIPT) && !(command->flags & GF_POPS) &&
           !(command->traits & GF_SCRIPT_OK);
}

enum gf_admission_verdict gf_script_mode_check_allowed(struct gf_admission *a)
{
    if (!is_forbidden(a->command))
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, GF_MSG_SCRIPT_FORBIDDEN);
    return GF_ADMIT_REFUSE;
}

/* Only the first write can be refused for lack of room: a script is not stopped halfway. */
static enum gf_message_id why_no_room(const struct gf_admission *a)
{
    uint32_t flags = a->command->flags;

    if (flags & GF_GROWS) /* eviction keeps up with it */
        (void)gf_worker_has_room(a->worker, gf_words_size(a->words, a->words_count));
    if (a->script.has_begun)
        return GF_MSG_NONE;
    if ((flags & GF_GROWS) && a->script.lacks_memory)
        return GF_MSG_OOM;
    if ((a->worker->attention & GF_ATTENTION_DISK) &&
        gf_durable_admits(a->worker, flags) == GF_DURABLE_FULL)
        return GF_MSG_DISK_FULL;
    return GF_MSG_NONE;
}

enum gf_admission_verdict gf_script_mode_check_write(struct gf_admission *a)
{
    enum gf_message_id why;

    if (!(a->command->flags & (GF_WRITE | GF_MAY_REPLICATE)))
        return GF_ADMIT_GO;
    why = a->script.read_only ? GF_MSG_SCRIPT_READ_ONLY : why_no_room(a);
    if (why == GF_MSG_NONE)
        return GF_ADMIT_GO;
    gf_reply_error(a->reply, why);
    return GF_ADMIT_REFUSE;
}
