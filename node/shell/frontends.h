/* frontends.h - dispatches a call to one frontend of an event loop, or to all
 * of them. See frontend.h. */
#ifndef NODE_SHELL_FRONTENDS_H
#define NODE_SHELL_FRONTENDS_H

#include "node/shell/frontend.h"

void frontends_make(struct loop *l);
MUST_CHECK bool frontends_listen(struct loop *l, char *error);
void frontends_files_changed(struct loop *l);
void frontends_rights_changed(struct loop *l);
void frontends_reply(struct loop *l, const struct effect *e);
void frontends_watch_part(struct loop *l, const struct effect *e);
bool frontends_peer_message(struct loop *l, uint64_t frontend, uint32_t node,
                            struct slice bytes);
void frontends_publish(struct loop *l, const struct effect *e);
bool frontends_hold_read(struct loop *l, const struct effect *e);
void frontends_reading(struct loop *l, struct origin from, bool begins);
void frontends_turn(struct loop *l);
bool frontends_want_turn(const struct loop *l);
void frontends_tick(struct loop *l);
void frontends_stop(struct loop *l);
bool frontends_owe(const struct loop *l);
void frontends_release(struct loop *l);

#endif
