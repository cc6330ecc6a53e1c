"""tidy_rules.py - what tests/tidy holds the sources to: data, no code.

Each list says why it exists. An exception needs a reason next to it; an
exception that no longer applies is reported by tests/tidy, so lists only
stay as long as they are needed."""

# ---- the fixed top level ----

TOP_LEVEL = {
    "proto", "rpc", "raft", "node", "client", "tests", "deploy", "docs",
    ".ci", ".clang-format", ".clang-tidy", ".gitignore", ".gitattributes",
    "CMakeLists.txt", "CMakePresets.json", "README.md", "LICENSE",
}

# ---- sizes ----

FILE_LINES_MAX = 1000
FUNCTION_LINES_MAX = 80
COLUMNS_MAX = 80
FOLDER_FILES_WARN = 30
PAGE_WORDS_MAX = 5500

# ---- layers ----

# Folders whose object files must not depend on each other in a cycle.
ACYCLIC = ("node/front/http/",)

# Folders and single files that decide things: they get time, bytes and
# randomness as arguments, so that the simulator can run them.
PURE = [
    "proto/", "raft/", "node/machine/", "node/core/", "client/agent/",
    "rpc/frame.", "rpc/calls.", "rpc/types.", "rpc/dial_queue.", "rpc/text/",
    "rpc/net/address.",
    "node/front/http/redis/commands.", "node/front/http/redis/reply.",
    "node/front/http/redis/request.", "node/front/http/json_text.",
    "node/front/limits/pacing.",
    "node/front/redis/blocking/key_batches.",
    "node/front/redis/keys.", "node/front/redis/retry_order.",
    "node/front/redis/sentinel/assignments.",
    "node/front/redis/sentinel/names.", "node/front/redis/sentinel/report.",
    "node/front/redis/sentinel/view.", "node/front/redis/sentinel/watcher.",
    "node/front/redis/feed/feed.", "node/front/redis/feed/event_order.",
    "node/front/redis/tracking/key_table.",
    "node/front/redis/tracking/prefixes.",
    "node/front/redis/pubsub/interest.", "node/front/redis/pubsub/recipients.",
    "node/store/layout.", "node/store/write_set.", "node/store/memory/table",
    "node/store/memory/row_cache.", "node/shell/resources/idle.",
]

# The libraries. Their subfolders group files by subject, and are no layers. No
# two libraries include each other. Each has a README that names its subfolders.
LIBRARIES = [
    "proto", "rpc", "raft", "raft/wal", "node", "node/store", "node/machine",
    "node/script", "node/core", "node/shell", "node/front", "client",
    "client/cli", "tests/sim", "tests/system",
]

_JOBS = ["node/core/control/", "node/core/jobs/", "node/core/move/"]
_FOR_PARTS = [
    "node/core/budget.h",
    "proto/", "node/machine/", "node/core/event.h", "node/core/shard_state.h",
    "node/core/request/propose.h", "node/core/request/replies.h",
]
_FOR_FRONTENDS = [
    "proto/", "rpc/", "raft/", "node/core/", "node/machine/", "node/script/",
    "node/shell/", "node/store/", "node/front/audit.h",
    "node/front/authorize.h", "node/front/backpressure.h", "node/front/doors.h",
    "node/front/health.h", "node/front/logins.h", "node/front/throttle.h",
    "node/front/limits/", "node/front/traffic.h", "node/front/block_args.h",
    "node/front/once_id.h", "node/front/pool.h",
]

