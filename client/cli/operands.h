/* operands.h - a command's operands: negative numbers and file names.
 *
 * getopt takes each argument that begins with - for options. No option of ours
 * is a digit, so -5 and -.5 are operands wherever they stand: a value, a
 * delta, a key. */
#ifndef CLIENT_CLI_OPERANDS_H
#define CLIENT_CLI_OPERANDS_H

#include <argp.h>

/* "-5", "-.5", "-5 apples"; not "-", "-x", "--5". */
bool operand_is_negative(const char *arg);

/* Write argv's options (those that `argp` and its children know, with what
 * they take) into `out`, then --, then the operands, each in their order, and
 * a NULL; `out` has argc + 2 places. What looks like an option but is unknown
 * stands among the options, for its error. Borrows all until `out` is not used
 * any more. Gives how many it wrote, without the NULL. */
int operands_last(const struct argp *argp, int argc, char **argv, char **out);

/* The default case of an argp parser whose only operand is FILE or "-".
 * `direction` is "input" or "output"; `resume` is whether --resume is set. */
error_t operands_file(int key, const char *arg, struct argp_state *state,
                      const char *direction, bool resume, const char **path);

#endif
