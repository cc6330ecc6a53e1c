/* copy_page.c - see copy_page.h. */
#include "node/machine/move/copy_page.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/machine/state/keyspaces.h"
#include "node/machine/state/sessions.h"
#include "node/machine/state/tree_owner.h"
#include "node/store/layout.h"

enum { FORMAT = 1 };

/* proto/backup/copy_item.h repeats these constants of the store's layout. */
_Static_assert((int)COPY_VALUE_HEADER_BYTES == (int)LAYOUT_VALUE_HEADER_BYTES &&
                   LAYOUT_DATA == 'd' && LAYOUT_FENCE == 'f' &&
                   LAYOUT_PAGE == 't' &&
                   (int)COPY_TREE_KEY_BYTES == (int)LAYOUT_OWNER_KEY_BYTES &&
                   (int)COPY_PAGE_KEY_BYTES == (int)LAYOUT_PAGE_KEY_BYTES,
               "see proto/backup/copy_item.h");

void copy_request_encode(const struct copy_request *a, struct buf *out)
{
    buf_u64(out, a->move);
    buf_u32(out, a->pass);
    buf_u32(out, a->bytes);
    buf_append(out, a->at.data, a->at.size);
}

enum status copy_request_decode(struct slice bytes, struct copy_request *out)
{
    struct reader r = reader_of(bytes);

    out->move = reader_u64(&r);
    out->pass = reader_u32(&r);
    out->bytes = reader_u32(&r);
    out->at = reader_bytes(&r, reader_left(&r));
    return r.failed || !out->move || !out->pass ? STATUS_BAD_MESSAGE
                                                : STATUS_OK;
}

uint64_t copy_cursor_hash(struct slice at)
{
    return at.size ? XXH3_64bits(at.data, at.size) : 0;
}

/* ---- writing ---- */

void copy_head_write(const struct copy_head *h, uint8_t *at)
{
    memset(at, 0, COPY_HEAD_BYTES);
    at[0] = FORMAT;
    at[1] = (uint8_t)h->flags;
    put_u32(at + 4, h->pass);
    put_u64(at + 8, h->move);
    put_u64(at + 16, h->after);
    put_u64(at + 24, h->clock);
    put_u64(at + 32, h->version);
    put_u32(at + 40, h->marked_keys);
    put_u32(at + 44, h->marked_bytes);
    if (h->cut)
        put_u64(at + (h->flags & COPY_FROZEN ? 40 : 32), h->cut);
}

/* ---- reading ---- */

struct copy_reader copy_reader_of(struct slice page)
{
    struct copy_reader r = {.bytes = reader_of(page)};
    struct slice head = reader_bytes(&r.bytes, COPY_HEAD_BYTES);
    const uint8_t *at = head.data;

    if (r.bytes.failed) {
        r.status = STATUS_CORRUPT;
        return r;
    }
    if (at[0] != FORMAT ||
        at[1] & ~(COPY_END | COPY_FROZEN | COPY_REMEMBERS | COPY_REPLAY |
                  COPY_OWNED | COPY_DOCUMENTS)) {
        r.status = STATUS_WRONG_VERSION;
        return r;
    }
    r.head = (struct copy_head){
        .flags = at[1],
        .pass = get_u32(at + 4),
        .move = get_u64(at + 8),
        .after = get_u64(at + 16),
        .clock = get_u64(at + 24),
        .version = get_u64(at + 32),
        .marked_keys = get_u32(at + 40),
        .marked_bytes = get_u32(at + 44),
    };
    if (r.head.flags & COPY_FROZEN) {
        r.head.cut = get_u64(at + 40);
        r.head.marked_keys = r.head.marked_bytes = 0;
    } else {
        r.head.cut = r.head.version;
        r.head.version = 0;
    }
    if (get_u16(at + 2) || !r.head.pass || !r.head.move)
        r.status = STATUS_CORRUPT;
    return r;
}

bool copy_next(struct copy_reader *r, struct copy_item *out)
{
    if (r->status != STATUS_OK || !reader_left(&r->bytes))
        return false;
    r->status = copy_item_read(&r->bytes, out);
    return r->status == STATUS_OK;
}

