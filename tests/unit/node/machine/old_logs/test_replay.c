/* test_replay.c - entries that earlier releases logged give what they first
 * gave. README.md describes the logs. */
#include "tests/unit/node/machine/old_logs/replayer.h"

static struct rig rig;

/* Decodes the bytes up to the next space or the end, and returns the rest. */
static const char *decode(const char *text, struct buf *out)
{
    buf_clear(out);
    while (*text && *text != ' ') {
        char *end;

        if (*text == '%') {
            const char digits[] = {text[1], text[2], 0};

            buf_u8(out, (uint8_t)strtoul(digits, NULL, 16));
            text += sizeof digits;
        } else if (*text == '{') {
            const size_t back = strtoul(text + 1, &end, 10);
            const size_t n = strtoul(end + 1, &end, 10);
            uint8_t *at = buf_grow(out, n);

            assert_true(back && back <= out->size - n);
            for (size_t done = 0; done < n; done += back + done)
                memcpy(at + done, at - back, MIN_OF(back + done, n - done));
            text = end + 1;
        } else {
            buf_u8(out, (uint8_t)*text++);
        }
    }
    return text + (*text == ' ');
}

static void put_row(const char *text)
{
    struct write_set set = {0};
    struct buf key = {0}, value = {0};

    decode(decode(text, &key), &value);
    write_set_put(&set, buf_slice(&key), buf_slice(&value));
    mem_table_apply(&rig.store, &set);
    write_set_release(&set);
    buf_release(&key);
    buf_release(&value);
}

/* Returns the rest of `line` if it begins with `word`, and otherwise NULL. */
static const char *after(const char *line, const char *word)
{
    return strncmp(line, word, strlen(word)) ? NULL : line + strlen(word);
}

/* Returns false if the line states an outcome, and `got` is another. */
static bool follow(const char *line, bool restarts, struct outcome *got)
{
    const char *rest;

    if ((rest = after(line, "group "))) {
        rig_release(&rig);
        rig_init(&rig, 1);
        rig.m.group = (uint32_t)strtoul(rest, NULL, 10);
    } else if ((rest = after(line, "row "))) {
        put_row(rest);
    } else if (!strcmp(line, "start")) {
        replayer_load(&rig);
        expiry_empty(&rig.m.expiry);
    } else if ((rest = after(line, "entry "))) {
        assert_true(rig.n < RIG_ENTRIES);
        decode(rest, &rig.entries[rig.n++]);
    } else if ((rest = after(line, "gives "))) {
        *got = replayer_step(&rig);
        if (restarts)
            replayer_load(&rig);
        return !strcmp(got->text, rest);
    } else {
        assert_int_equal(line[0], '#');
    }
    return true;
}

/* With `restarts`, the machine is loaded again after each step. */
static void replay(const char *name, bool restarts)
{
    struct outcome got = {0};
    char path[4096], *line = NULL;
    size_t room = 0;
    FILE *file;

    snprintf(path, sizeof path, "%s/%s.log", OLD_LOGS, name);
    file = fopen(path, "r");
    assert_non_null(file);
    rig_init(&rig, 1);
    for (unsigned number = 1; getline(&line, &room, file) > 0; number++) {
        line[strcspn(line, "\n")] = 0;
        if (!follow(line, restarts, &got))
            fail_msg("%s:%u\n%s\n  now %s", path, number, line, got.text);
    }
    assert_true(got.text[0] && !rig.n);
    rig_release(&rig);
    free(line);
    fclose(file);
}

static void replay_levels(bool restarts)
{
    static const char *const names[] = {
        "level-1", "level-2", "level-3", "level-4", "level-5",
        "level-6", "level-7", "level-8", "level-9", "level-10"};

    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        replay(names[i], restarts);
}

TEST(each_level_replays_as_it_first_ran)
{
    replay_levels(false);
}

TEST(a_replay_may_begin_at_any_entry)
{
    replay_levels(true);
}

TEST(old_limits_refuse_the_same_commands)
{
    replay("limits", false);
}
