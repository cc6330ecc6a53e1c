/* machine_state.h - the inside of the machine, for machine_*.c only. */
#ifndef NODE_MACHINE_MACHINE_STATE_H
#define NODE_MACHINE_MACHINE_STATE_H

#include "node/machine/machine.h"
#include "node/machine/operations.h"
#include "proto/base/decimal.h"

/* A command being executed. */
struct doing {
    struct machine *m;
    struct machine_step *s;
    uint32_t keyspace;
    uint64_t version;
    const struct commit *commit; /* it is this one, and holds the locks */
    struct blob *joined;     /* a SET's value came in parts, and lies here */
};

/* A key's record as the command finds it: expired ones are gone already. */
struct current {
    struct view_row *row;
    bool present;
    bool cut;                /* the value is shorter than was wanted */
    bool assembled;          /* a paged string: size and bytes are those of the
                                string, not of its record */
    uint32_t size;           /* of the user's value */
    struct layout_value v;   /* `bytes`: as much of it as is known. Moves when
                                something is written */
    struct piece value;      /* the same, does not move */
    struct layout_collection holds; /* of a flat string: zero */
    uint64_t fields_due;     /* layout_fields_due() */
};

/* What quotas count of its value. */
static inline size_t current_weight(const struct current *c)
{
    return c->v.type ? c->holds.bytes : c->size;
}

/* What the eviction index has of a key. Zero: it is absent. */
struct key_state {
    uint64_t version, deadline;
    uint64_t weight; /* of its value */
};

/* ---- machine.c ---- */

/* The store key of a user's key, in the step's scratch. */
struct slice machine_data_key(struct machine_step *s, uint32_t keyspace,
                              struct slice key);
/* The key's record now; it was named. If it has expired that happens first. */
void machine_current(struct doing *d, struct slice key, struct current *out);
/* The meta group's map is another one now. */
void machine_map_changed(struct machine *m, struct machine_step *s);
/* Write down which slots are the group's, and its version offset. */
void machine_put_slots(const struct machine *m, struct write_set *set);
/* Before a row is changed: a transaction may have to take it back. */
void machine_touch(struct machine_step *s, const struct view_row *row);
/* Write a record: gives the place of its `size` bytes, to be filled before
 * anything else is written, and in `value` where they are. `old_deadline`: of
 * the record that was there; 0: none, or nobody knows. `row` may be NULL. */
uint8_t *machine_put(struct doing *d, struct slice key, struct view_row *row,
                     uint64_t old_deadline, uint64_t version,
                     uint64_t deadline, size_t size, struct piece *value);
/* The same with the value's bytes; those of a JOIN are not copied. */
void machine_put_value(struct doing *d, struct slice key, struct view_row *row,
                       uint64_t old_deadline, uint64_t version,
                       uint64_t deadline, struct slice bytes,
                       struct piece *value);
void machine_remove(struct doing *d, struct slice key, struct view_row *row,
                    uint64_t old_deadline);
/* List a change. `before`: what was there; looked at only by an entry that
 * lists it. Its key event is set, del or expired, unless the caller makes it
 * another before the next change. */
struct made_change *machine_change(struct doing *d, enum change_kind kind,
                                   struct slice key, struct piece value,
                                   const struct current *before);
/* Lists a STEP of the COMMIT `c`, from a number and any groups. */
void machine_list_step(struct doing *d, const struct commit *c,
                       struct slice step);
/* Returns what the entry lists with the keyspace's changes: a set of enum
 * change_content. */
static inline unsigned machine_content(const struct doing *d)
{
    return d->s->content | event_logs_content(&d->m->events, d->keyspace);
}
/* Returns the whole record, with its header, or nothing if it is cut. */
struct piece machine_record(const struct current *c);
/* List a key event that has changed no value. */
void machine_key_event(struct doing *d, struct slice key, uint8_t type,
                  enum key_event key_event);
/* The same as machine_put() with the type and the whole value that `from` has;
 * `value` is nothing for a collection. */
void machine_put_same(struct doing *d, struct slice key, struct view_row *row,
                      uint64_t old_deadline, uint64_t version,
                      uint64_t deadline, const struct current *from,
                      struct piece *value);
