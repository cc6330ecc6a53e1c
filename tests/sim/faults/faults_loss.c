/* faults_loss.c - what disks lose, and what an older copy of a data directory
 * does not know. See faults.h. */
#include "tests/sim/faults/faults_impl.h"

#include <stdlib.h>

#include "tests/sim/faults/backup.h"

/* A victim that has lost power. */
static struct sim_node *victim_down(struct happening *h)
{
    struct sim_node *n = any_victim(h);

    if (n && n->up)
        start_crash(h->c, n);
    if (n)
        rise_later(h, n);
    return n;
}

void fault_shorten(struct happening *h)
{
    struct sim_node *n = victim_down(h);

    h->missed = !n || !disk_shorten(&n->disk, &h->rng);
    if (h->missed)
        return;
    n->damaged = true;
    cluster_say(h->c, "a file of node %u's log has lost its end", n->id);
}

static void readable_again(struct cluster *c UNUSED,
                           struct sim_loop *none UNUSED, void *arg,
                           bool dropped)
{
    struct sim_node *n = arg;

    if (!dropped)
        disk_mend(&n->disk);
}

void fault_unread(struct happening *h)
{
    struct sim_node *n = victim_down(h);

    h->missed = !n || !disk_wear(&n->disk, &h->rng);
    if (h->missed)
        return;
    n->damaged = true;
    cluster_say(h->c, "the disk of node %u cannot read all of its log", n->id);
    if (draw(h, 1))
        cluster_later(h->c, NULL, draw(h, 10000), readable_again, n);
}

void fault_unlisted(struct happening *h)
{
    struct sim_node *n = victim_down(h);

    if (n)
        n->disk.unlisted = 1 + (unsigned)draw(h, 2);
}

/* ---- older copies ---- */

struct copied {
    struct happening h;
    struct sim_node *node;
    unsigned boot;      /* of its process, */
    uint64_t count;     /* ... and as others know it */
    struct backup *copy;
    uint64_t at_last;   /* then the moment has not come */
    unsigned restarts;  /* still to come */
};

static struct copied *copied_new(struct happening *h, struct sim_node *n)
{
    struct copied *k = xcalloc(1, sizeof *k);

    *k = (struct copied){.h = *h, .node = n, .boot = n->boot,
                         .count = n->lineage.count,
                         .copy = backup_take(n)};
    return k;
}

static void copied_free(struct copied *k)
{
    backup_free(k->copy);
    free(k);
}

/* Each start of a copy counts one boot more: at last as many as others know. */
static void start_more_often(struct cluster *c, struct sim_loop *none UNUSED,
                             void *arg, bool dropped)
{
    struct copied *k = arg;

    if (dropped || over(&k->h) || !k->restarts--) {
        copied_free(k);
        return;
    }
    if (k->node->up)
        start_crash(c, k->node);
    cluster_later(c, NULL, 20 + draw(&k->h, 100), rise, k->node);
    cluster_later(c, NULL, 200 + draw(&k->h, 800), start_more_often, k);
}

static void put_back(struct cluster *c, struct sim_loop *none UNUSED,
                     void *arg, bool dropped)
{
    struct copied *k = arg;
    struct sim_node *n = k->node;

    if (dropped || over(&k->h) || n->stranger || c->now >= k->at_last) {
        copied_free(k);
        return;
    }
    if (!backup_outlived(c, n, k->copy)) {
        cluster_later(c, NULL, 20, put_back, k);
        return;
    }
    if (n->up)
        start_crash(c, n);
    cluster_say(c, "an older copy of node %u's directory is put back", n->id);
    backup_restore(c, n, k->copy);
    k->copy = NULL;
    n->damaged = n->stranger = true;
    start_more_often(c, NULL, k, false);
}

void fault_restore(struct happening *h)
{
    enum { PATIENCE_MS = 4000 };
    struct sim_node *n = any_victim(h);
    struct copied *k;
    uint64_t goes_on = draw(h, 6000);

    if (!n)
        return;
    k = copied_new(h, n);
    k->restarts = 1 + (unsigned)draw(h, 4);
    k->at_last = h->c->now + goes_on + PATIENCE_MS;
    if (n->up)
        start_crash(h->c, n); /* others will meet its next life */
    rise_later(h, n);
    cluster_later(h->c, NULL, goes_on, put_back, k);
}

/* Only when all others have what it loses: one replica less would not be enough
 * for what it had acknowledged. */
static void forget(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                   bool dropped)
{
    struct copied *k = arg;
    struct sim_node *n = k->node;

    if (dropped || over(&k->h) || !n->up || n->boot != k->boot ||
        n->lineage.count != k->count ||
        c->now >= k->at_last || !c->judge.spare) {
        copied_free(k);
        return;
    }
    if (!c->judge.spare(c->judge.arg, n)) {
        cluster_later(c, NULL, 1, forget, k);
        return;
    }
    cluster_say(c, "node %u forgets what it got lately", n->id);
    start_crash(c, n);
    backup_restore(c, n, k->copy);
    k->copy = NULL;
    cluster_later(c, NULL, 20 + draw(&k->h, 2000), rise, n);
    copied_free(k);
}

void fault_forget(struct happening *h)
{
    enum { PATIENCE_MS = 1000 };
    struct sim_node *n = any_victim(h);
    struct copied *k;
    uint64_t goes_on = draw(h, 3000);

    if (!n || !n->up)
        return;
    k = copied_new(h, n);
    k->at_last = h->c->now + goes_on + PATIENCE_MS;
    cluster_later(h->c, NULL, goes_on, forget, k);
}
