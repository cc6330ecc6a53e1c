/* fuzz_reclaim.c - fuzzes the lists of deleted collections to reclaim, and the
 * collection records that a slot move copies, the rows of images, and a
 * standby's pages.
 *
 * A valid list must round-trip, and every accepted collection record must have
 * a slot. */
#include <stdlib.h>

#include "node/machine/history/image_row.h"
#include "node/machine/standby/replay_page.h"
#include "node/machine/state/reclaim.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void lines(struct slice bytes)
{
    struct reader in = reader_of(bytes);
    struct reclaim_line line;
    struct buf again = {0};

    while (reclaim_next(&in, &line))
        reclaim_add(&again, &line);
    if (reclaim_check(bytes) != slice_equal(buf_slice(&again), bytes))
        abort();
    buf_release(&again);
}

static void items(struct slice bytes)
{
    struct copy_head head = {.pass = 1, .move = 1};
    struct buf page = {0};
    struct copy_reader in;
    struct copy_item i;
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    buf_append(&page, bytes.data, bytes.size);
    in = copy_reader_of(buf_slice(&page));
    in.status = copy_check(buf_slice(&page), &head);
    while (copy_next(&in, &i))
        if (copy_item_is_tree(&i) &&
            (copy_item_owner(&i, &owner, &slot, &keyspace) != STATUS_OK ||
             slot >= SLOT_COUNT) &&
            i.kind != COPY_GONE)
            abort();
    buf_release(&page);
}

/* The input is a span, a position, a state, and the items after a span. */
static void standby_page(struct slice bytes)
{
    struct replay_span span = {.to.item = 1};
    struct copy_head head = replay_page_head(0);
    struct buf page = {0}, key = {0};
    struct replay_state state;

    copy_head_write(&head, buf_grow(&page, COPY_HEAD_BYTES));
    replay_span_encode(&span, &key);
    copy_item_append(&(struct copy_item){COPY_HERE, 0, buf_slice(&key)}, &page);
    buf_append(&page, bytes.data, bytes.size);
    if (copy_check(buf_slice(&page), &head) == STATUS_OK &&
        replay_page_check(buf_slice(&page)) != STATUS_OK && !bytes.size)
        abort();
    buf_clear(&key);
    if (replay_span_decode(bytes, &span) == STATUS_OK)
        replay_span_encode(&span, &key);
    if (replay_position_decode(bytes, &span.to) == STATUS_OK)
        replay_position_encode(span.to, &key);
    if (replay_state_load(&state, bytes) == STATUS_OK
            ? key.size
            : key.size && !slice_equal(buf_slice(&key), bytes))
        abort();
    buf_release(&page);
    buf_release(&key);
}

static void image_rows(struct slice bytes)
{
    uint8_t prefix[IMAGE_PREFIX_BYTES];
    struct buf again = {0};
    struct images state;
    struct image_key k;

    if (image_state_decode(bytes, &state) == STATUS_OK)
        image_state_encode(&state, &again);
    if (image_key_parse(bytes, &k) == STATUS_OK &&
        memcmp(image_prefix(prefix, &k).data, bytes.data, sizeof prefix))
        abort();
    buf_release(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    image_rows(slice_of(data, size));
    standby_page(slice_of(data, size));
    lines(slice_of(data, size));
    items(slice_of(data, size));
    return 0;
}