# Which of our headers a folder may include: longest matching key wins.
MAY_INCLUDE = {
    "proto/base/": ["proto/base/"],
    "proto/": ["proto/"],
    "rpc/": ["proto/", "rpc/"],
    "raft/wal/": ["proto/", "raft/wal/"],
    "raft/": ["proto/", "raft/"],
    "node/machine/": ["proto/", "node/machine/", "node/store/layout.h",
                      "node/store/write_set.h"],
    "node/core/": [
        "proto/", "raft/", "node/machine/", "node/core/", "rpc/types.h",
        "rpc/frame.h", "rpc/calls.h", "rpc/net/address.h",
        "node/store/layout.h", "node/store/write_set.h",
    ],
    "node/machine/types/": ["proto/", "node/machine/calls/",
                            "node/machine/collection/", "node/machine/types/"],
    # Parts of a shard that do not know each other: shard.c and turn.c do.
    "node/core/watch/": [*_FOR_PARTS, "node/core/watch/"],
    **{part: [*_FOR_PARTS, "raft/", "node/core/request/requests.h", *_JOBS,
              "node/core/history/", "node/core/standby/"]
       for part in _JOBS},
    **{f"node/front/{name}/": [*_FOR_FRONTENDS, f"node/front/{name}/"]
       for name in ("http", "native", "redis")},
    "node/front/http/redis/": [*_FOR_FRONTENDS, "node/front/http/",
                               "node/front/redis/admin/gateway.h"],
    "node/front/http/kv/": [*_FOR_FRONTENDS, "node/front/http/",
                            "client/coatcheck.h", "client/json/document.h",
                            "client/lease.h", "client/stream/acquire.h",
                            "client/embedded.h"],
    "node/front/pool.": ["proto/", "rpc/", "node/", "client/embedded.h"],
    "node/front/redis/coat/": [*_FOR_FRONTENDS, "node/front/redis/",
                               "node/front/once_id.h", "client/lease.h",
                               "client/stream/acquire.h"],
    "node/store/": ["proto/", "node/store/"],
    "node/shell/": ["proto/", "rpc/", "raft/", "node/machine/", "node/core/",
                    "node/store/", "node/script/", "node/shell/"],
    "node/script/": ["proto/", "node/machine/", "node/script/"],
    "node/": ["proto/", "rpc/", "raft/", "node/"],
    "client/agent/": ["proto/", "client/agent/"],
    "client/view/": ["proto/", "rpc/net/address.h", "client/view/"],
    "node/front/http/console/": [*_FOR_FRONTENDS, "node/front/http/",
                                 "client/view/"],
    "client/": ["proto/", "rpc/", "client/"],
    "tests/sim/": ["proto/", "raft/", "node/machine/", "node/core/",
                   "rpc/types.h", "rpc/frame.h", "node/store/layout.h",
                   "node/store/write_set.h", "client/engine/routes.h",
                   "client/engine/retry.h", "client/engine/order.h",
                   "client/stream/merge.h", "client/stream/watch_moves.h",
                   "client/agent/", "tests/"],
    "tests/sim/library/": ["proto/", "rpc/", "client/", "tests/"],
    "tests/sim/matrix/": ["proto/", "node/", "client/", "tests/"],
    "tests/sim/redis/": ["proto/", "rpc/", "node/", "tests/"],
    "tests/": ["proto/", "rpc/", "raft/", "node/", "client/", "tests/"],
}

# What a folder must not see, not through other headers either: then it cannot
# call it. Replicas tell those above them by struct replica_events.
MUST_NOT_SEE = {
    "node/core/replica/": [
        *_JOBS, "node/core/watch/", "node/core/peer/inbox.h",
        "node/core/order/parked.h", "node/core/request/large_write.h",
        "node/core/request/propose.h", "node/core/request/read/readpath.h",
        "node/core/request/replies.h", "node/core/request/requests.h",
    ],
}

# A header of somebody else's: (pattern, where it may appear).
FOREIGN = [
    (r"raft\.h", ["raft/", "tests/unit/raft/", "tests/fuzz/",
                  "deploy/deps/raft_probe.c"]),
    (r"openssl/.*", ["rpc/tls/tls", "rpc/tls/secret.c", "client/cli/auth/cert",
                     "client/cli/auth/cmd_cert", "node/script/sha.c",
                     "deploy/tarball/isolate.c", "tests/unit/", "tests/fuzz/",
                     "tests/bench/"]),
    (r"lua.*\.h|lauxlib\.h", ["node/script/"]),
    (r"rocksdb/.*", ["node/store/", "tests/unit/node/store/",
                     "tests/bench/"]),
    (r".*\.pb-c\.h|protobuf-c/.*", ["proto/codec/", "tests/unit/proto/",
                                    "tests/fuzz/"]),
]
NEVER_IN_PURE = (r"uv\.h|rocksdb/.*|pthread\.h|sys/socket\.h|netinet/.*|"
                 r"fcntl\.h|sys/stat\.h|unistd\.h|threads\.h|sys/time\.h|"
                 r"sys/uio\.h|dirent\.h|signal\.h|netdb\.h|arpa/.*")

