/* SPDX-License-Identifier: MIT */
#include "region.h"

#include "engine/records/ownership.h"
#include "engine/verify/verify.h"
#include "model/json/json.h"
#include "node/stream/lane.h"

enum { LONG_KEY_BYTES = 600, SYNC_MS = 200 };

const struct pl_table *region_table(const struct region *region)
{
    return region->tables != NULL ? pl_tables_find(region->tables, pl_str(REGION_TABLE)) : NULL;
}

/* The last two keys are so long that they share a record. */
uint16_t region_read_item(const struct region *region, struct pl_operation *op, uint32_t key,
                          const char *attributes)
{
    bool is_long = key >= REGION_KEYS - 2;
    struct pl_buf json = { 0 };
    struct pl_value value;
    uint16_t partition;

    pl_buf_append_format(&json, "{\"P\":%u,\"S\":\"", is_long ? REGION_KEYS : key);
    for (int i = 0; is_long && i < LONG_KEY_BYTES; i += 20)
        pl_buf_append_bytes(&json, pl_str("a rather long prefix"));
    pl_buf_append_format(&json, "%u\"%s", key, attributes);
    if (region->world->padding_bytes > 0 && attributes[0] != '\0')
        pl_buf_append_format(&json, ",\"X\":\"%*s\"", (int)region->world->padding_bytes, "");
    pl_buf_append_byte(&json, '}');
    if (pl_json_read_item(pl_buf_view(&json), PL_JSON_PLAIN, &op->arena, &op->bytes, &op->asked.item, NULL) !=
            0 ||
        !pl_item_find(op->asked.item, pl_str("P"), &value))
        abort();
    op->asked.table_name = pl_str(REGION_TABLE);
    pl_buf_clear(&json);
    pl_key_append_component(&json, value);
    partition = pl_key_partition(pl_key_hash(pl_buf_view(&json)), region->ring.machines.partition_count);
    pl_buf_deinit(&json);
    return partition;
}

static void keep_newer(struct region_key *to, const struct region_key *other)
{
    if (pl_timestamp_compare(other->at, to->at) > 0)
        *to = *other;
}

/* ---- streams ------------------------------------------------------------------------------------------ */

static void check_record(struct region *region, const struct pl_stream_record *record)
{
    static const struct pl_trigger by_default = { .on_insert = true, .on_modify = true, .on_remove = true };
    struct region_world *world = region->world;
    struct pl_value new, old, seen;
    int64_t id, old_id;

    world->events[REGION_CONFLICTS] += record->origin.is_conflict;
    world->events[REGION_EXPIRIES] += record->actor == PL_ACTOR_EXPIRY;
    if (record->actor == PL_ACTOR_EXPIRY && record->has_old && !record->origin.is_remote &&
        !pl_item_find(record->old, pl_str("E"), &old) && pl_item_find(record->old, pl_str("Seen"), &seen))
        REGION_FAIL(world, "an item without a TTL has expired in %s", region->name.data);
    if (world->steps_clocks || !record->has_new || !pl_item_find(record->new, pl_str("Id"), &new) ||
        !pl_number_decode_natural(new.payload, &id))
        return;
    /* Without the regions, it does not want the writes that a rejoin brings back, which only become dead letters. */
    if (pl_backlog_wants(NULL, &by_default, record) && ++world->writes[id].runs > 1)
        REGION_FAIL(world, "a trigger runs twice for write %lld", (long long)id);
    if (!record->has_old || !pl_item_find(record->new, pl_str("Seen"), &seen) ||
        !pl_item_find(record->old, pl_str("Id"), &old) || !pl_number_decode_natural(old.payload, &old_id))
        return;
    if (record->origin.is_conflict != (world->writes[old_id].incarnation == region->incarnation &&
                                       !pl_set_contains(seen.payload, old.payload)))
        REGION_FAIL(world, "%s %s a conflict of write %lld with write %lld", region->name.data,
                    record->origin.is_conflict ? "invents" : "misses", (long long)old_id, (long long)id);
}

