/* What a script may call: the checks of admission that only GF_PATH_SCRIPT has. */
#pragma once

#include "shards/execution/dispatch/admission.h"

/* The command is not for scripts. */
enum gf_admission_verdict gf_script_mode_check_allowed(struct gf_admission *a);

/* A write of a script that only reads; a first write for which memory or the disk has no room. */
enum gf_admission_verdict gf_script_mode_check_write(struct gf_admission *a);
