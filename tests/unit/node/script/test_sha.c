/* test_sha.c - the SHA-1 digests that name scripts. */
#include "tests/unit/node/script/script_test.h"

#include "node/script/sha.h"

/* The test vector is the first example of FIPS 180. */
LUA_RIG_TEST(a_name_is_the_sha1_in_small_letters)
{
    char made[EVAL_SHA_BYTES], typed[EVAL_SHA_BYTES];

    sha_of(slice_str("abc"), made);
    assert_memory_equal(made, "a9993e364706816aba3e25717850c26c9cd0d89d", 40);
    assert_true(sha_normalize(
        slice_str("A9993E364706816ABA3E25717850C26C9CD0D89D"), typed));
    assert_memory_equal(made, typed, sizeof made);
    assert_false(sha_normalize(slice_str("a9993e"), typed));
}
