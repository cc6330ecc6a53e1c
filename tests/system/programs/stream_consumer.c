/* stream_consumer.c - turns on the default keyspace's change stream, and reads
 * changes with the blocking API.
 *
 * usage: stream_consumer ENDPOINTS COUNT [CURSOR]
 *
 * Prints the key and version of COUNT changes, and then the cursor. */
#include <coatcheck.h>
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { RETENTION_MS = 3600000, TIMEOUT_MS = 60000 };

static void check(enum coat_status status)
{
    if (status)
        errx(1, "%s", coat_status_name(status));
}

int main(int argc, char **argv)
{
    char error[COAT_ERROR_MAX], *cursor;
    struct coat_options options = COAT_OPTIONS;
    struct coat_watch_options what = COAT_WATCH_OPTIONS;
    struct coat_session *s;
    struct coat_watch *watch;
    struct coat_event e;

    if (argc < 3)
        errx(2, "usage: stream_consumer ENDPOINTS COUNT [CURSOR]");
    options.endpoints = argv[1];
    options.timeout = TIMEOUT_MS;
    s = coat_connect(&options, error, sizeof error);
    if (!s)
        errx(1, "%s", error);
    check(
        coat_keyspace_set_stream_wait(s, "default", RETENTION_MS, NULL, NULL));
    what.keyspace = "default";
    what.cursor = argv[3];
    check(coat_watch_open(s, &what, &watch));
    for (long n = strtol(argv[2], NULL, 10); n > 0; n--) {
        check(coat_watch_next(watch, TIMEOUT_MS, &e));
        printf("%.*s %" PRIu64 "\n", (int)e.key.size, (const char *)e.key.data,
               e.version);
    }
    cursor = coat_watch_cursor(watch);
    puts(cursor);
    free(cursor);
    coat_watch_close(watch);
    coat_disconnect(s);
    return 0;
}
