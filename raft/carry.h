/* Copies the records of a group that nobody rewrites to the end of the core's log.
 *
 * All groups of a core share its files. In a spread cluster, one group may be without a leader for
 * long while the others go on. It would then keep all files, until the disk is full.
 *
 *     [ e5 .. e6 ] [ .. e7 .. ] [ ........ ] [ RESET e5 e6 e7 COMMIT ]
 *     '------------- may go ---------------'   one batch
 *
 * The entries are read into memory, and appended in one batch. So after a crash the log has all of
 * the copy or none. The group stays as it was, and a copy is given up if the group has changed.
 */
#pragma once

#include "raft/replica.h"

/* gf_carry_look - the log is too large. Begins a copy, if a group that keeps its oldest file has
 * stood still for long.
 *
 * room_size  bytes of the disk that the copy may take
 */
void gf_carry_look(struct gf_replicas *set, uint64_t room_size);

/* gf_carry_stop - gives the copy up; fine if there is none. */
void gf_carry_stop(struct gf_replicas *set);
