add_library(pl_format STATIC
  csv_cell.c
  csv_columns.c
  csv_read.c
  csv_records.c
  csv_write.c
  file.c
  gunzip.c
  input.c
  json_lines.c
  output.c
  s3_manifest.c
  s3_read.c
  s3_write.c)
target_link_libraries(pl_format PUBLIC pl_model PkgConfig::ZLIB PkgConfig::NETTLE ${CSV_LIBRARY})