/* May this entry write `size` more bytes? */
bool machine_room(struct machine_step *s, size_t size);
/* Is this key of a transaction the group's? `route` is the command's own, which
 * is. */
bool machine_owns_key(const struct machine *m, uint32_t keyspace,
                      struct slice route, struct slice key);
/* May the command use it? CROSS_GROUP: it is another group's. BUSY: it is
 * locked, or may be this group's soon. */
enum status machine_may_use(const struct doing *d, struct slice route,
                            struct slice key);
/* May this entry's replies hold `size` more bytes? */
bool machine_reply_room(const struct machine_step *s, size_t size);
/* One command: as its row says (operations.h). */
void machine_run(struct doing *d, const struct operation *o,
                 struct result *r);

/* ---- machine_needs.c ---- */

/* Is it, in the log, as doors let it in? OK; WRONG_VERSION: the replica has to
 * stop; else the command's own status. */
enum status machine_asked(const struct machine *m, const struct operation *o);
/* Name what an operation of a user's key has to know, by its row and flags. */
enum status machine_need(struct machine *m, struct machine_step *s,
                         uint32_t keyspace, const struct operation *o);
/* Name a key's record; whatever looks at it may find it expired, a change. */
void machine_need_data(struct machine_step *s, uint32_t keyspace,
                       struct slice key, uint32_t want);
enum status machine_transact_need(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace,
                                  const struct operation *o);
/* Would this transaction, which was cut off, be cut off in an entry of its own,
 * too? */
bool machine_cut_alone(struct machine *m, struct machine_step *s,
                       uint32_t keyspace, const struct operation *o);
/* A set that looks at nothing: not even its deadline has come already. */
bool machine_blind(const struct operation *o, uint64_t clock_ms);
/* Does it want the whole previous value? */
static inline bool machine_whole(const struct operation *o)
{
    return o->flags & OPERATION_PREVIOUS ||
           (machine_operation(o->op)->want == VIEW_WHOLE &&
            !(o->flags & OPERATION_META));
}

/* ---- machine_condition.c ---- */

/* Do all conditions hold, but the fence? OK, NOT_MET, BUSY (cut off). */
enum status machine_conditions(const struct operation *o,
                               const struct current *c);
/* Returns the guard record of a key or an ID, which was named. */
const struct view_state *machine_guard(struct doing *d, struct slice name);
/* Writes one, named or not. Gives the place of its bytes, as machine_put(). */
uint8_t *machine_guard_put(struct doing *d, struct slice name,
                           uint64_t deadline, size_t size);
/* Present the operation's fence, if it has one: OK or FENCED. A CALL presents
 * it for all keys that it may write, or for none, and can also end as
 * machine_may_use(). */
enum status machine_fence(struct doing *d, const struct operation *o);
/* Names the guard records of an operation: its fences and its ID. */
void machine_fence_need(struct machine_step *s, uint32_t keyspace,
                        const struct operation *o);

/* ---- machine_write.c ---- */

void machine_set(struct doing *d, const struct operation *o,
                 struct result *r);
void machine_delete(struct doing *d, const struct operation *o,
                    struct result *r);
void machine_append(struct doing *d, const struct operation *o,
                    struct result *r);
void machine_set_range(struct doing *d, const struct operation *o,
                       struct result *r);
void machine_set_bit(struct doing *d, const struct operation *o,
                     struct result *r);
/* Look at the key and its conditions, for an operation that is not blind.
 * False: it ends here, with `r`. */
bool machine_begin(struct doing *d, const struct operation *o,
                   struct current *c, struct result *r);
/* Store `size` bytes as the key's new value: gives their place (see
 * machine_put), or NULL: it came in parts and is there, it was removed for its
 * deadline has come, or there is no room; `r` says which. */
uint8_t *machine_store(struct doing *d, const struct operation *o,
                       const struct current *c, size_t size,
                       struct result *r);

/* ---- machine_number.c ---- */

void machine_incr(struct doing *d, const struct operation *o,
                  struct result *r);
void machine_incr_float(struct doing *d, const struct operation *o,
                        struct result *r);
/* Asserts that the process writes numbers as everybody does. */
void machine_number_locale(void);

