/* Chooses the planted fault. See planted.h. */
#include "sim/cluster/plants/planted.h"

#include <stdlib.h>
#include <string.h>

bool sim_is_planted(const char *name)
{
    static const char *chosen;

    if (!chosen)
        chosen = getenv("SIM_PLANT");
    if (!chosen)
        chosen = "";
    return strcmp(name, chosen) == 0;
}
