/* paged.h - a large collection: one or two trees (tree.h) in shared pages.
 *
 *   type        first tree           second tree
 *   hash        BY_HASH              BY_KEY: deadline_index.h
 *   set         BY_HASH
 *   sorted set  BY_HASH, with score  BY_KEY, with score: long_member.h
 *   list        BY_PLACE
 *   stream      BY_KEY
 *
 * After the note (collection.h), its record has
 *
 *   u64 seed | 2 x (u32 root, u8 height) | free list (pager.h)
 *
 * and, if any hash fields have deadlines, their count as a u32.
 *
 * A name's hash is the upper 52 bits of its seeded XXH3 (64 bits, as of xxHash
 * 0.8), because hashes are scan cursors and many clients keep those in a
 * double. The seed is drawn when the collection becomes paged and never
 * changes, so a client that only chooses names cannot predict it. Names with
 * equal hashes share a leaf; beyond 64 KiB the result is TOO_LARGE.
 *
 * A scan's cursor is the last hash plus one. From level 9 on, it is the number
 * of the next bucket (a hash's upper 24 bits), unless one bucket exceeds a
 * page. A lower level reads that number as a hash, so it only repeats elements.
 *
 * The functions mirror collection.h, but positions must be in range. */
#ifndef NODE_MACHINE_COLLECTION_PAGED_H
#define NODE_MACHINE_COLLECTION_PAGED_H

#include "node/machine/collection/tree.h"

enum { PAGED_BYTES = 18 + PAGER_BYTES, PAGED_HASH_BITS = 52 };
enum { PAGED_BYTES_MAX = PAGED_BYTES + 4, PAGED_BUCKET_BITS = 24 };
#define PAGED_ANY_SIZE SIZE_MAX

struct paged {
    struct pager pager;
    struct tree trees[2];
    struct tree *ordered; /* the tree that defines positions */
    uint8_t type;         /* enum layout_type */
    /* The sorted set has had members above COLLECTION_MEMBER_MAX. Never
     * cleared, because inner pages may keep truncated keys (long_member.h). */
    bool long_members;
    uint64_t seed;
    uint64_t bytes;       /* size counted toward quotas */
    /* Out-of-line values are loaded only if they have this size
     * (collection_want_only()). PAGED_ANY_SIZE loads all. */
    size_t wanted;
    /* The last lookup is cached, because a put often follows a find. */
    bool sought;          /* `path` leads to the leaf for `hash` */
    uint64_t hash;
    uint32_t first;       /* index of the first cell with `hash` */
    struct tree_path path;
};

/* The roots of a collection's two trees. */
struct paged_roots {
    uint64_t seed;
    uint32_t root[2];
    uint8_t height[2];
};

/* Parses the tree roots from the last part of a collection's record. Returns
 * false if `rest` is too short. */
MUST_CHECK bool paged_roots(struct slice rest, struct paged_roots *out);

/* These allocate from the command's arena, and return NULL if it is aborted. */
struct paged *paged_new(struct call *c, struct slice key, enum layout_type type,
                        uint64_t seed);
struct paged *paged_load(struct call *c, enum layout_type type,
                         const struct layout_collection *head,
                         struct slice rest);
/* Copies the collection page by page into a new one for `key`. */
struct paged *paged_copy(struct paged *p, struct slice key);

/* Merges nearly empty pages in both trees (tree_settle()). Required before
 * writing the collection's record. */
void paged_settle(struct paged *p);
struct layout_collection paged_head(const struct paged *p);
/* Encodes up to PAGED_BYTES_MAX bytes at `at`, and returns their number. */
size_t paged_save(const struct paged *p, uint8_t *at);

uint64_t paged_hash(uint64_t seed, struct slice name);

bool paged_find(struct paged *p, struct slice name, struct element *out);
enum paged_put { PAGED_SAME, PAGED_CHANGED, PAGED_ADDED };
enum paged_put paged_put(struct paged *p, const struct element *e);
bool paged_patch(struct paged *p, size_t offset, uint8_t byte);
bool paged_remove(struct paged *p, struct slice name);

/* Gets a hash field's deadline, even if it has passed. Returns false if the
 * field does not exist. */
bool paged_deadline(struct paged *p, struct slice name, uint64_t *out);
void paged_set_deadline(struct paged *p, struct slice name, uint64_t deadline);
/* Remove the `n` fields with the earliest deadlines. */
void paged_cut_earliest(struct paged *p, uint32_t n);

bool paged_at(struct paged *p, uint32_t place, struct element *out);
void paged_walk(struct paged *p, uint32_t from, uint32_t n, bool backwards,
                collection_visit *visit, void *arg);
void paged_cut(struct paged *p, uint32_t from, uint32_t n);
uint32_t paged_search(struct paged *p, collection_before *before,
                      const void *arg);
/* Returns how many members are before the bound. Requires p->long_members. */
uint32_t paged_search_member(struct paged *p, const struct member_bound *b);
/* Returns true if the members in the range total at most `bytes`. Does not read
 * long members. */
bool paged_fits(struct paged *p, uint32_t from, uint32_t n, uint64_t bytes);
/* Inserts `value` into a list at `place`, or overwrites if `replace` is set. */
void paged_insert(struct paged *p, uint32_t place, bool replace,
                  struct slice value);
uint64_t paged_scan(struct paged *p, uint64_t cursor, uint64_t count,
                    collection_visit *visit, void *arg);

/* ---- for bulk.c ---- */

/* Prepares a cell for the first tree: counts its size, and moves a long name or
 * value to its own page. `name` and `value` hold the references. */
void paged_admit(struct paged *p, struct cell *c,
                 uint8_t name[CELL_APART_BYTES],
                 uint8_t value[CELL_APART_BYTES]);
/* Seeks the place of a short member that the tree by score must lack. Returns
 * false if the call has stopped. */
MUST_CHECK bool paged_seek_new(struct paged *p, const struct element *e,
                               struct tree_path *out);

#endif
