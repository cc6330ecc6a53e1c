/* copy_database.c - see copy_database.h. */
#include "proto/call/copy_database.h"

static unsigned number_of(struct slice text)
{
    int64_t n;

    return call_word_integer(text, &n) && n >= 0 && n < COPY_DATABASES
               ? (unsigned)n
               : COPY_DATABASES;
}

unsigned copy_database_of(const char *keyspace)
{
    if (!*keyspace || !strcmp(keyspace, "default"))
        return 0;
    return strncmp(keyspace, "db", 2) != 0 || keyspace[2] == '0'
               ? COPY_DATABASES
               : number_of(slice_str(keyspace + 2));
}

void copy_database_drop(struct call_words *w, unsigned database,
                        struct slice room[COPY_PLAIN_WORDS])
{
    uint32_t n = COPY_PLAIN_WORDS - 1;
    bool own = false; /* as in Redis, the last DB counts */

    if (w->kind->number != CALL_COPY)
        return;
    for (uint32_t i = 3; i < w->n; i++) {
        if (call_word_is(w->words[i], "REPLACE"))
            n = COPY_PLAIN_WORDS;
        else if (call_word_is(w->words[i], "DB") && ++i < w->n &&
                 number_of(w->words[i]) < COPY_DATABASES)
            own = number_of(w->words[i]) == database;
        else
            return;
    }
    if (!own)
        return;
    memcpy(room, w->words, 3 * sizeof *room);
    room[3] = slice_str("REPLACE");
    *w = (struct call_words){w->kind, room, n};
}
