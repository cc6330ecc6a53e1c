/* change.h - what applying an entry did to users' keys, for watches.
 *
 * machine_apply() lists the changes of its entries in the order in which they
 * were made; recent.h keeps the last of them on every replica. All changes of
 * one command have its version, also those of a transaction; a key that was
 * found expired gets its EXPIRE before what was done to it. Versions never
 * decrease from one change to the next. What only moves a deadline is no
 * change of a value: its kind is DEED. What was before is listed while the
 * group REMEMBERs (machine_remember.c), then with every other change.
 *
 * Slices borrow: from the entry's payload, the step's write set or its view. */
#ifndef NODE_MACHINE_CHANGE_H
#define NODE_MACHINE_CHANGE_H

#include "node/store/layout.h"
#include "proto/base/bytes.h"
#include "proto/call/key_event.h"
#include "proto/op/watch.h"

struct change {
    enum change_kind kind;
    unsigned flags;        /* watch_event_flag: what was before; 0: nobody
                              looked */
    uint32_t keyspace;
    struct slice key;      /* the user's */
    struct slice value;    /* of PUT: the user's bytes, if it is a string or a
                              listed document */
    struct slice previous; /* the user's bytes, with WATCH_HAD_PREVIOUS */
    uint64_t version;
    uint8_t key_event, then;    /* enum key_event: what was done, and then; or
                                   none */
    uint8_t type;          /* enum layout_type: what the key holds now. Or
                              LAYOUT_TYPE_PAGED: a string without `value` */
    uint8_t notes;         /* enum watch_event_note */
};

#endif