/* The replica owns the partition. A write belongs to the incarnation in whose stream it is local. */
static void follow_stream(struct region *region, struct replica *replica, uint32_t stream_id,
                          uint16_t partition)
{
    struct pl_stream_walk walk = { replica->snapshot, stream_id, partition };
    struct pl_stream_record record;
    struct pl_value value;
    int rc = pl_snapshot_renew(walk.snapshot);
    int64_t id;

    for (rc = rc != 0 ? rc : pl_stream_seek(&walk, region->streamed[partition] + 1, &record); rc == 0;
         rc = pl_stream_next(&walk, &record)) {
        if (!record.origin.is_remote && record.has_new && pl_item_find(record.new, pl_str("Id"), &value) &&
            pl_number_decode_natural(value.payload, &id))
            region->world->writes[id].incarnation = region->incarnation;
        if (pl_item_find(record.has_new ? record.new : record.old, pl_str("Id"), &value) &&
            pl_number_decode_natural(value.payload, &id))
            region->is_removed[region->world->writes[id].key] = !record.has_new;
        check_record(region, &record);
        region->streamed[partition] = record.sequence;
    }
    pl_snapshot_reset(walk.snapshot);
}

/* ---- versions ----------------------------------------------------------------------------------------- */

/* Since well before the key was last looked at. A cluster may take much longer to apply what it has decided. */
static bool was_clock_right(const struct region *region, uint32_t key)
{
    return region->wrong_until_ms == 0 ||
           (region->ring.machines.count == 1 && region->wrong_until_ms + SYNC_MS < region->seen_ms[key]);
}

/* The tombstone may also be of an item that has never been here. */
static void check_expiry(struct region *region, uint32_t key)
{
    if (region->world->is_time_true && key % 2 == 1 && region->state == PL_GLOBAL_ACTIVE &&
        (!region->world->believes_wrong_clocks || was_clock_right(region, key)))
        REGION_FAIL(region->world, "key %u has expired early in %s", key, region->name.data);
}

static void note_digest(struct region *region, uint32_t key, const struct pl_region_digest *digest)
{
    struct region_key *had = &region->keys[key], has = { digest->at, digest->hash, digest->at.time_us != 0 };
    int order = pl_timestamp_compare(has.at, had->at);

    if (has.hash != 0 && !has.is_stored)
        return; /* it is from before a rejoin, and no client sees it */
    if (order > 0 && has.at.is_expired)
        check_expiry(region, key);
    region->seen_ms[key] = region->world->now_ms;
    /* A region that has kept an item may pass it on after its tombstone was purged. */
    if (region->world->steps_clocks && had->at.is_expired && has.at.time_us == had->at.time_us &&
        has.at.incarnation == had->at.incarnation)
        order = 1;
    if (has.hash != 0 && (order < 0 || (order == 0 && has.hash != had->hash)))
        REGION_FAIL(region->world, "%s shows an older version of key %u than it has had", region->name.data,
                    key);
    region->world->events[REGION_PURGES] += had->is_stored && !has.is_stored;
    keep_newer(had, &has);
    had->is_stored = has.is_stored;
}

/* A tombstone may be written and purged between two looks. It was at least as new as the item's expiry would have been. */
static void note_unseen_tombstone(struct region *region, uint32_t key)
{
    struct region_key *had = &region->keys[key];

    if (had->hash == 0 || had->is_stored || !region->is_removed[key])
        return;
    had->hash = 0;
    had->at.is_expired = true;
}

/* False: its partition does not answer now. */
static bool look_at_key(struct region *region, uint32_t key)
{
    struct pl_region_request request = { PL_REGION_LOOKUP, pl_str(REGION_TABLE), .own = region->incarnation };
    struct pl_operation item, op;
    struct pl_region_result result;
    struct pl_region_digest digest;
    struct replica *owner;
    bool is_answered;

    pl_operation_init(&item, PL_OP_GET);
    pl_operation_init(&op, PL_OP_GET);
    request.partition = region_read_item(region, &item, key, "");
    request.key = item.asked.item;
    owner = region_find_owner(region, request.partition);
    is_answered = owner != NULL && pl_region_request_write(&request, &op) == 0 && region_run_at(owner, &op) &&
                  pl_region_result_read(&op, &result) == 0 &&
                  pl_region_digest_take(&(struct pl_fields){ result.rows }, &digest);
    if (is_answered) {
        note_digest(region, key, &digest);
        follow_stream(region, owner, region_table(region)->stream_id, request.partition);
        note_unseen_tombstone(region, key);
    }
    pl_operation_deinit(&item);
    pl_operation_deinit(&op);
    return is_answered;
}

