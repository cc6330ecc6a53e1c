/* fuzz_sentinel_report.c - fuzzes the Sentinel reports between nodes. */
#include <stdlib.h>

#include "node/front/redis/sentinel/assignments.h"
#include "node/front/redis/sentinel/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct sentinel_names names = {0}, copy = {0};
    struct sentinel_assignments assignments = {0};
    struct sentinel_report report;
    struct slice encoded;
    struct buf again = {0};

    if (sentinel_report_decode(slice_of(data, size), &report, &encoded) !=
        STATUS_OK)
        return 0;
    sentinel_assignments_merge(&assignments, report.assignments);
    sentinel_names_merge(&names, encoded);
    sentinel_names_encode(&names, &again);
    if (!sentinel_names_check(buf_slice(&again)))
        abort();
    sentinel_names_merge(&copy, buf_slice(&again));
    if (copy.n != names.n || copy.digest != names.digest)
        abort();
    buf_release(&again);
    return 0;
}
