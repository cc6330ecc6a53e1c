/* script_context.h - what a script sees while it runs: commands on a draft,
 * with its sender's rights, and its limits. A part of a rehearsal
 * (script_run.h).
 *
 * A scene may STOP: its time is over, a key is another group's ... Then the
 * script has to end as soon as it can, and nothing of it counts. Pure. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_CONTEXT_H
#define NODE_MACHINE_CALLS_SCRIPT_CONTEXT_H

#include "node/machine/calls/scratch_host.h"
#include "proto/call/eval.h"

enum {
    SCENE_QUICK_MS = 50,
    SCENE_SLOW_MS = 5000,
    SCENE_QUICK_MEMORY = 16 << 20, /* of the interpreter */
    SCENE_SLOW_MEMORY = 64 << 20,
};

struct scene;

struct scene_tools {
    draft_read *read; /* the group's records, of one moment */
    draft_walk *walk; /* the same */
    void *arg;
    /* Since the rehearsal began. Asked very often. */
    uint64_t (*spent_ms)(void *arg);
    /* Has SCRIPT KILL come? Asked in slow scenes, as often. */
    bool (*killed)(void *arg);

    void *interpreter;
    /* Run an EVAL_SCRIPT and append its answer, unless the scene stops. */
    void (*run)(void *interpreter, struct scene *c, const struct eval *script,
                struct buf *answer);
    /* Append the SHA of a source, as BYTES; or an ERROR, why it is no script.*/
    void (*compile)(void *interpreter, struct scene *c, struct slice source,
                    struct buf *answer);
};

struct scene {
    const struct scene_tools *tools;
    const struct eval *eval; /* whose grants count */
    struct draft *draft;
    uint32_t keyspace;
    uint64_t clock_ms;
    struct rng rng;
    bool slow;
    uint64_t begun_ms;       /* by spent_ms() */

    enum status stop;        /* OK: it goes on. INCOMPLETE: it needs a slow
                                scene */
    const char *error;       /* with INVALID: the answer; static */

    unsigned denied;         /* USE_READ, USE_WRITE: rights that it lacked */
    struct buf calls;        /* those that wrote, as an EXEC has them */
    uint32_t n_calls;
    bool adds;               /* one of them may add data */
    bool lists;              /* it has asked which keys there are, */
    uint64_t expired_ms;     /* ... and left out one with this deadline; or 0 */
    struct buf *messages;    /* as struct take has them */
    struct buf value;        /* scratch */
};

/* ---- for interpreters ---- */

/* Execute a command as typed, and append its answer, which may be an error.
 * False: the scene has stopped. */
bool scene_command(struct scene *c, const struct slice *words, uint32_t n,
                   bool read_only, struct buf *answer);

enum scene_leave { SCENE_NO_COMMAND, SCENE_DENIED, SCENE_ALLOWED };
/* Would its sender's rights do for that command? */
enum scene_leave scene_allows(const struct scene *c, const struct slice *words,
                              uint32_t n);

/* Look at time and SCRIPT KILL. False: it has stopped. */
bool scene_goes_on(struct scene *c);

static inline size_t scene_memory_max(const struct scene *c)
{
    return c->slow ? SCENE_SLOW_MEMORY : SCENE_QUICK_MEMORY;
}

/* It would need more than that: it stops. */
void scene_out_of_memory(struct scene *c);
/* It would read, write or answer more than an entry or a reply has room for. */
void scene_too_large(struct scene *c);

/* ---- for rehearsals ---- */

/* The error for keys that its sender may not use. */
extern const char scene_no_right[];

/* The first reason stays; OK is none. */
void scene_stop(struct scene *c, enum status why, const char *error);
/* As scene_command(), of a call whose arity fits. */
bool scene_call(struct scene *c, const struct call_words *w, uint32_t chance,
                struct buf *answer);

#endif
