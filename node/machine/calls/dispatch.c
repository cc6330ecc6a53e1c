/* dispatch.c - finds and runs the function of a call; see call.h. */
#include "node/machine/calls/functions.h"

#include "node/machine/host/spill.h"

static call_function *const functions[CALL_NEXT] = {
#define CALL(name, number, text, function, ...) [number] = call_##function,
#define INTERNAL CALL
#include "proto/call/table/commands.def"
};

call_function *call_function_of(unsigned number)
{
    return number < CALL_NEXT ? functions[number] : NULL;
}

/* Drops anything that the function appended after its error reply. */
static void keep_first(struct buf *out, size_t begins)
{
    out->size = begins + 5 + get_u32(out->data + begins + 1);
}

enum status call_run_piece(const struct call_host *host, void *on,
                           const struct call_words *w, uint32_t chance,
                           uint64_t clock_ms, struct call_piece *piece,
                           struct buf *out)
{
    _Alignas(16) uint8_t first[8192];
    call_function *run = call_function_of(w->kind->number);
    struct call c = {.host = host, .on = on, .kind = w->kind,
                     .words = w->words, .n = w->n, .clock_ms = clock_ms,
                     .rng = {chance}, .out = out, .begins = out->size,
                     .piece = piece};
    struct spill spill = {0};

    if (!run)
        return STATUS_WRONG_VERSION;
    arena_init(&c.memory, first, sizeof first, CALL_MEMORY_MAX);
    if (!host->applies) /* an apply step has its own, and may pause */
        spill_enter(&spill);
    run(&c);
    if (!host->applies)
        spill_end(&spill);
    call_over(&c);
    arena_release(&c.memory);
    if (c.stop != STATUS_OK) {
        out->size = c.begins;
        return c.stop;
    }
    if (c.failed)
        keep_first(out, c.begins);
    return c.failed ? STATUS_NOT_MET : STATUS_OK;
}

enum status call_run(const struct call_host *host, void *on,
                     const struct call_words *w, uint32_t chance,
                     uint64_t clock_ms, struct buf *out)
{
    return call_run_piece(host, on, w, chance, clock_ms, NULL, out);
}
