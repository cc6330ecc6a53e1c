/* fuzz_backup.c - fuzzes backup manifests and chunks.
 *
 * The first byte selects the format. Magic strings and checksums are fixed up
 * so that the body is parsed. Accepted input must round-trip. */
#include <stdlib.h>

#include "proto/archive/archive_file.h"
#include "proto/archive/images.h"
#include "proto/archive/notice.h"
#include "proto/backup/backup_file.h"
#include "proto/backup/copy_item.h"
#include "proto/base/crc.h"
#include "proto/standby/standby.h"

/* Parses the input as the fields of a timeline, and as a marker's name. */
static void archive_links(struct slice in)
{
    struct archive_timeline timeline = {0};
    struct archive_marker marker;
    struct buf file = {0};
    char name[64] = "";

    memcpy(&timeline, in.data, MIN_OF(in.size, sizeof timeline));
    archive_timeline_encode(&timeline, &file);
    if (!archive_timeline_decode(buf_slice(&file), &timeline) &&
        !memchr(timeline.parent, 0, sizeof timeline.parent))
        abort();
    buf_release(&file);
    memcpy(name, in.data, MIN_OF(in.size, sizeof name - 1));
    if (archive_parse_marker(name, &marker) &&
        !strstr(archive_marker_name(&marker).text, name))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void manifest(struct slice in)
{
    static const char name[] = "coatcheck backup";
    struct backup_manifest m, again;
    struct buf b = {0}, second = {0};
    uint32_t format, crc;

    buf_append(&b, name, sizeof name - 1);
    buf_u32(&b, BACKUP_FORMAT);
    crc = crc32c(crc32c(0, b.data, b.size), in.data, in.size);
    buf_u32(&b, crc);
    buf_append(&b, in.data, in.size);
    if (backup_manifest_decode(buf_slice(&b), &m, &format) == STATUS_OK) {
        backup_manifest_encode(&m, &second);
        if (backup_manifest_decode(buf_slice(&second), &again, &format) !=
                STATUS_OK ||
            again.n_groups != m.n_groups || again.version != m.version)
            abort();
        backup_manifest_release(&again);
        backup_manifest_release(&m);
    }
    buf_release(&b);
    buf_release(&second);
}

static void chunk(struct slice items)
{
    struct backup_chunk c = {.group = 1};
    uint8_t head[BACKUP_CHUNK_HEAD_BYTES];
    struct reader r = reader_of(items);
    struct copy_item i;
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    backup_chunk_head(&c, items, head);
    if (backup_chunk_check(slice_of(head, sizeof head), items) != STATUS_OK)
        return;
    while (reader_left(&r))
        if (copy_item_read(&r, &i) != STATUS_OK ||
            copy_item_owner(&i, &owner, &slot, &keyspace) != STATUS_OK ||
            slot >= SLOT_COUNT)
            abort();
}

static void must_start_with(struct slice in, struct buf *encoded)
{
    in.size = MIN_OF(in.size, encoded->size);
    if (!slice_equal(in, buf_slice(encoded)))
        abort();
    buf_clear(encoded);
}

static void archive_images(struct slice in)
{
    struct archive_image image;
    struct archive_page page;
    struct archive_seal seal;
    struct buf b = {0};

    if (archive_seal_decode(in, &seal) == STATUS_OK)
        archive_seal_encode(&seal, &b);
    must_start_with(in, &b);
    if (archive_page_decode(in, &page) == STATUS_OK) {
        struct reader r = reader_of(page.rows);
        while (archive_image_read(&r, &image) == STATUS_OK)
            archive_image_append(&image, &b);
        must_start_with(page.rows, &b);
    }
    buf_release(&b);
}

/* Texts end at a NUL, so only the encoder's output must decode again. */
static void standby_messages(struct slice in)
{
    struct standby_request request;
    struct standby_status status;
    struct buf b = {0};

    if (standby_request_decode(in, &request) == STATUS_OK) {
        standby_request_encode(&request, &b);
        if (standby_request_decode(buf_slice(&b), &request) != STATUS_OK)
            abort();
    }
    buf_clear(&b);
    if (standby_status_decode(in, &status) == STATUS_OK) {
        standby_status_encode(&status, &b);
        if (standby_status_decode(buf_slice(&b), &status) != STATUS_OK)
            abort();
    }
    buf_release(&b);
}

static void archive_messages(struct slice in)
{
    struct reader r = reader_of(in);
    struct archive_request request;
    struct archive_status status;
    struct archive_cut cut;
    struct buf b = {0};

    standby_messages(in);
    notice_board_post(&(struct notice_board){0}, in, (instant){0});
    if (archive_request_decode(in, &request) == STATUS_OK)
        archive_request_encode(&request, &b);
    must_start_with(in, &b);
    if (archive_status_decode(in, &status) == STATUS_OK)
        archive_status_encode(&status, &b);
    must_start_with(in, &b);
    if (archive_cut_decode(&r, &cut) == STATUS_OK)
        archive_cut_encode(&cut, &b);
    must_start_with(in, &b);
    buf_release(&b);
}

/* Inflates the input as a log file's body, and parses it as its items. */
static void archive_files(struct slice in)
{
    struct buf file = {0}, catalog = {0}, items = {0};
    struct archive_log log = {0};

    archive_log_encode(&log, in, in, &file);
    if (!archive_log_decode(buf_slice(&file), &log, &catalog, &items) &&
        !slice_equal(buf_slice(&items), in))
        abort();
    file.size = ARCHIVE_HEADER_BYTES;
    buf_append(&file, in.data, in.size);
    put_u32(file.data + 20, (uint32_t)in.size);
    put_u32(file.data + 24, crc32c(0, in.data, in.size));
    put_u32(file.data + 28, in.data[in.size - 1]);
    put_u32(file.data + 8,
            crc32c(0, file.data + 12, ARCHIVE_HEADER_BYTES - 12));
    if (!archive_log_decode(buf_slice(&file), &log, &catalog, &items) &&
        catalog.size != in.size)
        abort();
    buf_release(&file);
    buf_release(&catalog);
    buf_release(&items);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct backup_chunk c;

    if (!size)
        return 0;
    archive_files(slice_of(data, size));
    archive_links(slice_of(data, size));
    archive_messages(slice_of(data, size));
    archive_images(slice_of(data, size));
    if (data[0] % 3 == 0)
        manifest(slice_of(data + 1, size - 1));
    else if (data[0] % 3 == 1)
        chunk(slice_of(data + 1, size - 1));
    else if (backup_chunk_decode(slice_of(data + 1, size - 1), &c) ==
                 STATUS_OK &&
             c.size > BACKUP_CHUNK_BYTES_MAX)
        abort();
    return 0;
}
