/* level_row.c - see level_row.h. */
#include "client/cli/dump/level_row.h"

#include "proto/call/calls.h"

#define KEY "coatcheck:feature-level"

unsigned level_row_read(const struct fields *f)
{
    const int field = fields_find(f, "feature_level");
    const int key = fields_find(f, "key");
    int64_t level;

    if (field < 0 || key < 0 ||
        !slice_equal(field_value(f, (unsigned)key), slice_str(KEY)) ||
        !call_word_integer(field_value(f, (unsigned)field), &level))
        return 0;
    return level > 0 && level <= UINT16_MAX ? (unsigned)level : 0;
}
