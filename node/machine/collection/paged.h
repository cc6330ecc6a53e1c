/* paged.h - a large collection: one or two trees (tree.h) in shared pages.
 *
 *   type        first tree           second tree
 *   hash        BY_HASH              BY_KEY: deadline_index.h
 *   set         BY_HASH
 *   sorted set  BY_HASH, with score  BY_KEY, with score: long_member.h
 *   list        BY_PLACE
 *   stream      BY_KEY
 *
 * Behind the note (collection.h) its record has
 *
 *   u64 seed | u32 root, u8 height: of each of two trees | spare (pager.h)
 *
 * and, if fields of a hash have deadlines, u32 how many.
 *
 * A name's hash is the upper 52 bits of its XXH3 (64 bits, as of xxHash 0.8)
 * with that seed. Hashes are the cursors of scans, and many clients keep those
 * in a double. The seed is drawn from the call that makes the collection large
 * and stays with it, so those who only choose its names cannot know it. Names
 * of equal hash share a leaf: when that would exceed 64 KiB, TOO_LARGE.
 *
 * The functions are those of collection.h; places given are all there. */
#ifndef NODE_MACHINE_COLLECTION_PAGED_H
#define NODE_MACHINE_COLLECTION_PAGED_H

#include "node/machine/collection/tree.h"

enum { PAGED_BYTES = 18 + PAGER_BYTES, PAGED_HASH_BITS = 52 };
enum { PAGED_BYTES_MAX = PAGED_BYTES + 4 };
#define PAGED_ANY_SIZE SIZE_MAX

struct paged {
    struct pager pager;
    struct tree trees[2];
    struct tree *ordered; /* the one that gives places */
    uint8_t type;         /* enum layout_type */
    bool long_members;    /* it has had one: its indirect keys may remain */
    uint64_t seed;
    uint64_t bytes;       /* as quotas count */
    size_t wanted;        /* collection_want_only(), or PAGED_ANY_SIZE */
    /* A put often follows a find of its name. */
    bool sought;          /* `path` leads to the first cell of that hash, ... */
    uint64_t hash;
    uint32_t first;       /* ... which is this one of its leaf */
    struct tree_path path;
};

/* Where its trees begin. */
struct paged_roots {
    uint64_t seed;
    uint32_t root[2];
    uint8_t height[2];
};

/* From what a record has behind the note. False: that is too short. */
MUST_CHECK bool paged_roots(struct slice rest, struct paged_roots *out);

/* These are in the call's memory. NULL: it has stopped. */
struct paged *paged_new(struct call *c, struct slice key, enum layout_type type,
                        uint64_t seed);
struct paged *paged_load(struct call *c, enum layout_type type,
                         const struct layout_collection *head,
                         struct slice rest);
/* A new one for `key`, page by page. */
struct paged *paged_copy(struct paged *p, struct slice key);

/* Before its record is written: tree_settle(). */
void paged_settle(struct paged *p);
struct layout_collection paged_head(const struct paged *p);
/* Write up to PAGED_BYTES_MAX; gives how many. */
size_t paged_save(const struct paged *p, uint8_t *at);

uint64_t paged_hash(uint64_t seed, struct slice name);

bool paged_find(struct paged *p, struct slice name, struct element *out);
enum paged_put { PAGED_SAME, PAGED_CHANGED, PAGED_ADDED };
enum paged_put paged_put(struct paged *p, const struct element *e);
bool paged_remove(struct paged *p, struct slice name);

/* Hashes. Expired fields count as any others here. False: there is none. */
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
/* Only with `long_members`. */
uint32_t paged_search_member(struct paged *p, const struct member_bound *b);
/* Do the members at these places have at most `bytes`? It reads no long one. */
bool paged_fits(struct paged *p, uint32_t from, uint32_t n, uint64_t bytes);
/* Lists: `value` gets that place; the one that had it goes if `replace`. */
void paged_insert(struct paged *p, uint32_t place, bool replace,
                  struct slice value);
uint64_t paged_scan(struct paged *p, uint64_t cursor, uint64_t count,
                    collection_visit *visit, void *arg);

#endif
