/* doors.h - all doors of a loop: each function passes its call on to the door
 * that is meant, or to all of them. See door.h. */
#ifndef NODE_SHELL_DOORS_H
#define NODE_SHELL_DOORS_H

#include <stdbool.h>

#include "node/shell/door.h"

void doors_make(struct loop *l);
MUST_CHECK bool doors_listen(struct loop *l, char *error);
void doors_files_changed(struct loop *l);
void doors_rights_changed(struct loop *l);
void doors_reply(struct loop *l, const struct effect *e);
void doors_watch_part(struct loop *l, const struct effect *e);
bool doors_mail(struct loop *l, uint64_t door, uint32_t node,
                struct slice bytes);
void doors_publish(struct loop *l, const struct effect *e);
bool doors_hold_read(struct loop *l, const struct effect *e);
void doors_reading(struct loop *l, struct origin from, bool begins);
void doors_turn(struct loop *l);
bool doors_want_turn(const struct loop *l);
void doors_tick(struct loop *l);
void doors_stop(struct loop *l);
bool doors_owe(const struct loop *l);
void doors_release(struct loop *l);

#endif
