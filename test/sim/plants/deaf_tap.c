/* A planted fault: what changes in the saved part of a value is not in its later pieces. In the
 * place of modules/keyspace/pieces.c. */
#define gf_tap_save tap_save_honest
#include "modules/keyspace/pieces.c"
#undef gf_tap_save

struct gf_piece gf_tap_save(struct gf_tap *tap, struct gf_chain *chain, size_t size);

struct gf_piece gf_tap_save(struct gf_tap *tap, struct gf_chain *chain, size_t size)
{
    gf_chain_clear(&tap->patches);
    return tap_save_honest(tap, chain, size);
}
