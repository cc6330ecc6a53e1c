/* top_rows.h - the output of `top --by`. */
#ifndef CLIENT_CLI_ADMIN_TOP_ROWS_H
#define CLIENT_CLI_ADMIN_TOP_ROWS_H

#include "client/view/top.h"

struct top_choice {
    enum top_kind kind;
    enum top_order order;
    uint64_t limit;
};

/* Prints the nodes that have sent no report, and the table. */
void top_rows_print(const struct cluster_activity *a, struct top_choice choice,
                    FILE *out);
json_t *top_rows_json(const struct cluster_activity *a,
                      struct top_choice choice);
/* Prints a line for each user whose requests wait for its limits. */
void top_rows_print_delays(const struct cluster_activity *a, FILE *out);

#endif
