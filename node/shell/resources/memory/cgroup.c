/* cgroup.c - see cgroup.h, and cgroups(7) and proc(5) for the file formats. */
#include "node/shell/resources/memory/cgroup.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/macros.h"

/* The process's cgroup in the hierarchy of one controller. */
struct cgroup {
    const char *root, *controller;
    bool v1;
    char path[PATH_MAX];
    /* Reads the limit that is set in one cgroup's directory. */
    uint64_t (*limit_in)(const char *dir, bool v1);
};

static FILE *open_in(const char *dir, const char *name)
{
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/%s", dir, name) >= PATH_MAX)
        return NULL;
    return fopen(path, "re");
}

/* Returns true if the comma-separated `list` contains `word`. Modifies `list`,
 * which may be NULL. */
static bool list_has(char *list, const char *word)
{
    while (list)
        if (!strcmp(strsep(&list, ",\n"), word))
            return true;
    return false;
}

/* Finds the process's cgroup for the controller. A v1 entry wins: on a hybrid
 * system, a controller that is bound to v1 is absent from v2. */
static bool find_path(struct cgroup *g)
{
    FILE *f = open_in(g->root, "proc/self/cgroup");
    char line[PATH_MAX];

    if (!f)
        return false;
    while (!g->v1 && fgets(line, sizeof line, f)) {
        char *rest = line;
        const char *id = strsep(&rest, ":");
        char *controllers = strsep(&rest, ":");
        if (!rest)
            continue;
        g->v1 = list_has(controllers, g->controller);
        if (g->v1 || !strcmp(id, "0"))
            snprintf(g->path, sizeof g->path, "%s", strsep(&rest, "\n"));
    }
    fclose(f);
    /* A path that begins with "/.." is outside our cgroup namespace, and cannot
     * be read. */
    return g->path[0] == '/' && strncmp(g->path, "/..", 3);
}

/* Returns the lowest limit of the process's cgroup and its ancestors up to
 * `top`, the cgroup that is mounted at `mount_point`. */
static uint64_t lowest_in_mount(const struct cgroup *g, const char *top,
                                const char *mount_point)
{
    size_t hidden = strcmp(top, "/") ? strlen(top) : 0;
    uint64_t lowest = CGROUP_UNLIMITED;
    char dir[PATH_MAX], *slash;

    if (strncmp(g->path, top, hidden) ||
        (g->path[hidden] && g->path[hidden] != '/') ||
        snprintf(dir, sizeof dir, "%s%s%s/", g->root, mount_point,
                 g->path + hidden) >= PATH_MAX)
        return lowest;
    while ((slash =
                strrchr(dir + strlen(g->root) + strlen(mount_point), '/'))) {
        uint64_t limit;
        *slash = 0;
        limit = g->limit_in(dir, g->v1);
        lowest = MIN_OF(lowest, limit);
    }
    return lowest;
}

/* Split off a field of mountinfo, and decode its octal escapes. */
static const char *next_field(char **rest)
{
    char *field = strsep(rest, " "), *to = field;

    if (!field)
        return "";
    for (const char *at = field; *at; to++) {
        if (*at == '\\' && strspn(at + 1, "01234567") >= 3) {
            *to = (char)((at[1] & 7) << 6 | (at[2] & 7) << 3 | (at[3] & 7));
            at += 4;
        } else {
            *to = *at++;
        }
    }
    *to = 0;
    return field;
}

static uint64_t lowest_by_mountinfo(const struct cgroup *g, char *line)
{
    const char *top, *mount_point, *type;

    for (int i = 0; i < 3; i++)
        next_field(&line);
    top = next_field(&line);
    mount_point = next_field(&line);
    while (line && strcmp(next_field(&line), "-"))
        continue;
    type = next_field(&line);
    next_field(&line);
    if (strcmp(type, g->v1 ? "cgroup" : "cgroup2") ||
        (g->v1 && !list_has(line, g->controller)))
        return CGROUP_UNLIMITED;
    return lowest_in_mount(g, top, mount_point);
}

static uint64_t lowest_limit(struct cgroup *g)
{
    uint64_t lowest;
    char *line = NULL;
    size_t size = 0;
    FILE *f;

    if (!find_path(g))
        return CGROUP_UNLIMITED;
    /* Try the usual path first: a sandbox may provide the files there without a
     * cgroup2 mount. */
    lowest = lowest_in_mount(g, "/", "/sys/fs/cgroup");
    f = open_in(g->root, "proc/self/mountinfo");
    if (!f)
        return lowest;
    while (getline(&line, &size, f) > 0) {
        uint64_t limit = lowest_by_mountinfo(g, line);
        lowest = MIN_OF(lowest, limit);
    }
    free(line);
    fclose(f);
    return lowest;
}

/* Returns the number that follows `prefix` on a line of the file, or
 * CGROUP_UNLIMITED. */
static uint64_t read_limit(const char *dir, const char *name,
                           const char *prefix)
{
    uint64_t limit = CGROUP_UNLIMITED;
    size_t skip = strlen(prefix);
    FILE *f = open_in(dir, name);
    char line[128], *end;

    if (!f)
        return limit;
    while (fgets(line, sizeof line, f)) {
        uint64_t n;
        if (strncmp(line, prefix, skip) || !isdigit((unsigned char)line[skip]))
            continue;
        n = strtoull(line + skip, &end, 10);
        if (!*end || *end == '\n')
            limit = n;
    }
    fclose(f);
    return limit;
}

static uint64_t memory_limit_in(const char *dir, bool v1)
{
    uint64_t hard =
        read_limit(dir, v1 ? "memory.limit_in_bytes" : "memory.max", "");
    /* Also read v2's throttling limit, or v1's inherited limit, which covers
     * ancestors that are not mounted. */
    uint64_t other =
        v1 ? read_limit(dir, "memory.stat", "hierarchical_memory_limit ")
           : read_limit(dir, "memory.high", "");

    return MIN_OF(hard, other);
}

uint64_t cgroup_memory_limit(const char *root)
{
    struct cgroup g = {
        .root = root, .controller = "memory", .limit_in = memory_limit_in};

    return lowest_limit(&g);
}

/* cpu.max holds the quota, or "max", and the period. */
static void read_cpu_max(const char *dir, uint64_t *quota, uint64_t *period)
{
    FILE *f = open_in(dir, "cpu.max");
    char line[128], *end;

    if (!f)
        return;
    if (fgets(line, sizeof line, f) && isdigit((unsigned char)line[0])) {
        *quota = strtoull(line, &end, 10);
        *period = strtoull(end, NULL, 10);
    }
    fclose(f);
}

static uint64_t cpu_limit_in(const char *dir, bool v1)
{
    uint64_t quota = CGROUP_UNLIMITED, period = 0;

    if (v1) {
        quota = read_limit(dir, "cpu.cfs_quota_us", "");
        period = read_limit(dir, "cpu.cfs_period_us", "");
    } else {
        read_cpu_max(dir, &quota, &period);
    }
    if (quota == CGROUP_UNLIMITED || period == CGROUP_UNLIMITED || !period)
        return CGROUP_UNLIMITED;
    return MAX_OF(quota / period, UINT64_C(1));
}

uint64_t cgroup_cpu_limit(const char *root)
{
    struct cgroup g = {
        .root = root, .controller = "cpu", .limit_in = cpu_limit_in};

    return lowest_limit(&g);
}
