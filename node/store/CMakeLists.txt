# store: one group's replica on disk, on RocksDB's C API (7.8 and later).
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)

add_library(coat_store STATIC
  keys/key_estimate.c layout.c store.c store_env.c store_files.c store_iter.c
  store_kept.c keys/store_key_estimate.c store_preload.c store_read.c store_scrub.c
  keys/key_filter.c keys/key_tally.c slot_sizes.c store_view.c store_write.c write_set.c
  memory/page_cache.c memory/row_cache.c memory/table.c memory/table_iter.c
  memory/table_memory.c memory/table_node.c memory/table_ranges.c
  memory/table_read.c
  rocks/cached_iter.c
  rocks/checked_iter.c rocks/key_gaps.c rocks/sst_check.c
  rocks/large_values.c rocks/paced_file.c rocks/patient.c
  rocks/rocks_error.c rocks/sst_bounds.c rocks/sst_writer.c
  rocks/store_compact.c rocks/store_flush.c rocks/store_ingest.c
  rocks/store_pool.c
  rocks/pressure.c rocks/store_load.c rocks/store_reclaim.c
  tombstones/dead_runs.c tombstones/deleted_keys.c tombstones/key_ranges.c
  tombstones/skipping_iter.c)
target_link_libraries(coat_store PUBLIC coat_proto
  PRIVATE coat_rocksdb PkgConfig::LZ4 Threads::Threads)
