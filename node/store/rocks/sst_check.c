/* sst_check.c - see sst_check.h.
 *
 *   file:   data blocks | filters, index, other metadata | metaindex | footer
 *   block:  contents | u8 compression | u32 checksum
 *   footer: u8 checksum type | metaindex handle | index handle | padding |
 *           u32 version | u64 magic
 *
 * A handle is a block's offset and the size of its contents, as varints.
 * Source: RocksDB's wiki, "BlockBasedTable Format" and "Index Block Format". */
#include "node/store/rocks/sst_check.h"

#include <errno.h>
#include <lz4.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum {
    FOOTER_BYTES = 53,
    TRAILER_BYTES = 5,
    FORMAT_VERSION = 5,
    CHECKSUM_XXH3 = 4,
    COMPRESSION_LZ4 = 4,
    LZ4_RATIO_MAX = 255,
    INDEX_PARTITIONED = 2,
    BLOCK_BYTES_MAX = 1 << 30,
};
#define TABLE_MAGIC UINT64_C(0x88e241b785f4cff7)
#define COMPRESSION_MULTIPLIER UINT32_C(0x6b9083d9)

struct block {
    uint64_t offset;
    uint32_t size; /* with the trailer */
    bool verified;
};

struct blocks {
    struct block *v;
    size_t n, cap;
};

struct sst_check {
    pthread_mutex_t lock;
    bool loaded, parsed;
    uint32_t file;
    uint64_t file_size;
    struct blocks data; /* in file order */
    int fd, error;      /* descriptor and errno of the current call */
};

struct sst_check *sst_check_new(void)
{
    struct sst_check *c = xcalloc(1, sizeof *c);

    pthread_mutex_init(&c->lock, NULL);
    return c;
}

void sst_check_free(struct sst_check *c)
{
    if (!c)
        return;
    pthread_mutex_destroy(&c->lock);
    free(c->data.v);
    free(c);
}

/* ---- blocks ---- */

static uint64_t varint(struct reader *r)
{
    uint64_t value = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint8_t byte = reader_u8(r);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return value;
    }
    r->failed = true;
    return 0;
}

static struct block handle(struct reader *r)
{
    uint64_t offset = varint(r), size = varint(r);

    r->failed |= size > BLOCK_BYTES_MAX;
    return (struct block){offset, (uint32_t)size + TRAILER_BYTES, false};
}

static bool is_in_file(const struct sst_check *c, struct block b)
{
    return b.size >= TRAILER_BYTES && b.offset <= c->file_size &&
           b.size <= c->file_size - b.offset;
}

static bool read_raw(struct sst_check *c, struct block b, struct buf *out)
{
    ssize_t got;

    if (!is_in_file(c, b))
        return false;
    buf_clear(out);
    got = pread(c->fd, buf_grow(out, b.size), b.size, (off_t)b.offset);
    if (got < 0)
        c->error = errno;
    return got == (ssize_t)b.size;
}

static bool checksum_matches(struct slice raw)
{
    size_t size = raw.size - TRAILER_BYTES;
    uint32_t sum = (uint32_t)XXH3_64bits(raw.data, size);

    sum ^= raw.data[size] * COMPRESSION_MULTIPLIER;
    return sum == get_u32(raw.data + size + 1);
}

static bool read_verified(struct sst_check *c, struct block b, struct buf *out)
{
    return read_raw(c, b, out) && checksum_matches(buf_slice(out));
}

static bool decompress(struct buf *contents)
{
    struct reader r = reader_of(buf_slice(contents));
    uint64_t size = varint(&r);
    struct slice packed = reader_bytes(&r, reader_left(&r));
    struct buf plain = {0};
    bool ok = !r.failed && size && size <= BLOCK_BYTES_MAX &&
              size <= LZ4_RATIO_MAX * packed.size &&
              LZ4_decompress_safe((const char *)packed.data,
                                  (char *)buf_grow(&plain, size),
                                  (int)packed.size, (int)size) == (int)size;

    buf_release(contents);
    *contents = plain;
    return ok;
}

