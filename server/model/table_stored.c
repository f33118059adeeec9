/* SPDX-License-Identifier: MIT */
#include "base/feature.h"
#include "base/fields.h"
#include "model/enforcement.h"
#include "model/json/tree.h"
#include "model/text/stem.h"

#include <stdlib.h>

/*
 * A table as the catalog keeps it. Texts are a varint length and bytes, integers are
 * little-endian, counts are varints:
 *
 *     format u8 (4) ▸ name ▸ id u32 ▸ version u64 ▸ created_ms u64 ▸ changed_ms u64 ▸ keys ▸ ttl ▸
 *     expiry_id u32 ▸ expiry_filling u8 ▸ stream u8 ▸ stream_id u32 ▸ stream_created_ms u64 ▸ throughput ▸
 *     collection_id u32 ▸ deletion_protection u8 ▸ before_write u8 ▸ module ▸ count ▸ indexes ▸
 *     count ▸ triggers ▸ count ▸ names of conditions ▸ dynamodb ▸ builds
 *
 *     keys        partition count u8 ▸ sort count u8 ▸ for each: type u8 ▸ name
 *     throughput  provisioned u8 ▸ read u64 ▸ write u64
 *     index       name ▸ id u32 ▸ kind u8 ▸ state u8 ▸ keys ▸ projection u8 ▸ count ▸ names ▸ throughput
 *     trigger     name ▸ id u32 ▸ created_ms u64 ▸ flags u8 ▸ batch u32 ▸ batch_window_ms u32 ▸
 *                 retries u64 ▸ max_age_s u64 ▸ parallel u32
 *     regions     count ▸ names ▸ for each trigger: on_conflict u8 ▸ from_all u8 ▸ region; then versions_id u32 ▸
 *                 if that is not 0: versions_filling u8 ▸ length u32 ▸ the state (global.c)
 *     builds      for each index: version u32 ▸ rebuild_id u32 ▸ is_rebuilding u8; absent if all would be 0
 *     recovery    recovery_days u8 ▸ the members of `history`, `origin` and `backup` (recovery.h), in their order
 *
 * A table that needs PL_FEATURE_GLOBAL_TABLES has format 5, with `regions` before `builds`. One that needs
 * PL_FEATURE_RECOVERY has format 6, or 7 with regions, and `recovery` just before `builds`. PL_FEATURE_HISTORY_GAPS
 * adds 8 to the format, and after `recovery` the gaps of the history: count u8 ▸ for each: after_ms u64 ▸ before_ms u64.
 * PL_FEATURE_MIGRATIONS adds 16, and after those: count ▸ for each migration: name ▸ id u32 ▸ begun_ms u64 ▸ ended_ms u64.
 * If one of them has a code_hash, the format has 32 more, and each ends with code_hash u32.
 *
 * PL_FEATURE_DECLARED_TYPES adds 128, and right after `dynamodb`: count ▸ for each attribute: name ▸ type u8 ▸ is_optional u8.
 *
 * A vector index (PL_FEATURE_VECTORS) has the kind 2, and ends with: attribute ▸ dimensions u32 ▸ distance u8 ▸ count u8 ▸
 * for each filter: type u8 ▸ name.
 *
 * PL_FEATURE_ATTACH adds 64 to the format. A trigger with the flag 128 (PL_FEATURE_LAMBDA) ends with: partial u8 ▸ concurrency u8.
 * With PL_FEATURE_DEFINITIONS_3, `partial` has 2 more if the trigger waits for its handler.
 *
 * With PL_FEATURE_RELEASE_7, a unique global index has the kind 5, and ends like a local one.
 * With PL_FEATURE_DEFINITIONS_2, a unique local index has the kind 3, and ends with has_duplicates u8. The names of an index with a
 * function are its inputs. The highest bit of a trigger's `parallel` means is_unordered.
 *
 * With PL_FEATURE_RELEASE_8, the `state` of a computed index that is being filled is 1 + its fill_mode. The kind of a ranked
 * index has 8 more.
 *
 * Text indexes (PL_FEATURE_RELEASE_7) come after all other indexes, and have no builds. Each has the kind 4, and ends with:
 * count u8 ▸ for each attribute: name ▸ weight u8; then language, which may be empty ▸ count u8 ▸ for each filter: type u8 ▸ name.
 *
 * With PL_FEATURE_RELEASE_8, `deletion_protection` has 2 more if the table holds sessions, and 4 more if it is a schedule.
 *
 * Every table has one spelling: what is decoded encodes to the same bytes again.
 */
enum {
    FORMAT = 4,
    WITH_REGIONS = 1,
    WITH_RECOVERY = 2,
    WITH_GAPS = 8,
    WITH_MIGRATIONS = 16,
    WITH_HASHES = 32,
    ATTACHED = 64,
    WITH_TYPES = 128
};

