/* SPDX-License-Identifier: MIT */
#include "ring_archive.h"

#include "engine/archive/stamp.h"
#include "engine/records/change.h"
#include "model/record.h"
#include "node/archive/replay.h"
#include "storage/disk/backup_block.h"
#include "unit/support/scratch_tree.h"

/*
 * A restore must have each request completely or not at all, and everything that a request has read before it. It has all that was
 * applied before its time and nothing that was begun after it, as far as the clocks agree.
 */
enum { RESTORES = 15, SLACK_MS = RING_SKEW_MS_MAX + 2 * RING_SAMPLE_MS };

struct restored {
    int64_t at_ms; /* since the beginning of the run */
    bool rebuilds_indexes;
    uint64_t claim_sum; /* the hashes of the accounts' keys, minus those of their claims' owners */
    int16_t versions[RING_REGISTERS];
    int16_t entries[RING_ACCOUNTS]; /* the sum of their versions in the index that is never dropped */
    int64_t counted[RING_KEYSPACES_MAX], found[RING_KEYSPACES_MAX]; /* items, by keyspace */
    uint16_t homes[RING_REQUESTS_MAX],
        pointers[RING_REQUESTS_MAX]; /* of the tellers' tokens: 1 + a partition */
};

static void take_token(struct restored *restored, struct pl_bytes key, struct pl_bytes value)
{
    char token[24];
    unsigned number;

    snprintf(token, sizeof token, "%.*s", (int)(key.len - PL_KEY_PREFIX_BYTES),
             key.data + PL_KEY_PREFIX_BYTES);
    if (sscanf(token, "teller-%u", &number) != 1)
        return;
    if (value.data[0] == 2)
        restored->pointers[number] = 1 + pl_get_le16(value.data + 9);
    else
        restored->homes[number] = 1 + pl_get_be16(key.data);
}

static void take_record(struct ring *ring, struct restored *restored, struct pl_bytes key,
                        struct pl_bytes value)
{
    enum pl_key_kind kind = (enum pl_key_kind)key.data[2];
    uint32_t id = key.len >= PL_KEY_SPACE_BYTES ? pl_get_be32(key.data + 3) : 0;
    uint16_t slot = RING_ACCOUNTS + pl_get_be16(key.data);
    struct pl_progress progress;
    struct pl_item item;

    if (kind == PL_KIND_TOKEN)
        take_token(restored, key, value);
    if (kind == PL_KIND_HEAD && id != 0)
        restored->counted[id % RING_KEYSPACES_MAX] += (int64_t)pl_get_le64(value.data);
    if (kind == PL_KIND_TRIGGER && pl_progress_read(value, &progress) == 0)
        restored->versions[slot] = ring_history_version_of(ring, (uint16_t)progress.sequence, slot);
    if (kind == PL_KIND_CLAIM && id == ring->indexes.unique_id)
        restored->claim_sum -= pl_key_hash(ring_claim_owner(value));
    restored->found[id % RING_KEYSPACES_MAX] += kind == PL_KIND_ITEM;
    if ((kind != PL_KIND_ITEM && kind != PL_KIND_GLOBAL_INDEX) || !pl_record_find(value, pl_str(""), &item) ||
        ring_account_of(item) == RING_ACCOUNTS)
        return;
    if (kind == PL_KIND_ITEM && ring->has_claims)
        restored->claim_sum +=
            pl_key_hash(pl_bytes(key.data + PL_KEY_HEAD_BYTES, key.len - PL_KEY_HEAD_BYTES));
    if (kind == PL_KIND_ITEM)
        restored->versions[ring_account_of(item)] = (int16_t)ring_number_in(item, "V");
    else if (id == ring->indexes.lasting_id)
        restored->entries[ring_account_of(item)] += (int16_t)ring_number_in(item, "V");
}

static int add_chunks(struct pl_archive_replay *replay, const struct pl_buf *chunks, struct pl_reason *why)
{
    struct pl_fields in = { .rest = pl_buf_view(chunks) };
    int rc = 0;

    while (rc == 0 && pl_fields_remain(&in))
        rc = pl_archive_replay_add(replay, pl_fields_take_sized(&in), why);
    return rc;
}

