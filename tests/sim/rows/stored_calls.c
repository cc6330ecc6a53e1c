/* stored_calls.c - see stored_calls.h. */
#include "tests/sim/rows/stored_calls.h"

static enum status read_record(void *arg, struct slice key,
                               uint32_t want UNUSED, struct slice *record,
                               size_t *size)
{
    struct stored_calls *s = arg;

    s->pages += key.data[0] == LAYOUT_PAGE;
    return mem_table_value(s->t, key, record, size) ? STATUS_OK
                                                    : STATUS_NOT_FOUND;
}

void stored_calls_begin(struct stored_calls *s, struct rows *r,
                        uint32_t keyspace, struct slice key)
{
    const struct scratch_host_setup setup = {.read = read_record, .arg = s,
                                             .keyspace = keyspace,
                                             .bytes_max = 64 << 20,
                                             .pages_max = 1 << 20};

    *s = (struct stored_calls){
        .of = r, .t = homes_table(r->c, rows_owner(r, keyspace, key)),
        .scratch = scratch_host_new(&setup)};
}

struct slice stored_calls_run(struct stored_calls *s,
                              const struct call_words *w)
{
    enum status st;

    buf_clear(&s->answer);
    st = scratch_host_run(s->scratch, w, 0, mem_table_record(s->t).clock_ms,
                          &s->answer);
    if (st != STATUS_OK && st != STATUS_NOT_MET)
        cluster_fail(s->of->c, "%s of %.*s, as it is stored: %s", w->kind->name,
                     (int)w->words[1].size, (const char *)w->words[1].data,
                     status_name(st));
    return buf_slice(&s->answer);
}

void stored_calls_end(struct stored_calls *s)
{
    scratch_host_free(s->scratch);
    buf_release(&s->answer);
}
