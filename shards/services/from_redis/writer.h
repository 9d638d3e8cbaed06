/* The sink that runs commands on this server, through a connection of the source's user.
 *
 * They go in batches of 512 KB. An error in any reply ends the attempt; the rest of that batch may
 * have run by then. All calls are for one routine, and may wait.
 */
#pragma once

#include "shards/services/from_redis/attempt.h"
#include "shards/services/from_redis/sink.h"
#include "shards/services/outbound/self_client.h"

struct gf_source_writer {
    struct gf_sink sink;
    struct gf_attempt *attempt;
    struct gf_self_client client;
    struct gf_buf batch;
    uint32_t count;       /* of the commands that end in it */
    struct gf_buf labels; /* for each of those: a byte with a size, and its name and key */
    char *refusal;        /* gets a lasting error, which then does not end the attempt; or NULL */
};

void gf_source_writer_open(struct gf_source_writer *writer, struct gf_attempt *attempt);
void gf_source_writer_close(struct gf_source_writer *writer);

/* gf_source_writer_flush - until all commands are answered. false: the attempt has ended. */
bool gf_source_writer_flush(struct gf_source_writer *writer);

/* gf_source_writer_is_refused - runs one command that may fail, on a writer of its own. An error
 * that will pass still ends the attempt, and is no refusal. */
bool gf_source_writer_is_refused(struct gf_attempt *attempt, const struct gf_bytes *words,
                                 uint32_t count, char ret_error[GF_SOURCE_WHY_MAX]);
