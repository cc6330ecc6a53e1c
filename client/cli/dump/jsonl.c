/* jsonl.c - see jsonl.h. */
#include "client/cli/dump/jsonl.h"

#include <jansson.h>

#include "client/cli/report.h"

void jsonl_write(FILE *f, const char *keyspace, struct slice key,
                 struct slice value, uint64_t deadline, bool persist)
{
    json_t *j = json_object();

    if (keyspace)
        json_object_set_new(j, "keyspace", json_string(keyspace));
    json_set_bytes(j, "key", key);
    json_set_bytes(j, "value", value);
    if (deadline)
        json_object_set_new(j, "deadline_ms", json_u64(deadline));
    else if (persist)
        json_object_set_new(j, "persist", json_true());
    json_print_line(j, f);
}
