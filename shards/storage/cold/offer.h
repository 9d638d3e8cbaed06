/* Lets values go out of a partition in the middle of an entry of the log.
 *
 * Such a partition is locked or hidden, and a paused command may point into it. But one entry can
 * hold more than fits into memory. So between two steps, the replay offers its partition.
 */
#pragma once

#include <stdbool.h>

#include "core/list.h"

struct gf_partition;
struct gf_worker;

struct gf_cold_offer {
    struct gf_link link;            /* gf_cold.offers */
    struct gf_partition *partition; /* served, followed, or a second one of a served partition */
    bool has_all;                   /* also all served ones, which the replay has locked */
};

/* gf_cold_offer_open - until gf_cold_offer_close, the partition's objects may move. */
void gf_cold_offer_open(struct gf_worker *worker, struct gf_cold_offer *offer);
void gf_cold_offer_close(struct gf_cold_offer *offer);
