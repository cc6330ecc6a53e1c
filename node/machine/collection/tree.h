/* tree.h - a counted B+tree of cells (cell.h) in pages (page.h, pager.h).
 *
 * A leaf's strings are cells. Those of an inner page are its children:
 *
 *   u32 page | u32 count of the cells below it | key
 *
 *   order     key                  cells are ordered by
 *   BY_PLACE  nothing              nothing but their places
 *   BY_HASH   u64                  hash; equal ones are in ONE leaf, as put
 *   BY_KEY    a cell without value element_compare(); no two are equal
 *
 * All cells of the children before are below the key, its own are not. The key
 * of a page's first child means nothing. No page is empty, and all leaves are
 * equally deep. A collection's record has of a tree: u32 root | u8 height.
 *
 * long_member.h adds a kind of cell and a kind of key for sorted sets.
 *
 * When pages are split and joined is not part of the format; but replicas must
 * agree on it, so it can only change with a feature level.
 *
 * Damage stops the call as CORRUPT. When it has stopped nothing changes. */
#ifndef NODE_MACHINE_COLLECTION_TREE_H
#define NODE_MACHINE_COLLECTION_TREE_H

#include "node/machine/collection/cell.h"
#include "node/machine/collection/pager.h"

enum tree_order { TREE_BY_PLACE, TREE_BY_HASH, TREE_BY_KEY };

enum {
    TREE_HEIGHT_MAX = 16,
    TREE_CHILD_BYTES = 8, /* before the key */
    TREE_THIN_MAX = 32,
};

struct tree {
    struct pager *pager;
    uint32_t root;
    uint32_t count;
    uint8_t height; /* 0: it is empty; 1: the root is a leaf */
    uint8_t order;  /* enum tree_order */
    uint8_t has;    /* enum cell_has */
    /* For tree_settle(): */
    bool shrunk;    /* an inner page has lost a child */
    uint32_t few;   /* so many cells probably fit into one leaf */
    uint32_t n_thin;
    uint32_t thin[TREE_THIN_MAX]; /* parents of leaves that might be joined */
};

/* The way to a cell, or to where one would be; good until the tree changes. */
struct tree_path {
    struct tree_step {
        struct page page; /* of an empty tree: one without strings */
        uint32_t number;
        uint32_t at;
    } steps[TREE_HEIGHT_MAX]; /* [0] is the leaf */
};

/* ---- finding. False: a page is missing, and the call has stopped. ---- */

/* `place` is at most the count. Below it, the path leads to a cell. */
MUST_CHECK bool tree_seek_place(struct tree *t, uint32_t place,
                                struct tree_path *out);
/* To the first cell that is not below, in the leaf where such belong: so it may
 * be behind that leaf's last. */
MUST_CHECK bool tree_seek_hash(struct tree *t, uint64_t hash,
                               struct tree_path *out);
MUST_CHECK bool tree_seek_key(struct tree *t, const struct element *key,
                              struct tree_path *out);
/* BY_KEY: behind the last cell that is `before`, which is given keys too. */
MUST_CHECK bool tree_seek_before(struct tree *t, collection_before *before,
                                 const void *arg, struct tree_path *out);

/* One step of tree_seek_hash(), or of tree_seek_key() among scores, in a page
 * that is not empty: `*at` is the child, or the cell. False: it is damaged. */
MUST_CHECK bool tree_search(const struct page *p, unsigned level, bool by_score,
                            const struct cell *wanted, uint32_t *at);

/* How many cells are before it. */
uint32_t tree_place(struct tree *t, const struct tree_path *path);
/* The cell that it leads to. False: its leaf has ended, or is damaged. */
MUST_CHECK bool tree_cell(struct tree *t, const struct tree_path *path,
                          struct cell *out);

/* False: enough. It does not change this tree. */
typedef bool tree_visit(void *arg, const struct cell *c);
/* Visit `n` places from `from` on, which are all there; the last one first if
 * `backwards`. It passes over pages that are missing and goes on. */
void tree_walk(struct tree *t, uint32_t from, uint32_t n, bool backwards,
               tree_visit *visit, void *arg);

/* ---- changing ---- */

/* `drop` cells of its leaf, from the path's on, give way to `cell` (NULL: to
 * none), which keeps the order. */
void tree_splice(struct tree *t, struct tree_path *path, uint32_t drop,
                 const struct cell *cell);
/* Visit these places, which are all there, and remove them. */
void tree_cut(struct tree *t, uint32_t from, uint32_t n, tree_visit *visit,
              void *arg);
/* Behind all changes of a call: join leaves that they left nearly empty, and
 * drop roots with one child. Not earlier, so that the pages which this needs
 * are named in one round, however many cells went. */
void tree_settle(struct tree *t);

/* Is given each cell that refers to a page, and its bytes in the copy, which it
 * may change; NULL if the call has stopped. */
typedef void tree_copied(void *arg, struct slice cell, uint8_t *copy);
/* `to`, which is empty and of the same kind, gets copies of the pages. */
void tree_copy(struct tree *from, struct tree *to, tree_copied *copied,
               void *arg);

/* ---- for tree.c, tree_change.c and long_member.c ---- */

struct tree_child {
    uint32_t number, count;
    struct slice key;
};

/* False: the call has stopped. `count` is what a leaf must have. */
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
