/* test_jsonl.c - keys as JSON lines and back. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/dump/jsonl.h"
#include "client/cli/file/columns.h"
#include "tests/unit/client/cli/read_text.h"

/* Broken: a dump would not give back what was in the cluster. */
TEST(any_key_and_value_reads_back)
{
    struct columns c = {0};
    struct record got = {0};
    uint32_t r = 7;

    for (unsigned round = 0; round < 1000; round++) {
        uint8_t bytes[64];
        size_t split = round % 60 + 1;
        struct rows rows;
        char *text;
        size_t size;
        FILE *f = open_memstream(&text, &size);
        for (unsigned i = 0; i < sizeof bytes; i++) {
            r = r * 1103515245 + 12345;
            bytes[i] = round % 2 ? (uint8_t)(r >> 16)
                                 : (uint8_t)(' ' + (r >> 16) % 90);
        }
        jsonl_write(f, NULL, slice_of(bytes, split),
                    slice_of(bytes + split, sizeof bytes - split), round,
                    true);
        fclose(f);
        assert_ptr_equal(memchr(text, '\n', size), text + size - 1);
        rows_of_text(&rows, text, size);
        assert_true(rows_next(&rows));
        assert_true(columns_read(&c, &rows.fields, &got));
        assert_int_equal(got.key.size, split);
        assert_memory_equal(got.key.data, bytes, split);
        assert_int_equal(got.value.size, sizeof bytes - split);
        assert_memory_equal(got.value.data, bytes + split, got.value.size);
        assert_int_equal(got.deadline, round);
        assert_int_equal(got.persist, !round);
        rows_close(&rows);
        free(text);
    }
    record_release(&got);
}
