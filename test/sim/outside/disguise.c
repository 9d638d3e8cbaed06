/* In the place of shards/services/from_redis/primaries.c: it reads a go-fish's INFO as that of a
 * Redis.
 *
 * REPLICAOF refuses a go-fish, whose INFO does not tell where the stream of one replica ends. Each
 * question still crosses the network, and only the text of its answer is replaced.
 */
#include <inttypes.h>
#include <stdio.h>

#include "shards/services/from_redis/copy.h"
#include "shards/services/to_redis/roster.h"
#include "shards/worker.h"
#include "sim/outside/outside.h"

static struct gf_bytes disguised_reply(struct gf_dialog *dialog);

#define gf_dialog_reply disguised_reply
/* NOLINTNEXTLINE(bugprone-suspicious-include): this file takes its place */
#include "shards/services/from_redis/primaries.c"
#undef gf_dialog_reply

/* An address ends with its seat. */
static struct gf_replicas replicas_of(const struct gf_source_copy *copy)
{
    const struct sim_member *asker =
        gf_container(copy->attempt.worker->server, struct sim_member, node.server);
    const struct sim_member *source =
        &asker->cluster->members[strrchr(copy->address.host, '.')[1] - '0'];

    return source->runs ? gf_roster_read(source->node.server.roster) : (struct gf_replicas){0};
}

static struct gf_bytes disguised_reply(struct gf_dialog *dialog)
{
    const struct gf_source_copy *copy =
        gf_container(dialog->attempt, struct gf_source_copy, attempt);
    struct gf_bytes reply = gf_dialog_reply(dialog);
    struct gf_replicas fed = replicas_of(copy);
    char *text = (char *)reply.data;

    if (!gf_resp_is(reply, '$'))
        return reply;
    snprintf(text, reply.size,
             "$\r\ncluster_enabled:0\r\nmaster_replid:%s\r\nmaster_repl_offset:%" PRIu64 "\r\n",
             copy->appliers && fed.count == 1 ? copy->appliers[0].link.id : "", fed.offset);
    return gf_bytes_of(text);
}
