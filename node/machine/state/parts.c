/* parts.c - see parts.h. */
#include "node/machine/state/parts.h"

#include <stdlib.h>

#include "proto/value_limit.h"

enum {
    HEAD_KEY_BYTES = 1 + 8,
    KEY_BYTES = HEAD_KEY_BYTES + 4,
    HEAD_FORMAT = 1,
    HEAD_BYTES = 20,
    TOTAL_MAX = OPERATION_PAGE_BYTES_MAX + LARGE_VALUE_ROOM,
};

void part_header(uint8_t at[PART_HEADER_BYTES], uint32_t total, uint32_t from)
{
    put_u32(at, total);
    put_u32(at + 4, from);
}

static bool is_valid(const struct part *x, size_t most)
{
    return x->bytes.size && x->total <= most && x->at <= x->total &&
           x->bytes.size <= x->total - x->at;
}

bool part_decode(const struct operation *o, struct part *out)
{
    struct reader r = reader_of(o->value);

    out->id = o->argument;
    out->total = reader_u32(&r);
    out->at = reader_u32(&r);
    out->bytes = reader_bytes(&r, reader_left(&r));
    return !r.failed && is_valid(out, operation_value_max(o));
}

void gathered_free(struct gathered *g)
{
    while (g) {
        struct gathered *next = g->next;
        blob_unref(g->memory);
        free(g);
        g = next;
    }
}

void parts_clear(struct parts *p)
{
    gathered_free(p->head);
    *p = (struct parts){0};
}

/* Returns the list link to the value `id`, or the final NULL link. */
static struct gathered **find(const struct parts *p, uint64_t id)
{
    struct gathered *const *at = &p->head;

    while (*at && (*at)->id != id)
        at = &(*at)->next;
    return (struct gathered **)at;
}

bool parts_have_room(const struct parts *p, uint32_t total)
{
    size_t largest = total;

    for (const struct gathered *g = p->head; g; g = g->next)
        largest = MAX_OF(largest, (size_t)g->total);
    /* One value above the default limit does not count. */
    return p->n < PARTS_VALUES_MAX &&
           p->bytes + total <=
               PARTS_BYTES_MAX + (largest > VALUE_BYTES_MAX ? largest : 0);
}

/* Adds a new value. Returns NULL if there is no room. */
static struct gathered *begin(struct parts *p, uint64_t id, uint32_t total,
                              uint32_t step)
{
    struct gathered *g;

    if (!parts_have_room(p, total))
        return NULL;
    g = xcalloc(1, sizeof *g);
    g->id = id;
    g->total = total;
    g->step = step;
    g->memory = blob_new(PARTS_GAP_BYTES + (size_t)total);
    *find(p, id) = g;
    p->n++;
    p->bytes += total;
    return g;
}

/* Returns true if `x` is the next part of `g`. */
static bool is_next_part(const struct gathered *g, const struct part *x)
{
    return x->total == g->total && x->at == g->have &&
           (x->bytes.size == g->step ||
            (x->bytes.size < g->step && x->at + x->bytes.size == x->total));
}

static void record_key(uint8_t at[KEY_BYTES], uint64_t id, uint32_t number)
{
    at[0] = LAYOUT_PART;
    put_be64(at + 1, id);
    put_be32(at + 9, number);
}

/* Appends `bytes` to the value and returns the copy. */
static struct slice gather(struct gathered *g, struct slice bytes)
{
    uint8_t *at = g->memory->data + PARTS_GAP_BYTES + g->have;

    memcpy(at, bytes.data, bytes.size);
    g->have += (uint32_t)bytes.size;
    return slice_of(at, bytes.size);
}

static void put_records(struct gathered *g, const struct part *x,
                        struct write_set *set)
{
    uint8_t key[KEY_BYTES];
    uint8_t *at;

    record_key(key, x->id, x->at / g->step);
    at = write_set_put_reserve(set, slice_of(key, HEAD_KEY_BYTES), HEAD_BYTES);
    put_u32(at, HEAD_FORMAT);
    put_u32(at + 4, g->total);
    put_u32(at + 8, g->step);
    put_u64(at + 12, g->clock_ms);
    write_set_put_far(set, slice_of(key, sizeof key), gather(g, x->bytes),
                      g->memory);
}

