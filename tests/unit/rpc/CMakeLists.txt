# Tests of rpc/. Those with sockets use loopback and port 0.

# TLS: certificates of the tests' own, and streams in memory.
add_library(coat_tls_test STATIC pki.c duplex.c)
target_link_libraries(coat_tls_test PUBLIC coat_rpc)

coat_unit_tests(
  conn conn_backlog conn_bytes conn_count conn_fairness conn_input conn_set
  conn_slow dialer listener oneshot
  net/lookup net/mailbox net/nosigpipe net/tcp
  WITH bench.c
  LIBS coat_rpc)
target_link_options(unit_rpc_conn_backlog PRIVATE -Wl,--wrap=uv_hrtime)
coat_unit_tests(
  calls dial_queue frame types
  net/address
  text/event_source text/http text/http_body text/resp text/resp_reply
  LIBS coat_rpc_pure)
coat_unit_tests(
  tls/accept_queue tls/tls tls/tls_context
  WITH bench.c
  LIBS coat_tls_test)
coat_unit_tests(tls/secret LIBS coat_secret)
coat_unit_tests(conn_reserve net/memory net/pipe LIBS coat_rpc)
