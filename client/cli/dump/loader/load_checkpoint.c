/* load_checkpoint.c - see load_checkpoint.h. */
#include "client/cli/dump/loader/load_checkpoint.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "client/cli/dump/beside.h"

/* Placeholder for an empty field; not a valid keyspace name. */
static const char none[] = "*";

void load_checkpoint_write(const char *file, const struct load_checkpoint *p,
                           uint64_t offset)
{
    beside_write(file, "loaded",
                 "%" PRIu64 " %" PRIu64 " %" PRIu64 " %08" PRIx32 " %s %s\n",
                 p->rows, offset, p->size, p->sum,
                 p->cluster[0] ? p->cluster : none,
                 p->keyspace[0] ? p->keyspace : none);
}

bool load_checkpoint_read(const char *file, struct load_checkpoint *p)
{
    FILE *f = beside_open(file, "loaded");
    uint64_t offset;
    int n;

    _Static_assert(sizeof p->cluster == 33 && sizeof p->keyspace == 65,
                   "the widths below");
    *p = (struct load_checkpoint){0};
    if (!f)
        return errno == ENOENT;
    n = fscanf(f, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNx32 " %32s %64s",
               &p->rows, &offset, &p->size, &p->sum, p->cluster, p->keyspace);
    fclose(f);
    if (!strcmp(p->cluster, none))
        p->cluster[0] = 0;
    if (!strcmp(p->keyspace, none))
        p->keyspace[0] = 0;
    p->summed = n == 6;
    return p->summed || n == 3;
}

bool load_checkpoint_claim(struct load_checkpoint *p,
                           const uint8_t cluster[ID_BYTES])
{
    char text[sizeof p->cluster];

    for (size_t i = 0; i < ID_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", cluster[i]);
    if (!p->cluster[0])
        memcpy(p->cluster, text, sizeof text);
    return !strcmp(p->cluster, text);
}

static const char *keyspace_of(const struct load_checkpoint *p)
{
    return p->keyspace[0] ? p->keyspace : "default";
}

const char *load_checkpoint_mismatch(const struct load_checkpoint *was,
                                     const struct load_checkpoint *now)
{
    if (!was->rows)
        return NULL; /* no row will be skipped, so any input fits */
    if (now->rows < was->rows || (!was->summed && now->size < was->size))
        return "the file has become shorter";
    if (!was->summed)
        return NULL;
    if (now->sum != was->sum)
        return "the earlier load used different rows or fields";
    return strcmp(keyspace_of(now), keyspace_of(was)) != 0
               ? "its rows were loaded into another keyspace (-k)"
               : NULL;
}
