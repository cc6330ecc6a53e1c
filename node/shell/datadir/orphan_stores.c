/* orphan_stores.c - see orphan_stores.h. */
#include "node/shell/datadir/orphan_stores.h"

#include <stdio.h>
#include <string.h>

#include "node/shell/datadir/replica_id.h"
#include "node/shell/node.h"
#include "node/shell/snapshot/partial_snapshot.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "proto/base/log.h"

static bool is_store(const char *name)
{
    return !strncmp(name, "store-", 6) || !strncmp(name, "send-", 5);
}

void orphan_stores_remove(const struct node *n, uint32_t group,
                          const char *kept)
{
    char dir[STORES_PATH_SIZE], path[STORES_PATH_SIZE];
    char error[DATADIR_ERROR_SIZE];
    uv_fs_t list;
    uv_dirent_t e;
    int found;

    stores_group_path(n, group, dir, sizeof dir);
    found = uv_fs_scandir(NULL, &list, dir, 0, NULL);
    while (found > 0 && !uv_fs_scandir_next(&list, &e)) {
        (void)snprintf(path, sizeof path, "%s/%.255s", dir, e.name);
        if (!is_store(e.name) || (kept && !strcmp(path, kept)))
            continue;
        if (store_destroy(path, error, sizeof error) != STATUS_OK)
            log_warn("leftover_stays", "path=%s error=\"%s\"", path, error);
    }
    uv_fs_req_cleanup(&list);
}

static void clear(void *arg, uint32_t group)
{
    const struct node *n = arg;
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
    char path[STORES_PATH_SIZE];

    stores_group_path(n, group, path, sizeof path);
    partial_snapshot_remove(path, 0);
    if (stores_current(n, group, path, install_id) == STATUS_OK &&
        store_present(path) == STATUS_OK)
        orphan_stores_remove(n, group, path);
}

void orphan_stores_make_room(struct node *n)
{
    if (replica_id_list(n, clear, n) != STATUS_OK)
        log_warn("leftover_stays", "path=%s/groups", n->dir.path);
}