enum {
    ON_INSERT = 1,
    ON_MODIFY = 2,
    ON_REMOVE = 4,
    HAS_FILTER = 8,
    DELIVER = 16,
    PAUSED = 32,
    UNUSED_FLAG = 64, /* 0.7.0 was the last to set it */
    LAMBDA = 128
};
enum { PROTECTED = 1, HOLDS_SESSIONS = 2, IS_SCHEDULE = 4 };
enum { PARTIAL = 1, WAITS_FOR_HANDLER = 2 };
enum { LOCAL_INDEX, GLOBAL_INDEX, VECTOR_INDEX, UNIQUE_INDEX, TEXT_INDEX, UNIQUE_GLOBAL_INDEX, RANKED = 8 };
#define UNORDERED (UINT32_C(1) << 31)
#define OMITTED   (UINT32_C(1) << 30) /* it needs PL_FEATURE_RELEASE_7 */

static bool has_hashes(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->migration_count; i++)
        if (table->migrations[i].code_hash != 0)
            return true;
    return false;
}

static bool has_builds(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_has_build(&table->indexes[i]))
            return true;
    return false;
}

/* --- encoding --- */

static void put_text(struct pl_buf *out, struct pl_bytes text)
{
    pl_buf_append_varint(out, (uint32_t)text.len);
    pl_buf_append_bytes(out, text);
}

static void put_texts(struct pl_buf *out, const struct pl_bytes *texts, uint32_t count)
{
    pl_buf_append_varint(out, count);
    for (uint32_t i = 0; i < count; i++)
        put_text(out, texts[i]);
}

static void put_u32(struct pl_buf *out, uint32_t v)
{
    char bytes[4];

    pl_put_le32(bytes, v);
    pl_buf_append(out, bytes, sizeof bytes);
}

static void put_u64(struct pl_buf *out, uint64_t v)
{
    char bytes[8];

    pl_put_le64(bytes, v);
    pl_buf_append(out, bytes, sizeof bytes);
}

static void put_attributes(struct pl_buf *out, const struct pl_key_attribute *attributes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        pl_buf_append_byte(out, (uint8_t)attributes[i].type);
        put_text(out, attributes[i].name);
    }
}

static void put_keys(struct pl_buf *out, const struct pl_key_schema *keys)
{
    pl_buf_append_byte(out, keys->partition_count);
    pl_buf_append_byte(out, keys->sort_count);
    put_attributes(out, keys->partition, keys->partition_count);
    put_attributes(out, keys->sort, keys->sort_count);
}

static void put_throughput(struct pl_buf *out, struct pl_throughput throughput)
{
    pl_buf_append_byte(out, throughput.provisioned);
    put_u64(out, throughput.read_units);
    put_u64(out, throughput.write_units);
}

static void put_vector(struct pl_buf *out, const struct pl_vector_index *vector)
{
    put_text(out, vector->attribute);
    put_u32(out, vector->dimensions);
    pl_buf_append_byte(out, (uint8_t)vector->distance);
    pl_buf_append_byte(out, vector->filter_count);
    put_attributes(out, vector->filters, vector->filter_count);
}

static void put_text_index(struct pl_buf *out, const struct pl_text_index *text)
{
    uint8_t language = text->fields.language;

    pl_buf_append_byte(out, text->fields.count);
    for (uint8_t i = 0; i < text->fields.count; i++) {
        put_text(out, text->fields.list[i].name);
        pl_buf_append_byte(out, (uint8_t)text->fields.list[i].weight);
    }
    put_text(out, pl_str(language == PL_LANGUAGE_NONE ? "" : pl_language_name(language)));
    pl_buf_append_byte(out, text->filter_count);
    put_attributes(out, text->filters, text->filter_count);
}

static void put_index(struct pl_buf *out, const struct pl_index *index)
{
    uint8_t kind = index->vector != NULL ? VECTOR_INDEX
                   : index->text != NULL ? TEXT_INDEX
                   : index->has_claims   ? UNIQUE_GLOBAL_INDEX
                   : index->global       ? GLOBAL_INDEX
                   : index->is_unique    ? UNIQUE_INDEX
                                         : LOCAL_INDEX;

    put_text(out, index->name);
    put_u32(out, index->id);
    pl_buf_append_byte(out, index->is_ranked ? RANKED + kind : kind);
    pl_buf_append_byte(out, index->state == PL_INDEX_ACTIVE ? 0 : (uint8_t)(1 + index->fill_mode));
    put_keys(out, &index->keys);
    pl_buf_append_byte(out, (uint8_t)index->projection);
    if (index->projection == PL_PROJECT_FUNCTION)
        put_texts(out, index->inputs, index->input_count);
    else
        put_texts(out, index->names, index->name_count);
    put_throughput(out, index->throughput);
    if (index->vector != NULL)
        put_vector(out, index->vector);
    if (index->text != NULL)
        put_text_index(out, index->text);
    if (index->is_unique || index->has_claims)
        pl_buf_append_byte(out, index->has_duplicates);
}

