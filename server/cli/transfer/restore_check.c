/* SPDX-License-Identifier: MIT */
#include "cli/transfer/restore_check.h"

#include "base/side_thread.h"
#include "engine/shard/heads.h"
#include "engine/verify/passing_check.h"

#include <stdlib.h>

/* Each round visits all tables, so it should have much to check. */
constexpr uint64_t ROUND_BYTES_MIN = 8 << 20;

struct pl_restore_check {
    struct pl_passing_check *passing;
    struct pl_counters *counters;
    uint32_t partition_count;
    uint32_t partition;   /* of the last record that is checked at all */
    uint32_t end;         /* of the partitions that are being checked, or were */
    uint64_t round_bytes; /* since then */
    bool has_doubts;
    struct pl_side_thread checker;
};

struct pl_restore_check *pl_restore_check_new(struct pl_store *store, uint32_t partition_count)
{
    struct pl_restore_check *check = malloc(sizeof *check);

    if (check == NULL)
        return NULL;
    *check = (struct pl_restore_check){ .passing = pl_passing_check_new(store, partition_count),
                                        .partition_count = partition_count };
    if (check->passing != NULL && pl_counters_new(&check->counters) == 0)
        return check;
    pl_restore_check_free(check);
    return NULL;
}

void pl_restore_check_free(struct pl_restore_check *check)
{
    if (check == NULL)
        return;
    pl_side_thread_wait(&check->checker);
    pl_passing_check_free(check->passing);
    pl_counters_free(check->counters);
    free(check);
}

/* Some backups end with records of earlier partitions, such as those of resolved transactions. */
void pl_restore_check_note(struct pl_restore_check *check, struct pl_bytes key, struct pl_bytes value)
{
    uint8_t kind = key.len < PL_KEY_KIND_BYTES ? 0 : (uint8_t)key.data[PL_KEY_KIND_BYTES - 1];

    check->round_bytes += key.len + value.len;
    check->has_doubts |= pl_heads_count_restored(key, value, check->counters) != 0;
    if (kind < PL_KIND_ITEM && kind != PL_KIND_CATALOG)
        return;
    check->partition = pl_get_be16(key.data);
    check->has_doubts |= check->partition < check->end || check->partition >= check->partition_count;
}

static void *run_round(void *state)
{
    struct pl_restore_check *check = state;

    pl_passing_check_run(check->passing, check->end);
    return NULL;
}

void pl_restore_check_advance(struct pl_restore_check *check)
{
    if (check->has_doubts || check->partition <= check->end || check->round_bytes < ROUND_BYTES_MIN)
        return;
    pl_side_thread_wait(&check->checker);
    check->end = check->partition;
    check->round_bytes = 0;
    pl_side_thread_start(&check->checker, run_round, check);
}

bool pl_restore_check_finish(struct pl_restore_check *check)
{
    pl_side_thread_wait(&check->checker);
    if (check->has_doubts)
        return false;
    pl_passing_check_run(check->passing, check->partition_count);
    return pl_passing_check_is_sound(check->passing, check->counters);
}
