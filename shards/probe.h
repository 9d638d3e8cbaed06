/* `gofish alive` and `gofish ready`: probes for a container without a shell.
 *
 * Both send HEALTH to the server that the same options would start on this machine.
 */
#pragma once

#include <stdbool.h>

struct gf_driver;
struct gf_settings;

enum gf_probe {
    GF_PROBE_NONE,
    GF_PROBE_ALIVE, /* any answer will do */
    GF_PROBE_READY, /* only OK */
};

enum gf_probe gf_probe_named(const char *word);

/* gf_probe_run - whether the server passes. If not, one line on stderr says why. */
bool gf_probe_run(enum gf_probe probe, const struct gf_settings *settings,
                  struct gf_driver *driver);
