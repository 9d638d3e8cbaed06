/* Memory that is set aside for allocations that must not fail.
 *
 * A system may cap what a process maps (ulimit -v, ulimit -d, strict overcommit). A command that
 * has begun cannot do without the copies of its words, or without its record in the log. So it asks
 * here first, and is refused whole if the answer is no.
 *
 * The reserve is one mapping that is never touched. It counts against the cap, so gf_alloc_try
 * fails while the reserve is still there. gf_alloc draws on it instead of failing. Without a cap
 * there is no reserve, and every request is granted.
 *
 * A process has one reserve, as it has one address space. Any thread may call these functions.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* gf_reserve_find_cap - asks the system whether there is a cap now. Until the first call, there is
 * taken to be none. gf_reserve_is_capped - the last answer. */
void gf_reserve_find_cap(void);
bool gf_reserve_is_capped(void);

/* gf_reserve_keep - set `size` bytes aside for all threads, in place of the amount before.
 * Returns    false if the system refuses; the amount stays as it was
 */
bool gf_reserve_keep(size_t size);

/* gf_reserve_kept_size - that amount, less what has been drawn from it. */
size_t gf_reserve_kept_size(void);

/* gf_reserve_promise - set at least `size` bytes more aside for this thread, until it calls
 * gf_reserve_release.
 *
 * spare_size  bytes that must be left for gf_alloc_try beyond that
 * Returns     false if the system refuses. Up to 1 MiB is always granted: what is kept covers it
 */
bool gf_reserve_promise(size_t size, size_t spare_size);
void gf_reserve_release(void);

/* gf_reserve_open - the caller may allocate from the whole reserve, until gf_reserve_close sets
 * aside what is left. Other threads wait meanwhile if they need the reserve. The two nest. */
void gf_reserve_open(void);
void gf_reserve_close(void);

/* gf_reserve_is_open - to this thread, which should take no more than it needs. */
bool gf_reserve_is_open(void);

/* gf_reserve_share_need - says whether this thread may soon have to draw on the reserve.
 * That holds until the thread calls again.
 * Returns    whether it holds for any thread
 */
bool gf_reserve_share_need(bool is_needy);

/* gf_reserve_refusals - how often the system has refused memory to this thread. It tells why
 * something has failed that gives no reason. gf_reserve_note_refusal - counts one. */
size_t gf_reserve_refusals(void);
__attribute__((cold)) void gf_reserve_note_refusal(void);

/* gf_reserve_give_up - not even the reserve had `size` bytes: one line, and exit status 1. */
_Noreturn void gf_reserve_give_up(size_t size);
