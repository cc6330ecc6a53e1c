# Tests of node/store; each gets the temporary store of fixture.c.
coat_unit_tests(
  keys/key_estimate layout store store_crash store_env store_files store_iter
  slot_sizes store_kept keys/store_key_estimate store_model store_owner store_pages
  keys/key_filter keys/key_tally store_partitions rocks/pressure rocks/store_load
  store_preload store_read store_scrub store_view store_write write_set
  memory/page_cache memory/row_cache memory/table memory/table_iter
  memory/table_memory memory/table_node memory/table_ranges memory/table_read
  rocks/cached_iter
  rocks/checked_iter rocks/key_gaps rocks/large_values rocks/paced_file rocks/patient
  rocks/rocks_error rocks/sst_bounds rocks/sst_writer rocks/store_compact
  rocks/store_flush rocks/store_ingest rocks/store_pool rocks/store_reclaim
  tombstones/dead_runs
  tombstones/deleted_keys tombstones/key_ranges tombstones/skipping_iter
  rocks/sst_check
  WITH fixture.c
  LIBS coat_store Threads::Threads)

# For people: ninja store_bench (see node/store/README.md).
add_executable(store_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/store_bench.c)
target_link_libraries(store_bench PRIVATE coat_store)
