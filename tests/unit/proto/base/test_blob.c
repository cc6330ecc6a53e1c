/* test_blob.c - reference-counted bytes. */
#include "tests/unit/test.h"

#include "proto/base/blob.h"

/* Broken: an entry's payload would change under whoever else holds it. */
TEST(a_copy_does_not_depend_on_what_it_was_made_from)
{
    char source[] = "payload";
    struct blob *b = blob_copy(slice_str(source));

    source[0] = 'X';
    assert_true(slice_equal(blob_slice(b), slice_str("payload")));
    blob_unref(b);
}

/* Broken: freed while held (the sanitizer build sees it), or never freed. */
TEST(the_last_reference_frees)
{
    struct blob *b = blob_new(10);

    assert_ptr_equal(blob_ref(b), b);
    assert_int_equal(b->refs, 2);
    blob_unref(b);
    assert_int_equal(b->refs, 1);
    blob_unref(b);
}

/* Broken: entries without payload would crash. */
TEST(no_blob_is_empty_bytes)
{
    assert_null(blob_ref(NULL));
    blob_unref(NULL);
    assert_int_equal(blob_slice(NULL).size, 0);
    assert_non_null(blob_slice(NULL).data);
}