static int read_backup(struct ring *ring, struct pl_archive_replay *replay, struct restored *restored,
                       struct pl_reason *why)
{
    struct pl_buf bytes = { 0 };
    int rc = pl_archive_replay_finish(replay, pl_str(""), &bytes, why);
    uint64_t chain = rc == 0 ? pl_backup_chain_begin(pl_buf_view(&bytes)) : 0;
    bool is_last = false;

    restored->rebuilds_indexes = rc == 0 && memmem(bytes.data, bytes.len, "rebuilds_indexes", 16) != NULL;
    while (rc == 0 && !is_last && (rc = pl_archive_replay_read(replay, &bytes, &is_last)) == 0) {
        struct pl_bytes records, key, value;

        rc = pl_backup_block_verify(pl_buf_view(&bytes), &chain, &records) ? 0 : PL_ECORRUPT;
        while (rc == 0 && pl_state_transfer_take_record(&records, &key, &value) == 1)
            take_record(ring, restored, key, value);
    }
    pl_buf_deinit(&bytes);
    return rc;
}

static int restore(struct ring *ring, const struct ring_window *window, struct restored *restored,
                   struct pl_reason *why)
{
    const char *folder = scratch_path(ring->archive->folder, "restored");
    struct pl_disk disk = pl_disk_system();
    struct pl_archive_replay *replay = NULL;
    int rc = mkdir(folder, 0700) == 0 ? 0 : PL_EIO;

    if (rc == 0)
        rc = pl_archive_replay_open(&disk, folder, ring->machines.wall_ms + restored->at_ms, &replay, why);
    if (rc == 0)
        rc = add_chunks(replay, &window->pages, why);
    if (rc == 0)
        rc = add_chunks(replay, &window->log, why);
    if (rc == 0)
        rc = read_backup(ring, replay, restored, why);
    pl_archive_replay_close(replay);
    scratch_remove(folder);
    return rc;
}

/* ---- what must be true -------------------------------------------------------------------------------- */

/* Returns how many of the request's writes are restored. */
static int count_restored(const struct ring *ring, const struct restored *restored, uint16_t request, int r)
{
    int count = 0;

    for (int version = 1; version <= restored->versions[r]; version++)
        count += ring->history.registers[r].writers[version] == request;
    return count;
}

static void check_request(struct ring *ring, const struct restored *restored, uint16_t number,
                          bool is_too_new)
{
    const struct ring_request *request = &ring->history.requests[number];
    int found = 0, wanted = 0;

    for (int r = 0; r < RING_REGISTERS; r++) {
        found += request->writes[r] > 0 ? count_restored(ring, restored, number, r) : 0;
        wanted += request->writes[r];
    }
    ring->events[RING_HOME_RESTORED] += found != 0 && restored->pointers[number] != 0;
    ring->events[RING_OWN_RESTORED] += found != 0 && request->has_own_items;
    if (found != 0 && found != wanted)
        RING_FAIL(ring, "the restore to %lld ms has %d of the %d writes of request %u",
                  (long long)restored->at_ms, found, wanted, number);
    if (found != 0 && request->has_token &&
        restored->homes[number] != (restored->pointers[number] != 0
                                        ? restored->pointers[number]
                                        : 1 + ring_call_coordinator(ring, number)))
        RING_FAIL(ring, "after the restore to %lld ms, a repetition of request %u would not find its token",
                  (long long)restored->at_ms, number);
    if (found != 0 && is_too_new)
        RING_FAIL(ring, "the restore to %lld ms has request %u, which began later",
                  (long long)restored->at_ms, number);
    for (int r = 0; r < RING_REGISTERS && found != 0; r++)
        if (request->reads[r] > restored->versions[r])
            RING_FAIL(ring, "the restore to %lld ms has request %u without what it has read",
                      (long long)restored->at_ms, number);
}

