/* SPDX-License-Identifier: MIT */
#include "engine/records/version.h"

#include "engine/records/change.h"
#include "engine/records/early_expiry.h"
#include "model/matched_words.h"

enum { KIND_AT = 2, ID_AT = 3, SEQUENCE_AT = 7, ENTRY_HEAD_BYTES = 1 + 8 + 2 };

int pl_version_admit(const struct pl_table *table, bool writes, struct pl_reason *why)
{
    static const char *const remedies[] = {
        [PL_GLOBAL_JOINING] = "it is served when the other regions have answered, see perilune region list",
        [PL_GLOBAL_COPYING] = "it is served when the first copy is complete, see perilune region list",
        [PL_GLOBAL_LEAVING] = "write to another region",
        [PL_GLOBAL_DETACHED] = "write to another region. perilune region list says how it can rejoin them",
    };
    enum pl_global_state state = table->global->state;
    struct pl_bytes region;

    if (state == PL_GLOBAL_ACTIVE || (state > PL_GLOBAL_ACTIVE && !writes))
        return 0;
    region = table->global->own != 0 ? pl_global_own_region(table->global) : pl_str("this region");
    return pl_reason_set(why, PL_EREGION, "%.*s in %.*s" PL_WORDS_IS("%s") ": %s", (int)table->name.len,
                         table->name.data, (int)region.len, region.data, pl_global_state_name(state),
                         remedies[state]);
}

/* ---- finding a version -------------------------------------------------------------------------------- */

int pl_version_locate_at(struct pl_version_work *work, struct pl_bytes pk, struct pl_bytes tail,
                         struct pl_place item_place)
{
    char *key = pl_arena_alloc(work->arena, item_place.key.len);

    if (key == NULL)
        return PL_ENOMEM;
    memcpy(key, item_place.key.data, item_place.key.len);
    key[KIND_AT] = PL_KIND_VERSION;
    pl_put_be32(key + ID_AT, work->table->versions_id);
    work->pk = pk;
    work->tail = tail;
    work->item_place = item_place;
    work->place = (struct pl_place){ pl_bytes(key, item_place.key.len), item_place.full };
    work->partition = pl_get_be16(key);
    return 0;
}

int pl_version_locate(struct pl_version_work *work, struct pl_bytes pk, struct pl_bytes tail)
{
    struct pl_keyspace space = { PL_KIND_ITEM, work->table->id, work->partition_count };
    struct pl_place place;
    const char *copy;
    int rc = pl_place_make(&place, &space, pk, tail, work->arena);

    if (rc != 0)
        return rc;
    copy = place.full.len > 0 ? place.full.data : place.key.data + PL_KEY_HEAD_BYTES;
    return pl_version_locate_at(work, pl_bytes(copy, pk.len), pl_bytes(copy + pk.len, tail.len), place);
}

int pl_version_locate_item(struct pl_version_work *work, struct pl_item item, struct pl_buf *scratch)
{
    size_t pk_len;

    pl_buf_clear(scratch);
    if (pl_key_schema_append(&work->table->keys, item, scratch, &pk_len, NULL) != PL_KEY_WHOLE)
        return PL_EINVALID;
    if (pl_buf_status(scratch) != 0)
        return PL_ENOMEM;
    return pl_version_locate(work, pl_bytes(scratch->data, pk_len),
                             pl_bytes(scratch->data + pk_len, scratch->len - pk_len));
}

int pl_version_read(struct pl_item stored, struct pl_stored_version *out)
{
    struct pl_fields in = { .rest = stored.bytes };

    out->sequence = pl_fields_take_u64(&in);
    pl_version_take(&in, &out->version);
    return in.failed || in.rest.len > 0 || out->sequence == 0 ? PL_ECORRUPT : 0;
}

bool pl_version_has_old_items(const struct pl_table *table)
{
    return table->global->has_old_items ||
           (table->global->own != table->global->founder && table->versions_filling);
}

