/* A planted fault: a command joins a convoy that has not locked all of its keys. In the place of
 * shards/requests/convoy.c. */
#define gf_convoy_board_late convoy_board_late_honest
#include "shards/requests/convoy.c"
#undef gf_convoy_board_late

void gf_convoy_board_late(struct gf_multi *leader);

void gf_convoy_board_late(struct gf_multi *leader)
{
    board(leader, !leader->txn.terms.lends);
}