static void put_trigger(struct pl_buf *out, const struct pl_trigger *trigger)
{
    uint8_t flags = 0;

    if (trigger->on_insert)
        flags |= ON_INSERT;
    if (trigger->on_modify)
        flags |= ON_MODIFY;
    if (trigger->on_remove)
        flags |= ON_REMOVE;
    if (trigger->has_filter)
        flags |= HAS_FILTER;
    if (trigger->deliver)
        flags |= DELIVER;
    if (trigger->paused)
        flags |= PAUSED;
    if (trigger->is_lambda)
        flags |= LAMBDA;
    if (trigger->has_unused_flag)
        flags |= UNUSED_FLAG;
    put_text(out, trigger->name);
    put_u32(out, trigger->id);
    put_u64(out, (uint64_t)trigger->created_ms);
    pl_buf_append_byte(out, flags);
    put_u32(out, trigger->batch);
    put_u32(out, trigger->batch_window_ms);
    put_u64(out, (uint64_t)trigger->retries);
    put_u64(out, (uint64_t)trigger->max_age_s);
    put_u32(out, trigger->parallel | (trigger->is_unordered ? UNORDERED : 0) |
                     (trigger->is_omitted ? OMITTED : 0));
    if (trigger->is_lambda) {
        pl_buf_append_byte(out, (trigger->partial ? PARTIAL : 0) |
                                    (trigger->waits_for_handler ? WAITS_FOR_HANDLER : 0));
        pl_buf_append_byte(out, trigger->concurrency);
    }
}

static void put_types(struct pl_buf *out, struct pl_declared_types types)
{
    pl_buf_append_varint(out, types.count);
    for (uint32_t i = 0; i < types.count; i++) {
        put_text(out, types.all[i].name);
        pl_buf_append_byte(out, (uint8_t)types.all[i].type);
        pl_buf_append_byte(out, types.all[i].is_optional);
    }
}

static void put_regions(struct pl_buf *out, const struct pl_table *table)
{
    size_t begun;

    put_texts(out, table->regions, table->region_count);
    for (uint32_t i = 0; i < table->trigger_count; i++) {
        pl_buf_append_byte(out, table->triggers[i].on_conflict);
        pl_buf_append_byte(out, table->triggers[i].from_all);
        put_text(out, table->triggers[i].region);
    }
    put_u32(out, table->versions_id);
    if (table->versions_id == 0)
        return;
    pl_buf_append_byte(out, table->versions_filling);
    begun = pl_fields_begin_sized(out);
    pl_global_encode(table->global, out);
    pl_fields_end_sized(out, begun);
}

static void put_recovery(struct pl_buf *out, const struct pl_table *table)
{
    pl_buf_append_byte(out, (uint8_t)table->recovery_days);
    put_u32(out, table->history.id);
    put_u64(out, table->history.since_version);
    put_u64(out, (uint64_t)table->history.since_ms);
    put_u64(out, (uint64_t)table->history.floor_ms);
    put_u32(out, table->origin.fill_id);
    put_u32(out, table->origin.source_id);
    put_u64(out, table->origin.cut_version);
    pl_buf_append_byte(out, table->origin.is_timed);
    put_u64(out, (uint64_t)table->origin.at_ms);
    put_u64(out, (uint64_t)table->origin.backup_created_ms);
    put_text(out, table->origin.table_name);
    pl_buf_append_byte(out, (uint8_t)table->backup.kind);
    put_text(out, table->backup.name);
    put_u32(out, table->backup.table_id);
    put_u64(out, (uint64_t)table->backup.created_ms);
    put_u64(out, (uint64_t)table->backup.expires_ms);
}

static void put_gaps(struct pl_buf *out, const struct pl_table_history *history)
{
    pl_buf_append_byte(out, (uint8_t)history->gap_count);
    for (uint32_t i = 0; i < history->gap_count; i++) {
        put_u64(out, (uint64_t)history->gaps[i].after_ms);
        put_u64(out, (uint64_t)history->gaps[i].before_ms);
    }
}

