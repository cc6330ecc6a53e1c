# rpc: bytes between two processes. Also inside the shared client library.
pkg_check_modules(LIBUV REQUIRED IMPORTED_TARGET GLOBAL libuv)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET GLOBAL libssl>=3.0
  libcrypto>=3.0)

# Pure: no sockets, clocks or threads; tests/tidy holds these to it.
add_library(coat_rpc_pure STATIC types.c frame.c calls.c address.c
  resp.c resp_reply.c)
target_sources(coat_rpc_pure PRIVATE http.c)
target_sources(coat_rpc_pure PRIVATE dial_line.c)
set_property(TARGET coat_rpc_pure PROPERTY POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_rpc_pure PUBLIC coat_proto)

add_library(coat_rpc STATIC tcp.c conn_set.c conn.c conn_input.c conn_slow.c
  conn_line.c conn_count.c listener.c dialer.c errand.c lookup.c quiet.c
  mailbox.c)
set_property(TARGET coat_rpc PROPERTY POSITION_INDEPENDENT_CODE ON)
target_link_libraries(coat_rpc PUBLIC coat_rpc_pure coat_proto PkgConfig::LIBUV
  Threads::Threads)
target_sources(coat_rpc PRIVATE tls.c tls_hub.c tls_shake.c tls_context.c
  tls_judge.c tls_pem.c tls_flaws.c handshakes.c)
target_link_libraries(coat_rpc PUBLIC PkgConfig::OPENSSL)
target_sources(coat_rpc PRIVATE pipe.c)

# Passwords and tokens: for the daemon and the command line, not the library.
pkg_check_modules(XCRYPT REQUIRED IMPORTED_TARGET GLOBAL libxcrypt)
add_library(coat_secret STATIC secret.c)
target_link_libraries(coat_secret PUBLIC coat_proto PkgConfig::XCRYPT
  PkgConfig::OPENSSL)
