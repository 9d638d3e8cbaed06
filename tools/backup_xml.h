/* As much of XML as the answers of S3 need. Entities are left as they are. */
#pragma once

#include "core/buf.h"

/* backup_xml_text - of the first element with this name; empty if there is none. */
struct gf_bytes backup_xml_text(struct gf_bytes xml, const char *name);

/* backup_xml_names - appends the files and folders that a page of a listing has directly below
 * `prefix`, each with a 0. It leaves out names that backup_path_is_plain refuses. */
void backup_xml_names(struct gf_bytes xml, const char *prefix, struct gf_buf *names);

/* backup_path_is_plain - it reads the same in a URL, a signature and XML: letters, digits and -_.
 * between single slashes, and no name begins with a dot. */
bool backup_path_is_plain(struct gf_bytes path);
