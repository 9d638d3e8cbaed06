/* What replies have shown of the tree's leases. A lease asks for one lock, and holds it once. */
#pragma once

#include "sim/revisions/actors.h"

/* Times are the world's; 0 means not yet. */
struct sim_lease {
    int64_t id;
    uint32_t granted_ms;
    uint64_t renewed_ns; /* the last acknowledged GRANT or RENEW was sent */
    uint64_t ended_ns;   /* a reply has shown that it has ended */
    bool is_revoked;     /* REVOKE was sent */
    uint32_t path;       /* of its lock */
    uint64_t asked_ns;   /* the first REV.LOCK was sent */
    uint64_t queued_ns;  /* a reply has shown that it has a place in the queue */
    int64_t token;
};

struct sim_lease *sim_lease_add(const struct sim_actor *actor, int64_t id, uint32_t granted_ms);

/* NULL: there is none. sim_lease_draw - one of the latest. */
struct sim_lease *sim_lease_find(int64_t id);
struct sim_lease *sim_lease_draw(struct sim_world *world);

/* sim_lease_judge - the reply to a request that needs the lease. Returns whether that was alive. */
bool sim_lease_judge(struct sim_lease *lease, const struct sim_actor *actor,
                     const struct sim_reply *reply);

/* sim_lease_add_token - REV.LOCK has answered it. */
void sim_lease_add_token(struct sim_lease *lease, const struct sim_actor *actor, int64_t token);
