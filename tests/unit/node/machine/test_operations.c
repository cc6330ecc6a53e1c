/* test_operations.c - the protocol's and the state machine's operation tables
 * agree. */
#include "tests/unit/test.h"

#include "node/machine/operations.h"

/* Would break: an operation that frontends accept stops all replicas, or has no
 * apply function. */
TEST(every_operation_is_implemented)
{
    for (enum op op = 1; op <= OP_LAST; op++) {
        const struct machine_operation *row = machine_operation(op);
        bool client = operation_is(op, KIND_CLIENT);
        bool inside = client && !operation_is(op, KIND_ALONE);
        /* The log holds a script's writes, not the script itself. */
        bool write = operation_is_write(op) && op != OP_EVAL;
        assert_int_equal(row->logs != 0, write);
        assert_int_equal(row->run != NULL, write || inside);
        if (write && operation_is(op, KIND_META))
            assert_true(row->logs & LOG_META);
        if (!inside)
            continue;
        assert_int_equal(row->scope, OF_KEY);
        assert_non_null(row->need);
    }
}
