/* Included by the copies of the server's files that have planted faults. */
#pragma once

#include <stdbool.h>

/* sim_is_planted - the environment variable SIM_PLANT names this fault. */
bool sim_is_planted(const char *name);
