/* SPDX-License-Identifier: MIT */
#include "node/clock_file.h"

#include "storage/disk/datadir.h"

#include <stdlib.h>

enum {
    STEP_AT = PL_WITNESSES + 8,
    GAPS_AT = STEP_AT + 4 * 8,
    SPELL_AT = GAPS_AT + PL_GAP_LIST_BYTES_MAX,
    LEAPS_AT = SPELL_AT + 3 * 8,
    FILE_BYTES = LEAPS_AT + PL_CLOCK_LEAPS_BYTES_MAX,
};

struct encoded {
    uint8_t bytes[FILE_BYTES];
};

static struct encoded encode(const struct pl_clock_file *content)
{
    const struct pl_clock_suspicion *suspicion = &content->suspicion;
    struct encoded out = { 0 };

    for (int witness = 0; witness < PL_WITNESSES; witness++)
        out.bytes[witness] = suspicion->differs[witness];
    pl_put_le64(out.bytes + PL_WITNESSES, (uint64_t)suspicion->stepped_to_ms);
    pl_put_le64(out.bytes + STEP_AT, (uint64_t)suspicion->step.size_ms);
    pl_put_le64(out.bytes + STEP_AT + 8, (uint64_t)suspicion->step.offset_ms);
    pl_put_le64(out.bytes + STEP_AT + 16, (uint64_t)suspicion->step.at_ms);
    pl_put_le64(out.bytes + STEP_AT + 24, (uint64_t)suspicion->step.since_ms);
    pl_gap_list_encode(&content->gaps, out.bytes + GAPS_AT);
    pl_put_le64(out.bytes + SPELL_AT, (uint64_t)content->spell.after_ms);
    pl_put_le64(out.bytes + SPELL_AT + 8, (uint64_t)content->spell.until_ms);
    pl_put_le64(out.bytes + SPELL_AT + 16, (uint64_t)content->spell.lag_ms);
    pl_clock_leaps_encode(&content->leaps, out.bytes + LEAPS_AT);
    return out;
}

static struct pl_clock_file decode(const uint8_t bytes[FILE_BYTES])
{
    struct pl_clock_file content = {
        .suspicion = { .stepped_to_ms = (int64_t)pl_get_le64(bytes + PL_WITNESSES),
                       .step = { .size_ms = (int64_t)pl_get_le64(bytes + STEP_AT),
                                 .offset_ms = (int64_t)pl_get_le64(bytes + STEP_AT + 8),
                                 .at_ms = (int64_t)pl_get_le64(bytes + STEP_AT + 16),
                                 .since_ms = (int64_t)pl_get_le64(bytes + STEP_AT + 24) } },
        .gaps = pl_gap_list_decode(pl_bytes(bytes + GAPS_AT, PL_GAP_LIST_BYTES_MAX)),
        .spell = { .after_ms = (int64_t)pl_get_le64(bytes + SPELL_AT),
                   .until_ms = (int64_t)pl_get_le64(bytes + SPELL_AT + 8),
                   .lag_ms = (int64_t)pl_get_le64(bytes + SPELL_AT + 16) },
        .leaps = pl_clock_leaps_decode(pl_bytes(bytes + LEAPS_AT, PL_CLOCK_LEAPS_BYTES_MAX)),
    };

    for (int witness = 0; witness < PL_WITNESSES; witness++)
        content.suspicion.differs[witness] = bytes[witness] != 0;
    return content;
}

static bool is_same(const struct pl_clock_file *a, const struct pl_clock_file *b)
{
    struct encoded of_a = encode(a), of_b = encode(b);

    return memcmp(of_a.bytes, of_b.bytes, FILE_BYTES) == 0;
}

struct pl_clock_file pl_clock_file_read(const struct pl_disk *disk, const char *dir)
{
    char *path = pl_disk_join(dir, PL_DATADIR_CLOCK);
    struct pl_file *file = NULL;
    uint8_t bytes[FILE_BYTES] = { 0 };
    size_t len = 0;
    int rc = path == NULL ? PL_ENOMEM : pl_disk_open(disk, path, 0, &file, NULL);

    if (rc == 0)
        rc = pl_disk_read(disk, file, bytes, sizeof bytes, 0, &len, NULL);
    pl_disk_close(disk, file);
    free(path);
    if (rc != 0 || len < STEP_AT)
        return (struct pl_clock_file){ .suspicion.stepped_to_ms = rc != PL_ENOTFOUND };
    return decode(bytes);
}

/* In place: only leaps lie beyond the first sector, and a wrong leap deletes nothing. An empty file means doubt too. */
static int write_file(const struct pl_disk *disk, const char *path, const struct pl_clock_file *content,
                      size_t len)
{
    struct encoded encoded = encode(content);
    struct pl_file *file;
    int rc = pl_disk_open(disk, path, PL_DISK_WRITE | PL_DISK_CREATE, &file, NULL);

    if (rc != 0)
        return rc;
    rc = pl_disk_write(disk, file, encoded.bytes, len, 0, NULL);
    if (rc == 0)
        rc = pl_disk_sync(disk, file, NULL);
    pl_disk_close(disk, file);
    return rc;
}

int pl_clock_file_update(const struct pl_disk *disk, const char *dir, const struct pl_clock_file *next,
                         struct pl_clock_file *stored)
{
    size_t len = next->leaps.count > 0 || stored->leaps.count > 0 ? FILE_BYTES : LEAPS_AT;
    char *path;
    int rc;

    if (is_same(next, stored))
        return 0;
    path = pl_disk_join(dir, PL_DATADIR_CLOCK);
    if (path == NULL)
        return PL_ENOMEM;
    rc = is_same(next, &(struct pl_clock_file){ 0 }) ? pl_disk_remove(disk, path, NULL)
                                                     : write_file(disk, path, next, len);
    free(path);
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_disk_sync_dir(disk, dir, NULL);
    /* A failure may leave an empty file, which must be removed even if the doubt ends before it can be written. */
    *stored = rc == 0 ? *next : (struct pl_clock_file){ .suspicion.stepped_to_ms = -1 };
    return rc;
}
