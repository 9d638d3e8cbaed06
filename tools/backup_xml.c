/* Reading the answers of S3. See backup_xml.h. */
#include "tools/backup_xml.h"

#include <ctype.h>

#include "core/text.h"

/* Takes all up to the end of the next such element's text off `xml`. */
static struct gf_bytes text_next(struct gf_bytes *xml, const char *name)
{
    while (xml->size > 0) {
        struct gf_bytes text = gf_text_cut(xml, '<');

        if (gf_bytes_is(gf_text_cut(&text, '>'), name))
            return text;
    }
    return GF_BYTES("");
}

struct gf_bytes backup_xml_text(struct gf_bytes xml, const char *name)
{
    return text_next(&xml, name);
}

static void names_add(struct gf_bytes xml, const char *element, const char *prefix,
                      struct gf_buf *names)
{
    while (xml.size > 0) {
        struct gf_bytes path = text_next(&xml, element);

        if (gf_text_take(&path, prefix) && backup_path_is_plain(path)) {
            gf_buf_add(names, gf_text_cut(&path, '/'));
            gf_buf_add(names, GF_BYTES("\0"));
        }
    }
}

void backup_xml_names(struct gf_bytes xml, const char *prefix, struct gf_buf *names)
{
    names_add(xml, "Key", prefix, names);
    names_add(xml, "Prefix", prefix, names);
}

bool backup_path_is_plain(struct gf_bytes path)
{
    for (size_t i = 0; i < path.size; i++) {
        char letter = path.data[i];
        bool begins_name = i == 0 || path.data[i - 1] == '/';

        if (!isalnum((uint8_t)letter) && letter != '-' && letter != '_' &&
            (begins_name || (letter != '.' && letter != '/')))
            return false;
    }
    return path.size > 0;
}
