/* path_count.h - COUNT_PATH marks one of several ways to run a request.
 *
 * It compiles to nothing. The simulator builds the files that include this
 * header again, with the definition in tests/sim/paths.h. */
#ifndef PROTO_BASE_PATH_COUNT_H
#define PROTO_BASE_PATH_COUNT_H

#ifndef COUNT_PATH
#define COUNT_PATH(name, taken) ((void)0)
#endif

#endif
