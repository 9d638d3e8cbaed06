/* Lines of a config file as the first release (4e293eb) read and wrote them.
 *
 * The value was the rest of the line, without a pair of double quotes around it. It could be empty,
 * and it had no escapes. A line that breaks the rules of Redis is still read that way.
 */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"

/* gf_old_line_read - of a line without blanks in front. Returns false if that release refused the
 * line whatever its value means, or did not know the option. */
bool gf_old_line_read(struct gf_bytes line, struct gf_bytes *ret_name, struct gf_bytes *ret_value);
