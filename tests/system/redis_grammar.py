"""redis_grammar.py - random commands of every row of proto/call/call_table.h.

Few keys of all types, so that WRONGTYPE is usual; sizes around the bounds of
packed collections and of pages. In a pattern, a word in small letters is made
by the method of its name, [...] may be left out, and (a|b) is one of those."""
import random
import re

PATTERNS = """
DEL any [any]; UNLINK any; EXISTS any any; TOUCH any; TYPE any; PERSIST any
OBJECT REFCOUNT none; MEMORY USAGE none
TTL any; PTTL none; EXPIRETIME any; PEXPIRETIME any
EXPIRE any (-1|x) [(NX|XX)]; PEXPIRE any 0 [(GT|LT)]
EXPIREAT any (1|far) [(NX|XX|GT|LT)]; PEXPIREAT any (1|4102444800000)
RENAME any any; RENAMENX any any; COPY any any [REPLACE]
DUMP none; RESTORE any (0|0|-1|x) payload [REPLACE] [IDLETIME count] [FREQ 5]
RESTORE-ASKING any (1|4102444800000) payload ABSTTL [REPLACE] [FREQ number]
SORT (list|set|zset) ALPHA [DESC] [LIMIT index index] [STORE list]
SORT numbers BY nosort [GET #] [GET s*] [GET h*->m1]; SORT_RO list ALPHA [DESC]
SORT numbers [DESC] [LIMIT index index]; RPUSH numbers (1|2|-3|4.5|1e3)
GET string; SET string text [(NX|XX)] [GET] [(KEEPTTL|EXAT far)]
SETEX string (0|x) text; PSETEX string -1 text; SETNX string text
GETSET string text; GETDEL string; GETEX string [(PERSIST|EXAT far)]
MGET any any; MSET string text [string text]; MSETNX string text [string text]
INCR string; DECR string; INCRBY string number; DECRBY string number
INCRBYFLOAT float (0.25|-1.5|3|x|inf); APPEND string text; STRLEN string
GETRANGE string index index; SUBSTR string index index
SETRANGE string count text; LCS (float|e1) (float|none) [(LEN|IDX)]
GETBIT string count; SETBIT string count (0|1|2); BITCOUNT string [index index]
BITOP (AND|OR|XOR|NOT|x) string string [string]
BITPOS string (0|1|2) [whole [whole [(BIT|BYTE)]]]
BITFIELD string bitfield [bitfield] [bitfield]; BITFIELD_RO string [bitfield]
PFADD sketch [names]; PFADD sketch visitors; PFCOUNT sketch [sketch]
PFMERGE sketch [sketch] [sketch]; PFCOUNT any any; DEL sketch
GEOADD geo [(NX|XX)] [CH] places; GEOADD geo places; GEOPOS geo names
GEOHASH geo names; GEODIST geo name name [unit]; GEOPOS any
GEOSEARCH geo FROMLONLAT point (BYRADIUS|BYBOX length) length unit nearest
GEORADIUS geo point length unit (nearest|STORE geo|STOREDIST distances)
GEORADIUS_RO geo point length unit nearest; ZRANGE distances 0 -1
HSET hash fields; HSET hash fields; HSETNX hash name text; HMSET hash fields
HGET hash name; HMGET hash names; HDEL hash names; HLEN hash; HKEYS hash
HSTRLEN hash name; HEXISTS hash name; HINCRBY hash name number; HVALS hash
HINCRBYFLOAT floats name (0.25|-1.5|x|inf); HGETALL hash
HRANDFIELD hash [index [WITHVALUES]]; HSCAN hash 0 COUNT 100000 [MATCH m1*]
SADD set names; SADD set names; SREM set names; SCARD set; SISMEMBER set name
SMISMEMBER set names; SMEMBERS set; SPOP set (0|-1|100000); SPOP none
SRANDMEMBER set [index]; SMOVE set set name; SSCAN set 0 COUNT 100000
SINTER set set; SUNION set set; SDIFF set set [set]; SDIFFSTORE set set set
SINTERCARD (2|2|0|3) set set [LIMIT count]; SINTERSTORE set set set
SUNIONSTORE set set set
ZADD zset scored; ZADD zset [(NX|XX)] [(GT|LT)] [CH] scored; ZCARD zset
ZADD zset [(NX|XX|GT|LT)] INCR score name; ZINCRBY zset score name
ZREM zset names; ZSCORE zset name; ZMSCORE zset names; ZRANK zset name
ZREVRANK zset name; ZCOUNT zset bound bound
ZRANDMEMBER zset [index [WITHSCORES]]
ZRANGE zset index index [REV] [WITHSCORES]; ZREVRANGE zset index index
ZRANGE zset bound bound BYSCORE [REV] [LIMIT index index] [WITHSCORES]
ZRANGEBYSCORE zset bound bound [WITHSCORES] [LIMIT index index]
ZREVRANGEBYSCORE zset bound bound [LIMIT index index]
ZRANGESTORE zset zset (index index|bound bound BYSCORE) [REV] [LIMIT 1 count]
ZREMRANGEBYRANK zset index index; ZREMRANGEBYSCORE zset bound bound
ZADD lex level; ZLEXCOUNT lex edge edge; ZREMRANGEBYLEX lex edge edge
ZRANGEBYLEX lex edge edge [LIMIT index index]; ZREVRANGEBYLEX lex edge edge
ZRANGE lex edge edge BYLEX [REV] [WITHSCORES]; ZSCAN zset 0 COUNT 100000
ZPOPMIN zset [count]; ZPOPMAX zset [count]; BZPOPMIN zset zset wait
ZMPOP (2|2|1) zset zset (MIN|MAX) [COUNT count]; BZPOPMAX zset wait
BZMPOP wait 2 zset zset (MIN|MAX) [COUNT count]
ZINTERCARD 2 zset set [LIMIT count]
ZUNION 2 zset (zset|set) [WEIGHTS weights] [AGGREGATE (MIN|MAX)] [WITHSCORES]
ZINTER 2 zset (zset|set) [WEIGHTS weights] [AGGREGATE (SUM|x)] [WITHSCORES]
ZDIFF (2|2|1) zset (zset|set) [WITHSCORES]; ZDIFFSTORE zset 2 zset zset
ZUNIONSTORE zset 2 zset set [WEIGHTS weights]
ZINTERSTORE zset 2 zset zset
LPUSH list names; RPUSH list names; LPUSHX list text; RPUSHX list text
LPOP list [count]; RPOP list [count]; LLEN list; LINDEX list index
LRANGE list index index; LSET list index text; LREM list index name
LPOS list name [RANK index] [COUNT count] [MAXLEN count]; LTRIM list count index
LINSERT list (BEFORE|AFTER) name text; LMOVE list list side side
RPOPLPUSH list list; LMPOP (2|2|1) list list side [COUNT count]
BLPOP list list wait; BRPOP list wait; BLMOVE list list side side wait
BRPOPLPUSH list list wait; BLMPOP wait 2 list list side [COUNT count]
XADD stream [NOMKSTREAM] [MAXLEN [=] 150] next name text; XLEN stream
XADD stream next fields; XADD stream id name text; XDEL stream id [id]
XTRIM stream (MAXLEN count|MINID id); XRANGE stream (-|id) (+|id) [COUNT count]
XREVRANGE stream (+|id) (-|id) [COUNT count]
XREAD [COUNT count] STREAMS stream (id|$)
"""
# Commands and options that came after Redis 7.0, as Valkey 9 has them. The
# first line makes and removes keys for them.
NEWER = """
SET string text; HSET hash fields; SADD set names; DEL any; TYPE any
HEXPIRE hash (0|-1|x) [(NX|XX|GT|LT)] FIELDS counted; HGETALL hash; HLEN hash
HPEXPIRE hash (0|-1) [XX] [(GT|LT|foo)] FIELDS counted; HDEL hash names
HEXPIREAT hash (1|far|far) [(NX|XX|GT|LT)] [(XX|GT)] FIELDS counted
HPEXPIREAT hash moment [(NX|XX|GT|LT)] FIELDS counted; HINCRBY hash name 1
HTTL hash FIELDS counted; HPTTL hash FIELDS counted; RENAME hash hash
HEXPIRETIME hash FIELDS counted; HPEXPIRETIME hash FIELDS counted
HPERSIST hash FIELDS counted; HGETDEL hash FIELDS counted
HGETEX hash [(PERSIST|PXAT moment|EXAT far|EX 0|PX x|KEEPTTL)] FIELDS counted
HSETEX hash [(NX|XX)] [(FNX|FXX)] [(KEEPTTL|EX 0|PX -1)] FIELDS valued
HSETEX hash (PXAT moment|EXAT far) [(FXX|KEEPTTL)] FIELDS valued
COPY hash hash REPLACE; HSCAN hash 0 (NOVALUES|NOSCORES) COUNT 100000
ZSCAN lex 0 COUNT 100000 (NOSCORES|NOVALUES); SSCAN set 0 NOVALUES
SET string text [XX] IFEQ text [GET] [(KEEPTTL|EXAT far)]; DELIFEQ string text
MSETEX (2|2|2|1|3|0) string text string text [(NX|XX)] [(KEEPTTL|EXAT far)]
BITCOUNT string whole; BITPOS string (0|1|x) [index [index [(BIT|x)]]]
ZADD lex level; ZRANK lex name [WITHSCORE [x]]; ZREVRANK lex name (WITHSCORE|x)
GEOADD geo places; GEOSEARCH geo FROMMEMBER place BYRADIUS length unit nearest
GEOSEARCH geo [BYBOX 1 1 m] BYPOLYGON (4|4|5|x) point point point point nearest
GEOSEARCHSTORE geo geo (BYPOLYGON 3 point point|BYBOX 9 99 mi FROMLONLAT) point
GEORADIUSBYMEMBER geo place length unit (nearest|STORE geo)
GEORADIUSBYMEMBER_RO geo place length unit nearest
"""
PATTERNS, NEWER = ([p.strip() for p in re.split(r"[;\n]", text) if p.strip()]
                   for text in (PATTERNS, NEWER))
