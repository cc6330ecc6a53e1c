/* collection.h - a hash, set, sorted set, list or stream, whatever its shape.
 *
 * Small ones are packed into their key's record (packed.h), large ones are
 * counted trees of pages (paged.h). Calls do not know which. The record's body:
 *
 *   [layout.h's due and end of a hash whose fields expire]
 *   layout_collection | u8 format: 1 | u8 size of the note | the note |
 *   what its shape keeps there
 *
 * Elements have places, 0 to count - 1, in this ORDER: sorted sets by (score,
 * name); streams by name; lists as they were put; hashes and sets in one that
 * stays while nothing changes. Finding, placing, putting and removing one
 * element cost O(log n).
 *
 * When the call has stopped (call.h) what cannot be read is not found, walks
 * end early, and counts may be anything; nothing here fails otherwise. What is
 * lent is good until the collection changes: call_keep() copies. What is given
 * must not lie in the same collection. */
#ifndef NODE_MACHINE_COLLECTION_COLLECTION_H
#define NODE_MACHINE_COLLECTION_COLLECTION_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/cell.h"

enum { COLLECTION_NOTE_MAX = 64 };

/* What the key holds; an empty one if it is absent. The same key gives the same
 * one. NULL: it has another type, and the call has failed with WRONGTYPE; or
 * there is no memory, and it has stopped. */
struct collection *collection_open(struct call *c, struct slice key,
                                   enum layout_type type);
/* An empty one, which collection_end() puts in the place of whatever the key
 * holds, without a deadline. What was opened of the key can be read until then.
 * NULL: it has stopped. */
struct collection *collection_anew(struct call *c, struct slice key,
                                   enum layout_type type);
/* If it has changed (a new one has): write its record and report `key_event`,
 * unless that is KEY_EVENT_NONE. One without elements is deleted, with
 * KEY_EVENT_DEL after `key_event` (a new one: only KEY_EVENT_DEL, and only if
 * the key held something); a stream stays. It may be used and ended again. */
void collection_end(struct collection *k, enum key_event key_event);
/* It counts as changed, as it does behind any put but that of a member which is
 * there, with that score. */
void collection_touch(struct collection *k);
/* Its key gets this deadline when it ends; 0: none. That is a change. */
void collection_set_deadline(struct collection *k, uint64_t deadline);

/* The key `to` gets what the collection at `from` holds, and its deadline. */
void collection_copy(struct call *c, struct slice from, struct slice to);

/* Of the body of a large one's record, without a call. False: it is damaged. */
struct paged_roots;
MUST_CHECK bool collection_roots(uint16_t flags, struct slice body,
                                 struct layout_collection *head,
                                 struct paged_roots *out);

uint64_t collection_count(const struct collection *k);
/* Did its key hold it when it was opened, or was it written since? */
bool collection_exists(const struct collection *k);

/* ---- by name: all but lists ---- */

/* `out` may be NULL. */
bool collection_find(struct collection *k, struct slice name,
                     struct element *out);
/* Add it, or give the one of its name this value or score. True: it is new. A
 * member beyond COLLECTION_MEMBER_MAX fails the call below feature level 7. */
bool collection_put(struct collection *k, const struct element *e);
/* True: it was there. */
bool collection_remove(struct collection *k, struct slice name);

/* ---- by place ---- */

bool collection_at(struct collection *k, uint64_t place, struct element *out);
/* Visit the places from `from` to `from + n - 1`, as far as there are such; the
 * last one first if `backwards`. A visit may change other collections, not this
 * one. When pages are missing all those of the range are named. */
void collection_walk(struct collection *k, uint64_t from, uint64_t n,
                     bool backwards, collection_visit *visit, void *arg);
/* The same for who may soon have enough: what is missing is named in growing
 * steps. */
void collection_sift(struct collection *k, uint64_t from, uint64_t n,
                     bool backwards, collection_visit *visit, void *arg);
/* Remove those. It touches their pages, or, if that is far less, those of what
 * stays; none if nothing stays. */
void collection_cut(struct collection *k, uint64_t from, uint64_t n);
/* Remove all others, at the same cost. */
void collection_keep(struct collection *k, uint64_t from, uint64_t n);
/* Would collection_cut() copy the little that stays into a new tree? */
bool collection_cut_rebuilds(struct collection *k, uint64_t from, uint64_t n);

/* Sorted sets and streams: how many elements are `before`, which is true of the
 * first ones and of none behind them. It is given only name and score, also of
 * elements that are there no more; of a long member only a prefix. */
uint64_t collection_search(struct collection *k, collection_before *before,
                           const void *arg);
/* Sorted sets: how many members are before the bound. */
uint64_t collection_search_member(struct collection *k,
                                  const struct member_bound *b);

/* Lists: a new element gets this place, at most the count. */
void collection_insert(struct collection *k, uint64_t place,
                       struct slice value);
/* Lists: the one that is there gets another value. */
void collection_replace(struct collection *k, uint64_t place,
                        struct slice value);

/* ---- hashes: deadlines of fields ----
 *
 * collection_put() gives a field the element's deadline. BY NAME a field that
 * has expired is absent. Until it is removed it keeps its PLACE, though: counts
 * include it, and so do walks and scans, whose visits ask call_is_live(). */

/* May a field have one? */
bool collection_has_deadlines(const struct collection *k);
/* Of any type: the count without expired fields. */
uint64_t collection_live_count(struct collection *k);
/* 0: it has none. False: there is no such field. It reads no value. */
bool collection_field_deadline(struct collection *k, struct slice name,
                               uint64_t *out);
/* A field that is there gets this one; 0: none. */
void collection_set_field_deadline(struct collection *k, struct slice name,
                                   uint64_t deadline);
/* Remove `most` expired fields, or all of a small hash; gives how many such are
 * left. */
uint64_t collection_remove_expired(struct collection *k, uint64_t most);

/* ---- the rest ---- */

/* Hashes, sets, sorted sets: visit about `count` from the cursor on (0: the
 * beginning); gives the next cursor, 0 at the end. One that stays is visited at
 * least once, on whichever replica and however late. */
uint64_t collection_scan(struct collection *k, uint64_t cursor, uint64_t count,
                         collection_visit *visit, void *arg);

/* From now on a value that has a page of its own is read only if it has `size`
 * bytes; of the others there is only their size. */
void collection_want_only(struct collection *k, size_t size);

/* Streams: up to COLLECTION_NOTE_MAX bytes beside the elements; empty at first.
 * Setting it is a change. */
struct slice collection_note(const struct collection *k);
void collection_set_note(struct collection *k, struct slice note);

#endif
