/* cell.h - an element of a collection, and its encoding (a cell).
 *
 *   [u64 hash] [score: the 64 bits of a double] u16 form | name |
 *   [u64 deadline] value
 *
 * The containing tree or record determines whether hash and score are present.
 * The form's low 13 bits are the size of `name`; `value` is the rest. Bit 13
 * marks a deadline (feature level 6). Bit 14 means that the name is stored out
 * of line ("apart"), and bit 15 that the value is. The cell then holds
 *
 *   u32 page | u32 size
 *
 * instead, and that page of the tree contains exactly the bytes. Pure. */
#ifndef NODE_MACHINE_COLLECTION_CELL_H
#define NODE_MACHINE_COLLECTION_CELL_H

#include "proto/base/bytes.h"

struct element {
    struct slice name;  /* field, member or stream ID; unused in lists */
    struct slice value; /* only in hashes, lists and streams */
    double score;       /* only in sorted sets; never NaN */
    uint64_t deadline;  /* only for hash fields; 0: none */
};

/* Returns false to end the walk. */
typedef bool collection_visit(void *arg, const struct element *e);
/* A search predicate: true for all elements before some position, then
 * false. */
typedef bool collection_before(const void *arg, const struct element *e);

enum {
    /* The longest name stored inline in a cell of a sorted set or stream. */
    COLLECTION_MEMBER_MAX = 4096,
    CELL_PREFIX_BYTES = 256, /* inline prefix of a longer member */
    /* In a tree, other names and values above this size are stored out of
     * line. */
    CELL_INLINE_MAX = 1024,
    CELL_APART_BYTES = 8,
    CELL_BYTES_MAX = 18 + COLLECTION_MEMBER_MAX + CELL_INLINE_MAX,
};

enum cell_has { CELL_HASH = 1, CELL_SCORE = 2 };
enum cell_apart { CELL_NAME_APART = 1 << 14, CELL_VALUE_APART = 1 << 15 };
enum { CELL_DEADLINE = 1 << 13 };

struct cell {
    struct element e; /* an out-of-line part is its 8-byte reference */
    uint64_t hash;
    unsigned apart;   /* enum cell_apart */
};

/* Returns the offset of the `form` field in a cell. */
static inline size_t cell_form_at(unsigned has)
{
    return (has & CELL_HASH ? 8 : 0) + (has & CELL_SCORE ? 8 : 0);
}

/* Decodes a cell, borrowing from `bytes`. Returns false if it is corrupt. */
static inline bool cell_read(struct slice bytes, unsigned has, struct cell *out)
{
    size_t name_at = cell_form_at(has) + 2, size, value_at;
    bool expires;

    if (bytes.size < name_at)
        return false;
    size = get_u16(bytes.data + name_at - 2);
    out->apart = size & (CELL_NAME_APART | CELL_VALUE_APART);
    expires = size & CELL_DEADLINE;
    size &= CELL_DEADLINE - 1;
    value_at = name_at + size + (expires ? 8 : 0);
    if (value_at > bytes.size || size > COLLECTION_MEMBER_MAX)
        return false;
    out->e.deadline = expires ? get_u64(bytes.data + value_at - 8) : 0;
    out->hash = has & CELL_HASH ? get_u64(bytes.data) : 0;
    out->e.score = 0;
    if (has & CELL_SCORE)
        memcpy(&out->e.score, bytes.data + name_at - 10, 8);
    out->e.name = slice_of(bytes.data + name_at, size);
    out->e.value = slice_of(bytes.data + value_at, bytes.size - value_at);
    return !__builtin_isnan(out->e.score) && (!expires || out->e.deadline) &&
           (!(out->apart & CELL_NAME_APART) || size == CELL_APART_BYTES) &&
           (!(out->apart & CELL_VALUE_APART) ||
            out->e.value.size == CELL_APART_BYTES);
}

/* Encodes a cell at `at`, which must have room, and returns the encoding. */
static inline struct slice cell_write(uint8_t *at, unsigned has,
                                      const struct cell *c)
{
    size_t name_at = cell_form_at(has) + 2;
    size_t value_at = name_at + c->e.name.size + (c->e.deadline ? 8 : 0);

    if (has & CELL_HASH)
        put_u64(at, c->hash);
    if (has & CELL_SCORE)
        memcpy(at + name_at - 10, &c->e.score, 8);
    put_u16(at + name_at - 2, (uint16_t)(c->e.name.size | c->apart |
                                         (c->e.deadline ? CELL_DEADLINE : 0)));
    if (c->e.name.size)
        memcpy(at + name_at, c->e.name.data, c->e.name.size);
    if (c->e.deadline)
        put_u64(at + value_at - 8, c->e.deadline);
    if (c->e.value.size)
        memcpy(at + value_at, c->e.value.data, c->e.value.size);
    return slice_of(at, value_at + c->e.value.size);
}

/* Returns the size of the cell's name or value, whether inline or not. */
static inline size_t cell_size_of(const struct cell *c, enum cell_apart part)
{
    struct slice s = part == CELL_NAME_APART ? c->e.name : c->e.value;

    return c->apart & part ? get_u32(s.data + 4) : s.size;
}

/* Returns the bytes that the cell counts toward quotas (layout_collection). */
static inline uint64_t cell_weight(const struct cell *c, unsigned has)
{
    return cell_size_of(c, CELL_NAME_APART) +
           cell_size_of(c, CELL_VALUE_APART) + (has & CELL_SCORE ? 12 : 4) +
           (c->e.deadline ? 8 : 0);
}

/* Orders elements by score, then by name. */
static inline int element_compare(const struct element *a,
                                  const struct element *b)
{
    if (a->score != b->score)
        return a->score < b->score ? -1 : 1;
    return slice_compare(a->name, b->name);
}

/* A position in a sorted set: just before a member, which need not exist. */
struct member_bound {
    struct slice name;
    const double *score; /* NULL: only names are compared */
    bool after;          /* the position is just after the member */
};

static inline int member_compare(const struct element *e,
                                 const struct member_bound *b)
{
    if (b->score && e->score != *b->score)
        return e->score < *b->score ? -1 : 1;
    return slice_compare(e->name, b->name);
}

static inline bool member_is_before(const void *arg, const struct element *e)
{
    const struct member_bound *b = arg;

    return member_compare(e, b) < b->after;
}

#endif
