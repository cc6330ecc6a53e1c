/* test_rdb.c - the first pass over an RDB file, which needs no cluster. The
 * second is tested in tests/system/backups/test_rdb.py. */
#include "tests/unit/test.h"

#include "tests/unit/client/cli/run_cli.h"

#define END "\xff\0\0\0\0\0\0\0\0"
#define DRY_RUN(file, code, out, err, ...)                                     \
    dry_run(file, sizeof(file) - 1, code, out, err,                            \
            (const char *const[]){"load", "--dry-run", "-", __VA_ARGS__})

static void dry_run(const char *file, size_t size, int code, const char *out,
                    const char *err, const char *const *arguments)
{
    struct run *r = run_cli_input(file, size, false, arguments);

    assert_has(r->out, out);
    assert_has(r->err, err);
    assert_int_equal(r->code, code);
    free(r);
}

TEST(a_dry_run_counts_by_database_and_type)
{
    static const char file[] = "REDIS0009\0\1a\1v\xfd\1\0\0\0\0\1b\1v"
                               "\xfe\3\1\1l\2\1x\2yz" END;

    DRY_RUN(file, 0, "0 default  string    1        1     2       1", "", NULL);
    DRY_RUN(file, 0, "3 db3      list      1        2     4       0", "", NULL);
    DRY_RUN(file, 0, "\"keyspace\": \"db3\"", "", "-o", "json", NULL);
    DRY_RUN(file, 2, "", "keys in 2 databases", "-k", "one", NULL);
    DRY_RUN(file, 0, "3 one", "", "-k", "one", "--database", "3", NULL);
}

TEST(what_cannot_be_loaded_is_named)
{
    static const char high[] = "REDIS0009\xfe\20\0\2a\n\1v" END;

    DRY_RUN(high, 4, "", "offset 11, key \"a\\n\" in database 16", NULL);
    DRY_RUN(high, 0, "", "0 to 15", "--skip-unsupported", NULL);
    DRY_RUN(high, 0, "", "", "-k", "one", NULL);
    DRY_RUN("REDIS0009\0\0\1v" END, 4, "", "offset 9: the key is empty", NULL);
    DRY_RUN("REDIS0009\1\1l\2\1x", 2, "",
            "offset 15, key \"l\" in database 0: the file is truncated", NULL);
    DRY_RUN("REDISTRIBUTOR,value\n", 2, "", "is not one", NULL);
}

/* Breaks if a server's data arrives without its later writes. */
TEST(the_base_of_an_append_only_file_must_be_chosen)
{
    static const char base[] = "REDIS0011\xfa\10aof-base\xc0\1\0\1a\1v" END;

    DRY_RUN(base, 4, "", "lacks the later writes", NULL);
    DRY_RUN(base, 0, "", "warning", "--skip-unsupported", NULL);
    DRY_RUN("REDIS0011\xfa\10aof-base\xc0\0\0\1a\1v" END, 0, "", "", NULL);
}
