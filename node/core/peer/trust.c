/* trust.c - see trust.h. */
#include "node/core/peer/trust.h"

#include <string.h>

static const char refused[] = "this node's data directory is refused: it is an "
                              "older copy, or another copy is running";
static const char suspended[] = "this node's data directory may be an older "
                                "copy: it is waiting for the other nodes";
static const char forked[] = "the peer has met another copy of a running node: "
                             "it may belong to a clone of this cluster";

static bool is_serving(const struct trust *t)
{
    return t->settled && t->majority;
}

static bool is_connected(const struct trust *t, uint32_t node)
{
    for (unsigned i = 0; i < t->n_connected; i++)
        if (t->connected[i] == node)
            return true;
    return false;
}

static bool is_moved(const struct trust *t, const struct hello *h)
{
    const struct map_node *row = map_node_find(t->map, h->node);

    return h->peer_address[0] &&
           strcmp(h->peer_address, row->peer_address) != 0;
}

/* Returns true if another process is connected under the sender's node ID. */
static bool has_rival(const struct trust *t, const struct hello *h)
{
    const struct lineage *other = boots_lineage(t->boots, h->node);

    return is_connected(t, h->node) && other &&
           !boots_same_process(t->boots, h->node, &h->lineage);
}

static bool accuses_a_peer(const struct trust *t, const struct hello *h)
{
    for (unsigned i = 0; i < h->n_sightings; i++) {
        const struct sighting *s = &h->sightings[i];
        const struct lineage *l = boots_lineage(t->boots, s->node);
        if (l && is_connected(t, s->node) && lineage_lacks(l, &s->boot))
            return true;
    }
    return false;
}

/* Returns true if this node could commit a write without any peer. */
static bool may_commit_alone(const struct trust *t)
{
    for (unsigned i = 0; i < t->map->n_groups; i++) {
        const struct map_group *g = &t->map->groups[i];
        unsigned others = 0;
        for (unsigned k = 0; k < g->n_replicas; k++)
            others += g->replicas[k].node != t->self &&
                      g->replicas[k].state == REPLICA_ACTIVE;
        if (!others && map_replica_on(g, t->self))
            return true;
    }
    return false;
}

static enum status judge_accusation(const struct trust *t,
                                    const struct hello *h, const char **why)
{
    /* The sender knows of a boot of this node that our data directory does not
     * record. `vouched` means that it accepted this process in an earlier
     * hello, so that boot cannot be from this directory's past. */
    bool vouched = boots_lineage(t->boots, h->node) != NULL;
    bool moved = is_moved(t, h);

    if (moved ? vouched || is_serving(t) || h->lineage.refused
              : vouched && is_serving(t)) {
        *why = forked;
        return STATUS_WRONG_NODE;
    }
    if (moved && !may_commit_alone(t)) {
        boots_note_accuser(t->boots, h->node);
        t->own->suspended = true;
        t->own->met = h->known;
        *why = suspended;
        return STATUS_BUSY;
    }
    lineage_refuse(t->own, &h->known);
    *why = refused;
    return STATUS_WRONG_NODE;
}

/* Checks a sender whose list of its own boots includes the last one that we
 * saw. */
static enum status check_successor(const struct trust *t, const struct hello *h,
                                   const char **why)
{
    if (has_rival(t, h)) {
        *why = "another process of the peer is connected";
        return STATUS_BUSY;
    }
    if (lineage_lacks(t->own, &h->known))
        return judge_accusation(t, h, why);
    if (!is_moved(t, h) || boots_same_process(t->boots, h->node, &h->lineage))
        return STATUS_OK;
    if (accuses_a_peer(t, h)) {
        *why = forked;
        return STATUS_WRONG_NODE;
    }
    if (t->searching) {
        *why = "the peer has a new address: its previous one is tried first";
        return STATUS_BUSY;
    }
    return STATUS_OK;
}

enum status trust_check(const struct trust *t, const struct hello *h,
                        const char **why)
{
    enum status st = hello_check(h, t->map, t->self, why);

    if (st != STATUS_OK)
        return st;
    if (t->own->refused) {
        *why = refused;
        return STATUS_WRONG_NODE;
    }
    if (boots_is_successor(t->boots, h->node, &h->lineage))
        st = check_successor(t, h, why);
    if (st != STATUS_OK)
        return st;
    if (!boots_meet(t->boots, h->node, &h->lineage, why))
        return STATUS_WRONG_NODE;
    t->own->suspended &= boots_has_accuser(t->boots);
    if (!t->own->suspended)
        return STATUS_OK;
    *why = suspended;
    return STATUS_BUSY;
}

/* Returns true if the sender may be a member, even one newer than our map. A
 * release that is too old is never believed. */
static bool may_be_member(const struct trust *t, const struct hello *h)
{
    const struct map_node *row;

    if (h->to != t->self || !t->map || !hello_level(h->knows) ||
        memcmp(h->cluster, t->map->cluster, ID_BYTES) != 0)
        return false;
    if (h->node >= t->map->next_node)
        return true;
    row = map_node_find(t->map, h->node);
    return row && !row->lost && h->node != t->self &&
           !memcmp(row->directory, h->directory, ID_BYTES) &&
           boots_is_successor(t->boots, h->node, &h->lineage) &&
           !has_rival(t, h);
}

bool trust_removal(const struct trust *t, const struct hello *h)
{
    if (h->status != STATUS_NOT_FOUND || !may_be_member(t, h))
        return false;
    return !is_serving(t) || (h->node < t->map->next_node && !is_moved(t, h));
}

bool trust_is_disputed(const struct trust *t, const struct hello *h)
{
    return may_be_member(t, h) && !h->lineage.refused &&
           (h->status == STATUS_NOT_FOUND || lineage_lacks(t->own, &h->known));
}

bool trust_map(const struct trust *t, const struct hello *h)
{
    if (t->own->refused || t->own->suspended || accuses_a_peer(t, h))
        return false;
    /* If the sender knows of a boot of this node that our data directory does
     * not record, trust its map only if we reach no majority. We may then be an
     * outdated copy, and need that map to detect it. */
    return !lineage_lacks(t->own, &h->known) || (t->settled && !t->majority);
}

void trust_report(const struct boots *boots, struct hello *h)
{
    h->known = boots_last(boots, h->to);
    h->n_sightings = 0;
    for (unsigned i = 0; i < boots->n; i++) {
        const struct met *m = &boots->v[i];
        if (m->node != h->to && h->n_sightings < HELLO_SIGHTINGS_MAX)
            h->sightings[h->n_sightings++] =
                (struct sighting){m->node, m->last};
    }
}