/* Otherwise one of them could purge a tombstone whose item the newcomer is about to copy from another. */
static void check_known(struct region *region, const struct pl_global *global)
{
    for (const struct region *other = region->world->regions;
         other < region->world->regions + region->world->count; other++) {
        const struct pl_global *theirs = region_table(other) != NULL ? region_table(other)->global : NULL;
        const struct pl_incarnation *listed = theirs != NULL ? pl_global_find(global, theirs->own) : NULL;

        if (listed != NULL && !listed->is_removed && theirs->state == PL_GLOBAL_ACTIVE &&
            !other->is_unwatched && pl_global_find(theirs, global->own) == NULL)
            REGION_FAIL(region->world, "%s copies before %s knows it", region->name.data, other->name.data);
    }
}

/* An item that was written here must not exist only here. */
static void check_handed_over(struct region *region, uint32_t key)
{
    struct region_world *world = region->world;
    const struct region_key *own = &region->keys[key];
    struct region_key elsewhere = world->handed_over[key];

    if (own->hash == 0 || own->at.incarnation != region->incarnation || world->may_lose_writes)
        return;
    for (struct region *other = world->regions; other < world->regions + world->count; other++) {
        if (other == region || other->incarnation == 0)
            continue;
        if (!look_at_key(other, key))
            return;
        keep_newer(&elsewhere, &other->keys[key]);
    }
    if (pl_timestamp_compare(elsewhere.at, own->at) < 0)
        REGION_FAIL(world, "%s has left, and no other region has its write of key %u", region->name.data,
                    key);
}

void region_look(struct region *region)
{
    const struct pl_table *table = region_table(region);
    struct region_world *world = region->world;

    if (!region->has_changed || region->is_unwatched || table == NULL || table->global == NULL ||
        table->global->own == 0)
        return;
    if (table->global->own != region->incarnation) {
        region->incarnation = table->global->own;
        region->state = PL_GLOBAL_JOINING;
        memset(region->keys, 0, sizeof region->keys);
    }
    if (table->global->state == PL_GLOBAL_COPYING && region->state == PL_GLOBAL_JOINING)
        check_known(region, table->global);
    region->has_changed = false;
    for (uint32_t key = 0; key < REGION_KEYS; key++)
        region->has_changed = !look_at_key(region, key) || region->has_changed;
    world->events[REGION_JOINS] +=
        table->global->state == PL_GLOBAL_ACTIVE && region->state != PL_GLOBAL_ACTIVE;
    if (table->global->state == PL_GLOBAL_DETACHED && region->state == PL_GLOBAL_LEAVING) {
        world->events[REGION_LEAVES]++;
        for (uint32_t key = 0; key < REGION_KEYS; key++) {
            check_handed_over(region, key);
            keep_newer(&world->handed_over[key], &region->keys[key]);
        }
    }
    if (table->global->state == PL_GLOBAL_DETACHED &&
        !pl_global_find(table->global, region->incarnation)->is_removed && !world->may_lose_writes)
        REGION_FAIL(world, "%s has detached itself, although its disk is sound", region->name.data);
    region->state = table->global->state;
}

