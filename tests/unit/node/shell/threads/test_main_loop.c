/* test_main_loop.c - the main loop and loop 0 wait for each other. The test's
 * own thread is the main loop. */
#include "node/shell/threads/main_loop.h"

#include <stdlib.h>

#include "node/shell/node.h"
#include "tests/unit/node/shell/scratch.h"

enum { ROUNDS = 200 };

static struct loop loops[2];
static struct node node;
static unsigned asked, answered, early;

static void run_loop(void *arg)
{
    struct loop *l = arg;
    struct letters in;

    while (mailbox_wait(l->mailbox, &in) == STATUS_OK)
        post_receive(l->mailbox, &in, l);
}

static int setup(void **state UNUSED)
{
    asked = answered = early = 0;
    node = (struct node){.loops = loops, .n_loops = 1, .main_index = 1};
    for (unsigned i = 0; i < 2; i++)
        loops[i] = (struct loop){.node = &node, .index = i,
                                 .mailbox = mailbox_new_waiting(4 * ROUNDS)};
    main_loop_start(&node);
    return uv_thread_create(&loops[0].thread, run_loop, &loops[0]);
}

static void stop(void)
{
    main_loop_stop(&node);
    mailbox_close(loops[0].mailbox);
    uv_thread_join(&loops[0].thread);
    mailbox_close(loops[1].mailbox);
    run_loop(&loops[1]);
    for (unsigned i = 0; i < 2; i++)
        mailbox_free(loops[i].mailbox);
    free(node.rendezvous);
}

static void answer(struct loop *first, void *arg UNUSED)
{
    main_loop_wait(first); /* must return: the main loop waits for us */
    answered++;
}

static void run_question(struct loop *main, struct post *p)
{
    free(p);
    main_loop_call(main->node, answer, NULL);
}

static void run_ask(struct loop *first, struct post *p)
{
    p->run = run_question;
    post_to(first, main_loop(first->node), p);
    main_loop_wait(first);
    early += ++asked != answered;
}

static void ask(void)
{
    struct post *p = xcalloc(1, sizeof *p);

    p->run = run_ask;
    post_to(&loops[1], &loops[0], p);
}

/* Would break: loop 0 waits until its map is saved, which calls loop 0. */
TEST_WITH(loop_0_serves_calls_while_it_waits, setup, NULL)
{
    struct letters in;

    for (unsigned i = 0; i < ROUNDS; i++)
        ask();
    while (answered < ROUNDS) {
        main_loop_call(&node, NULL, NULL); /* races with the next wait */
        assert_int_equal(mailbox_wait(loops[1].mailbox, &in), STATUS_OK);
        post_receive(loops[1].mailbox, &in, &loops[1]);
        main_loop_turned(&node);
    }
    stop();
    assert_int_equal(early, 0);
}

/* Would break: the main thread joins a thread that waits for it. */
TEST_WITH(a_stop_ends_the_waiting, setup, NULL)
{
    ask();
    main_loop_call(&node, NULL, NULL);
    stop();
    assert_int_equal(answered, 1);
}
