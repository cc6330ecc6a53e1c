/* bloom_value.c - see bloom_value.h. */
#include "node/machine/types/bloom/bloom_value.h"

#include "proto/base/murmur.h"

enum {
    BLOCK = BLOOM_BLOCK_BYTES,
    PROBE_COST = 128,    /* of testing a bit, for call_scans() */
    CHUNK_BLOCKS = 1000, /* in one range of a dump */
    GAP_BLOCKS = 8,      /* more absent blocks than this end the range */
};

static const uint8_t zeroes[BLOCK];
static const struct slice header_name = {zeroes, sizeof(uint32_t)};

/* ---- the description ---- */

static struct bloom_layer *last_layer(struct bloom_value *v)
{
    return &v->b.layers[v->b.n_layers - 1];
}

static bool load_header(struct bloom_value *v)
{
    struct slice note = collection_note(v->k);
    struct bloom_layer *last;
    struct element e;

    if (!collection_find(v->k, header_name, &e) ||
        bloom_decode(e.value, &v->b) || note.size != 2 * sizeof(uint64_t))
        return false;
    last = last_layer(v);
    v->b.items += get_u64(note.data) - last->items;
    last->items = get_u64(note.data);
    v->identity = get_u64(note.data + sizeof(uint64_t));
    v->size = bloom_offset(&v->b, v->b.n_layers);
    return last->items <= last->capacity;
}

static void save_items(struct bloom_value *v)
{
    const uint64_t note[] = {last_layer(v)->items, v->identity};

    collection_set_note(v->k, slice_of(note, sizeof note));
}

static void save_header(struct bloom_value *v)
{
    struct buf header = {0};

    bloom_encode(&v->b, &header);
    collection_put(v->k, &(struct element){header_name, buf_slice(&header)});
    buf_release(&header);
    if (v->b.n_layers > BLOOM_FEW_LAYERS)
        collection_set_many_layers(v->k);
    save_items(v);
    v->size = bloom_offset(&v->b, v->b.n_layers);
}

const char *bloom_value_refusal(struct call *c, uint64_t layers)
{
    return layers <= BLOOM_FEW_LAYERS || call_allows(c, SINCE_9)
               ? NULL
               : "a Bloom filter has at most 32 layers";
}

bool bloom_value_open(struct call *c, struct slice key, struct bloom_value *out)
{
    out->call = c;
    out->k = collection_open(c, key, LAYOUT_TYPE_BLOOM);
    if (!out->k || !collection_exists(out->k))
        return false;
    if (load_header(out))
        return !call_over(c);
    call_stop(c, STATUS_CORRUPT); /* unless a page was only missing */
    return false;
}

bool bloom_value_create(struct call *c, struct slice key, const struct bloom *b,
                        struct bloom_value *out)
{
    out->call = c;
    out->b = *b;
    out->identity = rng_next(&c->rng);
    out->k = collection_create(c, key, LAYOUT_TYPE_BLOOM);
    if (out->k)
        save_header(out);
    return out->k && !call_over(c);
}

/* ---- blocks; each is identified by any offset within it ---- */

static struct slice name_of(uint64_t offset, uint32_t *room)
{
    put_be32(room, (uint32_t)(offset / BLOCK + 1));
    return slice_of(room, sizeof *room);
}

/* Returns the stored part of a block. */
static struct slice find_block(struct bloom_value *v, uint64_t offset)
{
    struct element e;
    uint32_t name;

    if (!collection_find(v->k, name_of(offset, &name), &e))
        return slice_of(zeroes, 0);
    if (e.value.size > BLOCK)
        call_stop(v->call, STATUS_CORRUPT);
    return slice_of(e.value.data, MIN_OF(e.value.size, (size_t)BLOCK));
}

static void pad_block(struct slice stored, uint8_t out[BLOCK])
{
    memcpy(out, stored.data, stored.size);
    memset(out + stored.size, 0, BLOCK - stored.size);
}

/* Overwrites part of a block, of which `old` is stored. */
static void edit_block(struct bloom_value *v, uint64_t offset, struct slice old,
                       struct slice bytes)
{
    size_t size = MIN_OF(v->size - offset / BLOCK * BLOCK, (uint64_t)BLOCK);
    uint8_t block[BLOCK];
    uint32_t name;
    struct element e = {name_of(offset, &name), slice_of(block, size)};

    pad_block(old, block);
    memcpy(block + offset % BLOCK, bytes.data, bytes.size);
    if (memcmp(block, zeroes, size) != 0)
        collection_put(v->k, &e);
    else if (old.size)
        collection_remove(v->k, e.name);
}

/* ---- ranges ---- */

/* Returns how much of a range lies in its first block, or 0 to give up. */
static size_t first_part(struct bloom_value *v, uint64_t offset, size_t size)
{
    size = MIN_OF(size, BLOCK - offset % BLOCK);
    return call_scans(v->call, size) && !call_aborted(v->call) ? size : 0;
}

