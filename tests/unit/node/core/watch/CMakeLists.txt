# Who hears of which change: functions first, then with whole shards.
foreach(what recent watch_index deeds)
  coat_unit_test(unit_node_core_watch_${what} SOURCES test_${what}.c
    LIBS coat_core)
endforeach()
foreach(what watches remember marks)
  coat_unit_test(unit_node_core_watch_${what} SOURCES test_${what}.c
    LIBS coat_sim)
endforeach()

# What is around them is left out: the test stands for it.
set(watch ${CMAKE_SOURCE_DIR}/node/core/watch)
coat_unit_test(unit_node_core_watch_alone SOURCES test_alone.c
  ${watch}/watches.c ${watch}/remember.c ${watch}/recent.c
  ${watch}/watch_index.c ${watch}/marks.c ${watch}/watches_view.c
  ${CMAKE_SOURCE_DIR}/node/core/effects.c
  LIBS coat_machine coat_proto)