static void put_migrations(struct pl_buf *out, const struct pl_table *table)
{
    bool with_hashes = has_hashes(table);

    pl_buf_append_varint(out, table->migration_count);
    for (uint32_t i = 0; i < table->migration_count; i++) {
        put_text(out, table->migrations[i].name);
        put_u32(out, table->migrations[i].id);
        put_u64(out, (uint64_t)table->migrations[i].begun_ms);
        put_u64(out, (uint64_t)table->migrations[i].ended_ms);
        if (with_hashes)
            put_u32(out, table->migrations[i].code_hash);
    }
}

void pl_table_encode_base(const struct pl_table *table, struct pl_buf *out)
{
    pl_buf_append_byte(
        out, FORMAT | (pl_table_uses_regions(table) ? WITH_REGIONS : 0) |
                 (pl_table_uses_recovery(table) ? WITH_RECOVERY : 0) |
                 (table->history.gap_count > 0 ? WITH_GAPS : 0) | (table->is_attached ? ATTACHED : 0) |
                 (table->attributes.count > 0 ? WITH_TYPES : 0) |
                 (table->migration_count > 0 ? WITH_MIGRATIONS : 0) | (has_hashes(table) ? WITH_HASHES : 0));
    put_text(out, table->name);
    put_u32(out, table->id);
    put_u64(out, table->version);
    put_u64(out, (uint64_t)table->created_ms);
    put_u64(out, (uint64_t)table->changed_ms);
    put_keys(out, &table->keys);
    put_text(out, table->ttl_attribute);
    put_u32(out, table->expiry_id);
    pl_buf_append_byte(out, table->expiry_filling);
    pl_buf_append_byte(out, (uint8_t)table->stream);
    put_u32(out, table->stream_id);
    put_u64(out, (uint64_t)table->stream_created_ms);
    put_throughput(out, table->throughput);
    put_u32(out, table->collection_id);
    pl_buf_append_byte(out, (table->deletion_protection ? PROTECTED : 0) |
                                (table->holds_sessions ? HOLDS_SESSIONS : 0) |
                                (table->is_schedule ? IS_SCHEDULE : 0));
    pl_buf_append_byte(out, table->has_before_write);
    put_text(out, table->module);
    pl_buf_append_varint(out, table->index_count + table->text_index_count);
    for (uint32_t i = 0; i < table->index_count + table->text_index_count; i++)
        put_index(out, pl_table_index_at(table, i));
    pl_buf_append_varint(out, table->trigger_count);
    for (uint32_t i = 0; i < table->trigger_count; i++)
        put_trigger(out, &table->triggers[i]);
    put_texts(out, table->conditions, table->condition_count);
    put_text(out, table->dynamodb);
    if (table->attributes.count > 0)
        put_types(out, table->attributes);
    if (pl_table_uses_regions(table))
        put_regions(out, table);
    if (pl_table_uses_recovery(table))
        put_recovery(out, table);
    if (table->history.gap_count > 0)
        put_gaps(out, &table->history);
    if (table->migration_count > 0)
        put_migrations(out, table);
}

void pl_table_encode(const struct pl_table *table, struct pl_buf *out)
{
    pl_table_encode_base(table, out);
    if (!has_builds(table))
        return;
    for (uint32_t i = 0; i < table->index_count; i++) {
        put_u32(out, table->indexes[i].version);
        put_u32(out, table->indexes[i].rebuild_id);
        pl_buf_append_byte(out, table->indexes[i].is_rebuilding);
    }
}

/* --- decoding: the first failure sticks, and every take after it gives zeros --- */

struct decoder {
    struct pl_bytes in;
    struct pl_arena *arena;
    int rc;
};

static void fail(struct decoder *d, int rc)
{
    if (d->rc == 0)
        d->rc = rc;
    d->in.len = 0;
}

static const char *take(struct decoder *d, size_t len)
{
    const char *at = d->in.data;

    if (d->in.len < len) {
        fail(d, PL_ECORRUPT);
        return NULL;
    }
    d->in.data += len;
    d->in.len -= len;
    return at;
}

static uint8_t take_u8(struct decoder *d, uint8_t max)
{
    const char *at = take(d, 1);
    uint8_t v = at != NULL ? (uint8_t)*at : 0;

    if (v <= max)
        return v;
    fail(d, PL_ECORRUPT);
    return 0;
}

static uint32_t take_u32(struct decoder *d)
{
    const char *at = take(d, 4);

    return at != NULL ? pl_get_le32(at) : 0;
}

static uint64_t take_u64(struct decoder *d)
{
    const char *at = take(d, 8);

    return at != NULL ? pl_get_le64(at) : 0;
}

/* A count of elements, or the length of a text. It is never more than the bytes that are left. */
static uint32_t take_count(struct decoder *d)
{
    uint32_t count;

    if (pl_bytes_take_varint(&d->in, &count) && count <= d->in.len)
        return count;
    fail(d, PL_ECORRUPT);
    return 0;
}

