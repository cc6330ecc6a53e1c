/* replay_page.h - applies an archive's changes to the slots of a standby's
 * group. See proto/standby/replay.h and decision 0157.
 *
 * Such a page is an OP_IMPORT with COPY_OWNED. Each item's mark is its slot.
 * Besides storing the records, a page:
 *
 *   - lists each changed key, without a value or key event, for client
 *     tracking, blocked reads and WATCH; or a flush, as machine_flush.h says
 *   - buries the trees that no key refers to any more
 *   - ends the rounds that have locked a slot that it changes
 *   - holds reads back until all groups have its run
 *   - notes which trees of an open slot may be torn
 *   - raises the group's versions above those of its records
 *
 * Pure and deterministic. */
#ifndef NODE_MACHINE_STANDBY_REPLAY_PAGE_H
#define NODE_MACHINE_STANDBY_REPLAY_PAGE_H

#include "node/machine/machine.h"
#include "node/machine/move/copy_page.h"

struct doing;

/* `version` is the primary's highest at the page's last cut. */
static inline struct copy_head replay_page_head(uint64_t version)
{
    return (struct copy_head){.flags = COPY_FROZEN | COPY_REPLAY | COPY_OWNED,
                              .pass = 1, .move = 1, .version = version};
}

/* Checks a page that has passed copy_check(). Fails with CORRUPT. */
enum status replay_page_check(struct slice page);

/* Returns the feature level that a checked page needs, apart from its items. */
unsigned replay_page_level(struct slice page);

/* Returns true if an OP_IMPORT's page only ends or eases a hold. */
bool replay_page_is_release(struct slice page);

/* Names what the item needs besides a key's old record. */
void replay_page_need(struct machine_step *s, const struct copy_item *i);

/* Returns OK, or NOT_MET if nothing was applied. */
enum status replay_page_apply(struct doing *d, struct slice page);

/* Forgets the position, and refuses pages up to the group's current role epoch.
 * Call when the group becomes a standby. */
void replay_page_restart(struct doing *d);

/* Call when the group's mode changes. An older agent may have ended a run
 * without showing it. */
void replay_page_end_hold(struct doing *d);

/* Returns true if a logged command must not read the key now. That includes all
 * keys for the rest of a page's entry, because calls read trees from the store,
 * which lacks the page. */
bool replay_page_hides(const struct doing *d, struct slice route,
                       struct slice key);

/* Stores one item (machine_import.c). */
void machine_import_owned(struct doing *d, const struct copy_item *i);

#endif
