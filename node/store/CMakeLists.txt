# store: one group's replica on disk, on RocksDB's C API (7.8 and later).
pkg_check_modules(ROCKSDB IMPORTED_TARGET rocksdb)
if(ROCKSDB_FOUND)
  set(rocksdb PkgConfig::ROCKSDB)
else()
  find_library(rocksdb NAMES rocksdb REQUIRED)
endif()

add_library(coat_store STATIC layout.c apart.c write_set.c table.c table_iter.c
  table_read.c table_memory.c table_node.c table_ranges.c row_cache.c page_cache.c
  rocks_error.c store_env.c
  store.c store_write.c store_read.c store_pool.c store_flush.c store_compact.c store_ingest.c
  flush_files.c piecewise.c store_reclaim.c store_census.c census.c store_preload.c
  store_view.c store_kept.c store_iter.c store_files.c patient.c edges.c
  rocks_walk.c store_scrub.c)
target_link_libraries(coat_store PUBLIC coat_proto
  PRIVATE ${rocksdb} Threads::Threads)