# ---- feature levels ----

# Only what replays old logs or reads old files may test for a level that every
# serving cluster has (proto/old_levels.h). A folder's longest match wins.
READS_OLD_DATA = {
    "node/machine/": True,
    "node/machine/calls/script/": False, "node/machine/txn/": False,
    **dict.fromkeys((
        "node/shell/datadir/redis_mode.c", "proto/archive/archive_file.c",
        "proto/auth/access.h", "proto/auth/access_change.c",
        "proto/auth/old_rules.c", "proto/backup/backup_file.c",
        "proto/call/call_level.h", "proto/call/calls.c", "proto/map/map.c",
        "proto/map/map_change.c", "proto/map/map_move.c",
        "proto/map/map_recover.c", "proto/old_levels.h", "proto/op/keyspace.c",
        "proto/op/operation_table.h", "proto/standby/role_table.c",
        "proto/standby/standby.c", "proto/standby/standby_refusal.c"), True),
}
# Such a level that is written without its name, or gets another one.
OLD_LEVEL = (r"\bSINCE_([1-9]|10)\b|"
             r"[.>]level *[<>=!]=? *([1-9]|10)\b|"
             r"\bLEVEL_OF_\w+ *= *([1-9]|10)\b")

# ---- calls ----

BANNED = {
    "strcpy": "memcpy with a checked length", "strcat": "struct buf",
    "sprintf": "snprintf", "vsprintf": "vsnprintf", "gets": "fgets",
    "atoi": "strtol with its end checked", "atol": "strtol",
    "atoll": "strtoll", "strtok": "struct slice",
    "rand": "proto/base/rng.h", "srand": "proto/base/rng.h",
    "random": "proto/base/rng.h", "alloca": "a bounded buffer",
    "system": "posix_spawn", "tmpnam": "mkdtemp", "mktemp": "mkdtemp",
    "setjmp": "a status", "longjmp": "a status",
}
BANNED_IN_CONSOLE = (r"innerHTML|outerHTML|insertAdjacentHTML|\w+HTMLUnsafe|"
                     r"document\.write|DOMParser|createContextualFragment|"
                     r"srcdoc")
BANNED_IN_PURE = {
    c: "an argument or an effect" for c in (
        "time", "clock_gettime", "gettimeofday", "clock", "getrandom",
        "fopen", "fread", "fwrite", "fprintf", "printf", "puts", "open",
        "close", "pread", "pwrite", "fsync", "fdatasync", "socket", "send",
        "recv", "usleep", "nanosleep", "getenv", "exit", "pthread_create",
        "pthread_mutex_lock")
}

# Names that only one file of a folder has: (name, folder, file, instead).
ONLY_IN = [
    ("EVENT_REQUEST", "node/front/", "node/front/authorize.c",
     "authorize_request(), which looks at who asks"),
]

# ---- purity of what was really linked (nm -u) ----

PURE_LIBRARIES = ["coat_base", "coat_proto", "coat_rpc_pure", "coat_wal",
                  "coat_raft", "coat_machine", "coat_core", "coat_agent"]
PURE_SYMBOLS = (
    r"mem(cpy|move|set|cmp|chr|rchr|mem)|str(len|nlen|cmp|ncmp|chr|rchr)|"
    r"isal_(de|in)flate_\w+|"
    r"malloc|calloc|realloc|free|aligned_alloc|posix_memalign|"
    r"abort|__assert_fail|__assert|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_|"
    r"v?snprintf|__v?snprintf_chk|__mem(cpy|move|set)_chk|qsort|bsearch|"
    r"strto(u?ll?|ull)|__isoc23_strtou?ll?|__ctype_b_loc|"
    r"strtod|"  # no locale is ever set: node/machine/ops/machine_number.c
    r"(get|make|swap)context|mmap|mprotect|munmap|"  # node/machine/pause.c
    r"sqrt|"  # IEEE 754 fixes its result, unlike that of sin or pow
    r"__errno_location|"  # for the range of what strtod has read
    r"XXH.*|crc32_iscsi|crc64_jones_refl|crc16_t10dif.*|protobuf_c_.*|raft_.*|"
    r"__u?divti3|__umodti3|__popcountdi2|__tls_get_addr")

