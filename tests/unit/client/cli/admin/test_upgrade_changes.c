/* test_upgrade_changes.c - what `upgrade --dry-run` lists. */
#include "tests/unit/test.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/admin/upgrade_changes.h"

static struct cluster_map map;

static bool lists(const char *words)
{
    json_t *list = upgrade_changes(&map);
    char *text = json_dumps(list, 0);
    const bool found = strstr(text, words);

    free(text);
    json_decref(list);
    return found;
}

/* Breaks if the list has changes of past levels, or of other clusters. */
TEST(only_this_clusters_changes_are_listed)
{
    map.level = FEATURE_LEVEL - 1;
    assert_true(lists("data directories"));
    assert_true(lists("cannot restore"));
    assert_true(lists("requirepass"));
    assert_false(lists("default TTL"));
    map.keyspaces = &(struct map_keyspace){.default_ttl_ms = 1};
    map.n_keyspaces = 1;
    assert_true(lists("default TTL"));
    map.level = FEATURE_LEVEL;
    assert_false(lists("subject"));
}