static struct pl_bytes take_text(struct decoder *d)
{
    uint32_t len = take_count(d);
    struct pl_bytes text;

    if (len == 0)
        return (struct pl_bytes){ 0 };
    text = pl_bytes(take(d, len), len);
    if (!pl_bytes_is_utf8(text) || memchr(text.data, 0, len) != NULL) {
        fail(d, PL_ECORRUPT);
        return (struct pl_bytes){ 0 };
    }
    text = pl_arena_copy(d->arena, text);
    if (text.data == NULL)
        fail(d, PL_ENOMEM);
    return text;
}

static struct pl_bytes take_name(struct decoder *d)
{
    struct pl_bytes name = take_text(d);

    if (name.len == 0)
        fail(d, PL_ECORRUPT);
    return name;
}

/* Room for `count` elements; NULL when the count is 0 or memory is missing. */
static void *take_room(struct decoder *d, uint32_t count, size_t size)
{
    void *room;

    if (count == 0)
        return NULL;
    room = pl_arena_zalloc(d->arena, count, size);
    if (room == NULL)
        fail(d, PL_ENOMEM);
    return room;
}

/* Names in order, none twice. */
static void check_order(struct decoder *d, struct pl_bytes before, struct pl_bytes name)
{
    if (d->rc == 0 && pl_bytes_compare(before, name) >= 0)
        fail(d, PL_ECORRUPT);
}

static struct pl_bytes *take_texts(struct decoder *d, uint32_t *count)
{
    uint32_t claimed = take_count(d);
    struct pl_bytes *texts = take_room(d, claimed, sizeof *texts);

    for (uint32_t i = 0; d->rc == 0 && i < claimed; i++) {
        texts[i] = take_name(d);
        if (i > 0)
            check_order(d, texts[i - 1], texts[i]);
    }
    *count = claimed;
    return texts;
}

static void take_attributes(struct decoder *d, struct pl_key_attribute *attributes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        attributes[i].type = take_u8(d, PL_TYPE_B);
        attributes[i].name = take_name(d);
        if (attributes[i].type < PL_TYPE_S)
            fail(d, PL_ECORRUPT);
    }
}

static void take_keys(struct decoder *d, bool is_searched, struct pl_key_schema *keys)
{
    keys->partition_count = take_u8(d, is_searched ? 1 : PL_KEY_COMPONENTS_MAX);
    keys->sort_count = take_u8(d, is_searched ? 0 : PL_KEY_COMPONENTS_MAX);
    if (keys->partition_count == 0 && !is_searched)
        fail(d, PL_ECORRUPT);
    take_attributes(d, keys->partition, keys->partition_count);
    take_attributes(d, keys->sort, keys->sort_count);
}

static struct pl_throughput take_throughput(struct decoder *d)
{
    struct pl_throughput throughput = { 0 };

    throughput.provisioned = take_u8(d, 1);
    throughput.read_units = take_u64(d);
    throughput.write_units = take_u64(d);
    return throughput;
}

static const struct pl_vector_index *take_vector(struct decoder *d)
{
    struct pl_vector_index *vector = take_room(d, 1, sizeof *vector);

    if (vector == NULL)
        return NULL;
    vector->attribute = take_name(d);
    vector->dimensions = take_u32(d);
    vector->distance = take_u8(d, PL_DISTANCE_COUNT - 1);
    vector->filter_count = take_u8(d, PL_VECTOR_FILTERS_MAX);
    take_attributes(d, vector->filters, vector->filter_count);
    if (vector->dimensions == 0 || vector->dimensions > PL_VECTOR_DIMENSIONS_MAX)
        fail(d, PL_ECORRUPT);
    return vector;
}

static const struct pl_text_index *take_text_index(struct decoder *d)
{
    struct pl_text_index *text = take_room(d, 1, sizeof *text);
    struct pl_bytes language;

    if (text == NULL)
        return NULL;
    text->fields.count = take_u8(d, PL_TEXT_FIELDS_MAX);
    for (struct pl_text_field *field = text->fields.list; field < text->fields.list + text->fields.count;
         field++) {
        field->name = take_name(d);
        field->weight = take_u8(d, PL_TEXT_WEIGHT_MAX);
        if (field->weight == 0 || field->name.len > PL_KEY_ATTRIBUTE_NAME_MAX)
            fail(d, PL_ECORRUPT);
        if (field > text->fields.list)
            check_order(d, field[-1].name, field->name);
    }
    language = take_text(d);
    text->fields.language = language.len == 0 ? PL_LANGUAGE_NONE : pl_language_find(language);
    text->filter_count = take_u8(d, PL_VECTOR_FILTERS_MAX);
    take_attributes(d, text->filters, text->filter_count);
    if (text->fields.count == 0 || (language.len > 0 && text->fields.language == PL_LANGUAGE_NONE))
        fail(d, PL_ECORRUPT);
    return text;
}