int pl_version_get(const struct pl_version_work *work, bool has_item, struct pl_stored_version *out)
{
    const struct pl_global *global = work->table->global;
    struct pl_item stored;
    int rc = pl_place_get(&work->place, work->view, &stored);

    if (rc == 0)
        return pl_version_read(stored, out);
    if (rc != PL_ENOTFOUND || !has_item)
        return rc;
    *out = (struct pl_stored_version){ 0 };
    if (!pl_version_has_old_items(work->table))
        out->version.at = (struct pl_timestamp){ 1, global->founder };
    return 0;
}

/* ---- a write that is made here ------------------------------------------------------------------------ */

/* Regions that have written the item long ago were probably removed, and only the writer itself reports a conflict. */
static void forget_oldest(struct pl_timestamp *entries, size_t count)
{
    size_t oldest = 0;

    for (size_t i = 1; i < count; i++)
        if (entries[i].time_us < entries[oldest].time_us)
            oldest = i;
    memmove(entries + oldest, entries + oldest + 1, (count - oldest - 1) * sizeof *entries);
}

/* What a write of `own` builds on: `before`, and all that this builds on. */
static int merge_seen(const struct pl_version *before, uint64_t own, struct pl_arena *arena,
                      struct pl_bytes *out)
{
    struct pl_timestamp entries[PL_SEEN_MAX + 1], entry;
    struct pl_version plain = *before;
    size_t count = 0, at;
    char *seen;

    (void)pl_version_take_note(&plain, &(struct pl_expiry_note){ 0 });
    while (pl_seen_take(&plain.seen, &entry))
        if (entry.incarnation != own && entry.incarnation != before->at.incarnation)
            entries[count++] = entry;
    if (before->at.incarnation != own && before->at.incarnation != 0) {
        for (at = count++; at > 0 && entries[at - 1].incarnation > before->at.incarnation; at--)
            entries[at] = entries[at - 1];
        entries[at] = before->at;
    }
    if (count > PL_SEEN_MAX)
        forget_oldest(entries, count--);
    seen = pl_arena_alloc(arena, count * PL_SEEN_ENTRY_BYTES);
    if (seen == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < count; i++) {
        pl_put_le64(seen + i * PL_SEEN_ENTRY_BYTES, entries[i].incarnation);
        pl_put_le64(seen + i * PL_SEEN_ENTRY_BYTES + 8, entries[i].time_us);
    }
    *out = pl_bytes(seen, count * PL_SEEN_ENTRY_BYTES);
    return 0;
}

int pl_version_make(const struct pl_version_work *work, const struct pl_stored_version *before,
                    int64_t now_ms, struct pl_version *version)
{
    uint64_t own = work->table->global->own, now_us = now_ms > 0 ? (uint64_t)now_ms * 1000 : 0, last_us;
    struct pl_region_head head = { 0 };
    int rc;

    /* An expiry removes only this version, and never one that another region has written since. */
    if (version->actor == PL_ACTOR_EXPIRY && before != NULL) {
        version->at = before->version.at;
        version->at.is_expired = true;
        version->seen = before->version.seen;
        return 0;
    }
    /* The tombstone of an item that a rejoin has discarded has the earliest time. It may stand for a purged, later one. */
    if (before != NULL && before->version.is_deleted && before->version.at.time_us == 1)
        before = NULL;
    rc = before != NULL ? merge_seen(&before->version, own, work->arena, &version->seen)
                        : pl_region_head_get(work->view, work->table, work->partition, &head);
    last_us = before != NULL ? before->version.at.time_us : head.clock_floor_us;
    version->at = (struct pl_timestamp){ now_us > last_us ? now_us : last_us + 1, own };
    return rc;
}

/* ---- expiries ----------------------------------------------------------------------------------------- */

