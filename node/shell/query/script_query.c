/* script_query.c - see script_query.h. */
#include "node/shell/query/script_query.h"

#include <stdlib.h>

#include "node/machine/calls/script/script_context.h"
#include "node/shell/frontend.h"
#include "node/shell/node.h"
#include "node/shell/post.h"

/* How often a waiting script checks its time limit and SCRIPT KILL. */
enum { CHECK_INTERVAL_NS = 5000000 };

struct shared {
    struct post post;
    struct script_query query;
    uv_mutex_t lock;
    uv_cond_t answered;
    bool done;
    atomic_uint references; /* held by the script's thread and by the loop */
};

static void unref(struct shared *s)
{
    if (atomic_fetch_sub(&s->references, 1) > 1)
        return;
    uv_cond_destroy(&s->answered);
    uv_mutex_destroy(&s->lock);
    buf_release(&s->query.words);
    buf_release(&s->query.answer);
    free(s);
}

void script_query_done(struct script_query *q)
{
    struct shared *s = CONTAINER_OF(q, struct shared, query);

    uv_mutex_lock(&s->lock);
    s->done = true;
    uv_mutex_unlock(&s->lock);
    uv_cond_signal(&s->answered);
    unref(s);
}

static void dispatch(struct loop *l, struct post *p)
{
    struct script_query *q = &CONTAINER_OF(p, struct shared, post)->query;

    for (unsigned i = 0; i < l->node->o.n_doors; i++)
        if (l->node->o.doors[i]->query) {
            l->node->o.doors[i]->query(l, q);
            return;
        }
    answer_text(&q->answer, ANSWER_ERROR,
                slice_str("ERR this node has no Redis frontend"));
    script_query_done(q);
}

void script_query_run(struct loop *l, struct script_context *c,
                      const struct slice *words, uint32_t n, struct buf *answer)
{
    struct shared *s = xcalloc(1, sizeof *s);

    if (uv_mutex_init(&s->lock) || uv_cond_init(&s->answered))
        node_die("scripts", "cannot make a lock");
    atomic_init(&s->references, 2);
    s->query = (struct script_query){.keyspace = c->keyspace, .n_words = n};
    for (uint32_t i = 0; i < n; i++) {
        buf_u32(&s->query.words, (uint32_t)words[i].size);
        buf_append(&s->query.words, words[i].data, words[i].size);
    }
    s->post = (struct post){.run = dispatch, .bytes = s->query.words.size};
    post_from_afar(l, &s->post);
    uv_mutex_lock(&s->lock);
    while (!s->done && script_context_may_continue(c))
        (void)uv_cond_timedwait(&s->answered, &s->lock, CHECK_INTERVAL_NS);
    if (s->done && s->query.answer.size)
        buf_append(answer, s->query.answer.data, s->query.answer.size);
    else
        script_context_stop(c, STATUS_INVALID,
                            "TRYAGAIN the node is too busy or is stopping: "
                            "nothing was written");
    uv_mutex_unlock(&s->lock);
    unref(s);
}
