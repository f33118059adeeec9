/* SPDX-License-Identifier: MIT */
/* Any bytes as a manifest of DynamoDB's export, and of a backup: refused, or usable. */
#include "cli/format/s3_manifest.h"
#include "cli/transfer/backup_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_bytes text = pl_bytes(data, size);
    struct pl_backup_manifest manifest = { 0 };
    struct pl_reason why = { "" };
    struct pl_s3_summary summary;
    struct pl_s3_part part;

    PL_ASSERT(pl_s3_summary_parse(text, &summary, &why) == 0 || why.text[0] != '\0');
    if (pl_s3_part_parse(text, &part, &why) == 0)
        PL_ASSERT(part.name[0] != '\0' && strchr(part.name, '/') == NULL);
    if (pl_backup_manifest_parse(text, &manifest, &why) == 0)
        for (size_t i = 0; i < manifest.table_count; i++)
            PL_ASSERT(pl_table_name_is_valid(manifest.tables[i].definition->name));
    pl_backup_manifest_deinit(&manifest);
    return 0;
}
