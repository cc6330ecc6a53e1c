/* log_trim.h - the log kept short and checked, in the background. On the main
 * loop. */
#ifndef NODE_SHELL_WAL_LOG_TRIM_H
#define NODE_SHELL_WAL_LOG_TRIM_H

#include <stdint.h>

struct node;

/* Every 100 ms: keep the log short, check finished segments. */
void relief_tick(struct node *n);
/* Write a group's oldest entries again, so that their segment can go. */
void relief_rewrite(struct node *n, uint32_t group);
/* What scrubbing found, for status; NULL: nothing. */
const char *relief_damage(const struct node *n);
void relief_stop(struct node *n);

#endif
