/* load_expiry.c - see load_expiry.h. */
#include "client/cli/dump/loader/load_expiry.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/call/calls.h"
#include "proto/call/exec.h"

bool load_exec_add(struct load_exec *x, const struct coat_bytes *words,
                   size_t n)
{
    struct slice *command = xcalloc(n, sizeof *command);
    struct call_words w;
    struct buf value = {0};
    struct operation o;
    bool fits;

    for (size_t i = 0; i < n; i++)
        command[i] = slice_of(words[i].data, words[i].size);
    w = (struct call_words){call_kind_named(command[0]), command, (uint32_t)n};
    assert(w.kind);
    assert(call_arity_fits(w.kind, w.n));
    call_encode(&w, 0, &value, &o);
    fits = o.key.size <= KEY_BYTES_MAX && o.value.size <= VALUE_BYTES_MAX;
    if (fits)
        operation_encode(&o, &x->calls);
    x->n += fits;
    x->key = words[1];
    buf_release(&value);
    free(command);
    return fits;
}

struct operation load_exec_finish(struct load_exec *x, uint64_t deadline,
                                  struct buf *value)
{
    char time[24];
    int size = snprintf(time, sizeof time, "%" PRIu64, deadline);
    const struct coat_bytes expire[] = {COAT_STR("PEXPIREAT"), x->key,
                                        {time, (size_t)size}};

    if (deadline) /* fits if any command for this key does */
        (void)load_exec_add(x, expire, ARRAY_LEN(expire));
    exec_encode(&(struct exec){.n_calls = x->n, .calls = buf_slice(&x->calls)},
                value);
    buf_release(&x->calls);
    return (struct operation){.op = OP_EXEC, .value = buf_slice(value),
                              .key = slice_of(x->key.data, x->key.size)};
}

bool load_expiry_encode(const struct coat_bytes *words, size_t n,
                        uint64_t deadline, struct buf *value,
                        struct operation *out)
{
    struct load_exec x = {0};
    const bool fits = load_exec_add(&x, words, n);

    *out = load_exec_finish(&x, deadline, value);
    return fits;
}

const char *load_expiry_error(const struct coat_answer *a)
{
    for (size_t i = 0; i < a->n; i++)
        if (a->items[i].kind == COAT_ANSWER_ERROR)
            return a->items[i].bytes.data;
    return a->kind == COAT_ANSWER_ERROR ? a->bytes.data : NULL;
}