# ---- words ----

# Written in halves: this file is checked too.
WORDS = [a + b for a, b in (("TO", "DO"), ("FIX", "ME"), ("XX", "X"),
                            ("HA", "CK"), ("st", "ub"), ("ha", "ck"))]
# Paths and hosts that only one machine or one archive has.
PLACES = [a + b for a, b in (
    (r"/wo", r"rk/"), (r"/ro", r"ot/"), (r"/ho", r"me/[a-z]"),
    (r"deb\.deb", r"ian\.org"), (r"security\.deb", r"ian\.org"),
    (r"ftp\.[a-z.]*deb", r"ian"), (r"py", r"pi\.org"),
    (r"registry\.np", r"mjs"), (r"archive\.ubu", r"ntu"))]

# ---- tests ----

# Libraries' sources without a unit test of their own, with the reason.
UNTESTED = {
    f"node/shell/{name}.c":
    "only I/O: see tests/system/membership/test_bootstrap.py"
    for name in ("bootstrap/admin_request", "bootstrap/bootstrap",
                 "security/initial_admin")
} | {
    f"client/view/{name}.c": "tested by the commands that print it: see "
                             "tests/unit/client/cli and tests/system"
    for name in ("activity", "group_slots", "json", "locks", "plan", "survey",
                 "top", "users")
}
UNTESTED |= {f"node/shell/cold/{name}.c":
             "see tests/system/capacity/test_cold_reads.py"
             for name in ("fetch_job", "script_prefetch")}
UNTESTED |= {f"deploy/tarball/{name}.c":
             "see tests/system/deployment/test_tarball.py"
             for name in ("isolate", "launcher")}
UNTESTED["deploy/deps/raft_probe.c"] = \
    "see tests/system/deployment/test_setup.py"
UNTESTED["proto/op/snapshot.c"] = \
    "tested with its server, in test_snapshot_reads.c"
UNTESTED["client/stream/snapshot.c"] = \
    "needs a cluster: tests/sim/library/workloads/snapshots.c"
UNTESTED["client/stream/command.c"] = \
    "see tests/system/native_api/test_commands.py"
UNTESTED |= {name: "see tests/sim/library/workloads/positions.c"
             for name in ("client/stream/position.c",
                          "node/core/request/read/page_position.c")}
UNTESTED["node/front/pool.c"] = "see tests/system/http_api/test_http_bursts.py"
UNTESTED["proto/base/headroom.c"] = \
    "see tests/system/native_api/test_library.py"
UNTESTED["rpc/net/descriptors.c"] = \
    "see tests/system/native_api/test_library.py"
UNTESTED["node/front/limits/limiter.c"] = \
    "see tests/system/security/test_user_limits.py"
UNTESTED |= {f"client/cli/archive/{name}.c":
             "see tests/system/history/test_archive_agent.py"
             for name in ("agent/agent", "agent/calls",
                          "agent/contest", "agent/upkeep",
                          "agent/maintenance", "agent/shipping",
                          "agent/trouble")}
UNTESTED |= {f"client/cli/archive/follow/{name}.c":
             "see tests/system/standby/test_following.py"
             for name in ("following", "loading", "spool")}
UNTESTED |= {f"client/cli/archive/agent/{name}.c":
             "see tests/system/standby/test_old_primary.py"
             for name in ("marker_watch", "primary")}
UNTESTED |= {f"client/cli/archive/agent/{name}.c":
             "see tests/system/standby/test_disasters.py"
             for name in ("presence", "successor")}
UNTESTED["node/core/watch/flush_views.c"] = \
    "see tests/unit/node/core/txn/test_flusher.c"
UNTESTED["node/core/txn/lane_locks.c"] = \
    "see tests/unit/node/core/txn/test_passing_reads.c"
UNTESTED["node/machine/calls/script/script_flush.c"] = \
    "see tests/unit/node/machine/txn/test_txn_run.c"
UNTESTED["node/shell/post.c"] = "see tests/unit/node/shell/test_loop.c"
UNTESTED["proto/base/invariant.c"] = "it defines one variable"
UNTESTED |= {name: "see tests/system/history/test_history_space.py"
             for name in ("client/view/history.c",
                          "node/shell/history/footprint_meter.c",
                          "node/shell/history/image_reader.c")}
