/* scan_run.c - see scan_run.h. */
#include "node/machine/scan_run.h"

#include "node/machine/flat_record.h"
#include "node/machine/types/json/json_value.h"
#include "proto/base/glob.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

static struct slice user_key(struct slice store_key)
{
    return slice_of(store_key.data + LAYOUT_DATA_PREFIX_BYTES,
                    store_key.size - LAYOUT_DATA_PREFIX_BYTES);
}

/* Make `bound` (a user key) the lower bound if it is above the one there. */
static void raise_lower(struct scan_run *r, struct slice bound)
{
    if (slice_compare(bound, user_key(buf_slice(&r->lower))) <= 0)
        return;
    r->lower.size = LAYOUT_DATA_PREFIX_BYTES;
    buf_append(&r->lower, bound.data, bound.size);
}

static void put_upper(struct scan_run *r, struct slice bound)
{
    buf_clear(&r->upper);
    layout_data_key_append(&r->upper, r->keyspace, bound);
}

/* What stands before a pattern's first wildcard narrows the range. Rights count
 * on that (proto/auth/rights.c): where a page ends is a key, too. */
static void narrow(struct scan_run *r)
{
    struct buf prefix = {0}, end = {0};

    glob_prefix(r->scan.pattern, &prefix);
    scan_prefix_end(buf_slice(&prefix), &end);
    raise_lower(r, buf_slice(&prefix));
    if (end.size && (!r->scan.end.size ||
                     slice_compare(buf_slice(&end), r->scan.end) < 0))
        put_upper(r, buf_slice(&end));
    buf_release(&prefix);
    buf_release(&end);
}

enum status scan_run_begin(struct scan_run *r, uint32_t group,
                           uint32_t keyspace, struct slice request,
                           struct buf *out)
{
    enum status st;

    if (!group) /* the meta group has no keys */
        return STATUS_INVALID;
    *r = (struct scan_run){.keyspace = keyspace, .first_end_ms = UINT64_MAX,
                           .work_max = SCAN_WORK_MAX, .position.group = group};
    st = scan_decode(request, &r->scan);
    if (st != STATUS_OK)
        return st;
    if (r->scan.flags & SCAN_SAMPLE)
        r->work_max = SCAN_SAMPLE_WORK_MAX;
    layout_data_key_append(&r->lower, keyspace, r->scan.begin);
    if (r->scan.end.size)
        put_upper(r, r->scan.end);
    else
        layout_keyspace_end(&r->upper, keyspace);
    if (r->scan.pattern.size)
        narrow(r);
    /* An empty range: a walk between crossed bounds is nobody's to define. */
    if (slice_compare(buf_slice(&r->lower), buf_slice(&r->upper)) > 0) {
        buf_clear(&r->upper);
        buf_append(&r->upper, r->lower.data, r->lower.size);
    }
    scan_writer_begin(&r->writer, out,
                      !(r->scan.flags & (SCAN_KEYS_ONLY | SCAN_COUNT_ONLY)));
    return STATUS_OK;
}

/* Returns true if the whole range is in one slot, and the group owns that. */
static bool owns_range(const struct scan_run *r)
{
    struct slice common = slice_of(r->lower.data, 0);

    while (common.size < MIN_OF(r->lower.size, r->upper.size) &&
           r->lower.data[common.size] == r->upper.data[common.size])
        common.size++;
    return common.size >= LAYOUT_DATA_PREFIX_BYTES &&
           slot_is_decided(r->keyspace, user_key(common)) &&
           slots_own(r->slots, slot_in(r->keyspace, user_key(common)));
}

enum status scan_run_state(struct scan_run *r,
                           const struct group_record *record,
                           struct slice slots)
{
    const struct open_slot open = open_slot_stored(slots);

    r->record = *record;
    r->gone_ms = r->gone_ms == SCAN_RUN_WITH_EXPIRED
                     ? 0
                     : MAX_OF(r->gone_ms, record->clock_ms);
    /* A later entry may still renew a key that only a snapshot's time has
     * expired. No event would tell the watch that this key exists. */
    if (r->scan.flags & SCAN_POSITION)
        r->gone_ms = record->clock_ms;
    r->record.members = slice_of(NULL, 0);
    r->status = machine_load_slots(r->slots, slots);
    if (r->status == STATUS_OK)
        r->position.version = machine_stored_version(record, slots);
    if (r->status == STATUS_OK && r->scan.key.size &&
        !slots_own(r->slots, slot_in(r->keyspace, r->scan.key)))
        r->status = STATUS_MOVED;
    if (r->status == STATUS_OK &&
        (r->scan.flags & SCAN_STALE ? open_slot_torn(open) : open).now)
        r->status = STATUS_BUSY;
    r->owns_range = r->status == STATUS_OK && owns_range(r);
    return r->status;
}

