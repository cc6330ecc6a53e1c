# script: Lua, in a sandbox. Nothing else includes its headers.
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.1 lua5.1-cjson lua5.1-bitop)
add_library(coat_script STATIC
  builtins.c interpreter.c json.c library.c msgpack.c patterns.c redis_api.c
  sandbox.c sha.c shebang.c sources.c structs.c values.c)
target_link_libraries(coat_script PUBLIC coat_machine Threads::Threads
  PRIVATE PkgConfig::LUA PkgConfig::OPENSSL)
