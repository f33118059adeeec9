/* SPDX-License-Identifier: MIT */
#include "storage/disk/backup_block.h"

#include <xxhash.h>

uint64_t pl_backup_chain_begin(struct pl_bytes manifest)
{
    return XXH3_64bits(manifest.data, manifest.len);
}

void pl_backup_block_seal(struct pl_buf *block, uint64_t *chain)
{
    size_t len = block->len - PL_BACKUP_HEADER_BYTES;

    *chain = XXH3_64bits_withSeed(block->data + PL_BACKUP_HEADER_BYTES, len, *chain);
    pl_put_le32(block->data, (uint32_t)len);
    pl_put_le64(block->data + 4, *chain);
}

bool pl_backup_block_verify(struct pl_bytes block, uint64_t *chain, struct pl_bytes *records)
{
    if (block.len < PL_BACKUP_HEADER_BYTES || pl_get_le32(block.data) != block.len - PL_BACKUP_HEADER_BYTES)
        return false;
    *records = pl_bytes(block.data + PL_BACKUP_HEADER_BYTES, block.len - PL_BACKUP_HEADER_BYTES);
    *chain = XXH3_64bits_withSeed(records->data, records->len, *chain);
    return *chain == pl_get_le64(block.data + 4);
}
