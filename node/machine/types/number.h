/* number.h - the floats that strings hold, read and written.
 *
 * A float is what decimal.h calls a number. The text of a result is the
 * shortest that reads back as the same number; equal on all replicas, since
 * strtod() and snprintf() round exactly. Both ask the process' locale for the
 * decimal point: the daemon never sets one, machine_number_locale() asserts
 * it. */
#ifndef NODE_MACHINE_TYPES_NUMBER_H
#define NODE_MACHINE_TYPES_NUMBER_H

#include "proto/base/decimal.h"

/* False: it is none, or not finite. */
MUST_CHECK bool number_parse(struct slice text, double *out);
/* A finite one as people write it: without an exponent from 1e-7 up to 1e21.
 * Gives the length. */
unsigned number_print(double v, char out[NUMBER_TEXT_MAX]);

#endif
