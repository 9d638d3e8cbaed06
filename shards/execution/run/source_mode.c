/* See source_mode.h. */
#include "shards/execution/run/source_mode.h"

#include "core/text.h"
#include "shards/base/placement/local_map.h"
#include "shards/worker.h"

#define ERROR_HEAD_SIZE 64u /* bytes that tell one error from another */

uint64_t gf_source_mode_user(const struct gf_worker *worker)
{
    return GF_USER_SOURCE(gf_local_map(worker)->leader_life);
}

bool gf_source_mode_is_stale(const struct gf_worker *worker, uint64_t user)
{
    return GF_USER_IS_SOURCE(user) && user != gf_source_mode_user(worker);
}

/* While the data is the source's, nobody else writes keys, except for the couriers. */
static bool is_write_of_source(const struct gf_worker *worker, const struct gf_command *command)
{
    return worker->source_clock.lag_ms != 0 &&
           (command->flags & (GF_WRITE | GF_HOME)) == GF_WRITE &&
           !(command->more_flags & GF_EDITS_HINTS);
}

void gf_source_mode_note_error(struct gf_worker *worker, const struct gf_command *command,
                               enum gf_message_id error)
{
    if ((error == GF_MSG_OOM || error == GF_MSG_DISK_FULL || error == GF_MSG_HINTS_FULL) &&
        is_write_of_source(worker, command))
        worker->source_clock.refusal = error;
}

enum gf_message_id gf_source_mode_refusal(const struct gf_worker *worker,
                                          const struct gf_command *command)
{
    return is_write_of_source(worker, command) ? worker->source_clock.refusal : GF_MSG_NONE;
}

/* Each primary of a cluster passes the same FUNCTION DELETE on. RedisBloom passes on the items
 * that a full filter has refused. */
bool gf_source_mode_is_failure(struct gf_bytes reply)
{
    return gf_text_take(&reply, "-") && !gf_text_take(&reply, "ERR Library not found") &&
           !gf_text_take(&reply, "ERR non scaling filter is full");
}

/* Only BF.MADD and its kind have an error in an array, as its last element, behind booleans. */
bool gf_source_mode_has_failed(const struct gf_command *command, struct gf_chain *reply)
{
    bool is_bloom = strncmp(command->name, "BF.", 3) == 0;
    char error[ERROR_HEAD_SIZE];
    size_t size = 0;

    gf_chain_seal(reply);
    for (const struct gf_chunk *chunk = reply->first; chunk; chunk = chunk->next) {
        struct gf_bytes bytes = gf_chunk_bytes(chunk);

        for (size_t i = 0; i < bytes.size && size < sizeof(error); i++) {
            if (size > 0 || bytes.data[i] == '-')
                error[size++] = bytes.data[i];
            else if (!is_bloom)
                return false;
        }
    }
    return size > 0 && gf_source_mode_is_failure((struct gf_bytes){error, size});
}
