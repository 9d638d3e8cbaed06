/* Scripts in place of commands, in runs of the kind "scripts".
 *
 * A script does the work of a command in several calls, and may pause between them: MSET becomes
 * one SET per key. The reply is the same. So every check of the shared keys also checks that
 * scripts are atomic, among each other, beside plain commands and across crashes.
 *
 * A script declares all of its keys, only the first, or none. With only the first, it usually
 * writes and then asks for another partition.
 */
#pragma once

#include "sim/client.h"
#include "sim/world.h"

/* sim_script_substitute - sometimes replace `command` with an EVAL that does the same. */
void sim_script_substitute(struct sim_world *world, struct sim_command *command);

/* sim_script_join - replace `commands` with one EVAL that runs them and returns their replies.
 *
 * commands   several commands in a row, of three words each
 */
void sim_script_join(struct sim_world *world, struct sim_command *commands);
