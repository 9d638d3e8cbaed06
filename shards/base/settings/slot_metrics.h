/* The syntax of cluster-slot-stats-enabled: any of no, yes, cpu, net and mem. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum gf_slot_metric {
    GF_SLOT_METRIC_CPU = 1u << 0,
    GF_SLOT_METRIC_NET = 1u << 1,
    GF_SLOT_METRIC_MEM = 1u << 2,
};

/* gf_slot_metrics_parse - to bits of enum gf_slot_metric. */
bool gf_slot_metrics_parse(const char *text, uint32_t *ret_metrics);