/* ---- machine_copy.c ---- */

/* COPY and RENAME. */
void machine_copy(struct doing *d, const struct operation *o,
                  struct result *r);

/* ---- machine_expire.c ---- */

/* The deadline that `o` gives; 0: none, `kept`: the one that is there. */
uint64_t machine_deadline(const struct operation *o, uint64_t clock_ms,
                          uint64_t kept);
/* Is the deadline that `o` gives not after the clock? */
bool machine_due(const struct operation *o, uint64_t clock_ms);
/* Returns true if the EXPIRE_* `flags` let the deadline `now` become `then`. */
bool machine_may_expire(uint32_t flags, uint64_t now, uint64_t then);
void machine_expire(struct doing *d, const struct operation *o,
                    struct result *r);
/* Give the key another deadline by writing the header alone. */
void machine_move_deadline(struct doing *d, struct slice key,
                           const struct current *c, uint64_t deadline);
/* The key's record has expired: it goes. */
void machine_expired(struct doing *d, struct slice key,
                     const struct current *c);
/* Keep the index of deadlines: this one comes, or goes. `kind`: of the record,
 * LAYOUT_DATA or LAYOUT_FENCE; or LAYOUT_FIELDS. */
void machine_due_add(struct doing *d, uint8_t kind, struct slice key,
                     uint64_t deadline);
void machine_due_drop(struct doing *d, uint8_t kind, struct slice key,
                      uint64_t deadline);
/* ... and this: a record's deadline becomes another one (0: none). */
void machine_due_move(struct doing *d, struct slice key, uint64_t from,
                      uint64_t to);
/* Keys were deleted as a range, and their lines are left (expiry.h). */
void machine_due_abandon(struct doing *d);
/* A walk that began at the index `began` has swept such lines. */
void machine_due_cleaned(struct doing *d, uint64_t began);
/* The same for the earliest deadline of a hash's fields. */
static inline void machine_fields_move(struct doing *d, struct slice key,
                                       uint64_t from, uint64_t to)
{
    if (from && from != to)
        machine_due_drop(d, LAYOUT_FIELDS, key, from);
    if (to && from != to)
        machine_due_add(d, LAYOUT_FIELDS, key, to);
}
/* Is it a hash whose last field expires before the key's own `deadline`? */
bool machine_ends_by_fields(uint16_t flags, struct slice body,
                            uint64_t deadline);
/* Give the change that removes an expired key its key events. */
void machine_tell_expiry(struct made_change *c, bool by_fields,
                         uint64_t elements);

/* ---- machine_call.c ---- */

enum status machine_call_need(struct machine *m, struct machine_step *s,
                              uint32_t keyspace, const struct operation *o);
/* These four may end with step.waits, and are called again then. */
void machine_call(struct doing *d, const struct operation *o, struct result *r);
void machine_exec(struct doing *d, const struct operation *o, struct result *r);
/* An operation whose conditions hold runs as this call on its key. The call's
 * integer answer becomes the result's `argument`. */
struct call_words;
void machine_as_call(struct doing *d, const struct call_words *w,
                     struct result *r);
/* The operations of a COMMIT that is due. Nothing refuses them. */
void machine_commit_calls(struct doing *d, const struct commit *c);

/* What calls have made of users' keys, with `all` of pages too, enters the
 * step's set and its view. */
void machine_calls_write(struct machine_step *s, bool all);
/* Returns the overlay as that call has left it. */
struct overlay *machine_calls_flushed(const struct machine_step *s);
/* The overlay, for reads outside of calls. It lacks what a running transaction
 * has written. */
struct overlay *machine_calls_overlay(struct machine_step *s);
/* A step begins, an entry does; has the step done enough? */
void machine_calls_clear(struct calling *x);
void machine_calls_entry(struct calling *x);
bool machine_calls_full(const struct machine_step *s);
void machine_calls_free(struct calling *x);

/* ---- machine_tree.c ---- */

/* The id of a new tree, which is this key's; 0: there is none left. */
uint64_t machine_plant(struct doing *d, struct slice key);
/* The tree is this key's from now on. */
void machine_tree_owner(struct doing *d, uint64_t tree, struct slice key);
/* A header that began so has gone: its tree, if it has one, is dead. Only where
 * ALL replicas know the header. */
