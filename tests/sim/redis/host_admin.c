/* host_admin.c - the native frontend's requests that need a real node: STATUS,
 * INIT, JOIN, INVITE and LOCATE. No simulated client sends them. */
#include "node/front/native/native.h"
#include "node/shell/bootstrap/bootstrap.h"
#include "node/shell/bootstrap/init_step.h"
#include "node/shell/peer/links.h"

[[noreturn]] static void refuse(const char *request)
{
    node_die(request, "this request is not simulated");
}

void status_ask(struct client *c UNUSED, uint64_t id UNUSED,
                struct slice payload UNUSED)
{
    refuse("STATUS");
}

enum status status_ask_relayed(struct loop *l UNUSED, uint64_t conn UNUSED,
                               uint64_t id UNUSED, struct slice payload UNUSED)
{
    refuse("STATUS");
}

enum status init_step_run(struct node *n UNUSED, enum init_step step UNUSED,
                          const struct cluster_map *map UNUSED,
                          char *error UNUSED)
{
    refuse("INIT");
}

void join_on_request(struct client *c UNUSED, uint64_t id UNUSED,
                     struct slice payload UNUSED)
{
    refuse("JOIN");
}

void join_on_invite(struct loop *l UNUSED, uint64_t conn UNUSED,
                    const struct frame_header *h UNUSED,
                    struct slice payload UNUSED)
{
    refuse("INVITE");
}

void join_decided(struct loop *l UNUSED, const struct effect *e UNUSED)
{
    refuse("JOIN");
}

bool bootstrap_located(struct loop *l UNUSED, const struct arrival *way UNUSED,
                       const char *from UNUSED, struct slice request UNUSED)
{
    refuse("LOCATE");
}

void links_locate(const struct loop *l UNUSED, struct slice request UNUSED,
                  struct buf *reply UNUSED)
{
    refuse("LOCATE");
}
