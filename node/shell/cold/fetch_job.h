/* fetch_job.h - carries out EFFECT_FETCH.
 *
 * The loop reads the records itself if it can. If they are cold, it has them
 * prefetched and tries again. That needs no view, which would push the store's
 * dirty pages into its table. Otherwise a worker reads them from a view. Every
 * way ends with fetched_read() over all keys, so the result is the same. */
#ifndef NODE_SHELL_COLD_FETCH_JOB_H
#define NODE_SHELL_COLD_FETCH_JOB_H

struct effect;
struct loop;

/* An EVENT_FETCHED follows, possibly before this returns. */
void fetch_job_start(struct loop *l, const struct effect *e);

#endif
