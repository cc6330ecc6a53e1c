# Unit tests of rpc/. Those with sockets use loopback and port 0.
foreach(t types frame calls address resp resp_reply)
  coat_unit_test(unit_rpc_${t} SOURCES test_${t}.c LIBS coat_rpc_pure)
endforeach()
coat_unit_test(unit_rpc_http SOURCES test_http.c LIBS coat_rpc_pure)
coat_unit_test(unit_rpc_dial_line SOURCES test_dial_line.c LIBS coat_rpc_pure)
coat_unit_test(unit_rpc_secret SOURCES test_secret.c LIBS coat_secret)
coat_unit_test(unit_rpc_pipe SOURCES test_pipe.c LIBS coat_rpc)
foreach(t tcp quiet conn conn_bytes conn_input conn_line conn_set conn_slow
    conn_count listener lookup dialer errand mailbox)
  coat_unit_test(unit_rpc_${t} SOURCES test_${t}.c bench.c LIBS coat_rpc)
endforeach()
# TLS: certificates of the tests' own, and streams in memory.
add_library(coat_tls_test STATIC pki.c duplex.c)
target_link_libraries(coat_tls_test PUBLIC coat_rpc)
foreach(t tls tls_context handshakes)
  coat_unit_test(unit_rpc_${t} SOURCES test_${t}.c bench.c LIBS coat_tls_test)
endforeach()
