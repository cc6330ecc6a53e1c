# One line per fuzz target: coat_fuzz(fuzz_<what> SOURCES ... LIBS ... CORPUS ...)
foreach(part rpc raft node client proto wal)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}.cmake)
    include(${part}.cmake)
  endif()
endforeach()

# What stands in a store; and small things that are handed in.
coat_fuzz(fuzz_record SOURCES fuzz_record.c ${CMAKE_SOURCE_DIR}/raft/members.c
  LIBS coat_machine CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/record)
coat_fuzz(fuzz_words SOURCES fuzz_words.c
  ${CMAKE_SOURCE_DIR}/client/stream/cursor.c
  ${CMAKE_SOURCE_DIR}/client/cli/archive/moment.c
  ${CMAKE_SOURCE_DIR}/client/cli/archive/zone.c
  LIBS coat_proto coat_checker CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/words)
