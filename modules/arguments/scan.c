/* The parser of scan cursors. */
#include "modules/arguments/scan.h"

bool gf_scan_cursor_parse(struct gf_bytes text, uint64_t *ret_cursor)
{
    bool negative = text.size > 0 && text.data[0] == '-';
    size_t digits = negative || (text.size > 0 && text.data[0] == '+') ? 1 : 0;
    uint64_t cursor = 0;

    if (digits == 1 && text.size == 1)
        return false;
    for (size_t i = digits; i < text.size; i++) {
        uint64_t digit = (uint64_t)(uint8_t)text.data[i] - '0';

        if (digit > 9 || __builtin_mul_overflow(cursor, 10, &cursor) ||
            __builtin_add_overflow(cursor, digit, &cursor))
            return false;
    }
    *ret_cursor = negative ? -cursor : cursor;
    return true;
}
