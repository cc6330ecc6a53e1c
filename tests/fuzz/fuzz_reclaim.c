/* fuzz_reclaim.c - fuzzes the lists of deleted collections to reclaim, and the
 * collection records that a slot move copies, and the rows of images.
 *
 * A valid list must round-trip, and every accepted collection record must have
 * a slot. */
#include <stdlib.h>

#include "node/machine/history/image_row.h"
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
            (!copy_has_types(buf_slice(&page)) ||
             copy_item_owner(&i, &owner, &slot, &keyspace) != STATUS_OK ||
             slot >= SLOT_COUNT) &&
            i.kind != COPY_GONE)
            abort();
    buf_release(&page);
}

static void image_rows(struct slice bytes)
{
    uint8_t prefix[IMAGE_PREFIX_BYTES];
    struct buf again = {0};
    struct image_seal seal;
    struct images state;
    struct image_key k;

    if (image_state_decode(bytes, &state) == STATUS_OK)
        image_state_encode(&state, &again);
    if (image_seal_decode(bytes, &seal) == STATUS_OK)
        image_seal_encode(&seal, &again);
    if (image_key_parse(bytes, &k) == STATUS_OK &&
        memcmp(image_prefix(prefix, &k).data, bytes.data, sizeof prefix))
        abort();
    buf_release(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    image_rows(slice_of(data, size));
    lines(slice_of(data, size));
    items(slice_of(data, size));
    return 0;
}
