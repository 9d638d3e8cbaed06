/* One seed of two sites: main.c is the network and the checks, and episodes.c is the clients. */
#pragma once

#include "support/site_fixture.h"

struct sites_run {
    struct site_fixture sites[2];
    struct site_fixture alone; /* a server without a link, which gets the writes of both */
    const struct sites_episode *episode;
    uint64_t seed;
    uint64_t random;
    uint32_t mix;    /* drawn once, for the episode's own use */
    uint32_t serial; /* for names that are used once */
    bool traces;
};

struct sites_episode {
    const char *name;
    void (*write)(struct sites_run *run, uint8_t site); /* a client's step */
    /* What must hold after each step of the network, and once it has healed. Each may be NULL. */
    bool (*holds)(struct sites_run *run);
    bool (*ends_well)(struct sites_run *run);
    bool is_exact; /* both sites must end as `alone` does */
    bool has_one_clock;
    bool has_first_copy; /* site 0 has data from before the link */
    bool is_updated;     /* both may begin with version 1 */
};

/* The last one has no name. */
extern const struct sites_episode sites_episodes[];

static inline uint32_t sites_below(struct sites_run *run, size_t limit)
{
    return (uint32_t)(gf_random_next(&run->random) % limit);
}
