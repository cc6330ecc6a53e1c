/* notify_flags.c - see notify_flags.h. */
#include "node/front/redis/pubsub/notify_flags.h"

/* By their bits. */
static const char letters[] = "g$lshzxetdKE";

const char *letters_parse(struct slice text, uint32_t *bits)
{
    *bits = 0;
    for (size_t i = 0; i < text.size; i++) {
        const char *at = memchr(letters, text.data[i], sizeof letters - 1);
        if (text.data[i] == 'm' || text.data[i] == 'n')
            return "Misses (m) and new keys (n) are not told here";
        if (!at && text.data[i] != 'A')
            return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
        *bits |= at ? 1u << (at - letters) : LETTER_ALL;
    }
    return NULL;
}

void letters_write(uint32_t bits, char text[LETTERS_SIZE])
{
    if ((bits & LETTER_ALL) == LETTER_ALL) {
        *text++ = 'A';
        bits &= ~(uint32_t)LETTER_ALL;
    }
    for (unsigned i = 0; letters[i]; i++)
        if (bits >> i & 1)
            *text++ = letters[i];
    *text = 0;
}

const char *letters_tell(uint32_t bits, enum deed deed)
{
    enum { LETTER_KEY = LETTER_GENERIC };
    static const struct {
        const char *text;
        uint32_t bit;
    } deeds[DEED_NEXT] = {
#define X(name, number, text, family) [number] = {text, LETTER_##family},
        DEED_TABLE(X)
#undef X
    };

    if ((unsigned)deed >= DEED_NEXT)
        return NULL;
    return bits & (deed == DEED_EXPIRED ? LETTER_EXPIRED : deeds[deed].bit)
               ? deeds[deed].text
               : NULL;
}