void machine_bury(struct doing *d, const struct layout_collection *c);
/* The key's record `c` is about to go or to be replaced: bury its tree, and
 * drop the line of its fields. The same condition holds. */
static inline void machine_discard_value(struct doing *d, struct slice key,
                                         const struct current *c)
{
    machine_bury(d, &c->holds);
    machine_fields_move(d, key, c->fields_due, 0);
}
/* Write machine.trees down; read it. CORRUPT, WRONG_VERSION */
void machine_put_trees(const struct machine *m, struct write_set *set);
enum status machine_trees_load(struct machine *m, struct slice value);
/* The next tree's number is above this one, at least. */
void machine_trees_beyond(struct doing *d, uint64_t number);

/* ---- machine_reclaim.c ---- */

/* RECLAIM. WRONG_VERSION */
enum status machine_reclaim_known(const struct machine *m,
                                  const struct operation *o);
void machine_reclaim(struct doing *d, const struct operation *o,
                     struct result *r);
/* The same of lines that were checked. */
void machine_reclaim_lines(struct machine_step *s, struct slice lines);

/* ---- machine_part.c ---- */

/* Naming keys: is this a part of a large command, or a JOIN that will not find
 * all of it? Such ones need to know nothing. A JOIN that will becomes the
 * command itself, which borrows from the state. */
bool machine_is_part(const struct machine *m, const struct machine_step *s,
                     struct operation *o);
/* The group is sent a part of a large command. */
void machine_part(struct doing *d, const struct operation *o,
                  struct result *r);
/* All parts have come, or it can be sent again from the start: BUSY. */
void machine_join(struct doing *d, const struct operation *o,
                  struct result *r);
/* A JOIN of the command with this number is over, whatever came of it. */
void machine_joined(struct machine *m, struct machine_step *s, uint64_t id);

/* ---- machine_round.c ---- */

/* WRONG_VERSION */
enum status machine_round_known(const struct machine *m,
                                const struct operation *o);
bool machine_is_locked(const struct machine *m, uint32_t keyspace,
                       struct slice key);
/* Returns true while a round has committed only some of its chunks in the
 * keyspace. Always false below LEVEL_OF_TRANSACTION_ENDS. */
bool machine_is_committing(const struct doing *d);
void machine_prepare(struct doing *d, const struct operation *o,
                     struct result *r);
void machine_commit(struct doing *d, const struct operation *o,
                    struct result *r);
void machine_outcome(struct doing *d, const struct operation *o,
                     struct result *r);
void machine_decide(struct doing *d, const struct operation *o,
                    struct result *r);

/* ---- machine_flush.c ---- */

/* Finishes a COMMIT that is due and whose calls have run. Returns false if it
 * is a flush with keys left, so that the same chunk stays due. */
bool machine_flush(struct doing *d, const struct lock *k,
                   const struct commit *c);

/* ---- machine_session.c ---- */

/* Is this the first of its kind? False: `r` is what comes instead. */
bool machine_session_first(struct machine *m, struct machine_step *s,
                           const struct session *q, struct result *r);
/* That came of it. */
void machine_session_remember(struct machine *m, struct machine_step *s,
                              const struct session *q,
                              const struct result *r);
/* LEAVE. WRONG_VERSION */
enum status machine_leave_known(const struct machine *m,
                                const struct operation *o);
void machine_leave(struct doing *d, const struct operation *o,
                   struct result *r);

/* ---- machine_sweep.c ---- */

/* Name the records that have to be read; CORRUPT, WRONG_VERSION. */
enum status machine_sweep_need(struct machine *m, struct machine_step *s,
                               uint32_t keyspace, const struct operation *o);
void machine_sweep(struct doing *d, const struct operation *o,
                   struct result *r);

/* ---- machine_evict.c ---- */

/* The keyspace if it has an eviction policy, else NULL. */
static inline struct group_keyspace *machine_evicting(const struct doing *d)
{
    struct group_keyspace *g = keyspaces_counted(&d->m->keyspaces, d->keyspace);

    return g && g->evict ? g : NULL;
}
/* Of a record of `size` bytes that begins so, or is empty; of a row or NULL. */
struct key_state machine_record_state(struct slice record, size_t size);
struct key_state machine_row_state(const struct machine_step *s,
                                   const struct view_row *row);
