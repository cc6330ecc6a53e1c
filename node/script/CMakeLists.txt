# script: sandboxed Lua. No other library includes Lua's headers.
add_library(coat_script STATIC
  builtins.c interpreter.c json.c library.c msgpack.c patterns.c redis_api.c
  sandbox.c sha.c shebang.c sources.c structs.c subscribers.c values.c)
target_link_libraries(coat_script PUBLIC coat_machine Threads::Threads
  PRIVATE coat_lua5.1-cjson coat_lua5.1-bitop PkgConfig::COAT_LUA
  PkgConfig::OPENSSL)
