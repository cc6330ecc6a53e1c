/* installs.h - whole stores that another node sends: written piece by piece,
 * then put in the place of the old one. On the loop's thread. */
#ifndef NODE_SHELL_SNAPSHOT_INSTALLS_H
#define NODE_SHELL_SNAPSHOT_INSTALLS_H

#include <stdint.h>

struct effect;
struct installs;
struct loop;

struct installs *installs_new(struct loop *l);
/* EFFECT_INSTALL_*. */
void installs_carry_out(struct loop *l, const struct effect *e);
/* The RESET that an install waited for is durable. */
void installs_reset_done(struct loop *l, uint32_t group, uint64_t token);
/* Its replica has left: an install that was given up goes. */
void installs_forget(struct loop *l, uint32_t group);
/* Every tick: how fast stores may come and go, from how long writes wait; and
 * what no install has used for long goes. */
void installs_tick(struct loop *l);

#endif
