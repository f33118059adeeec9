add_library(pl_cli_format STATIC
  cancel.c
  csv_cell.c
  csv_columns.c
  csv_date.c
  csv_header.c
  csv_read.c
  csv_records.c
  csv_write.c
  dynamodump.c
  file.c
  format.c
  gunzip.c
  input.c
  json_extended.c
  json_file.c
  json_layout.c
  json_lines.c
  json_mixed.c
  json_rows.c
  json_scan.c
  output.c
  s3_manifest.c
  s3_read.c
  s3_write.c)
target_link_libraries(pl_cli_format PUBLIC pl_model ${CSV_LIBRARY} PkgConfig::NETTLE PkgConfig::ZLIB)