/* The page ends before `key`, which was not taken, or behind it. */
static bool stop(struct scan_run *r, struct slice key, bool taken)
{
    bool reverse = r->scan.flags & SCAN_REVERSE;

    if (r->skip_to.size) { /* resume beyond the prefix that was just listed */
        key = user_key(buf_slice(&r->skip_to));
        taken = reverse;
    }
    r->more = true;
    buf_clear(&r->next);
    buf_append(&r->next, key.data, key.size);
    /* The successor of a key is the key with a zero byte behind it. Forward
     * `next` is the first that is still wanted, backwards the first that is not
     * any more. */
    if (taken != reverse || PLANTED(SCAN_SKIPS))
        buf_u8(&r->next, 0);
    return false;
}

static bool wanted(struct scan_run *r, struct slice key,
                   const struct layout_value *v)
{
    if (layout_value_expired(v, r->gone_ms)) {
        r->position.expired_ms = layout_value_end(v);
        return false;
    }
    if (!scan_wants_type(&r->scan.listing, layout_public_type(v->type)))
        return false;
    if (!r->owns_range && !slots_own(r->slots, slot_in(r->keyspace, key)) &&
        !PLANTED(SCAN_NOT_OWNED))
        return false;
    if (!r->scan.pattern.size)
        return true;
    r->work += key.size * r->scan.pattern.size / 64;
    return glob_match(r->scan.pattern, key);
}

static bool room_for(const struct scan_run *r, size_t bytes)
{
    uint32_t records = r->writer.records;

    if (!records)
        return true;
    return (!r->scan.keys_max || records < r->scan.keys_max) &&
           scan_writer_bytes(&r->writer) + bytes <= r->scan.bytes_max;
}

bool scan_run_needs_value(const struct scan_run *r, struct slice key,
                          size_t size)
{
    return r->writer.values && room_for(r, size - LAYOUT_VALUE_HEADER_BYTES) &&
           (r->scan.documents ||
            scan_wants_type(&r->scan.listing, LAYOUT_TYPE_BYTES)) &&
           !scan_common_prefix(&r->scan.listing, user_key(key)).size;
}

/* Lists the common prefix of `key`, and starts to skip its other keys. Returns
 * false if the page is full or the range has nothing beyond the prefix. */
static bool add_prefix(struct scan_run *r, struct slice key,
                       struct slice prefix, uint8_t type)
{
    struct scan_record record = {.key = prefix, .type = type};

    if (!room_for(r, SCAN_RECORD_BYTES + prefix.size))
        return stop(r, key, false);
    r->counted++;
    scan_writer_add(&r->writer, &record);
    if (r->scan.flags & SCAN_REVERSE) {
        layout_data_key_append(&r->skip_to, r->keyspace, prefix);
        return slice_compare(buf_slice(&r->skip_to), buf_slice(&r->lower)) > 0;
    }
    layout_data_key_append(&r->skip_to, r->keyspace, slice_of(NULL, 0));
    scan_prefix_end(prefix, &r->skip_to);
    return r->skip_to.size > LAYOUT_DATA_PREFIX_BYTES &&
           slice_compare(buf_slice(&r->skip_to), buf_slice(&r->upper)) < 0;
}

/* Returns true while the walk is inside the prefix that was just listed. */
static bool skip(struct scan_run *r, struct slice store_key)
{
    bool reverse = r->scan.flags & SCAN_REVERSE;

    if ((slice_compare(store_key, buf_slice(&r->skip_to)) < 0) != reverse) {
        r->skipped++;
        return true;
    }
    buf_clear(&r->skip_to);
    r->skipped = 0;
    return false;
}

/* Returns 0 if the stored count is not the length: a stream's includes its
 * consumer groups, a hash's may include expired fields, and a type with
 * another's shape counts its chunks or blocks. */
