/* machine_assemble.h - joins the pages of long strings into whole values while
 * log entries are applied.
 *
 * Pages are read through the overlay (overlay.h), so a command may have to wait
 * for them. The values live until the next step begins.
 *
 * An OPERATION that needs a value assembles it on every replica, within a limit
 * that depends only on the entry. A CHANGE (a write as reported to watches)
 * gets its values only on replicas that want them, so assembling those must
 * never affect a result or count towards a limit. A PUT change that did not get
 * its value keeps the type LAYOUT_TYPE_PAGED.
 *
 * The text of documents, and old values for a change stream, are AGREED: the
 * state decides whether they are listed, so all replicas list the same. */
#ifndef NODE_MACHINE_OPS_MACHINE_ASSEMBLE_H
#define NODE_MACHINE_OPS_MACHINE_ASSEMBLE_H

#include "node/machine/host/overlay.h"
#include "node/machine/machine_state.h"
#include "proto/call/calls.h"

/* Once an entry has so many agreed bytes, its remaining calls get BUSY. Only a
 * command that needs as many again loses values. */
enum { ASSEMBLY_ENTRY_BYTES = 32 << 20 };

/* Free all values. */
void machine_assemble_clear(struct assembly *a);

/* ---- operations ---- */

/* Like current_weight(), but returns a sparse string's length. */
size_t current_length(const struct current *c);

/* Fills in `c`, the paged record of `key`, with the string's size and its first
 * `want` bytes. Errors:
 *   INCOMPLETE  the step waits for pages; the command will run again
 *   BUSY        the entry has assembled too much
 *   CORRUPT     the record or a page is invalid
 *   VALUE_TOO_LARGE  no value may have so many bytes */
enum status machine_assemble(struct doing *d, struct slice key, size_t want,
                             struct current *c);
/* Frees the values assembled for a transaction that must wait and run again. */
void machine_assemble_rollback(struct assembly *a);

/* ---- changes ---- */

/* Adds documents, and the old values of paged strings, to a command's changes.
 * Call it after a command that set `has_previous`. If pages must be fetched
 * first, repeat this function, not the command. */
void machine_assemble_previous(struct doing *d, struct result *r);

/* These add the old and new values of paged strings and documents to a Redis
 * command's changes, which start at index `first`. Call them before and after
 * the command. On false, fetch the overlay's missing records and retry. */
bool machine_assemble_before(struct doing *d, struct overlay *overlay,
                             const struct call_words *w);
bool machine_assemble_after(struct doing *d, struct overlay *overlay,
                            unsigned first);

#endif
