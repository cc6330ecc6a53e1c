/* adaptive_rate.h - adapts the rate of background transfers so that they add
 * little latency to writes.
 *
 * Its input is the latency of writes. While nothing is transferred, it learns
 * their 99th percentile. During a transfer, it uses as much disk, network and
 * processor time as keeps that percentile at 1.5 times the usual value. The
 * rate falls after each slow write and rises after each other one. Without
 * writes, the full rate is allowed.
 *
 * Pure. Each thread that decides writes has one. */
#ifndef NODE_SHELL_SNAPSHOT_ADAPTIVE_RATE_H
#define NODE_SHELL_SNAPSHOT_ADAPTIVE_RATE_H

struct adaptive_rate {
    double usual_ms; /* 99th percentile of latency without transfers */
    double share;    /* fraction of the maximum rate; at most 1 */
};

#define ADAPTIVE_RATE_SHARE_MIN (1.0 / 32)

void adaptive_rate_init(struct adaptive_rate *h);
/* Updates the rate; call ten times a second. by_ms[i] counts the writes that
 * took i ms, and the last bucket includes all slower ones. `moves` is true
 * while a transfer is running. */
void adaptive_rate_update(struct adaptive_rate *h, const unsigned *by_ms,
                          unsigned n, bool moves);

#endif
