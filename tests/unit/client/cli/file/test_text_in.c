/* test_text_in.c - one text, saved in many ways. */
#include "tests/unit/test.h"

#include <iconv.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "client/cli/file/text_in.h"

static const char text[] = "[\"Gr\xc3\xbc\xc3\x9f\x65 \xe2\x82\xac\"]\nzwei\n";

static int file_of(const void *bytes, size_t size)
{
    FILE *f = tmpfile();
    int fd;

    assert_non_null(f);
    assert_int_equal(fwrite(bytes, 1, size, f), size);
    rewind(f);
    fd = dup(fileno(f));
    fclose(f);
    return fd;
}

/* All of it, as UTF-8. */
static void read_all(struct text_in *t, const void *bytes, size_t size,
                     const char *encoding)
{
    text_in_open(t, file_of(bytes, size), encoding);
    while (text_in_more(t))
        ;
}

static size_t encode(const char *to, const char *mark, size_t mark_size,
                     char *out, size_t room)
{
    iconv_t c = iconv_open(to, "UTF-8");
    char *in = (char *)(uintptr_t)text, *at = out + mark_size;
    size_t left = sizeof text - 1, free_bytes = room - mark_size;

    memcpy(out, mark, mark_size);
    assert_int_equal(iconv(c, &in, &left, &at, &free_bytes), 0);
    iconv_close(c);
    return (size_t)(at - out);
}

/* Broken: Notepad's, Excel's and PowerShell's files would be refused or stored
 * as garbage. */
TEST(unicode_is_known_by_its_beginning)
{
    static const struct {
        const char *encoding, *mark;
        size_t size;
    } kinds[] = {
        {"UTF-8", "", 0},           {"UTF-8", "\xef\xbb\xbf", 3},
        {"UTF-16LE", "\xff\xfe", 2}, {"UTF-16BE", "\xfe\xff", 2},
        {"UTF-16LE", "", 0},        {"UTF-16BE", "", 0},
        {"UTF-32LE", "\xff\xfe\0\0", 4}, {"UTF-32BE", "\0\0\xfe\xff", 4}};

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        char bytes[400];
        size_t n = encode(kinds[i].encoding, kinds[i].mark, kinds[i].size,
                          bytes, sizeof bytes);
        struct text_in t;
        read_all(&t, bytes, n, NULL);
        assert_string_equal(t.why, "");
        assert_true(slice_equal(text_in_text(&t), slice_str(text)));
        text_in_close(&t);
    }
}

/* Broken: one would have to know which code page it was, and nobody does. */
TEST(a_code_page_has_to_be_named)
{
    static const char latin[] = "eins\nGr\xfc\xdf\x65\n";
    struct text_in t;

    read_all(&t, latin, sizeof latin - 1, NULL);
    assert_non_null(strstr(t.why, "line 2: byte 0xfc is not valid UTF-8"));
    text_in_close(&t);
    read_all(&t, latin, sizeof latin - 1, "windows-1252");
    assert_string_equal(t.why, "");
    assert_true(slice_equal(text_in_text(&t),
                            slice_str("eins\nGr\xc3\xbc\xc3\x9f\x65\n")));
    text_in_close(&t);
    read_all(&t, latin, sizeof latin - 1, "klingon");
    assert_non_null(strstr(t.why, "klingon"));
    text_in_close(&t);
    read_all(&t, "halb \xc3", 6, NULL);
    assert_non_null(strstr(t.why, "line 1: byte 0xc3"));
    text_in_close(&t);
}

static size_t pack(const void *bytes, size_t size, uint8_t *out, size_t room)
{
    z_stream z = {.next_in = (Bytef *)(uintptr_t)bytes,
                  .avail_in = (unsigned)size, .next_out = out,
                  .avail_out = (unsigned)room};

    assert_int_equal(deflateInit2(&z, 6, Z_DEFLATED, 31, 8,
                                  Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    deflateEnd(&z);
    return room - z.avail_out;
}

/* Broken: half of a file would be loaded as if it were the whole. */
TEST(gzip_is_unpacked_and_its_end_missed)
{
    enum { SIZE = 1000000 };
    char *big = malloc(SIZE);
    uint8_t *packed = malloc(SIZE);
    struct text_in t;
    size_t n, one;

    for (unsigned i = 0; i < SIZE; i++)
        big[i] = (char)(i * i % 97 < 3 ? '\n' : 'a' + i * i % 23);
    n = pack(big, SIZE, packed, SIZE);
    one = n;
    n += pack(text, sizeof text - 1, packed + n, SIZE - n); /* two members */
    read_all(&t, packed, n, NULL);
    assert_string_equal(t.why, "");
    assert_int_equal(t.text.size, SIZE + sizeof text - 1);
    assert_memory_equal(t.text.data, big, SIZE);
    assert_memory_equal(t.text.data + SIZE, text, sizeof text - 1);
    text_in_close(&t);
    read_all(&t, packed, one / 2, NULL);
    assert_non_null(strstr(t.why, "truncated"));
    text_in_close(&t);
    packed[one / 2] ^= 0xff;
    packed[one / 2 + 1] ^= 0xff;
    read_all(&t, packed, one, NULL);
    assert_string_not_equal(t.why, "");
    text_in_close(&t);
    free(big);
    free(packed);
}

/* Broken: errors would name wrong lines, or old files be one long line. */
TEST(lines_end_as_the_first_one_does)
{
    static const char *const ends[] = {"\n", "\r\n", "\r"};

    for (unsigned i = 0; i < ARRAY_LEN(ends); i++) {
        char bytes[40];
        struct text_in t;
        struct slice line;
        snprintf(bytes, sizeof bytes, "eins%s%szwei", ends[i], ends[i]);
        text_in_open(&t, file_of(bytes, strlen(bytes)), NULL);
        for (unsigned k = 1; text_in_line(&t, &line); k++) {
            assert_int_equal(t.line, k);
            assert_memory_equal(line.data, k == 1   ? "eins"
                                           : k == 2 ? ends[i]
                                                    : "zwei",
                                k == 2 ? strlen(ends[i]) : 4);
            text_in_take(&t, line.size);
        }
        assert_int_equal(t.line, 3);
        text_in_close(&t);
    }
}

TEST(what_is_no_text_is_named)
{
    static const struct {
        const char *begins, *why;
    } kinds[] = {{"PK\3\4xl/workbook", "CSV"},
                 {"\x28\xb5\x2f\xfd....", "zstd"}};
    struct text_in t;

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        read_all(&t, kinds[i].begins, strlen(kinds[i].begins), NULL);
        assert_non_null(strstr(t.why, kinds[i].why));
        text_in_close(&t);
    }
    read_all(&t, "", 0, NULL);
    assert_string_equal(t.why, "");
    text_in_close(&t);
}
