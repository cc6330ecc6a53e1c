/* matrix.h - the load matrix: every command and operation, on every port, as a
 * herd and as a deep pipeline. matrix.c lists the cells, cell.c runs one, and
 * clients.c hides how the ports differ. */
#ifndef TESTS_SIM_MATRIX_MATRIX_H
#define TESTS_SIM_MATRIX_MATRIX_H

#include "proto/call/table/command_docs.h"
#include "tests/sim/redis/app.h"

enum form { PLAIN, IN_MULTI, IN_SCRIPT, ACROSS };

struct cell {
    char name[80];
    enum host_port port;
    enum form form;
    bool herd, scans;
    const struct command_doc *doc; /* NULL: the row is `op` */
    const char *group;             /* of the command, such as "hash" */
    enum op op;
};

/* What a cell can fail. These are bits of an exit status. */
enum { UNDRIVEN = 1, TURN = 2, WAIT = 4, ERRORS = 8, WORK = 16, MEMORY = 32 };

/* Starts the cluster, once in a process. */
void cell_prepare(bool native);
/* Returns the failed checks, and describes the run in `figures`. It leaves the
 * cluster changed, so call it in a child process. */
unsigned cell_run(const struct cell *c, char *figures, size_t size);

enum { HERD = 128, BYSTANDERS = 4, CLIENTS = HERD + BYSTANDERS };

extern struct matrix_client {
    struct app *app; /* one of these two is set */
    struct program *program;
    unsigned pending;
} clients[CLIENTS];

/* The first two different errors that any client got, or empty texts. */
extern char clients_errors[2][120];

/* The library chooses its nodes itself. */
void clients_connect(unsigned i, struct sim_node *n, enum host_port port);
/* Sends a command, whose arguments are separated by spaces. */
void clients_send(unsigned i, const char *format, ...) PRINTF(2, 3);
/* Submits a native operation. It may use `other` as its second key. */
void clients_operate(unsigned i, enum op op, const char *key,
                     const char *other);

#endif