void bloom_value_read(struct bloom_value *v, uint64_t offset, size_t size,
                      uint8_t *out)
{
    uint8_t block[BLOCK];

    for (size_t n; (n = first_part(v, offset, size)); offset += n, size -= n) {
        pad_block(find_block(v, offset), block);
        memcpy(out, block + offset % BLOCK, n);
        out += n;
    }
    memset(out, 0, size);
}

void bloom_value_write(struct bloom_value *v, uint64_t offset,
                       struct slice bytes)
{
    struct reader r = reader_of(bytes);

    for (size_t n; (n = first_part(v, offset, reader_left(&r))); offset += n)
        edit_block(v, offset, find_block(v, offset), reader_bytes(&r, n));
}

static bool is_before(const void *name, const struct element *e)
{
    return slice_compare(e->name, *(const struct slice *)name) < 0;
}

struct range {
    struct bloom_value *v;
    uint64_t start, end; /* equal until a block is found */
};

static bool extend_range(void *arg, const struct element *e)
{
    struct range *r = arg;
    uint64_t n = e->name.size == header_name.size ? get_be32(e->name.data) : 0;
    uint64_t at = (n - 1) * BLOCK;

    if (at >= r->v->size || at + BLOCK <= r->end) {
        call_stop(r->v->call, STATUS_CORRUPT);
        return false;
    }
    if (r->start == r->end)
        r->start = MAX_OF(r->start, at);
    else if ((at - r->end) / BLOCK > GAP_BLOCKS ||
             (at - r->start) / BLOCK >= CHUNK_BLOCKS)
        return false;
    r->end = at + BLOCK;
    return true;
}

size_t bloom_value_next(struct bloom_value *v, uint64_t *offset)
{
    struct range r = {v, *offset, *offset};
    uint32_t room;
    struct slice name = name_of(*offset, &room);
    uint64_t place = collection_search(v->k, is_before, &name);

    if (*offset >= v->size || call_over(v->call))
        return 0;
    collection_want_only(v->k, 0);
    collection_walk(v->k, place, CHUNK_BLOCKS, false, extend_range, &r);
    collection_want_only(v->k, SIZE_MAX);
    if (call_over(v->call))
        return 0;
    *offset = r.start;
    return MIN_OF(r.end, bloom_layer_end(&v->b, r.start)) - r.start;
}

/* ---- items ---- */

/* An item's bit i in a layer is (first + i * step) mod the layer's bits. */
struct hashes {
    uint64_t first, step;
};

static struct hashes hashes_of(struct slice item)
{
    uint64_t first = murmur64a(item, MURMUR_FACTOR);

    return (struct hashes){first, murmur64a(item, first)};
}

/* Returns true if all of the item's bits in the layer at offset `start` were
 * set, and sets them if `add`. While pages are missing, it asks for all that it
 * may need. */
static bool probe(struct bloom_value *v, const struct bloom_layer *l,
                  uint64_t start, struct hashes h, bool add)
{
    uint64_t i = 0;
    bool all = true;

    while (i < l->hashes) {
        uint64_t bit = (h.first + i++ * h.step) % l->bits;
        uint64_t offset = start + bit / 8, at = offset % BLOCK;
        struct slice block = find_block(v, offset);
        uint8_t old = at < block.size ? block.data[at] : 0;
        uint8_t byte = old | 1 << bit % 8;

        if (byte == old)
            continue;
        all = false;
        if (v->call->stop != STATUS_OK && (add || !block.size))
            continue;
        if (!add)
            break;
        if (block.size < BLOCK || !collection_patch(v->k, at, byte))
            edit_block(v, offset, block, slice_of(&byte, 1));
    }
    call_scans(v->call, i * PROBE_COST);
    return all;
}

/* Tests the first `n` layers. Later ones hold more items, so they go first. */
static bool is_in_layers(struct bloom_value *v, uint64_t n, struct hashes h)
{
    for (uint64_t start = bloom_offset(&v->b, n); n--;) {
        start -= v->b.layers[n].bytes;
        if (probe(v, &v->b.layers[n], start, h, false))
            return true;
    }
    return false;
}

bool bloom_value_has(struct bloom_value *v, struct slice item)
{
    return is_in_layers(v, v->b.n_layers, hashes_of(item));
}

/* Returns NULL, or the reason why the filter cannot get another layer. */
static const char *grow(struct bloom_value *v)
{
    const char *refusal =
        bloom_scales(&v->b) && v->b.n_layers == BLOOM_FEW_LAYERS
            ? bloom_value_refusal(v->call, BLOOM_FEW_LAYERS + 1)
            : NULL;

    return refusal ? refusal : bloom_grow(&v->b);
}

bool bloom_value_add(struct bloom_value *v, struct slice item,
                     const char **full)
{
    bool room = last_layer(v)->items < last_layer(v)->capacity;
    struct hashes h = hashes_of(item);

    *full = NULL;
    if (is_in_layers(v, v->b.n_layers - room, h))
        return false;
    if (!room) {
        if (call_over(v->call) || (*full = grow(v)))
            return false;
        save_header(v);
    }
    if (probe(v, last_layer(v), v->size - last_layer(v)->bytes, h, true) ||
        call_over(v->call))
        return false;
    last_layer(v)->items++;
    v->b.items++;
    save_items(v);
    return true;
}
