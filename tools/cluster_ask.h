/* What the two halves of tools/cluster share: asking a node, and reading "name=value" in its
 * answer.
 *
 * What goes wrong ends the program, as in client.h.
 */
#pragma once

#include "tools/client.h"

#define TEXT_MAX 272 /* a host and its port */

/* Exit statuses, beside those of client.h. */
#define STATUS_DEGRADED 3
#define STATUS_NO_LEADER 4
#define STATUS_MOVING 5

/* ask_limit - the program fails after so many seconds; 0 takes the limit back. */
void ask_limit(unsigned seconds);

/* ask - `words` ends at the first NULL. The answer is valid until the next call. */
struct gf_bytes ask(struct client *client, const char *const *words);

/* ask_to_confirm - the program fails unless the operator types this word. */
void ask_to_confirm(const char *action);

/* text_after - the text behind `label`, up to the first of `ends`; empty if there is no such
 * label. */
struct gf_bytes text_after(struct gf_bytes text, const char *label, const char *ends);

/* number_after - the program fails if there is none.
 * figure_after - 0 if the node or its release has no such figure. */
int64_t number_after(struct gf_bytes text, const char *label);
int64_t figure_after(struct gf_bytes text, const char *label);