static uint32_t length_of(const struct scan_run *r,
                          const struct layout_value *v)
{
    uint64_t due = layout_fields_due(v->flags, v->bytes);
    struct layout_collection c;

    if (!(r->scan.flags & SCAN_LISTING) || v->type == LAYOUT_TYPE_STREAM ||
        v->type >= LAYOUT_TYPES || value_types[v->type].shape != v->type ||
        (due && due <= MAX_OF(r->gone_ms, r->due_ms)) ||
        layout_collection_parse(v->flags, v->bytes, &c) != STATUS_OK)
        return 0;
    return c.count <= UINT32_MAX ? (uint32_t)c.count : 0;
}

static bool add_paged(struct scan_run *r, struct scan_record *record,
                      struct slice stored)
{
    struct blob *flat;

    r->status =
        flat_record_new(stored, SIZE_MAX, r->read_page, r->read_arg, &flat);
    if (r->status != STATUS_OK)
        return false;
    record->value =
        slice_of(flat->data + LAYOUT_VALUE_HEADER_BYTES, record->value_size);
    scan_writer_add(&r->writer, record);
    blob_unref(flat);
    return true;
}

/* Reads the text only if the page has room for it. */
static bool add_document(struct scan_run *r, struct scan_record *record,
                         struct slice stored)
{
    struct json_stored document = {stored, r->read_page, r->read_arg};
    struct blob *text = NULL;

    r->status = json_value_text(&document, 0, &text);
    if (r->status == STATUS_OK && document.size <= LISTED_DOCUMENT_BYTES_MAX) {
        if (!room_for(r, SCAN_RECORD_BYTES + record->key.size + document.size))
            return stop(r, record->key, false);
        r->status = json_value_text(&document, document.size, &text);
    }
    if (r->status != STATUS_OK)
        return false;
    record->value_size = document.size;
    record->value = text ? blob_slice(text) : slice_of(NULL, 0);
    scan_writer_add(&r->writer, record);
    blob_unref(text);
    r->counted++;
    return true;
}

static void note_end(struct scan_run *r, uint64_t end_ms)
{
    if (end_ms)
        r->first_end_ms = MIN_OF(r->first_end_ms, end_ms);
}

bool scan_run_take(struct scan_run *r, struct slice store_key,
                   struct slice value)
{
    return scan_run_take_some(r, store_key, value, value.size);
}

bool scan_run_take_some(struct scan_run *r, struct slice store_key,
                        struct slice value, size_t size)
{
    struct layout_value v;
    struct scan_record record = {0};
    uint32_t keyspace;
    struct slice key, prefix;

    if (r->skip_to.size && skip(r, store_key))
        return true;
    r->status = layout_data_key_parse(store_key, &keyspace, &key);
    if (r->status == STATUS_OK)
        r->status = layout_value_parse(value, &v);
    if (r->status != STATUS_OK)
        return false;
    if (r->work >= r->work_max)
        return stop(r, key, false);
    r->work++;
    if (!wanted(r, key, &v))
        return true;
    if (layout_value_expired(&v, r->due_ms)) {
        r->status = STATUS_EXPIRED;
        return false;
    }
    note_end(r, layout_value_end(&v));
    if (r->scan.flags & SCAN_COUNT_ONLY) {
        r->counted++;
        return true;
    }
    prefix = scan_common_prefix(&r->scan.listing, key);
    if (prefix.size)
        return add_prefix(r, key, prefix, layout_public_type(v.type));
    record.key = key;
    if (v.type == LAYOUT_TYPE_BYTES) {
        record.value = v.bytes;
        record.value_size = (uint32_t)(size - LAYOUT_VALUE_HEADER_BYTES);
    } else if (v.type == LAYOUT_TYPE_PAGED) {
        record.value_size = (uint32_t)record_length(value, size);
        if (v.flags & SPARSE_RECORD_FLAG && r->writer.values &&
            record.value_size > r->value_max)
            record = (struct scan_record){
                key, .type = r->scan.typeless ? 0 : SPARSE_LISTED_TYPE};
    } else if (!r->scan.typeless) {
        record.type = v.type;
        record.length = length_of(r, &v);
    }
    record.version = v.version;
    record.expire_at = v.expire_at_ms;
    if (!room_for(r, SCAN_RECORD_BYTES + key.size +
                         (r->writer.values ? record.value_size : 0)))
        return stop(r, key, false);
    /* A record is cut only if scan_run_needs_value() has found no room. */
    if (record.type == LAYOUT_TYPE_JSON && r->scan.documents &&
        r->writer.values)
        return value.size < size ? stop(r, key, false)
                                 : add_document(r, &record, value);
    r->counted++;
    if (v.type == LAYOUT_TYPE_PAGED && r->writer.values && record.value_size)
        return add_paged(r, &record, value);
    scan_writer_add(&r->writer, &record);
    return true;
}

