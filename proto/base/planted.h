/* planted.h - bugs for the simulator to find.
 *
 * PLANTED(NAME) is constant false, and gone, in everything that is shipped.
 * Only the simulator's second build of the pure libraries (COAT_PLANT, see
 * tests/sim/README.md) can switch one of these on, at run time: then the code
 * around it behaves as if somebody had made that mistake. A harness that does
 * not find one of them is not worth much. */
#ifndef PROTO_BASE_PLANTED_H
#define PROTO_BASE_PLANTED_H

/* tests/sim/planted_list.h names the bugs. The linker checks each name, so a
 * new one compiles nothing else again. */
#ifdef COAT_PLANT
#define PLANTED(name) ({ extern bool planted_##name; planted_##name; })
#else
#define PLANTED(name) 0
#endif

#endif