enum status parts_add(struct parts *p, const struct part *x, uint64_t index,
                      uint64_t clock_ms, struct write_set *set, uint32_t *have)
{
    struct gathered *g = *find(p, x->id);

    *have = 0;
    if (!g && x->at)
        /* Ignore a later part of an unknown value, which was dropped or whose
         * first part is missing. */
        return STATUS_OK;
    if (!g)
        g = begin(p, x->id, x->total, (uint32_t)x->bytes.size);
    if (!g)
        return STATUS_BUSY;
    if (is_next_part(g, x)) {
        g->index = index;
        g->clock_ms = clock_ms;
        put_records(g, x, set);
    }
    *have = g->have;
    return STATUS_OK;
}

bool parts_command(const struct parts *p, const struct operation *join,
                   uint64_t index, struct operation *out)
{
    const struct gathered *g = *find(p, join->argument);
    struct reader r;

    if (!g || g->have < g->total || g->index >= index)
        return false;
    r = reader_of(join->value);
    if (operation_decode(&r, out) != STATUS_OK || reader_left(&r) ||
        out->value.size || !slice_equal(out->key, join->key))
        return false;
    out->value = gathered_value(g);
    if (out->op == OP_IMPORT)
        return !out->key.size;
    return operation_is(out->op, KIND_PARTS) &&
           operation_check_logged(out) == STATUS_OK;
}

struct blob *parts_memory(const struct parts *p, uint64_t id)
{
    const struct gathered *g = *find(p, id);

    return g ? g->memory : NULL;
}

/* Unlinks the value at `*at` and deletes its records. */
static struct gathered *take(struct parts *p, struct gathered **at,
                             struct write_set *set)
{
    struct gathered *g = *at;
    uint8_t key[KEY_BYTES];
    uint32_t number = 0;

    for (size_t from = 0; from < g->have; from += g->step) {
        record_key(key, g->id, number++);
        write_set_delete(set, slice_of(key, sizeof key));
    }
    record_key(key, g->id, 0);
    write_set_delete(set, slice_of(key, HEAD_KEY_BYTES));
    *at = g->next;
    g->next = NULL;
    p->n--;
    p->bytes -= g->total;
    return g;
}

struct gathered *parts_take(struct parts *p, uint64_t id,
                            struct write_set *set)
{
    struct gathered **at = find(p, id);

    return *at ? take(p, at, set) : NULL;
}

void parts_drop_idle(struct parts *p, uint64_t clock_ms, struct write_set *set)
{
    struct gathered **at = &p->head;

    while (*at) {
        if ((*at)->clock_ms + PARTS_IDLE_MS < clock_ms)
            gathered_free(take(p, at, set));
        else
            at = &(*at)->next;
    }
}

static enum status load_head(struct parts *p, uint64_t id, struct slice value)
{
    uint32_t total, step;
    struct gathered *g;

    if (value.size < 4)
        return STATUS_CORRUPT;
    if (get_u32(value.data) != HEAD_FORMAT)
        return STATUS_WRONG_VERSION;
    if (value.size != HEAD_BYTES || *find(p, id))
        return STATUS_CORRUPT;
    total = get_u32(value.data + 4);
    step = get_u32(value.data + 8);
    if (total > TOTAL_MAX || !step || step > total)
        return STATUS_CORRUPT;
    g = begin(p, id, total, step);
    if (!g)
        return STATUS_CORRUPT;
    g->clock_ms = get_u64(value.data + 12);
    return STATUS_OK;
}

enum status parts_load(struct parts *p, struct slice key, struct slice value)
{
    struct part x = {.bytes = value};
    struct gathered *g;

    if (key.size != HEAD_KEY_BYTES && key.size != KEY_BYTES)
        return STATUS_CORRUPT;
    x.id = get_be64(key.data + 1);
    if (key.size == HEAD_KEY_BYTES)
        return load_head(p, x.id, value);
    g = *find(p, x.id);
    if (!g)
        return STATUS_CORRUPT;
    x.total = g->total;
    x.at = g->have;
    if (!is_valid(&x, TOTAL_MAX) || !is_next_part(g, &x) ||
        get_be32(key.data + HEAD_KEY_BYTES) != x.at / g->step)
        return STATUS_CORRUPT;
    gather(g, value);
    return STATUS_OK;
}
