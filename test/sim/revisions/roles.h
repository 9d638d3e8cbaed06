/* The actors beside the holders: writers, readers, watchers, one that deletes a second tree again
 * and again, and one that writes ordinary keys on several cores. */
#pragma once

#include "sim/revisions/actors.h"

#define SIM_SHORT_HISTORY "4096" /* bytes */

void sim_roles_add(struct sim_cast *cast);

/* sim_watchers_are_current - each has seen every known change of its paths. */
bool sim_watchers_are_current(void);

/* sim_watchers_rewind - the one that watches all paths begins again. It must not be playing. */
void sim_watchers_rewind(void);