void region_answered(struct region *region, const char *request, int rc, const char *reply)
{
    if (getenv("PL_VERBOSE") != NULL)
        printf("%llu ms %s: %s: %s\n", (unsigned long long)region->world->now_ms, region->name.data, request,
               reply);
    if (rc == 0 && strncmp(request, "WAIT", 4) == 0 && region->is_unwatched) {
        region->world->events[REGION_WAITS]++;
        if (strstr(reply, "],\"done\":false") == NULL)
            REGION_FAIL(region->world, "WAIT at an old copy answers %.400s", reply);
    }
    if (rc != 0 || strncmp(request, "VERIFY", 6) != 0)
        return;
    region->world->events[REGION_VERIFIED]++;
    if (strstr(reply, "\"different\":0") == NULL && !region->world->may_lose_writes)
        REGION_FAIL(region->world, "VERIFY answers %.400s", reply);
}

/* ---- the end ------------------------------------------------------------------------------------------ */

static const char *find_unrest_in(const struct region *region, const struct region_key *greatest)
{
    const struct pl_table *table = region_table(region), *first = region_table(region->world->regions);

    if (table == NULL || table->global == NULL || table->global->state != PL_GLOBAL_ACTIVE ||
        region->has_changed)
        return "a region is not active";
    if (table->index_count != first->index_count ||
        !pl_bytes_equal(table->ttl_attribute, first->ttl_attribute) ||
        pl_timestamp_compare(table->global->settings_at, first->global->settings_at) != 0)
        return "the definitions differ";
    if (table->global->incarnation_count != first->global->incarnation_count)
        return "the lists of incarnations differ";
    for (uint32_t key = 0; key < REGION_KEYS; key++) {
        const struct region_key *has = &region->keys[key];
        /* `has` still names the item if its tombstone was not seen, and its stream record was trimmed. */
        uint64_t hash = has->is_stored ? has->hash : 0;

        if (hash != greatest[key].hash || (hash != 0 && pl_timestamp_compare(has->at, greatest[key].at) != 0))
            return "a region lacks the greatest version";
        if (has->hash == 0 && has->is_stored)
            return "a tombstone is left";
    }
    return NULL;
}

const char *region_find_unrest(struct region_world *world)
{
    struct region_key greatest[REGION_KEYS] = { 0 };
    const char *unrest = NULL;

    for (uint32_t key = 0; key < REGION_KEYS; key++) {
        if (!world->may_lose_writes)
            greatest[key] = world->handed_over[key];
        for (uint32_t i = 0; i < world->count; i++)
            keep_newer(&greatest[key], &world->regions[i].keys[key]);
    }
    for (uint32_t i = 0; i < world->count && unrest == NULL; i++)
        unrest = find_unrest_in(&world->regions[i], greatest);
    return unrest;
}

/* As CHECK does: each item has one version, each version one entry in the list, and the indexes fit. */
static void check_records(struct region *region, struct replica *replica)
{
    struct pl_buf sentences = { 0 };
    struct pl_ownership ownership;
    struct pl_verify verify = { .ownership = region->ring.found_ms == 0 ? &ownership : NULL,
                                .snapshot = replica->snapshot,
                                .tables = replica->tables,
                                .counters = pl_shard_counters(replica->shard),
                                .partition_count = region->ring.machines.partition_count,
                                .sentences = &sentences };

    if (pl_snapshot_renew(replica->snapshot) != 0 ||
        pl_ownership_read(replica->snapshot, replica->group, &ownership) != 0 || pl_verify(&verify) != 0 ||
        verify.faults > 0)
        REGION_FAIL(region->world, "%s has faults: %.*s", region->name.data,
                    sentences.len < 300 ? (int)sentences.len : 300, sentences.len > 0 ? sentences.data : "");
    pl_snapshot_reset(replica->snapshot);
    pl_buf_deinit(&sentences);
}

void region_check_end(struct region_world *world)
{
    for (struct region *region = world->regions; region < world->regions + world->count; region++)
        for (uint32_t p = 0; p < region->ring.machines.partition_count; p++)
            if (region_find_owner(region, (uint16_t)p) != NULL &&
                region->ring.machines.at[1].local.ring.move_count == 0)
                check_records(region, region_find_owner(region, (uint16_t)p));
    for (uint32_t id = 0; id < world->write_count && !world->may_lose_writes; id++)
        if (world->writes[id].is_acknowledged && world->writes[id].runs != 1)
            REGION_FAIL(world, "no trigger runs for write %u", id);
}
