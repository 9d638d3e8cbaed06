/* client-output-buffer-limit: how much may wait for a client that does not take it.
 *
 * What is set names some classes of clients; the others keep what they have.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Of one class of clients. */
struct gf_output_limit {
    uint64_t hard_size; /* bytes; 0 = none */
    uint64_t soft_size; /* bytes; 0 = none */
    uint64_t soft_ns;   /* how long it may stay over soft_size */
};

/* In Redis's order. The hard limit for replicas bounds the notes of to_redis/tap.h. */
enum gf_output_class { GF_OUTPUT_NORMAL, GF_OUTPUT_REPLICA, GF_OUTPUT_PUBSUB, GF_OUTPUT_CLASSES };

/* gf_output_limit_parse - "normal 1gb 256mb 60 replica 0 0 0": classes and their limits.
 *
 * limits     GF_OUTPUT_CLASSES of them; those that are named change, when all is well
 * Returns    NULL, or what is wrong in Redis's words
 */
const char *gf_output_limit_parse(const char *text, struct gf_output_limit *limits);

/* gf_output_limit_format - all classes, as Redis shows them. Returns the size; terminated. */
#define GF_OUTPUT_LIMIT_TEXT_MAX 224
size_t gf_output_limit_format(const struct gf_output_limit *limits, char *text);
