/* outcomes.h - counts each request for data once, as its client experienced it.
 *
 * The Redis frontend counts the commands of /redis. Such a request is counted
 * here only if it fails before they run. */
#ifndef NODE_FRONT_HTTP_OUTCOMES_H
#define NODE_FRONT_HTTP_OUTCOMES_H

struct exchange;

/* Starts timing a request whose route is known. */
void http_outcome_begin(struct exchange *x);
/* Counts the request, unless that has been done. `error` is a status name, or
 * NULL for a response that the handler has made. */
void http_outcome_end(struct exchange *x, unsigned code, const char *error);
/* Counts a request that will get no response. */
void http_outcome_abandoned(struct exchange *x);

#endif
