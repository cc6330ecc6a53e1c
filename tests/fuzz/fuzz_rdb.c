/* fuzz_rdb.c - fuzzes the RDB file parser.
 *
 * A file must parse the same from one slice and from small chunks. Each value
 * must give the same items after it is written as a DUMP payload. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/rdb/rdb_file.h"
#include "proto/rdb/rdb_writer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Limits the output, because a short input can decompress to much more. */
enum { BYTES_MAX = 1 << 20 };

struct items {
    struct rdb_writer writer;
    uint64_t sum;
};

static bool take(void *arg, const struct rdb_item *item)
{
    struct items *x = arg;
    const uint64_t numbers[] = {
        item->kind,  item->name.size,
        item->count, item->active_time,
        item->kind ? item->time : MIN_OF(item->time, (1ull << 48) - 1)};

    x->sum = rdb_crc64(x->sum, numbers, sizeof numbers);
    x->sum = rdb_crc64(x->sum, item->name.data, item->name.size);
    x->sum = rdb_crc64(x->sum, item->value.data, item->value.size);
    x->sum = rdb_crc64(x->sum, &item->score, sizeof item->score);
    x->sum = rdb_crc64(x->sum, &item->id, sizeof item->id);
    x->sum = rdb_crc64(x->sum, &item->max_deleted, sizeof item->max_deleted);
    rdb_writer_add(&x->writer, item);
    return x->writer.bytes < BYTES_MAX;
}

static void read_back(struct items *written)
{
    struct rdb_parser p = {0};
    struct buf payload = {0};
    struct items again = {0};
    struct slice body;

    rdb_writer_finish(&written->writer, &payload);
    if (!rdb_payload_open(buf_slice(&payload), &body, &p.version))
        abort();
    p.in = rdb_in_of(body);
    rdb_writer_start(&again.writer, written->writer.type);
    if (rdb_value_read(&p, rdb_read_u8(&p.in), take, &again))
        assert(rdb_at_end(&p.in) && again.sum == written->sum);
    else
        assert(p.in.error == rdb_cancelled);
    rdb_writer_release(&again.writer);
    rdb_parser_release(&p);
    buf_release(&payload);
}

/* Returns a checksum of all that was read, and of the error. */
static uint64_t read_file(struct rdb_in in)
{
    struct rdb_file f = {.parser.in = in};
    struct items x = {0};
    uint64_t sum = 0;

    f.parser.in.expand_budget = BYTES_MAX;
    while (rdb_file_next(&f)) {
        sum = rdb_crc64(sum ^ f.deadline, f.text.data, f.text.size);
        if (f.kind != RDB_RECORD_KEY)
            continue;
        x.sum = 0;
        rdb_writer_start(&x.writer, f.type);
        if (rdb_file_value(&f, take, &x) && !f.unsupported && !in.next_chunk)
            read_back(&x);
        sum ^= x.sum;
    }
    if (f.parser.in.error)
        sum = rdb_crc64(sum, f.parser.in.error, strlen(f.parser.in.error));
    sum ^= f.checksum;
    rdb_writer_release(&x.writer);
    rdb_file_release(&f);
    return sum;
}

static struct slice next_chunk(void *arg)
{
    struct reader *r = arg;

    return reader_bytes(r, MIN_OF(reader_left(r), (size_t)7));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader source = reader_of(slice_of(data, size));
    struct rdb_in chunks = rdb_in_of(slice_str(""));

    chunks.next_chunk = next_chunk;
    chunks.arg = &source;
    if (read_file(rdb_in_of(slice_of(data, size))) != read_file(chunks))
        abort();
    return 0;
}