static void check_restored(struct ring *ring, const struct restored *restored)
{
    const struct ring_sample *samples = ring->archive->samples;
    const struct ring_sample *before =
        &samples[restored->at_ms > SLACK_MS ? (restored->at_ms - SLACK_MS) / RING_SAMPLE_MS : 0];
    /* A leader whose clock has stood still gives its writes earlier times. */
    uint64_t after = ((uint64_t)restored->at_ms + ring->machines.lost_wall_ms_max) / RING_SAMPLE_MS + 1;
    const struct pl_tables *tables = ring->groups[PL_META_GROUP].tables;
    const struct pl_table *accounts = pl_tables_find(tables, pl_str(RING_ACCOUNTS_TABLE));

    for (uint16_t number = 1; number <= ring->history.count; number++)
        check_request(ring, restored, number,
                      after * RING_SAMPLE_MS <= ring->machines.now_ms &&
                          number > samples[after].request_count);
    for (int r = 0; r < RING_REGISTERS; r++)
        if (restored->versions[r] < before->versions[r])
            RING_FAIL(ring, "the restore to %lld ms lacks an earlier write", (long long)restored->at_ms);
    for (int a = 0; a < RING_ACCOUNTS && !restored->rebuilds_indexes; a++)
        if (restored->entries[a] != restored->versions[a])
            RING_FAIL(ring, "the restore to %lld ms has a wrong index", (long long)restored->at_ms);
    if (restored->claim_sum != 0 && !restored->rebuilds_indexes)
        RING_FAIL(ring, "the restore to %lld ms has wrong claims", (long long)restored->at_ms);
    if (accounts != NULL && restored->counted[accounts->id] != restored->found[accounts->id])
        RING_FAIL(ring, "the restore to %lld ms has a wrong count", (long long)restored->at_ms);
}

/* ---- choosing times ----------------------------------------------------------------------------------- */

/* Most times show nothing, so one of those with a step of a transaction or of a move is chosen. 0: there is none. */
static int64_t find_step_ms(struct ring *ring, const struct ring_window *window, enum pl_key_kind kind)
{
    struct pl_fields chunks = { .rest = pl_buf_view(&window->log) };
    int64_t chosen_ms = 0;
    uint64_t count = 0;

    while (pl_fields_remain(&chunks)) {
        struct pl_archive_chunk chunk = { 0 };
        struct pl_stamp stamp = { 0 };
        struct pl_effect effect;

        (void)pl_archive_chunk_read(pl_fields_take_sized(&chunks), &chunk, NULL);
        for (struct pl_fields units = { .rest = chunk.body }; pl_fields_take_u64(&units) != 0;)
            for (struct pl_bytes effects = pl_fields_take_sized(&units);
                 pl_change_take(&effects, &effect) == 1;)
                if (effect.kind == PL_EFFECT_PUT &&
                    pl_bytes_equal(effect.key, pl_archive_key(PL_ARCHIVE_STAMP)))
                    (void)pl_stamp_read(effect.value, &stamp);
                else if (effect.kind == PL_EFFECT_PUT && effect.key.data[2] == (char)kind &&
                         stamp.at_ms >= window->from_ms && stamp.at_ms <= window->through_ms &&
                         ring_chance(ring, ++count) == 0)
                    chosen_ms = stamp.at_ms;
    }
    return chosen_ms;
}

static int64_t choose_time(struct ring *ring, const struct ring_window *window, int turn)
{
    static const enum pl_key_kind kinds[] = { PL_KIND_COMMIT, PL_KIND_OWNER, PL_KIND_TOKEN };
    int64_t at_ms;

    if (turn < 2)
        return turn == 0 ? window->from_ms : window->through_ms;
    at_ms = find_step_ms(ring, window, kinds[turn % 3]);
    return at_ms != 0 ? at_ms
                      : window->from_ms +
                            (int64_t)ring_chance(ring, (uint64_t)(window->through_ms - window->from_ms) + 1);
}

void ring_restore_check(struct ring *ring, const struct ring_window *window)
{
    if (window->through_ms == 0 || window->through_ms < window->from_ms)
        return;
    for (int turn = 0; turn < RESTORES && !machines_failed(&ring->machines); turn++) {
        struct restored restored = { .at_ms = choose_time(ring, window, turn) - ring->machines.wall_ms };
        struct pl_reason why = { 0 };
        int rc = restore(ring, window, &restored, &why);

        if (rc != 0)
            RING_FAIL(ring, "the restore to %lld ms fails: %.300s", (long long)restored.at_ms,
                      pl_reason_text(&why, rc));
        else
            check_restored(ring, &restored);
        ring->events[RING_RESTORES]++;
    }
}
