/* SPDX-License-Identifier: MIT */
/* Restoring backups that have valid checksums, but that no server would write. */
#include "cli/transfer/transfer.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/backup/backup.h"
#include "storage/disk/backup_block.h"

#include "scratch_tree.h"
#include "test.h"

static void append_block(struct pl_buf *blocks, struct pl_bytes modules, uint64_t *chain)
{
    static const char header[PL_BACKUP_HEADER_BYTES];
    struct pl_buf block = { 0 };

    pl_buf_append(&block, header, sizeof header);
    CHECK(pl_backup_add_modules(&block, modules) == 0);
    pl_backup_block_seal(&block, chain);
    pl_buf_append_bytes(blocks, pl_buf_view(&block));
    pl_buf_deinit(&block);
}

/* Restore a backup with one module into the folder "new". The end of the packed set is cut off by `cut_bytes`. */
static int restore_module(const char *name, size_t cut_bytes)
{
    struct pl_bytes manifest = pl_str("{\"format\":1,\"at_ms\":0,\"partitions\":1,\"tables\":[]}");
    uint64_t chain = pl_backup_chain_begin(manifest);
    struct pl_buf packed = { 0 }, blocks = { 0 };
    struct pl_reason why = { 0 };

    pl_pack_begin(&packed);
    pl_pack_add(&packed, (struct pl_script_file){ .name = pl_str(name), .text = pl_str("return 1") });
    append_block(&blocks, pl_bytes(packed.data, packed.len - cut_bytes), &chain);
    append_block(&blocks, pl_str(""), &chain);
    scratch_write("manifest.json", manifest.data, manifest.len);
    scratch_write("blocks", blocks.data, blocks.len);
    pl_buf_deinit(&packed);
    pl_buf_deinit(&blocks);
    return pl_transfer_restore(&(struct pl_transfer){ .path = ".", .destination = "new" }, &why);
}

static void only_complete_modules_inside_the_scripts_folder_are_restored(void)
{
    CHECK(chdir(scratch()) == 0);
    CHECK(restore_module("../../../out.lua", 0) == PL_ECORRUPT);
    CHECK(restore_module("lib/../../format", 0) == PL_ECORRUPT);
    CHECK(restore_module("cut.lua", 1) == PL_ECORRUPT);
    CHECK(access("out.lua", F_OK) != 0 && access("new", F_OK) != 0);
    CHECK(restore_module("lib/mail/send.lua", 0) == 0);
    CHECK(access("new/scripts/lib/mail/send.lua", R_OK) == 0);
}

int main(void)
{
    RUN(only_complete_modules_inside_the_scripts_folder_are_restored);
    return test_summary();
}
