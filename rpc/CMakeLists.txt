# rpc: bytes between two processes. Also inside the shared client library.
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET GLOBAL libssl>=3.0
  libcrypto>=3.0)

# Pure: no sockets, clocks or threads; tests/tidy holds these to it.
add_library(coat_rpc_pure STATIC
  calls.c dial_queue.c frame.c types.c
  net/address.c
  text/event_source.c text/http.c text/http_body.c text/resp.c
  text/resp_reply.c)
set_property(TARGET coat_rpc_pure PROPERTY POSITION_INDEPENDENT_CODE ON)
# With -fPIC alone, GCC inlines only static functions.
target_compile_options(coat_rpc_pure PRIVATE -fno-semantic-interposition)
target_link_libraries(coat_rpc_pure PUBLIC coat_proto)

add_library(coat_rpc STATIC
  conn.c conn_backlog.c conn_count.c conn_fairness.c conn_input.c
  conn_reserve.c conn_set.c conn_slow.c dialer.c listener.c oneshot.c
  net/descriptors.c
  net/lookup.c net/mailbox.c net/memory.c net/nosigpipe.c net/pipe.c net/tcp.c
  tls/accept_queue.c tls/tls.c tls/tls_context.c tls/tls_flaws.c
  tls/tls_handshake.c tls/tls_hub.c tls/tls_pem.c tls/tls_verify.c)
set_property(TARGET coat_rpc PROPERTY POSITION_INDEPENDENT_CODE ON)
target_compile_options(coat_rpc PRIVATE -fno-semantic-interposition)
target_link_libraries(coat_rpc PUBLIC coat_rpc_pure coat_proto PkgConfig::LIBUV
  PkgConfig::OPENSSL Threads::Threads)

# Passwords and tokens: for the daemon and the command line, not the library.
pkg_check_modules(XCRYPT REQUIRED IMPORTED_TARGET GLOBAL libxcrypt)
add_library(coat_secret STATIC tls/secret.c)
target_link_libraries(coat_secret PUBLIC coat_proto PkgConfig::XCRYPT
  PkgConfig::OPENSSL)