static void take_index(struct decoder *d, struct pl_index *index)
{
    uint8_t kind, state;

    index->name = take_name(d);
    index->id = take_u32(d);
    kind = take_u8(d, RANKED + UNIQUE_INDEX);
    index->is_ranked = kind >= RANKED;
    kind %= RANKED;
    index->is_unique = kind == UNIQUE_INDEX;
    index->has_claims = kind == UNIQUE_GLOBAL_INDEX;
    index->global = kind == GLOBAL_INDEX || index->has_claims;
    state = take_u8(d, 1 + PL_FILL_IS_STOPPED);
    index->state = state == 0 ? PL_INDEX_ACTIVE : PL_INDEX_BACKFILLING;
    index->fill_mode = state == 0 ? PL_FILL_SKIPS : state - 1;
    take_keys(d, kind == VECTOR_INDEX || kind == TEXT_INDEX, &index->keys);
    index->projection = take_u8(d, kind == VECTOR_INDEX ? PL_PROJECT_NAMES : PL_PROJECT_FUNCTION);
    if (index->projection == PL_PROJECT_FUNCTION)
        index->inputs = take_texts(d, &index->input_count);
    else
        index->names = take_texts(d, &index->name_count);
    if (index->fill_mode != PL_FILL_SKIPS && index->projection != PL_PROJECT_FUNCTION)
        fail(d, PL_ECORRUPT);
    if (kind > UNIQUE_GLOBAL_INDEX ||
        (index->is_ranked &&
         ((kind != LOCAL_INDEX && kind != UNIQUE_INDEX) || index->projection == PL_PROJECT_FUNCTION ||
          index->keys.sort_count != 1 || index->keys.sort[0].type != PL_TYPE_N)))
        fail(d, PL_ECORRUPT);
    index->throughput = take_throughput(d);
    if (kind == VECTOR_INDEX)
        index->vector = take_vector(d);
    if (kind == TEXT_INDEX)
        index->text = take_text_index(d);
    if (index->is_unique || index->has_claims)
        index->has_duplicates = take_u8(d, 1);
}

static void take_trigger(struct decoder *d, struct pl_trigger *trigger)
{
    uint8_t flags;

    trigger->name = take_name(d);
    trigger->id = take_u32(d);
    trigger->created_ms = (int64_t)take_u64(d);
    flags = take_u8(d, UINT8_MAX);
    trigger->has_unused_flag = (flags & UNUSED_FLAG) != 0;
    trigger->on_insert = (flags & ON_INSERT) != 0;
    trigger->on_modify = (flags & ON_MODIFY) != 0;
    trigger->on_remove = (flags & ON_REMOVE) != 0;
    trigger->has_filter = (flags & HAS_FILTER) != 0;
    trigger->deliver = (flags & DELIVER) != 0;
    trigger->paused = (flags & PAUSED) != 0;
    trigger->batch = take_u32(d);
    trigger->batch_window_ms = take_u32(d);
    trigger->retries = (int64_t)take_u64(d);
    trigger->max_age_s = (int64_t)take_u64(d);
    trigger->parallel = take_u32(d);
    trigger->is_unordered = (trigger->parallel & UNORDERED) != 0;
    trigger->is_omitted = (trigger->parallel & OMITTED) != 0;
    trigger->parallel &= ~(UNORDERED | OMITTED);
    trigger->is_lambda = (flags & LAMBDA) != 0;
    if (!trigger->is_lambda)
        return;
    flags = take_u8(d, PARTIAL | WAITS_FOR_HANDLER);
    trigger->partial = (flags & PARTIAL) != 0;
    trigger->waits_for_handler = (flags & WAITS_FOR_HANDLER) != 0;
    trigger->concurrency = take_u8(d, PL_LAMBDA_CONCURRENCY_MAX);
    if (!trigger->deliver || trigger->concurrency == 0)
        fail(d, PL_ECORRUPT);
}

static void take_indexes(struct decoder *d, struct pl_table *table)
{
    uint32_t count = take_count(d);

    if (count > PL_INDEXES_MAX + PL_TEXT_INDEXES_MAX) {
        fail(d, PL_ECORRUPT);
        return;
    }
    table->indexes = take_room(d, count, sizeof *table->indexes);
    for (uint32_t i = 0; d->rc == 0 && i < count; i++) {
        struct pl_index *index = &table->indexes[i];

        take_index(d, index);
        if (i > 0 && (index[-1].text == NULL) == (index->text == NULL))
            check_order(d, index[-1].name, index->name);
        if (index->text == NULL ? table->text_index_count > 0 : pl_table_index(table, index->name) != NULL)
            fail(d, PL_ECORRUPT);
        if (index->text == NULL)
            table->index_count++;
        else if (table->text_index_count++ == 0)
            table->text_indexes = index;
    }
    if (table->index_count > PL_INDEXES_MAX || table->text_index_count > PL_TEXT_INDEXES_MAX)
        fail(d, PL_ECORRUPT);
}