# Consumer groups, also as Valkey 9 has them. They are compared by themselves,
# so that groups live long enough to have pending entries.
CONSUMING = [p.strip() for p in re.split(r"[;\n]", """
XADD queue [MAXLEN 8] next name text; XADD queue next name text
XADD queue next name text; XDEL queue entry; XTRIM queue MAXLEN count
XGROUP CREATE queue group (0|$|entry) [MKSTREAM] [ENTRIESREAD index]
XGROUP CREATE queue group 0 MKSTREAM; XGROUP DESTROY queue group
XGROUP SETID queue group (0|$|-|entry) [ENTRIESREAD index] [(foo|MKSTREAM)]
XGROUP (CREATECONSUMER|DELCONSUMER) queue group consumer; XACK queue group ids
XREADGROUP GROUP group consumer [COUNT count] [NOACK] STREAMS queue >
XREADGROUP COUNT count GROUP group consumer STREAMS queue (>|0|entry|$|+)
XREADGROUP GROUP group consumer [BLOCK 1] STREAMS queue queue > (>|0)
XPENDING queue group [[IDLE idle] (-|id) (+|id) count [consumer]]
XCLAIM queue group consumer idle ids [FORCE] [JUSTID] [RETRYCOUNT index]
XCLAIM queue group consumer 0 ids [(IDLE|TIME) index] [LASTID entry]
XAUTOCLAIM queue group consumer idle (-|id) [COUNT count] [JUSTID]
XINFO STREAM queue [FULL [COUNT index]]; XINFO GROUPS queue; XLEN queue
XINFO CONSUMERS queue group; XINFO GROUPS queue; XRANGE queue - +
XSETID queue entry [ENTRIESADDED index] [MAXDELETEDID entry]
XREAD [COUNT count] STREAMS queue queue + (+|entry); COPY queue queue REPLACE
""") if p.strip()]
# What only Redis 8 has, and commands that prepare and show its effects.
REDIS_8_ONLY = [p.strip() for p in re.split(r"[;\n]", """
XADD queue next name 1; XADD queue next name 2; XRANGE queue - +
XADD queue policy MAXLEN 8 next name 3; XGROUP CREATE queue group 0 MKSTREAM
XTRIM queue [policy] (MAXLEN count|MINID entry) policy; XACK queue group ids
XREADGROUP GROUP group consumer STREAMS queue >; XPENDING queue group - + 99
XDELEX queue [policy] IDS numbered; XACKDEL queue group [policy] IDS numbered
XACKDEL queue group IDS numbered policy; SET string text
BITOP (DIFF|DIFF1|ANDOR|ONE) string string [string] [string]; GET string
""") if p.strip()]
NAMES = {p.split()[0].replace("-", "_")
         for p in PATTERNS + NEWER + CONSUMING + REDIS_8_ONLY}

