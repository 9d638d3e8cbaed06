/* Prints the metrics for the text of INFO in its argument. monitoring.py uses it. */
#include <stdio.h>

#include "shards/admin/console/metrics.h"

int main(int argc, char **argv)
{
    struct gf_buf out = {0};

    if (argc != 2)
        return 2;
    gf_metrics_format(gf_bytes_of(argv[1]), &out);
    if (out.size > 0)
        fwrite(out.data, 1, out.size, stdout);
    gf_buf_deinit(&out);
    return 0;
}
