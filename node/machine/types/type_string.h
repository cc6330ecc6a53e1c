/* type_string.h - what the calls on strings have in common. */
#ifndef NODE_MACHINE_TYPES_TYPE_STRING_H
#define NODE_MACHINE_TYPES_TYPE_STRING_H

#include "node/machine/calls/call.h"

/* Read at least `want` bytes; an absent key is empty. False: it holds another
 * type, and the call has failed. */
bool string_read(struct call *c, struct slice key, uint32_t want,
                 struct held *h);
/* Write a key that was read, and report the event unless it is NONE. */
void string_write(struct call *c, struct slice key, struct slice value,
                  uint64_t deadline, enum key_event key_event);

#endif