/* Keep the eviction index of `g`: every change of a record has to call this. */
void machine_reindex(struct doing *d, struct group_keyspace *g,
                     struct slice key, struct key_state was,
                     struct key_state now);
void machine_drop_index(struct doing *d, uint32_t keyspace);
/* EVICT. WRONG_VERSION */
enum status machine_evict_known(const struct machine *m,
                                const struct operation *o);
enum status machine_evict_need(struct machine *m, struct machine_step *s,
                               uint32_t keyspace, const struct operation *o);
void machine_evict(struct doing *d, const struct operation *o,
                   struct result *r);

/* ---- machine_remember.c ---- */

/* REMEMBER: an entry with a clock before `remember_until` names the whole old
 * values of all data that it names, as a wish, and lists them with its changes.
 * It is part of the state, and holds from the next entry on, so that replicas
 * list the same. */
enum status machine_remember_known(const struct machine *m,
                                   const struct operation *o);
enum status machine_remember_next(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace,
                                  const struct operation *o);
void machine_remember(struct doing *d, const struct operation *o,
                      struct result *r);
/* CORRUPT, WRONG_VERSION */
enum status machine_remember_load(struct machine *m, struct slice value);
/* Returns the enum change_content that its record asks for at `clock_ms`. */
unsigned machine_remember_content(struct slice value, uint64_t clock_ms);
/* Makes the following entries list `content`, up to the time `until`. */
void machine_remember_until(struct doing *d, unsigned content, uint64_t until);
static inline bool machine_needs_previous(const struct machine_step *s,
                                          uint32_t keyspace)
{
    return s->needs_previous ||
           event_logs_content(s->needs_events, keyspace) & CONTENT_PREVIOUS;
}
/* The store key of some data: if this entry lists what was before. */
void machine_remember_need(struct machine_step *s, struct slice key);

/* ---- machine_keyspace.c ---- */

/* Commands about keyspaces: OP_KEYSPACE (of the meta group: the map's change;
 * of others: limits), OP_PURGE. Are they whole? WRONG_VERSION. */
enum status machine_keyspace_known(const struct machine *m,
                                   const struct operation *o);
enum status machine_keyspace_need(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace,
                                  const struct operation *o);
enum status machine_purge_need(struct machine *m, struct machine_step *s,
                               uint32_t keyspace, const struct operation *o);
void machine_keyspace(struct doing *d, const struct operation *o,
                      struct result *r);
/* Is this keyspace's size counted, so that every change of it looks? */
static inline bool machine_counted(const struct machine *m, uint32_t keyspace)
{
    return keyspaces_counted(&m->keyspaces, keyspace);
}
/* The keyspace's default time to live; 0: none. */
static inline uint64_t machine_default_ttl(const struct machine *m,
                                           uint32_t keyspace)
{
    const struct group_keyspace *g =
        m->keyspaces.n ? keyspaces_find(&m->keyspaces, keyspace) : NULL;

    return g ? g->default_ttl_ms : 0;
}
/* `o` as it is meant in this keyspace: a SET that says nothing of its time to
 * live gets the default one, in `*scratch`. */
const struct operation *machine_meant(const struct machine *m,
                                      uint32_t keyspace,
                                      const struct operation *o,
                                      struct operation *scratch);
/* May the key's value have `size` bytes? QUOTA, BUSY. No BUSY in a transaction:
 * it goes on until all that it wants is known (step.over_share). */
enum status machine_quota(const struct doing *d, struct slice key,
                          const struct view_row *row, size_t size);
/* The same when `size` bytes go from one key to another. */
enum status machine_quota_moved(const struct doing *d, struct slice from,
                                const struct view_row *from_row,
                                struct slice to, const struct view_row *to_row,
                                size_t size);
/* Keyspaces first..last are there no more, nor is anything in them. */
void machine_purge(struct doing *d, uint32_t first, uint32_t last);
/* The key's record is about to have `size` bytes of value (-1: to go), and this
 * version and deadline. Also keeps the eviction index. */
