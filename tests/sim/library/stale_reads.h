/* stale_reads.h - checks which replicas serve a program's stale reads. */
#ifndef TESTS_SIM_LIBRARY_STALE_READS_H
#define TESTS_SIM_LIBRARY_STALE_READS_H

struct program;

/* Runs in a healed cluster, after all other checks: it causes new faults. */
void stale_reads_check(struct program *p);

#endif
