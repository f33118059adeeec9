add_library(pl_storage_journal STATIC
  journal.c
  journal_contents.c
  journal_cursor.c
  journal_cut.c
  journal_durable.c
  journal_pool.c
  journal_reader.c
  journal_record.c
  journal_segment.c)
target_link_libraries(pl_storage_journal PUBLIC pl_storage_disk)