static bool read_contents(struct sst_check *c, struct block b, struct buf *out)
{
    uint8_t compression;

    if (!read_verified(c, b, out))
        return false;
    out->size -= TRAILER_BYTES;
    compression = out->data[out->size];
    return !compression || (compression == COMPRESSION_LZ4 && decompress(out));
}

/* Returns a reader over a block's entries, without the u32 restart points and
 * their u32 count that follow them. */
static struct reader entries_of(struct slice contents)
{
    uint64_t tail = 4;

    if (contents.size >= tail)
        tail += 4 * (uint64_t)get_u32(contents.data + contents.size - 4);
    if (contents.size < tail)
        return (struct reader){.failed = true};
    return reader_of(slice_of(contents.data, contents.size - tail));
}

/* Returns the value in a metadata block whose key begins with `name`, or an
 * empty slice. */
static struct slice lookup(struct slice contents, const char *name)
{
    struct reader r = entries_of(contents);
    struct slice found = {0};
    struct buf key = {0};

    while (!r.failed && reader_left(&r) && !found.size) {
        uint64_t shared = varint(&r), own = varint(&r), size = varint(&r);
        struct slice suffix = reader_bytes(&r, own);
        struct slice value = reader_bytes(&r, size);
        if (r.failed || shared > key.size)
            break;
        key.size = shared;
        buf_append(&key, suffix.data, suffix.size);
        if (key.size >= strlen(name) && !memcmp(key.data, name, strlen(name)))
            found = value;
    }
    buf_release(&key);
    return found;
}

/* ---- the list of data blocks ---- */

/* Appends `b`. Returns false unless it directly follows the previous block:
 * indexed blocks are adjacent, so a gap means that we misread the index. */
static bool append(struct blocks *list, struct block b)
{
    if (list->n &&
        b.offset != list->v[list->n - 1].offset + list->v[list->n - 1].size)
        return false;
    if (list->n == list->cap) {
        list->cap = 2 * list->cap + 64;
        list->v = xrealloc(list->v, list->cap * sizeof *list->v);
    }
    list->v[list->n++] = b;
    return true;
}

/* Append the blocks that an index block points to. With RocksDB's default
 * restart interval of 1, every entry has a whole key and a whole handle. */
static bool read_index(struct sst_check *c, struct block b, struct blocks *out)
{
    struct buf contents = {0};
    struct reader r = {.failed = true};

    if (read_contents(c, b, &contents))
        r = entries_of(buf_slice(&contents));
    while (!r.failed && reader_left(&r)) {
        const uint64_t shared = varint(&r);
        struct block next;
        (void)reader_bytes(&r, varint(&r));
        next = handle(&r);
        if (shared || !is_in_file(c, next) || !append(out, next))
            r.failed = true;
    }
    buf_release(&contents);
    return !r.failed;
}

static bool read_partitions(struct sst_check *c, struct block top)
{
    struct blocks partitions = {0};
    bool ok = read_index(c, top, &partitions);

    for (size_t i = 0; ok && i < partitions.n; i++)
        ok = read_index(c, partitions.v[i], &c->data);
    free(partitions.v);
    return ok;
}

/* Reads the index type from the properties block, and verifies its checksum.
 * The global sequence number is zeroed first, because ingestion may have set it
 * without updating the checksum. */
static bool parse_properties(struct buf *raw, bool *partitioned)
{
    struct slice all = slice_of(raw->data, raw->size - TRAILER_BYTES);
    struct slice type = lookup(all, "rocksdb.block.based.table.index.type");
    struct slice seqno = lookup(all, "rocksdb.external_sst_file.global_seqno");

    if (seqno.size)
        memset(raw->data + (seqno.data - raw->data), 0, seqno.size);
    *partitioned = type.size == 4 && get_u32(type.data) == INDEX_PARTITIONED;
    return checksum_matches(buf_slice(raw));
}