void scan_run_stop(struct scan_run *r, struct slice store_key)
{
    uint32_t keyspace;
    struct slice key;

    if (r->status == STATUS_OK)
        r->status = layout_data_key_parse(store_key, &keyspace, &key);
    if (r->status == STATUS_OK)
        (void)stop(r, key, true);
}

bool scan_run_counts_all(struct slice request)
{
    struct scan s;

    return request.size && (request.data[0] & ~SCAN_STALE) == SCAN_COUNT_ONLY &&
           scan_decode(request, &s) == STATUS_OK && !s.begin.size &&
           !s.end.size && !s.pattern.size;
}

bool scan_run_wants_due(const struct scan_run *r,
                        const struct layout_deadline *row)
{
    return row->keyspace == r->keyspace && row->kind != LAYOUT_FENCE &&
           slots_own(r->slots, slot_in(r->keyspace, row->user_key));
}

void scan_run_take_due(struct scan_run *r, const struct layout_deadline *row,
                       struct slice record)
{
    struct layout_value v;
    uint64_t end;
    bool by_fields;

    r->status = layout_value_parse(record, &v);
    if (r->status != STATUS_OK)
        return;
    /* A key may have stale rows, and a hash two true ones. Only one counts. */
    end = layout_value_end(&v);
    by_fields = end != v.expire_at_ms;
    if (row->kind != (by_fields ? LAYOUT_FIELDS : LAYOUT_DATA) ||
        row->deadline !=
            (by_fields ? layout_fields_due(v.flags, v.bytes) : end))
        return;
    if (layout_value_expired(&v, r->gone_ms))
        r->counted--;
    else
        note_end(r, end);
}

void scan_run_put_off(struct scan_run *r, bool walk)
{
    r->counted = 0;
    r->first_end_ms = UINT64_MAX;
    r->more = true;
    if (walk)
        buf_u8(&r->next, 0);
}

/* Every page needs it, and it seldom changes: the last groups' are kept. */
uint64_t scan_run_ownership(const uint8_t slots[SLOT_TABLE_BYTES])
{
    enum { KEPT = 16 };
    static _Thread_local struct {
        uint8_t slots[SLOT_TABLE_BYTES];
        uint64_t sum;
    } kept[KEPT]; /* at first: no slots */
    static _Thread_local unsigned next;
    uint64_t sum = 0;

    for (unsigned i = 0; i < KEPT; i++)
        if (!memcmp(kept[i].slots, slots, SLOT_TABLE_BYTES))
            return kept[i].sum;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slots_own(slots, (uint16_t)s))
            sum ^= scan_ownership_of((uint16_t)s);
    memcpy(kept[next % KEPT].slots, slots, SLOT_TABLE_BYTES);
    kept[next++ % KEPT].sum = sum;
    return sum;
}

enum status scan_run_end(struct scan_run *r)
{
    struct scan_page page = {
        .flags = r->more ? SCAN_PAGE_MORE : 0,
        .gap = r->gap,
        .counted = r->counted,
        .index = r->record.applied_index,
        .clock_ms = r->record.clock_ms,
        .position = r->position,
        .next = buf_slice(&r->next),
    };

    if (r->scan.flags & SCAN_POSITION)
        page.flags |= SCAN_PAGE_POSITION;
    if (r->status == STATUS_OK) {
        page.ownership = scan_run_ownership(r->slots);
        scan_writer_end(&r->writer, &page);
    } else {
        r->writer.out->size = r->writer.begun;
    }
    buf_release(&r->lower);
    buf_release(&r->upper);
    buf_release(&r->next);
    buf_release(&r->skip_to);
    return r->status;
}