bool pl_version_take_note(struct pl_version *version, struct pl_expiry_note *out)
{
    const char *last;

    if (version->seen.len < PL_SEEN_ENTRY_BYTES)
        return false;
    last = version->seen.data + version->seen.len - PL_SEEN_ENTRY_BYTES;
    if (pl_get_le64(last) != UINT64_MAX)
        return false;
    *out = (struct pl_expiry_note){ pl_get_le64(last + 8) >> 1, (pl_get_le64(last + 8) & 1) != 0 };
    version->seen.len -= PL_SEEN_ENTRY_BYTES;
    return true;
}

int pl_version_add_note(struct pl_version *tombstone, struct pl_expiry_note note, struct pl_arena *arena)
{
    size_t len;
    char *seen;

    (void)pl_version_take_note(tombstone, &(struct pl_expiry_note){ 0 }); /* an older release has left it */
    len = tombstone->seen.len;
    len -= len == (size_t)PL_SEEN_MAX * PL_SEEN_ENTRY_BYTES ? PL_SEEN_ENTRY_BYTES : 0;
    seen = pl_arena_alloc(arena, len + PL_SEEN_ENTRY_BYTES);
    if (seen == NULL)
        return PL_ENOMEM;
    if (len > 0)
        memcpy(seen, tombstone->seen.data, len);
    pl_put_le64(seen + len, UINT64_MAX);
    pl_put_le64(seen + len + 8, note.second << 1 | note.has_only_key);
    tombstone->seen = pl_bytes(seen, len + PL_SEEN_ENTRY_BYTES);
    return 0;
}

/* A later time could beat a write that builds on `before`. The next incarnation is nobody's, so no trigger takes it for a write. */
int pl_version_revive(const struct pl_version *before, struct pl_arena *arena, struct pl_version *out)
{
    *out = *before;
    out->at.incarnation++;
    return merge_seen(before, out->at.incarnation, arena, &out->seen);
}

/* ---- storing a version -------------------------------------------------------------------------------- */

struct pl_bytes pl_changed_key(uint8_t key[PL_STREAM_KEY_BYTES], uint16_t partition, uint32_t versions_id,
                               uint64_t sequence)
{
    struct pl_bytes view = pl_stream_key(key, partition, versions_id, sequence);

    key[KIND_AT] = PL_KIND_CHANGED;
    return view;
}

static void put_entry(const struct pl_version_work *work, const struct pl_stored_version *stored,
                      uint64_t source, struct pl_buf *change)
{
    uint8_t key[PL_STREAM_KEY_BYTES], head[ENTRY_HEAD_BYTES] = { stored->version.is_deleted };
    size_t begun = pl_change_begin_put(
        change, pl_changed_key(key, work->partition, work->table->versions_id, stored->sequence));

    pl_put_le64(head + 1, source);
    pl_put_le16(head + 9, (uint16_t)work->pk.len);
    pl_buf_append(change, head, sizeof head);
    pl_buf_append_bytes(change, work->pk);
    pl_buf_append_bytes(change, work->tail);
    pl_change_end_put(change, begun);
}

static bool is_tombstone(const struct pl_stored_version *stored)
{
    return stored != NULL && stored->version.is_deleted;
}

int pl_version_replace(const struct pl_version_work *work, const struct pl_stored_version *before,
                       const struct pl_stored_version *after, uint64_t source, struct pl_buf *scratch,
                       struct pl_buf *change)
{
    uint32_t id = work->table->versions_id;
    uint8_t key[PL_STREAM_KEY_BYTES];
    struct pl_item stored = { 0 };
    int rc = before != NULL && before->version.at.is_expired ? pl_image_delete(work, change) : 0;

