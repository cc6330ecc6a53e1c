/* library_rows.h - function libraries, as the last rows of a dump of all
 * keyspaces:
 *
 *   {"library":"mylib","code":"#!lua name=mylib\n..."}
 *
 * Code that is not UTF-8 is in "code_base64". The first line of the code names
 * the library; the field "library" only marks the row.
 *
 * The functions that return an int return the exit code, and have reported any
 * error. They block until the cluster has answered. */
#ifndef CLIENT_CLI_DUMP_LIBRARY_ROWS_H
#define CLIENT_CLI_DUMP_LIBRARY_ROWS_H

#include "client/cli/file/fields.h"
#include "client/cli/kv/keys.h"

typedef void library_visit(void *arg, struct slice name, struct slice code);
/* Visits the cluster's libraries; `k` is as for library_rows_fetch(). */
MUST_CHECK int library_visit_all(struct keys *k, library_visit *visit,
                                 void *arg);
/* Append a row for each of the cluster's libraries. The session has a map, and
 * uses the default keyspace. */
MUST_CHECK int library_rows_fetch(struct keys *k, struct buf *rows);

bool library_row_is(const struct fields *f);
/* Installs the row's library. `line` is used in error messages. */
MUST_CHECK int library_row_load(struct cli *cli, const struct fields *f,
                                uint64_t line);

/* Installs a library with FUNCTION LOAD REPLACE, in a session of its own. Error
 * messages start with `what`, such as "load: line 7". */
MUST_CHECK int library_install(struct cli *cli, struct slice code,
                               const char *what);

#endif
