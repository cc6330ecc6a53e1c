# Unit tests of raft/wal: disk.c carries out effects in memory, model.c is what
# a log must hold, story.c drives one log step by step.
function(coat_wal_test what)
  coat_unit_test(unit_raft_wal_${what} SOURCES test_${what}.c ${ARGN}
    LIBS coat_wal)
endfunction()

foreach(what format index groups segments batch scan replay)
  coat_wal_test(${what})
endforeach()
foreach(what wal writer span scrub pins)
  coat_wal_test(${what} disk.c)
endforeach()
coat_wal_test(recovery disk.c story.c)
coat_wal_test(recovery_segments disk.c story.c)
coat_wal_test(recovery_unread disk.c story.c)
coat_wal_test(recovery_crafted disk.c story.c)
coat_wal_test(salvage disk.c story.c)
coat_wal_test(model disk.c model.c)
