/* test_sources.c - the scripts that a node has seen. */
#include "tests/unit/node/script/script_test.h"

#include "node/script/sources.h"

/* Would break: the lookup of a script by its text returns another script's SHA,
 * or uses a script that was freed. */
LUA_RIG_TEST(a_source_always_gets_its_own_sha)
{
    struct sources *s = sources_new(12000);
    char got[EVAL_SHA_BYTES], wanted[EVAL_SHA_BYTES];

    for (uint32_t i = 0; i < 20000; i++) {
        uint32_t text = i / 2 % 5000;
        sources_add(s, slice_of(&text, sizeof text), got);
        sha_of(slice_of(&text, sizeof text), wanted);
        assert_memory_equal(got, wanted, sizeof got);
        assert_true(sources_find(s, got, NULL));
    }
    sources_free(s);
}

LUA_RIG_TEST(the_one_that_was_not_used_goes)
{
    static const char *const texts[] = {"aa", "bb", "cc", "dd", "ee", "long"};
    struct sources *s = sources_new(8);
    char sha[ARRAY_LEN(texts)][EVAL_SHA_BYTES];
    struct buf found = {0};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        sources_add(s, slice_str(texts[i]), sha[i]);
        sources_add(s, slice_str(texts[0]), sha[0]);
    }
    assert_int_equal(sources_count(s), 4);
    assert_false(sources_find(s, sha[1], NULL));
    /* "long" was not cached, because it takes over a quarter of the cache. */
    assert_false(sources_find(s, sha[5], NULL));
    assert_true(sources_find(s, sha[4], &found));
    assert_true(slice_equal(buf_slice(&found), slice_str("ee")));
    sources_remove(s, sha[4]);
    assert_false(sources_find(s, sha[4], NULL));
    sources_clear(s);
    assert_false(sources_find(s, sha[0], NULL));
    sources_free(s);
    buf_release(&found);
}