    if (rc != 0)
        return rc;
    if (before != NULL && before->sequence != 0)
        pl_change_delete(change, pl_changed_key(key, work->partition, id, before->sequence));
    pl_change_count(change, work->partition, id, is_tombstone(after) - is_tombstone(before), 0);
    if (after == NULL)
        return pl_place_set(&work->place, work->view, NULL, scratch, change);
    if (work->writer.id != 0)
        rc = pl_region_mark_advance(work->view, work->table, work->partition, work->writer, after->sequence,
                                    change);
    if (rc != 0)
        return rc;
    put_entry(work, after, source, change);
    pl_buf_clear(scratch);
    pl_fields_put(scratch, after->sequence, 8);
    pl_version_put(scratch, &after->version);
    if (pl_buf_status(scratch) == 0)
        stored.bytes = pl_arena_copy(work->arena, pl_buf_view(scratch));
    return stored.bytes.data == NULL ? PL_ENOMEM
                                     : pl_place_set(&work->place, work->view, &stored, scratch, change);
}

static const struct pl_incarnation *first_by_name(const struct pl_global *global)
{
    const struct pl_incarnation *first = NULL;

    for (const struct pl_incarnation *at = global->incarnations;
         at < global->incarnations + global->incarnation_count; at++)
        if (!at->is_removed && (first == NULL || pl_bytes_compare(at->region, first->region) < 0))
            first = at;
    return first;
}

struct pl_stream_origin pl_version_origin(const struct pl_global *global, const struct pl_version *version)
{
    const struct pl_incarnation *writer = pl_global_find(global, version->at.incarnation);

    if (version->at.is_expired && (writer == NULL || writer->is_removed))
        writer = first_by_name(global);
    if (writer == NULL)
        return (struct pl_stream_origin){ .is_remote = true };
    return (struct pl_stream_origin){ .region = writer->region, .is_remote = writer->id != global->own };
}

/* ---- the list ----------------------------------------------------------------------------------------- */

static int arrive(const struct pl_stream_walk *walk, int rc, struct pl_bytes key, struct pl_bytes value,
                  struct pl_changed *out)
{
    struct pl_keyspace space = { .kind = PL_KIND_CHANGED, .id = walk->stream_id };
    struct pl_fields in = { .rest = value };

    if (rc != 0 || !pl_key_in_partition(key, &space, walk->partition))
        return rc != 0 ? rc : PL_ENOTFOUND;
    out->sequence = pl_get_be64(key.data + SEQUENCE_AT);
    out->is_deleted = pl_fields_take_bool(&in);
    out->source = pl_fields_take_u64(&in);
    out->pk = pl_fields_take_bytes(&in, pl_fields_take_u16(&in));
    out->tail = in.rest;
    return in.failed || out->pk.len == 0 ? PL_ECORRUPT : 0;
}

int pl_changed_seek(const struct pl_stream_walk *walk, uint64_t sequence, struct pl_changed *out)
{
    uint8_t first[PL_STREAM_KEY_BYTES];
    struct pl_bytes key = { 0 }, value = { 0 };
    int rc =
        pl_snapshot_seek_in(walk->snapshot, pl_changed_key(first, walk->partition, walk->stream_id, sequence),
                            PL_KEY_KIND_BYTES, &key, &value);

    return arrive(walk, rc, key, value, out);
}

int pl_changed_next(const struct pl_stream_walk *walk, struct pl_changed *out)
{
    struct pl_bytes key = { 0 }, value = { 0 };
    int rc = pl_snapshot_next(walk->snapshot, &key, &value);

    return arrive(walk, rc, key, value, out);
}

int pl_changed_last(const struct pl_stream_walk *walk, uint64_t *out)
{
    uint8_t end[PL_STREAM_KEY_BYTES];
    struct pl_bytes key = { 0 }, value = { 0 };
    struct pl_changed last = { 0 };
    int rc = pl_snapshot_seek_before_in(walk->snapshot,
                                        pl_changed_key(end, walk->partition, walk->stream_id, UINT64_MAX),
                                        PL_KEY_KIND_BYTES, &key, &value);

    rc = arrive(walk, rc, key, value, &last);
    *out = last.sequence;
    return rc == PL_ENOTFOUND ? 0 : rc;
}
