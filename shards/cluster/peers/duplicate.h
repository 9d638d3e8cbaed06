/* How a process finds out that another one runs with the same id, from a copy of its directory.
 *
 * The options cannot show that: a copy may have the very same ones. But a node that refuses a
 * caller says whether it has just heard the holder of that id. The caller's own former process
 * cannot be heard for long. So a caller that keeps getting this answer is a duplicate. It marks its
 * directory and ends, or else it would take the holder's place at that one's next restart.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_charter;
struct gf_driver;
struct gf_worker;

#define GF_DUPLICATE_HEARD_NS UINT64_C(1000000000) /* what "just heard" means */
#define GF_DUPLICATE_REFUSAL "another process with this node's id has a lease"

/* Such answers in a row. Zeroed at first. */
struct gf_duplicate_signs {
    uint64_t first_ns;
    uint64_t last_ns;
};

/* gf_duplicate_note - on core 0: such an answer has come from a node that has never accepted this
 * process. It may end the process. */
void gf_duplicate_note(struct gf_duplicate_signs *signs, struct gf_worker *worker);

/* gf_duplicate_is_marked - under this charter. It blocks. */
bool gf_duplicate_is_marked(const struct gf_charter *charter, struct gf_driver *driver,
                            const char *dir);
