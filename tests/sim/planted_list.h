/* planted_list.h - every name that PLANTED() takes (proto/base/planted.h). */
#ifndef TESTS_SIM_PLANTED_LIST_H
#define TESTS_SIM_PLANTED_LIST_H

/* name, what somebody did wrong */
#define PLANT_LIST(X)                                                          \
    /* the log and what is promised of it */                                   \
    X(ACK_BEFORE_SYNC, "entries count as durable when they were appended")     \
    X(VOTE_NOT_DURABLE, "messages do not wait for term and vote")              \
    X(VOTE_FORGOTTEN, "a restart forgets who got the vote")                    \
    X(TERM_NOT_WRITTEN, "a new term without a vote is not made durable")       \
    X(VOTE_LOST_WITH_SEGMENT, "openings do not restate votes")                 \
    X(COMMIT_IS_DURABLE_HERE, "committed is what one replica has")             \
    X(COMMIT_AHEAD_OF_DISK, "L10: applied before it is durable here")          \
    X(LATE_COMPLETION, "L6: a write that was truncated counts all the same")   \
    X(NO_TRUNCATE_RECORD, "entries are overwritten without a record")          \
    X(COPY_TRUNCATES, "a copied entry ends the log when it is replayed")       \
    X(TORN_IN_THE_MIDDLE, "damage in the middle is taken for a torn end")      \
    X(TORN_IS_DAMAGE, "a torn end is taken for damage")                        \
    X(TRUNCATED_IS_SHORT, "a file that lacks its end is a short log")          \
    X(UNREADABLE_IS_BLANK, "what the disk cannot read was never written")      \
    X(BODY_UNCHECKED, "a batch with a good header is believed")                \
    X(MISSING_UNNOTICED, "missing batches are not noticed")                    \
    X(LISTING_ENDS, "an error while files are listed ends the list")           \
    X(OLD_LIFE, "batches of a recycled file's earlier life are believed")      \
    X(FREED_TOO_EARLY, "a segment goes before what made it useless is safe")   \
    X(RELEASED_UNFLUSHED, "the log is cut at what is applied, not flushed")    \
    X(WORK_UNFLUSHED, "only bytes make a flush due, and work does not")        \
    X(COSTLY_LOG_KEPT, "entries are retained whatever their replay costs")     \
    X(COSTLY_BACKLOG, "a slow follower takes entries whatever they cost")      \
    X(RESET_BEFORE_CURRENT, "the log is reset before the store is switched")   \
    X(FILE_BY_NAME, "a file of an earlier snapshot is known by its name")      \
    X(QUARANTINE_VOTES, "a damaged replica takes part with what is left")      \
    /* libraft's hazards */                                                    \
    X(L1_SEGMENT, "L1: a change is noted at its message's first index")        \
    X(L1_PENDING, "L1: the change before is not known to be committed")        \
    X(L2_SELF_ELECTS, "L2: a sole voter leads without a new term")             \
    X(L3_BARRIER, "L3: a new leader answers before its barrier is committed")  \
    X(L4_ORDER, "L4: a member list may come in another order")                 \
    X(L4_MANY, "L4: two members change at once")                               \
    X(L5_REJECTION, "L5: a rejection below what matches is believed")          \
    X(L5_FORGOTTEN, "L5: a follower that lost entries lags for ever")          \
    X(L5_VOTES, "L5: who has lost what it acknowledged votes")                 \
    X(L7_SECOND_LEADER, "L7: a second leader in its term is listened to")      \
    X(L8_TERMS, "L8: entries' terms may decrease")                             \
    X(L8_POSITION, "L8: an index may come without a term")                     \
    X(L9_SHORT_LIST, "L9: a member list is given to libraft as it is")         \
    X(L10_COMMIT_BACK, "L10: libraft's commit index goes back")                \
    X(L11_PROMOTE, "L11: a standby is promoted without its list")              \
    X(L12_ONCE, "L12: a leader offers its place once and waits for ever")      \
    X(L13_TOGETHER, "L13: a change that is refused comes behind an entry")     \
    X(L14_TRUNCATE, "L14: truncation while a snapshot is installed")           \
    X(L14_DUPLICATE, "L14: an announcement during an install")                 \
    X(L15_FIELD, "L15: a field that libraft never wrote is sent")              \
    X(L16_SPARE, "L16: a member becomes a SPARE, timers may be past")          \
    X(L17_STANDBY, "L17: a standby refuses to vote")                           \
    X(L18_RESULT, "L18: a vote's result in any role")                          \
    X(L18_LATE, "L18: a late answer to an earlier pre-vote counts")            \
    X(L19_CLOCK, "L19: libraft's time goes back")                              \
    X(L20_MOVED, "L20: a snapshot that moved on is not sent again")            \
    X(L20_INDEX, "L20: truncation beyond a snapshot that is sent")             \
    X(L21_SILENT, "L21: a leader that is silent is remembered")                \
    X(L22_TIMER, "L22: a timer that fires has its turn before the sockets")    \
    X(L23_ANCHOR, "L23: an append from before the log goes to its end")        \
    X(L24_FIRST, "L24: a snapshot at the first entry")                         \
    X(L25_REFUSAL, "L25: a refused pre-vote does not tell the term")           \
    X(CHANGE_NOT_STEPPED, "a change that the store has is not stepped")        \
    /* requests */                                                             \
    X(READ_UNCONFIRMED, "a deposed leader reads without asking")               \
    X(READ_UNAPPLIED, "a read does not wait for what it must see")             \
    X(READ_ANY_ROUND, "the answer to an earlier round confirms")               \
    X(READ_JOINS_ROUND, "a read is confirmed by the round under way")          \
    X(READ_STANDBY, "a standby confirms that a leader still leads")            \
    X(FORWARD_TERM_CACHED, "a forward carries the last known leader's term")   \
    X(FORWARD_BY_LEARNER, "a learner's forward confirms a read")               \
    X(FORWARD_OF_FIVE, "one forward confirms a read among five voters")        \
    X(FORWARD_BY_FORGETFUL, "a replica that lost data sends its term")         \
    X(TERM_PUBLISHED_LATE, "other loops see a term once it has a leader")      \
    X(READ_OWN_WRITES, "a read does not wait for its connection's writes")     \
    X(MATCH_BY_INDEX, "a proposal is answered for whatever is at its index")   \
    X(REFUSED_IN_FLIGHT, "losing leadership refuses what was proposed")        \
    X(EXPIRED_IS_REFUSED, "a deadline refuses what was proposed")              \
    X(INSTALL_IS_REFUSED, "a snapshot refuses what was proposed")              \
    X(ANSWERED_TWICE, "who was told at his deadline is told again")            \
    X(ORIGIN_WITHOUT_BOOT, "an answer goes to a node's next life")             \
    X(OWNED_AT_DOOR, "nobody but the door asks whose a slot is")               \
    X(READ_NOT_OWNED, "a read does not ask whose its slot is")                 \
    X(SCAN_NOT_OWNED, "a page does not ask whose the slots were in its view")  \
    X(LEADERS_CLOCK, "the group record has the leader's own clock")            \
    /* the data API */                                                         \
    X(RETRY_RUNS_AGAIN, "a write that is sent again runs again")               \
    X(SESSION_LEFT_BEHIND, "what is passed on loses its session")              \
    X(SESSIONS_FORGOTTEN, "a restart or a snapshot forgets first results")     \
    X(FORGOTTEN_EARLY, "a first result is forgotten when it may still come")   \
    X(LATE_IS_EXECUTED, "nobody looks at not_after")                           \
    X(WIDTH_FORGOTTEN, "a restart forgets that more clients are let in")       \
    X(GIVEN_UP_FORGOTTEN, "a write goes out before what was given up is dead") \
    X(BEHIND_A_DOUBT, "a write follows one of which there may be a copy")      \
    X(BEFORE_A_DOUBT, "a write goes again though a later one may be executed") \
    X(EXPIRY_BY_OWN_CLOCK, "a read judges by its node's wall clock")           \
    X(READ_BY_OLD_CLOCK, "after an outage a read goes by the last entry")      \
    X(EVENTS_FROM_OLD_STATE, "a new leader's 'now' is what it has applied")    \
    X(EXPIRED_IS_THERE, "a command sees what is due and not swept")            \
    X(OWN_WRITES_UNSEEN, "a command does not see those before in its step")    \
    X(TRANSACTION_BY_HALF, "a failed transaction is not taken back")           \
    X(FENCE_FORGOTTEN, "the highest fencing token is not kept")                \
    X(SCAN_UNCONFIRMED, "a deposed leader gives pages")                        \
    X(SCAN_SKIPS, "a page that is full skips a key")                           \
    X(WATCH_SKIPS, "a watch that goes on begins at what is applied")           \
    X(EXPIRY_UNTOLD, "what is due is removed without an event")                \
    X(LOOK_TAKES_PLACE, "what one replica looks at moves where all are cut")   \
    X(CLAIM_BELIEVED_LATE, "a sweep is believed about what was written since") \
    X(EMPTY_VOTER, "a wiped directory is let in under its old identity")       \
    X(COPY_BY_COUNT, "an older copy of a directory is known by its boot count")\
    X(COPY_BESIDE, "who is let in beside a copy of its directory stays in")    \
    X(DEADLINE_LOST, "what an operation makes of a value forgets its deadline")\
    X(TAKEN_BACK_FORWARDS, "what changed twice is taken back by half")         \
    X(COUNTED_ALL_THE_SAME, "a failed transaction stays counted")              \
    X(PURGED_BY_HALF, "a purge leaves the fences of what it removes")          \
    X(TOLD_BEFORE, "a leader believes what it told when it led before")        \
    X(REFUSED_BY_REPORTS, "a limit refuses a write without a recount")         \
    X(RECOUNTS_OVERLAP, "two recounts give away the same room")                \
    X(FLUSH_KEEPS_SHARE, "a flush of one page leaves the group its room")      \
    X(ANY_ROOM_DROPPED, "too many keys take back the room for bytes")          \
    X(COMMIT_LEAVES_SHARE, "a group keeps the room of what a round took")      \
    X(ROUND_IS_FREE, "a round does not use up the reserve")                    \
    X(RECOUNT_IS_DEMAND, "a recount weighs as a client's transaction")         \
    X(CHANGE_TOLD_EARLY, "a changed keyspace is told before all groups know")  \
    X(OLD_MAP_CHANGES_MEMBERS, "a leader with an older map changes members")  \
    X(ROW_AFTER_LIST, "who is about to get a row is in the list already")      \
    X(ROW_DROPPED_EARLY, "a row goes before its replica is out of the list")   \
    X(LEADER_REMOVES_ITSELF, "a leader that is to go takes itself out")        \
    X(EMPTY_ONE_KEPT, "a replica goes before its heir has any data")           \
    X(SLACK_UNCHECKED, "voters come and go however few are heard")             \
    X(EPOCH_UNCHECKED, "a change is made to a map it was not planned for")     \
    X(OLD_DATA_NEW_ID, "an earlier replica's data goes on under a new id")     \
    X(EMPTY_FORGETS_VOTE, "a replica without data forgets its term and vote")  \
    X(FORGOTTEN_BEHIND_RESET, "the log forgets a replica when the next began") \
    X(VERIFY_LATE, "replicas compare what they have at different entries")  \
    X(PARTS_FORGOTTEN, "a restart forgets what of large commands has come")    \
    /* collections */                                                          \
    X(COUNT_FORGOTTEN, "inner pages go on counting what was removed")          \
    X(PAGES_LEFT, "a page that its tree has let go stays in the store")        \
    X(EMPTY_KEY_STAYS, "a collection without elements keeps its key")          \
    X(CLAIM_KEEPS_OWNER, "a claimed entry stays pending for its old consumer") \
    X(DELIVERY_NOT_PENDING, "only the first entry of a batch is pending")      \
    /* calls */                                                                \
    X(PAGE_BY_CHANCE, "a limit counts the pages that are not in memory")       \
    X(CALL_HALF_TAKEN_BACK, "a call that is taken back leaves its pages")      \
    X(ID_AGAIN, "a restart forgets which ids trees have had")                  \
    X(FOLLOWS_ANYWAY, "what was made on calls that failed is executed")        \
    X(READ_NOT_COMPARED, "a script's writes do not depend on what it read")    \
    X(LIST_NOT_KEPT, "keys come and go between a script's KEYS and its entry") \
    /* slots that move */                                                      \
    X(MARK_MISSED_ON_EXPIRY, "what goes by its deadline leaves no mark")       \
    X(MARKS_DROPPED_EARLY, "marks go before the target has what they are of")  \
    X(PAGE_BEFORE_PASS, "a page is made of a view before its pass")            \
    X(PAGE_BEYOND_LIMIT, "a page has the largest record, and its key again")   \
    X(COPY_FILLS_DISK, "a move copies until clients are refused")              \
    X(BIRTH_WAITS_FOR_EVER, "a new group outlives only its first node's loss") \
    X(BUSY_ZONE_SKIPPED, "a replica avoids a busy node and crowds a zone")     \
    X(LOST_WRITE_RESENT, "a Redis write is sent again after a later one")      \
    X(CURSOR_UNCHECKED, "a page is believed to follow the one before")         \
    X(TAKE_UNFROZEN, "a copy of what is still written counts as whole")        \
    X(TAKE_AFTER_SKIP, "slots are taken though the freeze was given up")       \
    X(THAW_BY_TIMEOUT, "a source takes frozen slots back by the clock")        \
    X(AFTER_IGNORED, "a write runs although the one before it was refused")    \
    X(JOIN_PASSES_BY, "a large write overtakes what waits for a frozen slot")  \
    X(RESULTS_LEFT_BEHIND, "slots move without first results")                 \
    X(ACKNOWLEDGED_LEFT_BEHIND, "... without what clients acknowledged")       \
    X(CLOCK_NOT_RAISED, "the target's clock stays behind the source's")        \
    X(VERSION_NOT_RAISED, "the target's versions begin below the source's")    \
    X(FENCES_LEFT_BEHIND, "slots move without fencing tokens")                 \
    X(STAGED_IS_SWEPT, "a group sweeps what is not its own")                   \
    X(LEFTOVER_RETURNS, "a move ends with its records left behind")            \
    X(PAGE_UNMARKED, "a page that changes while its slot moves has no mark")   \
    X(TREES_LEFT_BEHIND, "a move ends with the pages of its trees left")       \
    X(NUMBERS_LEFT_BEHIND, "a restore does not raise the number of trees")     \
    X(AUDIT_NOT_OWNED, "the audit does not ask whose a slot is")               \
    X(AUDIT_ONCE, "a leader looks for lost trees only when it begins")         \
    X(COUNTED_TWICE, "the source goes on counting what it gave")               \
    X(CURSOR_ID_IGNORED, "a watch resumes in another history of its group")    \
    X(BARRIER_EXTENDS_SPAN, "a barrier has the id of the previous leader")     \
    X(WATCH_PASSES_MARK, "a watch hears of a key's new group before the old")  \
    X(SCAN_IGNORES_OWNERSHIP, "pages of any two moments make one scan")        \
    X(BORN_WITH_OWN_CLOCK, "a new group believes its first node's clock")      \
    X(HOLD_EXPIRED_UNSEEN, "a group that went on says that it held still")     \
    X(HOLD_UNCONFIRMED, "who may lead no more says that his group held still") \
    X(RAISE_WIDENS_RIGHTS, "the level is raised although users gain rights")   \
    X(SERVES_BEFORE_RAISE, "stale reads are served at an old level")           \
    X(LEVEL_BY_CONSTANT, "a replica stores the level that its program knows")  \
    /* transactions across groups */                                           \
    X(LOCKED_READ, "a read does not wait for a locked slot")                   \
    X(LOCKED_WRITE, "a write does not wait for a locked slot")                 \
    X(LOCKED_SWEPT, "a locked key expires")                                    \
    X(LOCKED_FROZEN, "a locked slot is frozen")                                \
    X(LOCKS_FORGOTTEN, "a restart forgets the locks")                          \
    X(RELEASED_BEFORE_STORED, "reads go on before the commit is in the store") \
    X(FINISHED_LOCKS_AGAIN, "a round that has finished locks again")           \
    X(ABORT_UNCONFIRMED, "a round is aborted without asking the log")          \
    X(GUESS_COUNTS, "a transaction counts that took a record for absent")      \
    X(READS_UNDECIDED, "a round without writes is answered without the log")   \
    X(ROUND_OUTLIVES_SLOT, "a round is decided after its slot has moved")      \
    X(PASS_KEEPS_TIME, "a pass keeps its time although a key has expired")     \
    X(COMMIT_BY_OWN_CLOCK, "a commit judges deadlines by its group's clock")   \
    X(COMMIT_REFUSED, "a commit over a keyspace's limit is refused")           \
    X(SPLIT_NOT_REPLAYED, "the coordinator keeps a value as it was made")      \
    X(ABSENT_TWICE, "a key that is absent twice was absent between")           \
    X(BACKUP_WITH_LOCK, "a consistent backup takes a view with locks")         \
    X(SNAPSHOT_UNCHECKED, "a snapshot overlooks a change in its range")        \
    X(SNAPSHOT_BY_ONE_CLOCK, "a view expires keys by another group's clock")   \
    X(SNAPSHOT_AHEAD_OF_LOG, "a view expires keys before the log does")        \
    X(SNAPSHOT_TIMES_DIFFER, "views keep the times of their pinning")          \
    X(SCRIPT_OVERTAKEN, "what follows a script to another group goes on")      \
    X(GRANT_BEFORE_COMMIT, "a round reads under its predecessor's locks")      \
    X(LOCK_OVERTAKES, "a round locks ahead of the requests that wait")         \
    X(ALL_WRITES_ADMITTED, "writes enter the log whatever its backlog")        \
    X(FIRST_BURST_ADMITTED, "writes of unknown cost have no window")           \
    X(WRITES_UNCHARGED, "waiting writes are taken in order of arrival")        \
    X(BUSY_LOG_TIMES_OUT, "a logged write times out despite progress")         \
    X(BUSY_GROUP_IS_DOWN, "a coordinator takes a busy group for down")         \
    X(ANY_PROGRESS_COUNTS, "a busy group hides that another is down")          \
    X(COMMIT_DROPPED, "a failed LOCK forgets the COMMIT before it")            \
    X(PEEK_COUNTS, "a pass on unlocked records is decided")                    \
    X(PEEK_KEPT, "a peeked record is not replaced once it is locked")          \
    X(PEEK_PAGE_UNLOCKED, "a page is kept although its key is not locked")     \
    X(HEAD_RELOADED, "reading a value undoes its key's new deadline")          \
    X(PEEK_TORN, "a pass reads pages of two versions of a tree")               \
    X(NAMED_KEY_PASSES, "a read of a slow round's key passes its locks")       \
    X(LANES_SHARE_SLOTS, "a round locks a slot that the other lane holds")     \
    X(LANES_SHARE_DECISION, "a round overwrites the other lane's decision")    \
    X(ONE_VERSION_FOR_ALL, "one COMMIT's version is reported for all groups")  \
    X(LATE_RECEIPT_UNREAD, "a late decision leaves the outcome unknown")       \
    X(FLUSH_ENDS_EARLY, "a flush releases its locks before its last page")     \
    X(FLUSH_BEYOND_LOCKS, "a flush deletes keys of slots that arrived since")  \
    X(ABSENCE_CHECKED_ONCE, "an optimistic round checks an absent key once")   \
    /* who waits for elements */                                               \
    X(WOKEN_TOO_EARLY, "one is woken for what is kept for another")            \
    X(WAITER_FORGOTTEN, "a deposed leader does not tell who waits")            \
    /* groups that rest */                                                     \
    X(STOPPED_PULSES_ON, "pulses go on vouching for a replica that stopped")   \
    /* leader leases */                                                        \
    X(LEASE_FROM_ECHO, "a lease is timed from the answer to a pulse")          \
    X(LEASE_AFTER_TRANSFER, "a leader uses its lease after a TimeoutNow")      \
    X(LEASE_VOTES_AT_START, "a replica votes right after a restart")           \
    X(LEASE_CAMPAIGNS, "a follower campaigns despite its promise")             \
    X(LEASE_OLD_SUPPORT, "a binding outlives the support that it names")       \
    X(SUSPICION_ENDS_PROMISE, "suspecting a leader ends a lease promise")      \
    /* service under a single fault */                                         \
    X(ELECTION_WAITS, "a suspected leader is given the full timeout")          \
    X(FORWARD_STAYS, "a forward waits for a leader that was replaced")         \
    X(LOCKS_LINGER, "a failed coordinator's locks are resolved late")          \
    X(NO_TUNNEL, "no path around a broken link is sought")                     \
    X(SLOW_NODE_LEADS, "a slow node keeps its leaders")                        \
    X(DISK_NOT_COMPARED, "leaders move although all disks are slow")           \
    X(READS_AT_ONCE, "a turn runs all reads, however long they take")          \
    /* cuts */                                                                 \
    X(CUT_NOT_HELD, "a leader applies entries after a cut at once")            \
    X(CUT_EXPIRY_IGNORED, "a cut counts although a hold had expired")          \
    X(CUT_TERM_UNCONFIRMED, "a deposed leader confirms a cut")                 \
    X(CUT_MISSES_GROUP, "a cut counts without a group that just joined")       \
    /* images for the archive */                                               \
    X(TRIM_UNNOTICED, "a reader of images ignores the trimmed mark")           \
    X(TRIM_LOCALLY, "a replica trims its events by its own limit")             \
    X(GAP_HIDDEN, "a group that records again hides the gap")                  \
    X(CUT_NOT_INHERITED, "a move's target keeps its own cut number")           \
    X(FORK_IGNORED, "the agent accepts the seal of another cut")               \
    X(MERGE_BY_SLOT, "the agent ignores the order of a slot's owners")         \
    X(PROGRESS_NOT_DURABLE, "the agent reports files that are not stored")     \
    X(REPLAY_STARTS_LATE, "a base's replay skips its first log file")          \
    X(SINCE_NOT_RAISED, "images do not order the owners of a slot")            \
    X(SEALED_EARLY, "a cut is sealed despite an earlier lock")                 \
    X(PATCH_NOT_REPLAYED, "a restore ignores an archived deadline")            \
    X(REPLAY_BLIND, "a restore does not read the records it replaces")         \
    X(REPLAY_UNCOUNTED, "a restore loses the usage of keyspaces")              \
    X(PATCH_NOT_IMAGED, "a large record's new deadline has no image")          \
    X(RECEIPT_NOT_IMAGED, "a transaction's receipts have no image")            \
    X(IMAGES_PER_STEP, "images depend on how entries are batched")             \
    X(COMMIT_IN_CURRENT_CUT, "a COMMIT ignores its round's cut number")        \
    X(GRANT_CUT_IGNORED, "a round ignores the cut numbers of its locks")       \
    X(DECIDE_CUT_IGNORED, "a round ignores the cut number of its DECIDE")      \
    X(TREE_RENAMED_IN_PLACE, "a tree changes slots without page images")       \
    X(SEAL_SURVIVES_RECOVER, "a recovered group keeps its seals")              \
    /* read-only groups */                                                     \
    X(ROLE_AT_FRONTEND, "a read-only group applies a client's write")          \
    X(STANDBY_SWEEPS, "a read-only group sweeps expired keys")                 \
    X(READ_DELETES_EXPIRED, "a read-only group deletes expired keys on reads") \
    X(DEMOTED_DECIDES, "a read-only group decides a round that writes")        \
    X(DEMOTED_DROPS_COMMIT, "a demoted group refuses a decided round")         \
    X(PROMOTED_VERSIONS_LOW, "a promotion does not raise versions")            \
    X(STREAM_SPANS_STANDBY, "a stream skips the changes that were imported")   \
    /* the follower */                                                         \
    X(FOLLOWER_IGNORES_CHAIN, "a log file of another history is applied")      \
    X(FOLLOWER_IGNORES_MARKER, "a standby passes the cut of a promotion")      \
    X(FOLLOWER_ENDS_EARLY, "a run ends before all groups have it")             \
    /* role changes */                                                         \
    X(PROMOTION_WITHIN_FILE, "a standby is promoted within a log file")        \
    X(ROLE_EPOCH_IGNORED, "a delayed request changes the role")                \
    X(FINAL_CUT_EARLY, "the final cut does not wait for all groups")           \
    X(YIELD_SKIPPED, "a switch promotes before the primary has yielded")       \
    X(DEMOTION_NEVER_ENDS, "an abandoned switch leaves writes paused")         \
    X(DRAIN_SKIPPED, "a forced promotion ignores archived files")              \
    X(FENCE_NOT_AWAITED, "a forced promotion does not wait for the fence")     \
    X(WAIT_ONLY_AT_START, "a running node overlooks an outage")                \
    X(ANY_PEER_ENDS_WAIT, "a peer that did not serve ends a startup wait")     \
    X(GATE_FORGOTTEN, "a restarted replica forgets that it is read-only")      \
    X(PAGE_REAPPLIED, "a standby applies a delayed page again")                \
    X(OPEN_SLOT_UNMARKED, "a page ends within a slot without opening it")      \
    X(OPEN_SLOT_READ_STALE, "a stale read does not wait for an open slot")     \
    X(SHOWN_EARLY, "a group shows a run before all groups have it")            \
    X(GRANTS_OF_TWO_CUTS, "a round joins grants of different cuts")            \
    X(SHOW_NEEDS_SPACE, "the end of a hold counts as new data")                \
    X(FULL_DISK_KEEPS_HOLD, "a held group with a full disk refuses its agent") \
    X(OPEN_SLOT_AUDITED, "the tree audit includes an open slot")               \
    X(REPLIES_NOT_REPLAYED, "a standby gets no cached replies")                \
    X(RENAMED_TREE_BURIED, "a standby deletes a renamed tree")                 \
    X(REPLAY_UNDER_LOCK, "a standby changes a slot that stays locked")         \
    X(LATE_PAGE_APPLIED, "a page of an earlier role is applied")               \
    /* change streams */                                                       \
    X(STREAM_SEAM_SKIPS, "events are lost between the disk and the ring")      \
    X(STREAM_TRIM_UNSEEN, "a stream's reader does not check for a trim")       \
    X(DOCUMENT_IF_CACHED, "a change lacks a document that is not in memory")   \
    X(PART_ENDS_TRANSACTION, "a part's last event ends its transaction")       \
    X(CHUNK_ENDS_TRANSACTION, "each chunk of a commit ends its transaction")   \
    X(STREAM_NOT_INHERITED, "a stream's setting does not move with slots")     \
    /* the Redis frontend */                                                   \
    X(PIPELINE_GAP, "an ordered pipeline goes on after a failed write")        \
    X(PIPELINE_UNORDERED, "an ordered connection orders only each key")        \
    X(WRITES_UNCHAINED, "a later write can overtake a refused one")            \
    X(REREAD_SKIPPED, "a retried read does not repeat later ones")             \
    X(GET_REPEATED, "a GET beside a large transaction is read again, later")   \
    X(FILTER_OF_OTHER_LANE, "reads are checked against the wrong filter")      \
    X(CALL_BEFORE_STORED, "a queued call runs before a COMMIT is stored")      \
    X(LOADED_ROUND_FORGOTTEN, "a round from before a restart loses its state") \
    X(READ_FOLLOWS_LATE, "a read follows its moved slot after later ones")     \
    X(EXEC_OVERTAKES_READ, "a MULTI of reads does not wait for earlier reads") \
    X(ABSENCE_UNWATCHED, "WATCH misses a key that came and went")              \
    X(SHARE_ONLY_LED, "a node lists only the groups that it leads")            \
    X(READONLY_LISTS_SHARE, "READONLY makes SCAN list a part of the keys")     \
    X(POP_FAILS_IN_OUTAGE, "a blocking pop ends with CLUSTERDOWN")             \
    X(MESSAGES_NOT_HELD, "scripts' messages are delivered as they arrive")     \
    X(PUBLISH_BEFORE_LINKS, "a starting node publishes without its links")     \
    X(CUT_OFF_SAYS_MASTER, "ROLE says master at a node that is cut off")       \
    X(CUT_OFF_SENTINEL_OPEN, "a sentinel that is cut off keeps answering")     \
    X(MASTER_NAME_RETURNS, "a master name moves back without a fault")         \
    /* the C library */                                                        \
    X(POP_NOT_AWAITED, "a pop that is being committed ends at its timeout")    \
    X(STRANDED_WATCH_STAYS, "a watch that finds no leader never ends")         \
    X(REMOVED_GROUP_AWAITED, "a watch waits for a group that was removed")     \
    X(POSITION_OF_LAST_PAGE, "a scan's position follows its later pages")      \
    X(POSITION_AT_REPLY, "a page's position is that of its reply")             \
    X(POSITION_UNSWEPT, "a position precedes the expiry of a missing key")     \
    X(ELECTED_TOO_LATE, "a reply that outlasted its lease makes a leader")     \
    X(LOCK_QUEUE_JUMPED, "a free lock goes to whoever asks first")             \
    X(LOCK_NOT_AWAITED, "an attempt to lock ends at its timeout")              \
    X(CANCELLED_LOCK_KEPT, "a cancelled wait keeps the lock that it took")     \
    X(LATE_LOOP_EXPIRES, "a late loop expires requests before it reads")       \
    X(TIMEOUT_BY_CACHED_TIME, "a timeout starts when the loop last ran")       \
    /* several groups answer as one */                                         \
    X(ROUND_SHARES_VERSION, "a round's transactions have one version")         \
    X(LISTING_UNCHECKED, "a listing overlooks a change")                       \
    X(COUNT_UNCHECKED, "a count overlooks a change")                           \
    X(LISTING_AFTER_COMMIT, "a MULTI lists its keys after its commit")         \
    X(BATCH_UNCHECKED, "a get of several keys overlooks a change")             \
    X(BATCH_OUT_OF_TURN, "a set of several keys overtakes a write")            \
    X(WATCH_MARKS_PARTS, "a watch marks each group's part")                    \
    /* addresses */                                                            \
    X(ADDRESS_UNCHECKED, "an address that no peer has reached is published")   \
    /* a majority that is lost for ever */                                     \
    X(SERVES_BEFORE_CHECK, "a node that returns serves before it tries peers") \
    X(SEALED_VOTES, "a replica that was sealed goes on taking part")           \
    X(APART_ALL_THE_SAME, "a transaction looks for each key's own slot where " \
                          "keys live together")

#endif