void machine_count(struct doing *d, struct slice key,
                   const struct view_row *row, long size, uint64_t version,
                   uint64_t deadline);

/* ---- machine_map.c ---- */

/* MAP: is it whole, and do we know what it asks for? WRONG_VERSION. */
enum status machine_map_known(const struct machine *m,
                              const struct operation *o);
/* The result's `argument` is the id that it is about, `version` the map's epoch
 * then. */
void machine_map(struct doing *d, const struct operation *o, struct result *r);
void machine_node_update(struct doing *d, const struct operation *o,
                         struct result *r);
void machine_members(struct doing *d, const struct operation *o,
                     struct result *r);
/* CORRUPT, WRONG_VERSION */
enum status machine_members_load(struct machine *m, struct slice value);

/* ---- machine_access.c ---- */

/* ACCESS. WRONG_VERSION */
enum status machine_access_known(const struct machine *m,
                                 const struct operation *o);
void machine_access(struct doing *d, const struct operation *o,
                    struct result *r);
/* CORRUPT, WRONG_VERSION */
enum status machine_access_load(struct machine *m, struct slice value);

/* ---- machine_verify.c ---- */

/* VERIFY. WRONG_VERSION */
enum status machine_verify_known(const struct machine *m,
                                 const struct operation *o);
void machine_verify(struct doing *d, const struct operation *o,
                    struct result *r);

/* ---- machine_move.c ---- */

/* MOVE: a step of move.h. Its result: OK: done, or was done before; NOT_MET. */
enum status machine_move_known(const struct machine *m,
                               const struct operation *o);
void machine_move(struct doing *d, const struct operation *o,
                  struct result *r);
/* Is this a slot of the move under way, and not the group's? */
static inline bool machine_is_away(const struct machine *m, uint16_t slot)
{
    return m->move.phase != MOVE_NONE && move_has(m->move.slots, slot) &&
           !slots_own(m->slots, slot);
}
/* May a tree go from one of the group's keys to another? CROSS_GROUP: only one
 * of them is on its way to another group, and its pages have no marks; or
 * the archive has its pages under another slot. */
enum status machine_may_rename(const struct machine *m, uint32_t keyspace,
                               struct slice from, struct slice to);
/* The state has changed: write it down. */
void machine_put_move(struct doing *d);
/* An entry ends that has written what stands in the step's set from `at` on:
 * leave marks of it. `pass`: as it began; of a pass that begins in it the view
 * shows all that it did. */
void machine_mark(struct machine *m, struct machine_step *s,
                  struct slice entry, size_t at, uint32_t pass);
/* ... one that gave the group slots: they are its own now. */
void machine_gain(struct machine *m, struct machine_step *s);

/* These are the group's slots, whatever was under way: its half of a move is
 * over, by the number `id`, and what it has of other slots is waste. */
void machine_settle(struct doing *d, const uint8_t slots[SLOT_TABLE_BYTES],
                    uint64_t id);

/* ---- machine_recover.c ---- */

/* RECOVER, of the meta group: `value` is the map, if that is younger. Of
 * others: `argument` is its number, `value` the group's slots, a bit each,
 * and u64: its versions are above this one. From feature level 5 on u64: so
 * many numbers of trees are skipped. */
enum status machine_recover_known(const struct machine *m,
                                  const struct operation *o);
void machine_recover(struct doing *d, const struct operation *o,
                     struct result *r);

/* ---- machine_import.c ---- */

enum status machine_import_known(const struct machine *m,
                                 const struct operation *o);
enum status machine_import_need(struct machine *m, struct machine_step *s,
                                uint32_t keyspace, const struct operation *o);
void machine_import(struct doing *d, const struct operation *o,
                    struct result *r);
enum status machine_discard_known(const struct machine *m,
                                  const struct operation *o);
enum status machine_discard_need(struct machine *m, struct machine_step *s,
                                 uint32_t keyspace, const struct operation *o);
void machine_discard(struct doing *d, const struct operation *o,
                     struct result *r);

/* ---- machine_transact.c ---- */

void machine_transact(struct doing *d, const struct operation *o,
                      struct result *r);
void machine_get(struct doing *d, const struct operation *o,
                 struct result *r);

#endif