TYPED = {"string": ("s1", "s2"), "hash": ("h1", "h2"), "set": ("e1", "e2"),
         "zset": ("z1", "z2"), "list": ("l1", "l2"), "stream": ("x1",)}
KEYS = [key for keys in TYPED.values() for key in keys]
LITERAL = ("x", "foo", "inf", "none", "nosort", "numbers", "float", "floats",
           "lex", "distances", "m", "mi")
# With an argument more or less, Redis 7.0 and Valkey 9 differ on these.
CHANGED = ("BITCOUNT", "BITPOS", "ZRANK", "ZREVRANK", "GEOSEARCH")
ALL_KEYS = [*KEYS, "numbers", "float", "floats", "lex"]


def dump_payload(body):
    """With the version of Redis 5 and the checksum that RESTORE requires."""
    body, crc = body + b"\x09\0", 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return body + crc.to_bytes(8, "little")


class Grammar:
    """Commands whose replies do not depend on the moment."""

    def __init__(self, seed, patterns=PATTERNS):
        self.r, self.patterns = random.Random(seed), patterns
        self.ms = 0

    def command(self):
        pattern = self.r.choice(self.patterns)
        while group := re.search(r"\[([^][()]*)\]|\(([^][()]*)\)", pattern):
            ways = [group[1], ""] if group[1] is not None \
                else group[2].split("|")
            pattern = pattern.replace(group[0], self.r.choice(ways), 1)
        words = [w for word in pattern.split() for w in self._words(word)]
        if words[0] in CHANGED:
            return words
        # The words of a subcommand are counted when it runs, not before; an
        # SPOP without its count picks by chance.
        if self.r.random() < .02 and words[0] not in ("XGROUP", "XINFO") and \
                words[0] not in ("OBJECT", "MEMORY", "SPOP"):
            words = self.r.choice([words[:-1], [*words, "foo"]])
        return words

    def _words(self, word):
        if word in TYPED:
            return [self.r.choice(TYPED[word]) if self.r.random() < .9
                    else self.any()]
        if not re.fullmatch("[a-z]+", word) or word in LITERAL:
            return [word]
        made = getattr(self, word)()
        return made if isinstance(made, list) else [made]

    def any(self):
        return self.r.choice(KEYS)

    def payload(self):
        return self.r.choice([b"no payload at all", *map(dump_payload, (
            b"\0\xc0\7", b"\1\2\1a\0", b"\2\1\2m1", b"\3\1\2m1\xfe",
            b"\4\1\2m1\1x"))])

    def far(self):
        return 4102444800

    def _many(self):
        return self.r.choice([1, 1, 1, 2, 3, 5, 60, 127, 129, 400])

    def name(self):
        n = self.r.randrange(self.r.choice([6, 600]))
        return "" if n == 5 else "L" * (200 + 5 * n) if n % 50 == 4 else \
            str(n) if n % 10 == 3 else f"m{n}"

    def names(self):
        return [self.name() for _ in range(self._many())]

    def text(self):
        return self.r.choice(["", "x", "m1", "12", "-7", "007", b"\xff\0\r\n",
                              "9223372036854775807", "v" * 256, "w" * 2100])

    def fields(self):
        return [w for name in self.names() for w in (name, self.text())]

    def counted(self):
        names = self.names()
        return [len(names), *names]

    def valued(self):
        fields = self.fields()
        return [len(fields) // 2, *fields]

    def moment(self):
        return self.far() * 1000 + self.r.randrange(-2, 3) * 499

    def number(self):
        return self.r.choice([1, -3, 40, 2 ** 63 - 1, -2 ** 63, "x", "1.5"])

    def index(self):
        r = self.r
        return r.choice([0, 1, -1, r.randrange(-9, 9), r.randrange(-300, 300),
                         r.choice([2, "x"])])

    def count(self):
        return self.r.choice([0, 1, 1, 2, 3, 7, 200, -1])

    def score(self):
        r = self.r
        if r.random() < .002:
            return r.choice(["nan", "x", ""])
        return r.choice([r.randrange(-5, 5), r.randrange(1000) / 10,
                         r.choice([1, "inf", "-inf", "1e300", "0x10"])])

    def scored(self):
        return [w for name in self.names() for w in (self.score(), name)]

    def level(self):
        return [w for name in self.names() for w in (0, name)]

    def bound(self):
        return self.r.choice(["", "", "("]) + str(self.score())

    def edge(self):
        return self.r.choice(["-", "+", "[" + self.name(), "(" + self.name(),
                              self.r.choice(["[", "x"])])

    def weights(self):
        return self.r.choices([1, 2, 0.5, 3, "inf"], k=2)

    def whole(self):
        return self.r.randrange(-20, 20)

    def bitfield(self):
        r = self.r
        field = [r.choice(["u1", "u5", "i8", "i13", "u63", "i64", "u64"]),
                 r.choice([0, 3, 70, "#0", "#2", r.choice([9, -1])])]
        n = r.choice([1, -1, 100, -5000, 2 ** 62, -2 ** 62])
        return r.choice([["GET", *field], ["SET", *field, n],
                         ["INCRBY", *field, n],
                         ["OVERFLOW", r.choice(["WRAP", "SAT", "FAIL"])]])

    def sketch(self):
        """Not among KEYS: a real server writes its count into the value."""
        return self.r.choice(["p1", "p2", "p3"])

    def visitors(self):
        return [self.r.getrandbits(80) for _ in range(3 * self._many())]

    def geo(self):
        return self.r.choice(["g1", "g1", "g2"])

    def point(self):
        return [self.r.uniform(-3, 3), self.r.uniform(48, 53)]

    def place(self):
        """Short, as our errors cut long names off."""
        return self.name()[:20]

    def places(self):
        return [w for name in self.names() for w in (*self.point(), name)]

    def length(self):
        return self.r.choice([0, 30, 100, 300, 90000, self.r.choice([5, -1])])

    def unit(self):
        return self.r.choice(["km", "km", "KM", "mi", "m", "ft", "yd"])

    def nearest(self):
        r = self.r
        return [*r.choice([[], ["ASC"], ["DESC"]]),
                *r.choice([[], ["COUNT", self.count()]]),
                *r.sample(["WITHDIST", "WITHHASH", "WITHCOORD"],
                          r.randrange(4))]

    def side(self):
        return self.r.choice(["LEFT", "RIGHT", "left", "right", "up"])

    def wait(self):
        return self.r.choice([0.001, 0.001, 0.001, -1, "x"])

    def next(self):
        self.ms += self.r.randrange(2)
        return f"{self.ms}-*"

    def queue(self):
        return self.r.choices(["x1", "x2", "s1"], [30, 10, 1])[0]

    def group(self):
        return self.r.choices(["g", "g2", ""], [8, 2, 1])[0]

    def consumer(self):
        return self.r.choice(["ann", "an", "bob", ""])

    def idle(self):
        return self.r.choice([0, 0, 0, 0, -1, 10 ** 15, "x"])

    def entry(self):
        r = self.r
        return f"{max(0, self.ms + 1 - r.randrange(9))}-{r.choice('0001')}"

    def ids(self):
        return [self.entry() for _ in range(self.r.randrange(1, 9))]

    def numbered(self):
        ids = self.ids()
        return [len(ids), *ids]

    def policy(self):
        return self.r.choice(["KEEPREF", "DELREF", "ACKED", "acked"])

    def id(self):
        r = self.r
        ms = max(0, self.ms - r.randrange(12))
        return r.choice([ms, f"{ms}-0", f"{ms}-1", f"({ms}", "x"])
