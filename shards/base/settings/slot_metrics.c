/* The parser of cluster-slot-stats-enabled. */
#include "shards/base/settings/slot_metrics.h"

#include "shards/base/settings/word_list.h"

bool gf_slot_metrics_parse(const char *text, uint32_t *ret_metrics)
{
    struct gf_bytes rest = gf_bytes_of(text);
    struct gf_bytes word = gf_word_list_next(&rest);
    uint32_t metrics = 0;

    do {
        if (gf_bytes_is(word, "yes"))
            metrics |= GF_SLOT_METRIC_CPU | GF_SLOT_METRIC_NET | GF_SLOT_METRIC_MEM;
        else if (gf_bytes_is(word, "cpu"))
            metrics |= GF_SLOT_METRIC_CPU;
        else if (gf_bytes_is(word, "net"))
            metrics |= GF_SLOT_METRIC_NET;
        else if (gf_bytes_is(word, "mem"))
            metrics |= GF_SLOT_METRIC_MEM;
        else if (!gf_bytes_is(word, "no"))
            return false;
        word = gf_word_list_next(&rest);
    } while (word.size > 0);
    *ret_metrics = metrics;
    return true;
}
