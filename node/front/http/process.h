/* process.h - the kernel's statistics for the process_* metrics. */
#ifndef NODE_FRONT_HTTP_PROCESS_H
#define NODE_FRONT_HTTP_PROCESS_H

#include <stdint.h>
#include <uv.h>

/* Resource usage of this process. Without /proc, memory and open files are
 * 0. */
struct process_figures {
    uint64_t cpu_us;
    uint64_t resident_bytes, virtual_bytes;
    uint64_t open_files, files_max;
    uint64_t started_us; /* Unix time */
};

/* Before Linux 6.2, counting open files requires listing them, which takes
 * milliseconds with many clients. On such kernels a worker thread lists them,
 * and each scrape reports the count that the previous scrape started. */
struct process {
    uint64_t started_us;
    bool lists;   /* open files must be listed to be counted */
    bool listing; /* a worker is listing the open files */
    uint64_t open_files, listed;
    uv_work_t work;
};

/* `p` must stay at the same address until its loop has stopped. */
void process_init(struct process *p, uint64_t started_us);
/* Returns the current statistics without blocking. Call on the loop's
 * thread. */
struct process_figures process_sample(struct process *p, uv_loop_t *loop);

#endif
