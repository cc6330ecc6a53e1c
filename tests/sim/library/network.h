/* network.h - TCP connections from programs to nodes.
 *
 * Replaces tcp_connect() below the library's real dialer. Bytes arrive late and
 * in fragments, but in order. As with a real kernel, what a program has written
 * may still arrive after it has closed the connection. */
#ifndef TESTS_SIM_LIBRARY_NETWORK_H
#define TESTS_SIM_LIBRARY_NETWORK_H

struct program;
struct sim_node;

/* The state of the path between a program and a node. */
enum cut {
    CUT_NONE,
    CUT_SILENT,  /* nothing gets through until the cut ends */
    CUT_REPLIES, /* the same, but only from the node to the program */
    CUT_RESET,   /* connections break, and new ones are refused */
    CUT_KINDS,
};

void sockets_cut(struct program *p, const struct sim_node *n, enum cut cut);
/* Returns true if sockets_poll() would call the library. */
bool sockets_are_ready(const struct program *p);
/* The poll phase of a program's loop. */
void sockets_poll(void *program);
void sockets_on_died(struct sim_node *n);

#endif
