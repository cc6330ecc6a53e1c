/* planted.c - see tests/sim/planted.h and proto/base/planted.h. */
#include "tests/sim/planted.h"

#include <string.h>

#include "tests/sim/planted_list.h"

#ifdef COAT_PLANT
#define X(name, text) bool planted_##name;
PLANT_LIST(X)
#undef X
#define SWITCH(flag) (&(flag))
#else
#define SWITCH(flag) nullptr
#endif

static const struct {
    const char *name, *text;
    bool *on;
} plants[] = {
#define X(name, text) {#name, text, SWITCH(planted_##name)},
    PLANT_LIST(X)
#undef X
};

enum { PLANTS = sizeof plants / sizeof plants[0] };

bool planted_at(unsigned i, const char **name, const char **text)
{
    if (i >= PLANTS)
        return false;
    *name = plants[i].name;
    *text = plants[i].text;
    return true;
}

bool planted_set(const char *name)
{
    bool found = !*name;

    for (unsigned i = 0; i < PLANTS && plants[i].on; i++) {
        *plants[i].on = !strcmp(plants[i].name, name);
        found |= *plants[i].on;
    }
    return found;
}
