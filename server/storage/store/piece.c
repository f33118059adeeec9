/* SPDX-License-Identifier: MIT */
#include "storage/store/piece.h"

#include "storage/disk/xxh3.h"
#include "storage/store/guard.h"
#include "storage/store/page_cache.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define ODD UINT64_C(0x9E3779B97F4A7C15)

enum {
    DIGEST_BYTES = 8,
    VERIFY_AHEAD_BLOCKS = 1024,
};

/* ---- checksums ---- */

struct pl_piece_hint pl_piece_hint_of(struct pl_bytes key)
{
    char padded[PL_PIECE_HINT_BYTES] = { 0 };

    if (key.len < sizeof padded) {
        if (key.len > 0)
            memcpy(padded, key.data, key.len);
        key.data = padded;
    }
    return (struct pl_piece_hint){ pl_get_be64(key.data), pl_get_be64(key.data + 8) };
}

uint64_t pl_piece_add_to_digest(uint64_t digest, uint64_t checksum)
{
    digest = (digest ^ checksum) * ODD;
    return digest ^ digest >> 32;
}

uint64_t pl_piece_seed(const struct pl_piece_folder *folder, uint64_t number)
{
    return pl_piece_add_to_digest(folder->seed, number);
}

uint64_t pl_piece_checksum(uint64_t seed, uint32_t block, struct pl_bytes records)
{
    return pl_xxh3(records) ^ ((seed + block) * ODD);
}

/* ---- the file ---- */

const char *pl_piece_path(const struct pl_piece_folder *folder, uint64_t number, char path[PATH_MAX])
{
    if (snprintf(path, PATH_MAX, "%s" PL_PIECE_NAME_INFIX "%" PRIu64, folder->store_path, number) >= PATH_MAX)
        path[0] = '\0';
    return path;
}

/* A file that still has a name belongs to somebody's copy of the directory. */
static void shrink(const struct pl_piece_folder *folder, struct pl_file *file)
{
    struct stat status;

    if (fstat(file->fd, &status) != 0 || status.st_nlink > 0)
        return;
    for (off_t bytes = status.st_size - PL_PACER_FREE_BYTES; bytes > 0; bytes -= PL_PACER_FREE_BYTES)
        if (pl_disk_truncate(folder->disk, file, (uint64_t)bytes, NULL) != 0)
            return;
}

void pl_piece_remove(const struct pl_piece_folder *folder, uint64_t number)
{
    struct pl_file *file = NULL;
    char path[PATH_MAX];

    pl_piece_path(folder, number, path);
    if (atomic_load_explicit(&folder->pacer->is_on, memory_order_relaxed))
        (void)pl_disk_open(folder->disk, path, PL_DISK_WRITE, &file, NULL);
    if (pl_disk_remove(folder->disk, path, NULL) == 0 && file != NULL)
        shrink(folder, file);
    pl_disk_close(folder->disk, file);
}

struct pl_piece *pl_piece_new(const struct pl_piece_facts *facts, struct pl_bytes last_key)
{
    struct pl_piece *piece = calloc(1, sizeof *piece + last_key.len);

    if (piece == NULL)
        return NULL;
    piece->facts = *facts;
    piece->last_key_len = (uint16_t)last_key.len;
    memcpy(piece->last_key, last_key.data, last_key.len);
    return piece;
}

void pl_piece_free(struct pl_piece *piece)
{
    if (piece != NULL && piece->map != NULL)
        munmap((void *)(uintptr_t)piece->map, piece->facts.file_bytes);
    free(piece);
}

static uint64_t filter_offset(const struct pl_piece_facts *facts)
{
    return (uint64_t)facts->data_bytes + -facts->data_bytes % PL_FILTER_BLOCK_BYTES;
}

static uint64_t index_offset(const struct pl_piece_facts *facts)
{
    return filter_offset(facts) + (uint64_t)facts->filter_block_count * PL_FILTER_BLOCK_BYTES;
}

static uint64_t tails_offset(const struct pl_piece_facts *facts)
{
    return index_offset(facts) + ((uint64_t)facts->block_count + 1) * PL_PIECE_ENTRY_BYTES;
}

static int check_file(const struct pl_piece_facts *facts, const struct pl_disk *disk, struct pl_file *file,
                      struct pl_reason *why)
{
    uint8_t digest[DIGEST_BYTES];
    uint64_t bytes;
    int rc = pl_disk_size(disk, file, &bytes, why);

