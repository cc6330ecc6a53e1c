/* value_type.c - see value_type.h. */
#include "proto/op/value_type.h"

#include "proto/call/calls.h"
#include "proto/op/sparse_string.h"

static_assert(LAYOUT_TYPES <= 8, "a scan's filter has one bit per type");

const struct value_type value_types[LAYOUT_TYPES] = {
#define X(constant, number, name, shape, level, encoding)                      \
    [number] = {name, encoding, number, LAYOUT_TYPE_##shape, level},
    VALUE_TYPE_TABLE(X)
#undef X
};

const char *value_type_name(unsigned type)
{
    if (type == SPARSE_LISTED_TYPE)
        return SPARSE_LISTED_NAME;
    return type < LAYOUT_TYPES ? value_types[type].name : "unknown";
}

enum layout_type value_type_named(struct slice name)
{
    enum layout_type type = 0;

    while (type < LAYOUT_TYPES && !call_word_is(name, value_types[type].name))
        type++;
    return type;
}
