/* Lets the owner of a log that is being opened take several turns for one record.
 *
 * The owner sets the hold while it is given the record, and lifts it in a later turn. Until then
 * the record stays valid, no other is given, and a cancellation waits.
 */
#pragma once

#include <stdbool.h>

struct gf_journal;

void gf_journal_hold(struct gf_journal *journal, bool is_held);
