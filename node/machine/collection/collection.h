/* collection.h - a hash, set, sorted set, list or stream, in either
 * representation.
 *
 * Small collections are packed into their key's record (packed.h); large ones
 * are counted trees of pages (paged.h). Calls see no difference. The record's
 * body is:
 *
 *   [layout.h's due and end of a hash whose fields expire]
 *   layout_collection | u8 format: 1 | u8 size of the note | the note |
 *   data of the representation
 *
 * Elements have positions (`place`) from 0 to count - 1. Sorted sets are
 * ordered by (score, name), streams by name, and lists as inserted. The order
 * of hashes and sets is stable while they do not change. Finding, ranking,
 * adding or removing an element costs O(log n).
 *
 * Once the call has stopped (call.h), unreadable elements are not found, walks
 * end early, and counts are arbitrary; there are no other failures. Returned
 * slices are valid until the collection changes; use call_keep() to copy them.
 * Inputs must not point into the same collection. */
#ifndef NODE_MACHINE_COLLECTION_COLLECTION_H
#define NODE_MACHINE_COLLECTION_COLLECTION_H

#include "node/machine/calls/call.h"
#include "node/machine/collection/cell.h"

enum { COLLECTION_NOTE_MAX = 64 };

/* Opens the key's collection, which is empty if the key is absent. The same key
 * yields the same object. Returns NULL if the call has failed with WRONGTYPE or
 * has stopped at its memory limit. */
struct collection *collection_open(struct call *c, struct slice key,
                                   enum layout_type type);
/* Creates an empty collection without a deadline, which replaces the key's
 * value at collection_end(). The old collection, if open, stays readable until
 * then. Returns NULL if the call has stopped. */
struct collection *collection_create(struct call *c, struct slice key,
                                     enum layout_type type);
/* If the collection is new or changed, writes its record and reports
 * `key_event`, unless that is KEY_EVENT_NONE. An empty collection other than a
 * stream is deleted, with KEY_EVENT_DEL after `key_event`. A new, empty one
 * reports only KEY_EVENT_DEL, and only if the key existed. `k` may be used and
 * ended again. */
void collection_end(struct collection *k, enum key_event key_event);
/* Marks the collection as changed. Every put does this too, unless the member
 * already exists with the same score. */
void collection_touch(struct collection *k);
/* Sets the deadline (0: none) that collection_end() gives the key. Counts as a
 * change. */
void collection_set_deadline(struct collection *k, uint64_t deadline);

/* Copies the collection at `from`, with its deadline, to the key `to`. */
void collection_copy(struct call *c, struct slice from, struct slice to);

/* Parses the body of a paged collection's record, without a call. Returns false
 * if it is corrupt. */
struct paged_roots;
MUST_CHECK bool collection_roots(uint16_t flags, struct slice body,
                                 struct layout_collection *head,
                                 struct paged_roots *out);

/* Returns the collection's trees (paged.h), or NULL while it is packed. */
struct paged *collection_paged(const struct collection *k);

uint64_t collection_count(const struct collection *k);
/* Returns the bytes of all elements, as quotas count them. */
uint64_t collection_bytes(const struct collection *k);
/* Returns true if the collection existed when opened or was written since. */
bool collection_exists(const struct collection *k);

/* ---- by name: all but lists ---- */

/* Returns true if the element exists. `out` may be NULL. */
bool collection_find(struct collection *k, struct slice name,
                     struct element *out);
/* Adds or updates an element, and returns true if it is new. Below feature
 * level 7, a member longer than COLLECTION_MEMBER_MAX fails the call. */
bool collection_put(struct collection *k, const struct element *e);
/* Changes one byte of the value that collection_find() has just returned, if
 * the value has its own page. Otherwise, returns false: put the value. */
bool collection_patch(struct collection *k, size_t offset, uint8_t byte);
/* Returns true if the element existed. */
bool collection_remove(struct collection *k, struct slice name);

/* ---- by position ---- */

bool collection_at(struct collection *k, uint64_t place, struct element *out);
/* Visits up to `n` elements from position `from`, in reverse if `backwards`.
 * The visitor may change other collections, but not this one. All missing pages
 * of the range are requested from the host together. */
void collection_walk(struct collection *k, uint64_t from, uint64_t n,
                     bool backwards, collection_visit *visit, void *arg);
/* Like collection_walk(), for a visitor that may stop early: missing pages are
 * requested in growing batches. */
void collection_walk_lazy(struct collection *k, uint64_t from, uint64_t n,
                          bool backwards, collection_visit *visit, void *arg);
/* Removes `n` elements from position `from`. Touches their pages, or those of
 * the remaining elements if that is far cheaper; none if nothing remains. */
void collection_cut(struct collection *k, uint64_t from, uint64_t n);
/* Removes all elements outside the range. Costs as much as collection_cut(). */
void collection_keep(struct collection *k, uint64_t from, uint64_t n);
/* Returns true if collection_cut() would copy the remainder to a new tree. */
bool collection_cut_rebuilds(struct collection *k, uint64_t from, uint64_t n);

/* Returns how many elements of a sorted set or stream satisfy `before`. The
 * predicate sees only names and scores, possibly of removed elements, and only
 * a prefix of a long member. */
uint64_t collection_search(struct collection *k, collection_before *before,
                           const void *arg);
/* Returns how many members of a sorted set are before the bound. */
uint64_t collection_search_member(struct collection *k,
                                  const struct member_bound *b);

/* Inserts a list element at `place`, which must not exceed the count. */
void collection_insert(struct collection *k, uint64_t place,
                       struct slice value);
/* Replaces the value of the list element at `place`. */
void collection_replace(struct collection *k, uint64_t place,
                        struct slice value);

/* ---- hashes: deadlines of fields ----
 *
 * collection_put() gives a field the element's deadline. Lookups by name treat
 * an expired field as absent, but it keeps its position until it is removed.
 * Counts, walks and scans include it, so visitors must check call_is_live(). */

/* Returns true if any field may have a deadline. */
bool collection_has_deadlines(const struct collection *k);
/* Returns the count without expired fields. Works for any type. */
uint64_t collection_live_count(struct collection *k);
/* Gets a field's deadline (0: none) without reading its value. Returns false if
 * the field does not exist. */
bool collection_field_deadline(struct collection *k, struct slice name,
                               uint64_t *out);
/* Sets the deadline (0: none) of an existing field. */
void collection_set_field_deadline(struct collection *k, struct slice name,
                                   uint64_t deadline);
/* Removes up to `most` expired fields, or all of them in a packed hash. Returns
 * how many expired fields remain. */
uint64_t collection_remove_expired(struct collection *k, uint64_t most);

/* ---- the rest ---- */

/* Visits about `count` elements of a hash, set or sorted set from `cursor` (0
 * to start). Returns the next cursor, or 0 at the end. An element that exists
 * throughout is visited at least once, even if the scan pauses or changes
 * replicas. */
uint64_t collection_scan(struct collection *k, uint64_t cursor, uint64_t count,
                         collection_visit *visit, void *arg);

/* Makes later reads load an out-of-line value only if it has `size` bytes. For
 * other such values, only the size is set. SIZE_MAX loads all again. */
void collection_want_only(struct collection *k, size_t size);

/* The note is a stream's metadata: up to COLLECTION_NOTE_MAX bytes, initially
 * empty. Setting it counts as a change. */
struct slice collection_note(const struct collection *k);
void collection_set_note(struct collection *k, struct slice note);
/* Gives a filter's record BLOOM_MANY_LAYERS when it is next written. */
void collection_set_many_layers(struct collection *k);

#endif
