/* rights.h - what users may do: their document (access.h), made fit for a
 * question with every request.
 *
 * Rights only add up, and what no rule allows is denied. The rules of a
 * user's roles are sorted together, without those that others cover: a key is
 * one binary search, one more for rules of his own, and nothing at all for who
 * may do everything.
 *
 * A table does not change, and any thread may ask it. Pure. */
#ifndef PROTO_AUTH_RIGHTS_H
#define PROTO_AUTH_RIGHTS_H

#include "proto/auth/access.h"
#include "proto/op/operation.h"

struct call_words;
struct rights;
struct rights_set;

/* Stands for a keyspace that this node does not know: only rules for every
 * keyspace hold there. Others are their ids. */
#define RIGHTS_NO_KEYSPACE (UINT64_C(1) << 32)

/* What one user may do. */
struct holder {
    unsigned rights; /* of the cluster; READ and WRITE: of all keys there are.
                        An admin has them all */
    unsigned n_sets;
    const struct rights_set *sets[ACCESS_USER_ROLES_MAX + 1];
    const struct access_user *user; /* NULL: it is rights_of_all */
};

/* Of whom nothing is denied. */
extern const struct holder rights_of_all;

/* Copies `document`. Fails as access_decode(); `*out` is NULL then. */
MUST_CHECK enum status rights_new(struct slice document, struct rights **out);
/* One more owner; the last rights_free() frees it. NULL is legal for that. */
struct rights *rights_ref(struct rights *t);
void rights_free(struct rights *t);

const struct access *rights_access(const struct rights *t);
struct slice rights_bytes(const struct rights *t);
/* Also of a disabled user. NULL: there is none of this name. Borrowed. */
const struct holder *rights_holder(const struct rights *t, struct slice name);

/* Has it `right`, READ or WRITE, for this key; or, which is the same, for all
 * keys that begin so? */
bool rights_cover(const struct holder *h, enum right right, uint64_t keyspace,
                  struct slice key);
/* The longest prefix of `begin` that all keys from there to `end` (exclusive;
 * empty: there is none) have. */
struct slice rights_span(struct slice begin, struct slice end);
/* May `now` read all that `before` may? Of two tables. */
bool rights_read_on(const struct holder *before, const struct holder *now);

/* What somebody lacks. */
enum lack {
    LACK_NOTHING,
    LACK_READ,
    LACK_WRITE,
    LACK_RANGE,
    LACK_OPERATE,
    LACK_KEYSPACES,
    LACK_BACKUP,
    LACK_LIBRARIES,
    LACK_ADMIN,
};
/* One word, and a phrase for who was denied. Static. */
const char *lack_name(enum lack lack);
const char *lack_text(enum lack lack);

/* For the right of the cluster `right`. */
enum lack rights_lack(const struct holder *h, enum right right);
/* For an operation that its door has checked (struct request): every key that
 * it names needs WRITE if it may change it, and READ if the reply tells
 * something of its value. Operations that are not named in rights.c are for
 * admins. */
enum lack rights_lack_for(const struct holder *h, uint64_t keyspace,
                          const struct operation *o);
/* The same for a call (calls.h) whose arity fits. `*place`: the word that it is
 * about; 0: none, it would read keys that it does not name. */
enum lack rights_lack_for_call(const struct holder *h, uint64_t keyspace,
                               const struct call_words *w, uint32_t *place);
/* For running scripts: some right for some key. */
enum lack rights_lack_for_scripts(const struct holder *h);
/* ... in a keyspace that is not there yet: by a rule for every keyspace. */
enum lack rights_lack_for_first_script(const struct holder *h);
/* Append what it may do in a keyspace, as the grants of a script (eval.h). */
void rights_grants(const struct holder *h, uint64_t keyspace, struct buf *out);

#endif
