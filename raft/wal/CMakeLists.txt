# raft/wal: the write-ahead log of a node. Pure: bytes go through effects.
add_library(coat_wal STATIC
  batch.c format.c groups.c index.c pins.c recovery.c replay.c scan.c scrub.c
  salvage.c segments.c span.c wal.c writer.c)
target_link_libraries(coat_wal PUBLIC coat_proto)
