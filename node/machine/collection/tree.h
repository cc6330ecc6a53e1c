/* tree.h - a counted B+tree of cells (cell.h) in pages (page.h, pager.h).
 *
 * A leaf's strings are cells. An inner page has one string per child:
 *
 *   u32 page | u32 count of the cells below it | key
 *
 *   order     key                  cells are ordered by
 *   BY_PLACE  none                 position only
 *   BY_HASH   u64                  hash, then insertion; ties share a leaf
 *   BY_KEY    a cell without value element_compare(); no two are equal
 *
 * A child's key is greater than all cells of earlier children, and not greater
 * than any of its own. The key of a page's first child is unused. No page is
 * empty, and all leaves have the same depth. A collection's record stores a
 * tree as u32 root | u8 height.
 *
 * long_member.h adds a kind of cell and a kind of key for sorted sets.
 *
 * The rules for splitting and merging pages are not part of the format, but
 * replicas must agree on them, so changing them needs a feature level.
 *
 * Corrupt data stops the call with CORRUPT. A stopped call changes nothing. */
#ifndef NODE_MACHINE_COLLECTION_TREE_H
#define NODE_MACHINE_COLLECTION_TREE_H

#include "node/machine/collection/cell.h"
#include "node/machine/collection/pager.h"

enum tree_order { TREE_BY_PLACE, TREE_BY_HASH, TREE_BY_KEY };

enum {
    TREE_HEIGHT_MAX = 16,
    TREE_CHILD_BYTES = 8, /* page number and count, before the key */
    TREE_THIN_MAX = 32,
};

struct tree {
    struct pager *pager;
    uint32_t root;
    uint32_t count;
    uint8_t height; /* 0: empty; 1: the root is a leaf */
    uint8_t order;  /* enum tree_order */
    uint8_t has;    /* enum cell_has */
    /* State for merging sparse pages in tree_settle(): */
    bool shrunk;    /* an inner page has lost a child */
    uint32_t few;   /* estimate of the cells that fit in one leaf */
    uint32_t n_thin;
    uint32_t thin[TREE_THIN_MAX]; /* parents of leaves that may be merged */
};

/* The path to a cell or an insertion point, valid until the tree changes. */
struct tree_path {
    struct tree_step {
        struct page page; /* empty if the tree is empty */
        uint32_t number;
        uint32_t at;
    } steps[TREE_HEIGHT_MAX]; /* [0] is the leaf */
};

/* ---- seeking; false means that the call has stopped ---- */

/* Seeks to position `place`, which may equal the count. */
MUST_CHECK bool tree_seek_place(struct tree *t, uint32_t place,
                                struct tree_path *out);
/* These seek to the first cell that is not less than the target, within the
 * leaf where the target belongs. The path may thus end past that leaf's last
 * cell. */
MUST_CHECK bool tree_seek_hash(struct tree *t, uint64_t hash,
                               struct tree_path *out);
MUST_CHECK bool tree_seek_key(struct tree *t, const struct element *key,
                              struct tree_path *out);
/* Seeks past the last cell of a BY_KEY tree that satisfies `before`. The
 * predicate is also called on inner keys. */
MUST_CHECK bool tree_seek_before(struct tree *t, collection_before *before,
                                 const void *arg, struct tree_path *out);

/* Searches one non-empty page by hash or by score, and sets `*at` to the index
 * of the child or cell. Returns false if the page is corrupt. */
MUST_CHECK bool tree_search(const struct page *p, unsigned level, bool by_score,
                            const struct cell *wanted, uint32_t *at);

/* Returns the number of cells before `path`. */
uint32_t tree_place(struct tree *t, const struct tree_path *path);
/* Gets the cell at `path`. Returns false past the end of the leaf, or if the
 * cell is corrupt. */
MUST_CHECK bool tree_cell(struct tree *t, const struct tree_path *path,
                          struct cell *out);

/* Gets a lower bound of the cells from `path` on, in a sorted tree: a new cell
 * that follows the previous one and is less than `*out` belongs at `path`.
 * Returns false at the tree's end, or if the call has stopped. */
MUST_CHECK bool tree_bound(struct tree *t, const struct tree_path *path,
                           struct cell *out);

/* Returns false to end the walk. Must not change the tree. */
typedef bool tree_visit(void *arg, const struct cell *c);
/* Visits `n` cells from position `from`, in reverse if `backwards`. The range
 * must be valid. Missing pages are skipped. */
void tree_walk(struct tree *t, uint32_t from, uint32_t n, bool backwards,
               tree_visit *visit, void *arg);

/* ---- changing ---- */

/* Replaces `drop` cells of the leaf at `path` with `cell`, which may be NULL
 * and must preserve the order. */
void tree_splice(struct tree *t, struct tree_path *path, uint32_t drop,
                 const struct cell *cell);
/* Gets the next cell, valid until the next call. Returns false if there is
 * none. Must not change the tree. */
typedef bool tree_source(void *arg, struct cell *out);
/* Inserts cells at `path`, until the source ends or the leaf has to be split.
 * The tree must not be empty, and the source must have a first cell. If `more`
 * will follow these cells, the leaf is split after them, so that it is left
 * full. */
void tree_extend(struct tree *t, struct tree_path *path, bool more,
                 tree_source *next, void *arg);
/* Visits and removes `n` cells from position `from`. The range must be
 * valid. */
void tree_cut(struct tree *t, uint32_t from, uint32_t n, tree_visit *visit,
              void *arg);
/* Merges nearly empty leaves and drops roots with one child. Call it after all
 * of a call's changes, so that the pages it needs are requested in one
 * fetch. */
void tree_settle(struct tree *t);

/* Called for each copied cell that refers to a page. `copy` is the cell's
 * writable copy, or NULL if the call has stopped. */
typedef void tree_copied(void *arg, struct slice cell, uint8_t *copy);
/* Copies all pages to `to`, an empty tree of the same kind. */
void tree_copy(struct tree *from, struct tree *to, tree_copied *copied,
               void *arg);

/* ---- for tree.c, tree_change.c and long_member.c ---- */

struct tree_child {
    uint32_t number, count;
    struct slice key;
};

/* Reads and validates a page; a leaf must have `count` cells. Returns false if
 * the call has stopped. */
MUST_CHECK bool tree_page(struct tree *t, uint32_t number, unsigned level,
                          uint32_t count, struct page *out);

static inline bool tree_child(struct tree *t, const struct page *p, uint32_t i,
                              struct tree_child *out)
{
    struct slice s = page_string(p, i);

    if (s.size < TREE_CHILD_BYTES) {
        pager_damaged(t->pager);
        return false;
    }
    *out = (struct tree_child){
        get_u32(s.data), get_u32(s.data + 4),
        slice_of(s.data + TREE_CHILD_BYTES, s.size - TREE_CHILD_BYTES)};
    return true;
}

#endif