static void take_triggers(struct decoder *d, struct pl_table *table)
{
    uint32_t count = take_count(d);

    table->triggers = take_room(d, count, sizeof *table->triggers);
    for (uint32_t i = 0; d->rc == 0 && i < count; i++) {
        take_trigger(d, &table->triggers[i]);
        if (i > 0)
            check_order(d, table->triggers[i - 1].name, table->triggers[i].name);
    }
    table->trigger_count = count;
}

static void take_builds(struct decoder *d, struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct pl_index *index = &table->indexes[i];

        index->version = take_u32(d);
        index->rebuild_id = take_u32(d);
        index->is_rebuilding = take_u8(d, index->rebuild_id != 0);
        if (pl_index_has_build(index) && !pl_index_may_have_build(index))
            fail(d, PL_ECORRUPT);
    }
    if (!has_builds(table))
        fail(d, PL_ECORRUPT);
}

static void take_types(struct decoder *d, struct pl_declared_types *types)
{
    uint32_t count = take_count(d);

    if (count == 0 || count > PL_DECLARED_TYPES_MAX)
        fail(d, PL_ECORRUPT);
    types->all = take_room(d, count, sizeof *types->all);
    while (d->rc == 0 && types->count < count) {
        struct pl_declared_type *declared = &types->all[types->count++];

        declared->name = take_name(d);
        declared->type = take_u8(d, PL_TYPE_BS);
        declared->is_optional = take_u8(d, 1);
        if (declared->type == 0 || declared->type == PL_TYPE_NULL ||
            declared->name.len > PL_KEY_ATTRIBUTE_NAME_MAX)
            fail(d, PL_ECORRUPT);
        if (types->count > 1)
            check_order(d, declared[-1].name, declared->name);
    }
}

static void take_global(struct decoder *d, struct pl_table *table)
{
    struct pl_bytes bytes;
    int rc;

    table->versions_filling = take_u8(d, 1);
    bytes.len = take_u32(d);
    bytes.data = take(d, bytes.len);
    rc = d->rc != 0 ? d->rc : pl_global_decode(bytes, d->arena, &table->global);
    if (rc != 0)
        fail(d, rc);
}

static void take_regions(struct decoder *d, struct pl_table *table)
{
    table->region_count = take_u8(d, PL_REGIONS_MAX);
    table->regions = take_room(d, table->region_count, sizeof *table->regions);
    for (uint32_t i = 0; d->rc == 0 && i < table->region_count; i++)
        table->regions[i] = take_name(d);
    for (uint32_t i = 0; d->rc == 0 && i < table->trigger_count; i++) {
        table->triggers[i].on_conflict = take_u8(d, 1);
        table->triggers[i].from_all = take_u8(d, 1);
        table->triggers[i].region = take_text(d);
    }
    table->versions_id = take_u32(d);
    if (table->versions_id != 0)
        take_global(d, table);
    if (d->rc == 0 && !pl_table_uses_regions(table))
        fail(d, PL_ECORRUPT);
}

static void take_recovery(struct decoder *d, struct pl_table *table)
{
    table->recovery_days = take_u8(d, PL_RECOVERY_DAYS_MAX);
    table->history.id = take_u32(d);
    table->history.since_version = take_u64(d);
    table->history.since_ms = (int64_t)take_u64(d);
    table->history.floor_ms = (int64_t)take_u64(d);
    table->origin.fill_id = take_u32(d);
    table->origin.source_id = take_u32(d);
    table->origin.cut_version = take_u64(d);
    table->origin.is_timed = take_u8(d, 1);
    table->origin.at_ms = (int64_t)take_u64(d);
    table->origin.backup_created_ms = (int64_t)take_u64(d);
    table->origin.table_name = take_text(d);
    table->backup.kind = take_u8(d, PL_BACKUP_REMAINS);
    table->backup.name = take_text(d);
    table->backup.table_id = take_u32(d);
    table->backup.created_ms = (int64_t)take_u64(d);
    table->backup.expires_ms = (int64_t)take_u64(d);
    if (!pl_table_uses_recovery(table))
        fail(d, PL_ECORRUPT);
}

