/* A planted fault: a script that has to wait for an undeclared key releases the keys that it has.
 * In the place of shards/execution/scripts/hold_wait.c. */
#define gf_hold_want hold_want_honest
#include "shards/execution/scripts/hold_wait.c"
#undef gf_hold_want

enum gf_txn_verdict gf_hold_want(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count);

enum gf_txn_verdict gf_hold_want(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count)
{
    if (!gf_hold_try(hold, keys, count))
        (void)gf_hold_commit(hold);
    return hold_want_honest(hold, keys, count);
}
