/* shard_check.h - recomputes what a shard counts and caches by hand. */
#ifndef TESTS_SIM_CHECKS_SHARD_CHECK_H
#define TESTS_SIM_CHECKS_SHARD_CHECK_H

struct shard;

/* Returns the name of a wrong field, or NULL. Call it between steps. */
const char *shard_check(const struct shard *s);
/* Returns how many requests shard_check() would visit. */
unsigned shard_check_cost(const struct shard *s);

#endif