/* ---- validation ---- */

static enum status check_keyspace(const struct copy_item *i)
{
    struct keyspaces k = {0};
    enum status st = keyspaces_load(&k, i->key, i->value);

    keyspaces_release(&k);
    return st;
}

static enum status check_tree(const struct copy_item *i)
{
    struct tree_owner o = {0};
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;
    enum status st;

    if (i->key.size != COPY_PAGE_KEY_BYTES) {
        st = tree_owner_parse(&o, i->key, i->value);
        tree_owner_release(&o);
        return i->kind == COPY_RECORD && !o.round.number ? st : STATUS_CORRUPT;
    }
    if (get_be32(i->key.data + COPY_TREE_KEY_BYTES) == UINT32_MAX)
        return STATUS_CORRUPT;
    if (i->kind == COPY_GONE)
        return i->value.size ? STATUS_CORRUPT : STATUS_OK;
    return copy_item_owner(i, &owner, &slot, &keyspace);
}

static enum status check_record(const struct copy_item *i)
{
    uint64_t tree;
    struct layout_fence f;
    struct slice user_key;
    uint32_t keyspace;
    uint8_t kind;

    if (i->key.data[0] == LAYOUT_KEYSPACE && i->kind == COPY_RECORD)
        return check_keyspace(i);
    if (i->key.data[0] == LAYOUT_NEXT_TREE && i->kind == COPY_RECORD)
        return i->key.size == 1 ? tree_last_parse(i->value, &tree)
                                : STATUS_CORRUPT;
    if (copy_item_is_tree(i))
        return check_tree(i);
    if (layout_user_key_parse(i->key, &kind, &keyspace, &user_key) !=
        STATUS_OK)
        return STATUS_CORRUPT;
    if (i->kind == COPY_GONE)
        return i->value.size ? STATUS_CORRUPT : STATUS_OK;
    return kind == LAYOUT_DATA ? tree_named_by(i->value, &tree)
                               : layout_fence_parse(i->value, &f);
}

static enum status check_patch(const struct copy_item *i)
{
    struct layout_value v;
    struct slice user_key;
    uint32_t keyspace;

    if (i->value.size != COPY_VALUE_HEADER_BYTES ||
        layout_data_key_parse(i->key, &keyspace, &user_key) != STATUS_OK)
        return STATUS_CORRUPT;
    return layout_value_parse(i->value, &v);
}

static enum status check_item(const struct copy_item *i, unsigned flags)
{
    switch (i->kind) {
    case COPY_RECORD:
    case COPY_GONE:
        return check_record(i);
    case COPY_RESULT:
        return i->key.size == SESSION_KEY_BYTES + 2 &&
                       i->key.data[0] == LAYOUT_SESSION &&
                       sessions_result_check(i->value)
                   ? STATUS_OK
                   : STATUS_CORRUPT;
    case COPY_CLIENT:
        return i->key.size == SESSION_KEY_BYTES + 2 &&
                       i->key.data[0] == LAYOUT_SESSION && i->value.size == 16
                   ? STATUS_OK
                   : STATUS_CORRUPT;
    case COPY_HERE:
        break;
    case COPY_SAME:
        return flags & COPY_REPLAY ? check_patch(i) : STATUS_CORRUPT;
    case COPY_BITS: /* copy_item_read() has checked the runs */
        return flags & COPY_REPLAY && get_u16(i->value.data) < SLOT_COUNT
                   ? STATUS_OK
                   : STATUS_CORRUPT;
    case COPY_FLUSH:
        if (!(flags & COPY_REPLAY) || i->key.data[0] != LAYOUT_FLUSH)
            return STATUS_CORRUPT;
        break;
    }
    return i->value.size ? STATUS_CORRUPT : STATUS_OK;
}

enum status copy_check(struct slice page, struct copy_head *out)
{
    struct copy_reader r = copy_reader_of(page);
    struct copy_item item;

    while (copy_next(&r, &item)) {
        r.status = check_item(&item, r.head.flags);
        if (r.status != STATUS_OK)
            break;
    }
    *out = r.head;
    return r.status;
}
