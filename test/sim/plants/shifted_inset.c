/* A planted fault: the log has a large word with its first byte at the end. In the place of
 * raft/journal_end.c. */
#define gf_journal_end_with_inset end_with_inset_honest
#include "raft/journal_end.c"
#undef gf_journal_end_with_inset

void gf_journal_end_with_inset(struct gf_journal *journal, size_t offset, struct gf_bytes inset);

void gf_journal_end_with_inset(struct gf_journal *journal, size_t offset, struct gf_bytes inset)
{
    struct gf_buf shifted = {0};

    gf_buf_add(&shifted, (struct gf_bytes){.data = inset.data + 1, .size = inset.size - 1});
    gf_buf_add(&shifted, (struct gf_bytes){.data = inset.data, .size = 1});
    end_with_inset_honest(journal, offset,
                          (struct gf_bytes){.data = shifted.data, .size = shifted.size});
    gf_buf_deinit(&shifted);
}
