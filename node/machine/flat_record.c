/* flat_record.c - see flat_record.h. */
#include "node/machine/flat_record.h"

enum { HEADER = LAYOUT_VALUE_HEADER_BYTES };

enum status flat_record_new(struct slice record, size_t want,
                            paged_string_source *source, void *arg,
                            struct blob **out)
{
    struct paged_string string;
    struct layout_value v;
    struct blob *flat;
    enum status st = layout_value_parse(record, &v);

    *out = NULL;
    if (st == STATUS_OK)
        st = paged_string_parse(v.bytes, &string);
    if (st != STATUS_OK)
        return st;
    want = MAX_OF(want, (size_t)HEADER);
    flat = blob_new(MIN_OF(want, (size_t)HEADER + string.size));
    v.type = LAYOUT_TYPE_BYTES;
    v.flags = 0;
    layout_value_header(flat->data, &v);
    st = paged_string_read(&string, 0, flat->size - HEADER, flat->data + HEADER,
                           source, arg);
    if (st == STATUS_OK)
        *out = flat;
    else
        blob_unref(flat);
    return st;
}
