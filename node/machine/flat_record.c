/* flat_record.c - see flat_record.h. */
#include "node/machine/flat_record.h"

enum { HEADER = LAYOUT_VALUE_HEADER_BYTES };

size_t record_length(struct slice record, size_t size)
{
    struct layout_collection head;
    struct layout_value v;

    return record_is_paged(record) && !layout_value_parse(record, &v) &&
                   !layout_collection_parse(v.flags, v.bytes, &head)
               ? paged_string_length(&head)
               : layout_weight(record, size);
}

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
    if (want != SIZE_MAX &&
        MIN_OF(want, (size_t)HEADER + string.size) > HEADER + VALUE_BYTES_MAX)
        return STATUS_VALUE_TOO_LARGE;
    want = MAX_OF(want, (size_t)HEADER);
    want = MIN_OF(want, (size_t)HEADER + string.size);
    flat = blob_new(want);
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