static void take_gaps(struct decoder *d, struct pl_table_history *history)
{
    int64_t last_ms = 0;

    history->gap_count = take_u8(d, PL_HISTORY_GAPS_MAX);
    if (history->gap_count == 0 || history->id == 0)
        fail(d, PL_ECORRUPT);
    for (uint32_t i = 0; i < history->gap_count; i++) {
        struct pl_history_gap *gap = &history->gaps[i];

        gap->after_ms = (int64_t)take_u64(d);
        gap->before_ms = (int64_t)take_u64(d);
        if (gap->after_ms < last_ms || gap->before_ms <= gap->after_ms)
            fail(d, PL_ECORRUPT);
        last_ms = gap->before_ms;
    }
}

static void take_migrations(struct decoder *d, struct pl_table *table, bool with_hashes)
{
    uint32_t count = take_count(d);

    if (count == 0)
        fail(d, PL_ECORRUPT);
    table->migrations = take_room(d, count, sizeof *table->migrations);
    for (uint32_t i = 0; d->rc == 0 && i < count; i++) {
        struct pl_migration *migration = &table->migrations[table->migration_count++];

        migration->name = take_name(d);
        migration->id = take_u32(d);
        migration->begun_ms = (int64_t)take_u64(d);
        migration->ended_ms = (int64_t)take_u64(d);
        migration->code_hash = with_hashes ? take_u32(d) : 0;
        if (i > 0 && migration->id < migration[-1].id)
            fail(d, PL_ECORRUPT);
    }
}

static void take_table(struct decoder *d, struct pl_table *table)
{
    enum { OPTIONS = WITH_REGIONS | WITH_RECOVERY | WITH_GAPS | WITH_MIGRATIONS | WITH_HASHES | WITH_TYPES };
    uint8_t format = take_u8(d, UINT8_MAX), flags;

    if ((format & ~(OPTIONS | ATTACHED)) != FORMAT)
        fail(d, PL_ECORRUPT);
    table->name = take_text(d);
    table->id = take_u32(d);
    table->version = take_u64(d);
    table->created_ms = (int64_t)take_u64(d);
    table->changed_ms = (int64_t)take_u64(d);
    take_keys(d, false, &table->keys);
    table->ttl_attribute = take_text(d);
    table->expiry_id = take_u32(d);
    table->expiry_filling = take_u8(d, 1);
    table->stream = take_u8(d, PL_STREAM_NEW_AND_OLD_IMAGES);
    table->stream_id = take_u32(d);
    table->stream_created_ms = (int64_t)take_u64(d);
    table->throughput = take_throughput(d);
    table->collection_id = take_u32(d);
    flags = take_u8(d, PROTECTED | HOLDS_SESSIONS | IS_SCHEDULE);
    table->is_schedule = (flags & IS_SCHEDULE) != 0;
    table->deletion_protection = (flags & PROTECTED) != 0;
    table->holds_sessions = (flags & HOLDS_SESSIONS) != 0;
    table->has_before_write = take_u8(d, 1);
    table->module = take_text(d);
    table->is_attached = (format & ATTACHED) != 0;
    if (table->is_attached && table->module.len == 0)
        fail(d, PL_ECORRUPT);
    take_indexes(d, table);
    take_triggers(d, table);
    table->conditions = take_texts(d, &table->condition_count);
    table->dynamodb = take_text(d);
    if ((format & WITH_TYPES) != 0)
        take_types(d, &table->attributes);
    if ((format & WITH_REGIONS) != 0)
        take_regions(d, table);
    if ((format & WITH_RECOVERY) != 0)
        take_recovery(d, table);
    if ((format & WITH_GAPS) != 0)
        take_gaps(d, &table->history);
    if ((format & WITH_MIGRATIONS) != 0)
        take_migrations(d, table, (format & WITH_HASHES) != 0);
    if ((format & WITH_HASHES) != 0 && d->rc == 0 && !has_hashes(table))
        fail(d, PL_ECORRUPT);
    if (d->in.len > 0)
        take_builds(d, table);
    if (d->in.len > 0 || !pl_table_name_is_valid(table->name))
        fail(d, PL_ECORRUPT);
}

int pl_table_decode(struct pl_bytes bytes, struct pl_table **out)
{
    struct pl_table *table = calloc(1, sizeof *table);
    struct decoder d = { .in = bytes };

    if (table == NULL)
        return PL_ENOMEM;
    atomic_init(&table->references, 1);
    d.arena = &table->arena;
    take_table(&d, table);
    if (d.rc == 0)
        d.rc = pl_enforcement_read(table);
    if (d.rc != 0) {
        pl_table_unref(table);
        return d.rc;
    }
    pl_table_mark_optional(table);
    *out = table;
    return 0;
}
