/* cgroup.h - the limits that control groups, v1 or v2, put on this process.
 *
 * A limit may be set on the process's own cgroup or on any ancestor. In cgroup
 * v2, ancestors outside the process's cgroup namespace cannot be seen. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_CGROUP_H
#define NODE_SHELL_RESOURCES_MEMORY_CGROUP_H

#include <stdint.h>

#define CGROUP_UNLIMITED UINT64_MAX

/* The lowest memory limit in bytes, hard or throttling (memory.high). Missing
 * and malformed files set no limit. v1 reports "none" as a huge number. `root`
 * is put before every path: "" except in tests. */
uint64_t cgroup_memory_limit(const char *root);

/* Returns the lowest CPU quota in whole cores: rounded down, but at least 1. */
uint64_t cgroup_cpu_limit(const char *root);

#endif
