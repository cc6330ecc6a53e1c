# Tests of node/store; each gets the temporary store of fixture.c.
foreach(name layout apart flush_files piecewise census store_census write_set table
    table_iter table_memory table_node table_ranges row_cache
    rocks_error store store_read
    store_env store_view store_iter store_pool store_flush store_compact
    store_reclaim
    store_ingest store_files store_model store_crash store_kept patient
    store_write store_preload store_owner table_read page_cache store_pages
    edges rocks_walk store_scrub)
  coat_unit_test(unit_node_store_${name}
    SOURCES test_${name}.c fixture.c
    LIBS coat_store Threads::Threads)
endforeach()

# For people: ninja store_bench (see node/store/README.md).
add_executable(store_bench EXCLUDE_FROM_ALL
  ${CMAKE_SOURCE_DIR}/tests/bench/store_bench.c)
target_link_libraries(store_bench PRIVATE coat_store)
