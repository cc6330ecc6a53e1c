# Tests of node/front, through a daemon of their own (../shell/daemon.h).
foreach(t native backpressure guests admin status watch)
  coat_unit_test(unit_node_front_native_${t} SOURCES native/test_${t}.c
    LIBS coat_daemon_test)
endforeach()
coat_unit_test(unit_node_front_native_translate
  SOURCES native/test_translate.c LIBS coat_front)
coat_unit_test(unit_node_front_backpressure SOURCES test_backpressure.c
  LIBS coat_front)
# Who may do what.
foreach(t guard logins)
  coat_unit_test(unit_node_front_${t} SOURCES test_${t}.c LIBS coat_daemon_test)
endforeach()
foreach(t throttle audit)
  coat_unit_test(unit_node_front_${t} SOURCES test_${t}.c LIBS coat_front)
endforeach()
# The HTTP door, and what it tells.
coat_unit_test(unit_node_front_health SOURCES test_health.c LIBS coat_front)
coat_unit_test(unit_node_front_http_http SOURCES http/test_http.c redis/talk.c
  LIBS coat_daemon_test)
foreach(t pages metrics process)
  coat_unit_test(unit_node_front_http_${t} SOURCES http/test_${t}.c
    LIBS coat_front)
endforeach()
# The Redis door: spoken to byte by byte (redis/talk.h).
foreach(t redis server string key scan page walk move bits tour database
        stopping auth)
  coat_unit_test(unit_node_front_redis_${t} SOURCES redis/test_${t}.c
    redis/talk.c LIBS coat_daemon_test)
endforeach()
foreach(t call pieces multi watch tuning script backpressure)
  coat_unit_test(unit_node_front_redis_${t} SOURCES redis/test_${t}.c
    redis/talk.c LIBS coat_daemon_test)
endforeach()
foreach(t answer cursor keys dedup retry void acl_rules)
  coat_unit_test(unit_node_front_redis_${t} SOURCES redis/test_${t}.c
    LIBS coat_front)
endforeach()
# Messages, and commands that block.
foreach(t pubsub push everywhere notify block kill)
  coat_unit_test(unit_node_front_redis_${t} SOURCES redis/test_${t}.c
    redis/talk.c LIBS coat_daemon_test)
endforeach()
target_sources(unit_node_front_redis_everywhere PRIVATE
  ${CMAKE_SOURCE_DIR}/node/front/redis/question.c)
foreach(t channels question letters block_words lateness)
  coat_unit_test(unit_node_front_redis_${t} SOURCES redis/test_${t}.c
    LIBS coat_front)
endforeach()
coat_unit_test(unit_node_front_redis_behind
  SOURCES redis/test_behind.c LIBS coat_front)
target_link_options(unit_node_front_redis_behind PRIVATE
  -Wl,--wrap=redis_submit,--wrap=conn_closing
  -Wl,--wrap=conn_pending,--wrap=conn_set_pending)
# With a door in the test's own process (redis/staged.h).
coat_unit_test(unit_node_front_redis_deliveries SOURCES redis/test_deliveries.c)
coat_unit_test(unit_node_front_redis_cluster SOURCES redis/test_cluster.c)
target_link_options(unit_node_front_redis_cluster PRIVATE
  -Wl,--wrap=shard_leader_node,--wrap=shard_peers_up)
foreach(t backpressure deliveries database cluster)
  target_sources(unit_node_front_redis_${t} PRIVATE redis/staged.c)
  target_link_libraries(unit_node_front_redis_${t} PRIVATE coat_front)
  foreach(f conn_begin_bytes conn_end_bytes conn_pending conn_set_pending
          conn_closing conn_close conn_peer conn_pause conn_resume node_now
          shard_map guard_own links_mail)
    target_link_options(unit_node_front_redis_${t} PRIVATE -Wl,--wrap=${f})
  endforeach()
endforeach()
target_link_options(unit_node_front_redis_void PRIVATE -Wl,--wrap=guard_own)