static bool verify_filter(struct sst_check *c, struct slice metaindex)
{
    struct reader r = reader_of(lookup(metaindex, "partitionedfilter."));
    struct blocks partitions = {0};
    struct buf raw = {0};
    bool ok = true;

    if (reader_left(&r) && read_index(c, handle(&r), &partitions))
        for (size_t i = 0; ok && i < partitions.n; i++)
            ok = read_verified(c, partitions.v[i], &raw);
    free(partitions.v);
    buf_release(&raw);
    return ok && !c->error;
}

static bool read_metadata(struct sst_check *c, struct block metaindex,
                          bool *partitioned)
{
    struct buf names = {0}, raw = {0};
    bool ok = read_contents(c, metaindex, &names);

    if (ok) {
        struct reader properties =
            reader_of(lookup(buf_slice(&names), "rocksdb.properties"));
        struct reader ranges =
            reader_of(lookup(buf_slice(&names), "rocksdb.range_del"));
        ok = read_raw(c, handle(&properties), &raw) &&
             parse_properties(&raw, partitioned) &&
             verify_filter(c, buf_slice(&names)) &&
             (!reader_left(&ranges) || read_verified(c, handle(&ranges), &raw));
    }
    buf_release(&names);
    buf_release(&raw);
    return ok;
}

static bool read_footer(struct sst_check *c, struct block *metaindex,
                        struct block *index)
{
    const struct block footer = {.offset = c->file_size - FOOTER_BYTES,
                                 .size = FOOTER_BYTES};
    struct buf raw = {0};
    bool ok = read_raw(c, footer, &raw);

    if (ok) {
        struct reader r = reader_of(buf_slice(&raw));
        uint8_t checksum_type = reader_u8(&r);
        *metaindex = handle(&r);
        *index = handle(&r);
        ok = !r.failed && checksum_type == CHECKSUM_XXH3 &&
             get_u32(raw.data + FOOTER_BYTES - 12) == FORMAT_VERSION &&
             get_u64(raw.data + FOOTER_BYTES - 8) == TABLE_MAGIC;
    }
    buf_release(&raw);
    return ok;
}

static bool load(struct sst_check *c)
{
    struct block metaindex, index;
    bool partitioned = false;
    struct stat st;

    if (fstat(c->fd, &st)) {
        c->error = errno;
        return false;
    }
    c->file_size = (uint64_t)st.st_size;
    c->data.n = 0;
    if (!read_footer(c, &metaindex, &index) ||
        !read_metadata(c, metaindex, &partitioned))
        return false;
    return partitioned ? read_partitions(c, index)
                       : read_index(c, index, &c->data);
}

/* ---- pieces ---- */

/* Verifies the data blocks that overlap `piece`. A block that extends beyond it
 * is read separately, but only once: a large value spans many pieces. */
static bool verify(struct sst_check *c, uint64_t offset, struct slice piece)
{
    const uint64_t end = offset + piece.size;
    struct buf raw = {0};
    bool ok = true;

    for (size_t i = 0; ok && i < c->data.n && c->data.v[i].offset < end; i++) {
        struct block *b = &c->data.v[i];
        if (b->offset + b->size <= offset)
            continue;
        if (b->offset >= offset && b->offset + b->size <= end)
            ok = checksum_matches(
                slice_of(piece.data + (b->offset - offset), b->size));
        else if (!b->verified)
            ok = b->verified = read_verified(c, *b, &raw);
    }
    buf_release(&raw);
    return ok;
}

enum status sst_check_piece(struct sst_check *c, uint32_t file, int fd,
                            uint64_t offset, struct slice piece)
{
    enum status st = STATUS_OK;

    pthread_mutex_lock(&c->lock);
    c->fd = fd;
    c->error = 0;
    if (!c->loaded || c->file != file) {
        c->parsed = load(c);
        c->loaded = !c->error;
        c->file = file;
    }
    if (c->loaded && !c->parsed)
        st = STATUS_WRONG_VERSION;
    else if (!c->loaded || !verify(c, offset, piece))
        st = !c->error            ? STATUS_CORRUPT
             : c->error == ENOMEM ? STATUS_BUSY
                                  : STATUS_IO_ERROR;
    pthread_mutex_unlock(&c->lock);
    return st;
}
