/* lua_rig.c - see lua_rig.h. */
#include "tests/unit/node/script/lua_rig.h"

#include <assert.h>
#include <stdlib.h>

#include "tests/unit/node/machine/calls/caller.h"

struct finding {
    struct slice key, record;
    bool found;
};

static void find(void *arg, struct slice key, const struct slice *record)
{
    struct finding *f = arg;

    if (!record || !slice_equal(key, f->key))
        return;
    f->record = *record;
    f->found = true;
}

/* Reads a committed record of the fixture `arg`. NULL is an empty store. */
static enum status read_record(void *arg, struct slice key, uint32_t want,
                               struct slice *record, size_t *size)
{
    const struct lua_rig *t = arg;
    struct finding f = {.key = key};

    (void)want;
    if (t)
        scratch_host_each_written(t->records, find, &f);
    *record = f.record;
    *size = f.record.size;
    return f.found ? STATUS_OK : STATUS_NOT_FOUND;
}

static void collect(void *all, struct slice key, const struct slice *record)
{
    if (record)
        buf_append(all, &(struct finding){key, *record, true},
                   sizeof(struct finding));
}

static int by_key(const void *a, const void *b)
{
    return slice_compare(((const struct finding *)a)->key,
                         ((const struct finding *)b)->key);
}

static enum status walk(void *arg, struct slice lower, struct slice upper,
                        scratch_host_record *visit, void *visit_arg)
{
    struct lua_rig *t = arg;
    struct buf all = {0};
    struct finding *v;
    size_t n;

    t->walks++;
    scratch_host_each_written(t->records, collect, &all);
    v = (void *)all.data;
    n = all.size / sizeof *v;
    if (n)
        qsort(v, n, sizeof *v, by_key);
    for (size_t i = 0; i < n && slice_compare(v[i].key, upper) < 0; i++) {
        if (slice_compare(v[i].key, lower) < 0)
            continue;
        t->visited++;
        if (!visit(visit_arg, v[i].key, v[i].record))
            break;
    }
    buf_release(&all);
    return t->walk_ends;
}

static uint64_t spent_ms(void *arg)
{
    struct lua_rig *t = arg;

    return t->reads_per_ms ? t->clock_reads++ / t->reads_per_ms : 0;
}

static bool killed(void *arg)
{
    return ((const struct lua_rig *)arg)->killed;
}

static constexpr uint64_t first_cursor = UINT64_C(1) << 42;

static uint64_t put_place(const struct script_cursors *s, struct slice place)
{
    struct buf *places = s->table;
    const uint64_t cursor = first_cursor + places->size;

    buf_u32(places, (uint32_t)place.size);
    buf_append(places, place.data, place.size);
    return cursor;
}

static enum script_place find_place(const struct script_cursors *s,
                                    uint64_t cursor, struct buf *place)
{
    struct reader r = reader_of(buf_slice(s->table));
    struct slice key;

    (void)reader_bytes(&r, (uint32_t)(cursor - first_cursor));
    key = reader_bytes(&r, reader_u32(&r));
    buf_append(place, key.data, key.size);
    return SCRIPT_PLACE_KNOWN;
}

struct lua_rig *lua_rig_new(void)
{
    struct lua_rig *t = xcalloc(1, sizeof *t);

    t->lua = interpreter_new();
    t->cursors = (struct script_cursors){
        .table = &t->places, .put = put_place, .find = find_place};
    lua_rig_use(t, 0);
    return t;
}

void lua_rig_use(struct lua_rig *t, uint32_t keyspace)
{
    scratch_host_free(t->records);
    t->records = scratch_host_new(&(struct scratch_host_setup){
        .read = read_record, .keyspace = keyspace, .bytes_max = 1u << 30,
        .pages_max = 8192});
    t->script_run.keyspace = keyspace;
    lua_rig_clear(t);
}

void lua_rig_free(struct lua_rig *t)
{
    lua_rig_clear(t);
    for (unsigned i = 0; i < LUA_RIG_TASKS; i++)
        buf_release(&t->values[i]);
    interpreter_free(t->lua);
    scratch_host_free(t->records);
    buf_release(&t->text);
    buf_release(&t->places);
    free(t);
}

void lua_rig_clear(struct lua_rig *t)
{
    script_run_release(&t->script_run);
    t->script_run = (struct script_run){
        .keyspace = t->script_run.keyspace,
        .clock_ms = LUA_RIG_CLOCK_MS, .applied_clock_ms = LUA_RIG_CLOCK_MS,
        .seed = t->script_run.seed + 1, .bytes_max = ENTRY_BYTES_MAX,
        .slow = true, .tasks = t->tasks};
    memset(t->script_run.slots, 0xff, sizeof t->script_run.slots);
    t->clock_reads = 0;
}

struct operation *lua_rig_task(struct lua_rig *t, struct buf **value)
{
    unsigned i = t->script_run.n++;

    assert(i < LUA_RIG_TASKS);
    t->tasks[i] = (struct script_task){.operation = &t->operations[i]};
    *value = &t->values[i];
    buf_clear(*value);
    return &t->operations[i];
}

struct operation *lua_rig_script(struct lua_rig *t, const char *source,
                                 const char *rest)
{
    struct slice words[16] = {slice_str(source)};
    struct buf *value;
    struct operation *o = lua_rig_task(t, &value);
    uint32_t n = 1;

    while (*rest && n < ARRAY_LEN(words)) {
        words[n] = slice_of(rest, strcspn(rest, " "));
        rest += words[n++].size;
        rest += *rest == ' ';
    }
    if (eval_encode(words, n, false, value, o))
        abort();
    return o;
}

static void commit(struct lua_rig *t, const struct script_task *task)
{
    struct buf room = {0}, answer = {0};
    struct operation call;
    struct call_words w;
    struct reader r;
    struct exec e;

    if (exec_decode(buf_slice(&task->exec), &e) != STATUS_OK ||
        !answer_is_whole(e.answer))
        abort();
    for (r = reader_of(e.calls); operation_decode(&r, &call) == STATUS_OK;)
        if (operation_check(&call, NULL) || call_decode(&call, &room, &w) ||
            scratch_host_run(t->records, &w, call_seed_of(&call), e.clock_ms,
                             &answer))
            abort();
    buf_release(&room);
    buf_release(&answer);
}

const char *lua_rig_run(struct lua_rig *t)
{
    struct script_context_tools tools = {.read = read_record,
                                         .walk = walk,
                                         .draw = t->draw,
                                         .arg = t,
                                         .cursors = t->cursors,
                                         .spent_ms = spent_ms,
                                         .killed = killed};
    struct script_run *r = &t->script_run;

    interpreter_set_tools(t->lua, &tools);
    script_run_run(r, &tools);
    buf_clear(&t->text);
    for (unsigned i = 0; i < r->done; i++) {
        commit(t, &t->tasks[i]);
        buf_append(&t->text, " ", i > 0);
        caller_text(script_task_answer(&t->tasks[i]), &t->text);
    }
    if (r->next != STATUS_OK) {
        buf_u8(&t->text, '!');
        buf_append(&t->text, status_name(r->next),
                   strlen(status_name(r->next)));
    }
    buf_u8(&t->text, 0);
    return (const char *)t->text.data;
}

const char *lua_rig_eval(struct lua_rig *t, const char *source)
{
    lua_rig_clear(t);
    lua_rig_script(t, source, "0");
    return lua_rig_run(t);
}
