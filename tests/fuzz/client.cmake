coat_fuzz(fuzz_collection_rows SOURCES fuzz_collection_rows.c
  LIBS coat_cli coat_machine
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/collection_rows)
