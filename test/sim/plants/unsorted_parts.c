/* A planted fault: a core runs the parts of multicasts in the order of its rings. In the place of
 * core/multicast.c. */
#include "core/list.h"

#define gf_list_insert_before(place, link) gf_list_push_back(due, link)
#include "core/multicast.c"