    if (rc != 0)
        return rc;
    if (bytes != facts->file_bytes || bytes < tails_offset(facts) + DIGEST_BYTES)
        return pl_reason_set(why, PL_ECORRUPT,
                             "%s has %" PRIu64 " bytes and should have %" PRIu64
                             ": it was cut, or is another file",
                             file->path, bytes, facts->file_bytes);
    rc = pl_disk_read(disk, file, digest, sizeof digest, bytes - sizeof digest, NULL, why);
    if (rc == 0 && pl_get_le64(digest) != facts->digest)
        return pl_reason_set(why, PL_ECORRUPT, "%s is damaged, or belongs to another store", file->path);
    return rc;
}

int pl_piece_map(struct pl_piece *piece, const struct pl_piece_folder *folder, struct pl_file *file,
                 struct pl_reason *why)
{
    const struct pl_piece_facts *facts = &piece->facts;
    uint8_t *map = mmap(NULL, facts->file_bytes, PROT_READ, MAP_SHARED, file->fd, 0);

    if (map == MAP_FAILED)
        return pl_reason_set(why, pl_error_from_errno(errno), "mapping %s: %s", file->path, strerror(errno));
    /* A get needs one page of the blocks. The filter and the index are worth the kernel's reading around. */
    (void)madvise(map, facts->data_bytes - facts->data_bytes % (size_t)sysconf(_SC_PAGESIZE), MADV_RANDOM);
    piece->map = map;
    piece->filter = (struct pl_filter){ map + filter_offset(facts), facts->filter_block_count,
                                        pl_piece_seed(folder, facts->number) };
    piece->index = map + index_offset(facts);
    piece->tails =
        pl_bytes(map + tails_offset(facts), facts->file_bytes - DIGEST_BYTES - tails_offset(facts));
    return 0;
}

int pl_piece_open(struct pl_piece *piece, const struct pl_piece_folder *folder, struct pl_reason *why)
{
    char path[PATH_MAX];
    struct pl_file *file = NULL;
    int rc = pl_disk_open(folder->disk, pl_piece_path(folder, piece->facts.number, path), PL_DISK_READ, &file,
                          why);

    if (rc == PL_ENOTFOUND)
        rc = pl_reason_set(why, PL_ECORRUPT, "%s is missing, but its store needs it", path);
    if (rc == 0)
        rc = check_file(&piece->facts, folder->disk, file, why);
    if (rc == 0)
        rc = pl_piece_map(piece, folder, file, why);
    pl_disk_close(folder->disk, file);
    return rc;
}

/* ---- blocks ---- */

struct pl_bytes pl_piece_blocks(const struct pl_piece *piece, uint32_t first, uint32_t end)
{
    uint32_t from = pl_get_le32(pl_piece_entry(piece, first) + PL_PIECE_HINT_BYTES);
    uint32_t to = pl_get_le32(pl_piece_entry(piece, end) + PL_PIECE_HINT_BYTES);

    return from < to && to <= piece->facts.data_bytes ? pl_bytes(piece->map + from, to - from)
                                                      : pl_bytes(piece->map, 0);
}

int pl_piece_read_block(const struct pl_piece *piece, uint32_t block, struct pl_bytes *out)
{
    struct pl_bytes stored = pl_piece_blocks(piece, block, block + 1), records;

    if (stored.len <= PL_PIECE_CHECKSUM_BYTES)
        return PL_ECORRUPT;
    records = pl_bytes(stored.data + PL_PIECE_CHECKSUM_BYTES, stored.len - PL_PIECE_CHECKSUM_BYTES);
    if (pl_get_le64(stored.data) != pl_piece_checksum(piece->filter.seed, block, records))
        return PL_ECORRUPT;
    *out = records;
    return 0;
}

static int verify(void *arg)
{
    const struct pl_piece *piece = arg;
    const struct pl_piece_facts *facts = &piece->facts;
    struct pl_bytes records,
        rest = pl_bytes(piece->map + facts->data_bytes, facts->file_bytes - DIGEST_BYTES - facts->data_bytes);
    uint64_t digest = 0;

    for (uint32_t i = 0, count = facts->block_count; i < count; i++) {
        if (i % VERIFY_AHEAD_BLOCKS == 0)
            pl_page_cache_request(
                pl_piece_blocks(piece, i, count - i < VERIFY_AHEAD_BLOCKS ? count : i + VERIFY_AHEAD_BLOCKS));
        if (pl_piece_read_block(piece, i, &records) != 0)
            return PL_ECORRUPT;
        digest = pl_piece_add_to_digest(digest, pl_get_le64(records.data - PL_PIECE_CHECKSUM_BYTES));
    }
    digest = pl_piece_add_to_digest(digest, pl_piece_checksum(piece->filter.seed, facts->block_count, rest));
    return digest == facts->digest && pl_get_le64(rest.data + rest.len) == digest ? 0 : PL_ECORRUPT;
}

bool pl_piece_is_intact(const struct pl_piece *piece)
{
    return pl_guard_run(verify, (void *)(uintptr_t)piece) == 0;
}
