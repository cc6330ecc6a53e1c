/* backlog.h - checks that a backlog makes no more work.
 *
 * A node that takes seconds to reach a request runs it once, and not at all if
 * its client has given up. */
#ifndef TESTS_SIM_LIBRARY_BACKLOG_H
#define TESTS_SIM_LIBRARY_BACKLOG_H

/* Adds a program. Call when the others are done and the cluster is healthy. */
void backlog_check(void);

#endif