UNTESTED["node/shell/resources/slot_meter.c"] = (
    "see tests/system/membership/test_growth.py")
UNTESTED["client/json/document.c"] = "see test_http_json.py in tests/system"
UNTESTED["node/shell/query/script_query.c"] = \
    "see tests/system/redis_txn/test_redis_contexts.py"

# Parts of a module that are tested through it: the name of that test.
TESTED_BY = {
    "client/cli/cluster/compact.c": "cmd_move",
    "client/engine/nearest.c": "engine",
    "client/cli/doctor/facts.c": "cmd_doctor",
    "client/view/doctor/findings.c": "checks",
    "client/cli/dump/dump_scan.c": "cmd_dump",
    **{f"client/cli/dump/loader/{name}.c": "cmd_load"
       for name in ("load_checkpoint", "load_partial", "load_step", "loader")},
    "client/cli/cluster/recover/recover_force.c": "cmd_recover",
    "node/machine/ops/machine_flush.c": "flusher",
    "node/core/history/footprint.c": "trimmer",
    "node/core/history/history_vitals.c": "trimmer",
    "proto/archive/archive_name.c": "archive_file",
    "proto/auth/command_table.c": "command_rules",
    "client/agent/deposed.c": "promotion",
    **{f"client/agent/follow/{name}.c": "follower"
       for name in ("fetcher", "log_run", "overview", "page_sender", "probes",
                    "transfers")},
    "client/agent/step.c": "switchover",
    "client/cli/archive/time_gap.c": "archive_plan",
    "node/core/receivers.c": "shard_cluster",
    "node/core/history/archive_requests.c": "cut_driver",
    "node/core/history/cut_message.c": "cut_driver",
    "node/core/move/move_cleanup.c": "mover",
    "node/core/move/move_source.c": "mover",
    "node/core/move/move_transport.c": "mover",
    "node/core/standby/replay_requests.c": "open_reads",
    "node/machine/standby/torn_read.c": "replay_page",
    "proto/standby/replay_torn.c": "replay_page",
    "proto/standby/replay.c": "replay_split",
    "node/core/request/blocked_queues.c": "blocked",
    "node/core/request/forward/forwarding.c": "requests",
    "node/core/request/routes.c": "requests",
    "node/core/turn.c": "shard",
    "node/core/request/script/script_batch.c": "script_queue",
    "node/front/http/redis/commands.c": "request",
    "node/front/http/authenticate.c": "http",
    "node/front/http/exchange.c": "http",
    "node/front/http/intake.c": "http",
    "node/front/http/probes.c": "http",
    "node/front/http/server.c": "http",
    "node/front/native/replies.c": "native",
    "node/front/redis/admin/client_filter.c": "kill",
    "node/front/redis/tracking/access.c": "tracking",
    "node/front/redis/tracking/invalidate.c": "tracking",
    "node/front/redis/tracking/shared_feed.c": "tracking",
    "node/core/jobs/eviction/victims.c": "evictor",
    "node/core/txn/commit.c": "coordinator",
    "node/core/txn/decide.c": "coordinator",
    "node/core/txn/gather.c": "coordinator",
    "node/core/txn/optimistic.c": "unlogged",
    "node/core/txn/peek.c": "short_round",
    "node/core/txn/states.c": "coordinator",
    "node/core/txn/download.c": "coordinator",
    "node/core/watch/watch_filter.c": "watches",
    "node/core/watch/watch_parts.c": "watches",
    "node/machine/calls/scratch_trees.c": "transfer",
    "node/machine/ops/machine_stage.c": "transfer",
    "node/machine/types/dump/dump.c": "restore",
    "node/machine/state/eviction.c": "machine_evict",
    "node/settings.c": "config",
    "node/shell/bootstrap/init_step.c": "start_init",
    "node/shell/cold/prefetch.c": "read_batches",
    "node/shell/frontends.c": "doors",
    "node/shell/peer/locate.c": "links",
    "node/shell/peer/routing.c": "links",
    "node/shell/store/read/counts.c": "scans",
    "node/shell/store/view_job.c": "stores",
    "node/shell/store/read/worker_reads.c": "stores",
}
