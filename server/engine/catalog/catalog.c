/* SPDX-License-Identifier: MIT */
#include "engine/catalog/catalog.h"

#include "base/fields.h"
#include "engine/catalog/schema_region.h"
#include "engine/execute/retry.h"
#include "engine/records/change.h"
#include "engine/records/stream.h"
#include "engine/script/modules/pack.h"
#include "model/key.h"
#include "model/tables_load.h"

#include <stdlib.h>

#define FEATURES_ID UINT32_MAX

enum { KEY_BYTES = 2 + 1 + 4, BUILD_KEY_BYTES = KEY_BYTES + 1 + 4 };
enum { RECORD_TABLE = 1, RECORD_GARBAGE = 2, RECORD_NEXT_ID = 3, RECORD_CLOSED = 4, RECORD_FEATURES = 5 };

static struct pl_bytes catalog_key(uint8_t key[KEY_BYTES], uint32_t id)
{
    pl_put_be16(key, 0);
    key[2] = PL_KIND_CATALOG;
    pl_put_be32(key + 3, id);
    return pl_bytes(key, KEY_BYTES);
}

struct pl_bytes pl_catalog_modules_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 0 };

    return pl_bytes(key, sizeof key);
}

struct pl_bytes pl_catalog_bookmark_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 1 };

    return pl_bytes(key, sizeof key);
}

struct pl_bytes pl_catalog_version_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 2 };

    return pl_bytes(key, sizeof key);
}

struct pl_bytes pl_catalog_accepted_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 6 };

    return pl_bytes(key, sizeof key);
}

struct pl_bytes pl_catalog_former_modules_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 7 };

    return pl_bytes(key, sizeof key);
}

static struct pl_bytes upper_features_key(void)
{
    static const uint8_t key[KEY_BYTES + 1] = { 0, 0, PL_KIND_CATALOG, 0xFF, 0xFF, 0xFF, 0xFF, 4 };

    return pl_bytes(key, sizeof key);
}

static struct pl_bytes build_key(uint8_t key[BUILD_KEY_BYTES], uint32_t index_id)
{
    catalog_key(key, UINT32_MAX);
    key[KEY_BYTES] = 3;
    pl_put_be32(key + KEY_BYTES + 1, index_id);
    return pl_bytes(key, BUILD_KEY_BYTES);
}

static bool is_build_key(struct pl_bytes key)
{
    uint8_t first[BUILD_KEY_BYTES];

    return key.len == BUILD_KEY_BYTES && memcmp(key.data, build_key(first, 0).data, KEY_BYTES + 1) == 0;
}

static struct pl_bytes terms_key(uint8_t key[BUILD_KEY_BYTES], uint32_t table_id)
{
    build_key(key, table_id);
    key[KEY_BYTES] = 5;
    return pl_bytes(key, BUILD_KEY_BYTES);
}

static bool is_terms_key(struct pl_bytes key)
{
    uint8_t first[BUILD_KEY_BYTES];

    return key.len == BUILD_KEY_BYTES && memcmp(key.data, terms_key(first, 0).data, KEY_BYTES + 1) == 0;
}

bool pl_catalog_is_of_cluster(struct pl_bytes key)
{
    return pl_bytes_equal(key, pl_catalog_modules_key()) || pl_bytes_equal(key, pl_catalog_bookmark_key()) ||
           pl_bytes_equal(key, pl_catalog_version_key()) ||
           pl_bytes_equal(key, pl_catalog_former_modules_key());
}

int pl_catalog_init(struct pl_catalog *catalog)
{
    *catalog = (struct pl_catalog){ .next_id = 1, .tables = pl_tables_new() };
    return catalog->tables == NULL ? PL_ENOMEM : 0;
}

void pl_catalog_deinit(struct pl_catalog *catalog)
{
    pl_tables_unref(catalog->tables);
    free(catalog->garbage);
    free(catalog->codes);
    *catalog = (struct pl_catalog){ 0 };
}

static void *duplicate(const void *array, size_t len)
{
    void *copy = malloc(len + 1); /* an empty array is copied too */

    if (copy != NULL && len > 0)
        memcpy(copy, array, len);
    return copy;
}

int pl_catalog_copy(const struct pl_catalog *catalog, struct pl_catalog *out)
{
    struct pl_catalog copy = *catalog;

    copy.garbage = duplicate(catalog->garbage, catalog->garbage_count * sizeof *catalog->garbage);
    copy.codes = duplicate(catalog->codes, catalog->code_count * sizeof *catalog->codes);
    if (copy.garbage == NULL || copy.codes == NULL) {
        free(copy.garbage);
        free(copy.codes);
        return PL_ENOMEM;
    }
    copy.tables = pl_tables_ref(catalog->tables);
    *out = copy;
    return 0;
}

/* ---- in memory -------------------------------------------------------------------------------------- */

/* Takes `tables`; NULL: there was no memory for them. */
static int adopt_tables(struct pl_catalog *catalog, struct pl_tables *tables)
{
    if (tables == NULL)
        return PL_ENOMEM;
    pl_tables_unref(catalog->tables);
    catalog->tables = tables;
    return 0;
}

static int share_allowances(struct pl_catalog *catalog, uint32_t id, struct pl_table *table)
{
    if (table == NULL || table->backup.kind != PL_BACKUP_NONE)
        return 0;
    return catalog->limiters != NULL ? pl_limiters_share(catalog->limiters, table)
                                     : pl_table_share(table, pl_tables_find_id(catalog->tables, id));
}

static int replace_tables(struct pl_catalog *catalog, uint32_t id, struct pl_table *table)
{
    if (share_allowances(catalog, id, table) != 0)
        return PL_ENOMEM;
    return adopt_tables(catalog, pl_tables_with(catalog->tables, id, table));
}

static int add_code(struct pl_catalog *catalog, struct pl_table *table, uint64_t hash)
{
    struct pl_code *codes = realloc(catalog->codes, (catalog->code_count + 1) * sizeof *codes);

    if (codes == NULL)
        return PL_ENOMEM;
    table->code_hash = hash;
    codes[catalog->code_count++] = (struct pl_code){ .table_id = table->id, .hash = hash };
    catalog->codes = codes;
    return 0;
}

static struct pl_code *find_code(const struct pl_catalog *catalog, uint32_t table_id)
{
    for (uint32_t i = 0; i < catalog->code_count; i++)
        if (catalog->codes[i].table_id == table_id)
            return &catalog->codes[i];
    return NULL;
}

/* No other thread has seen `table` yet. */
static int remember_code(struct pl_catalog *catalog, struct pl_table *table, uint64_t hash)
{
    struct pl_code *code = find_code(catalog, table->id);

    if (code == NULL)
        return add_code(catalog, table, hash);
    code->hash = table->code_hash = hash;
    return 0;
}

bool pl_catalog_has_current_terms(const struct pl_catalog *catalog, uint32_t table_id)
{
    const struct pl_code *code = find_code(catalog, table_id);

    return code != NULL && code->has_current_terms;
}

/* An older release may have dropped the table. */
static int remember_terms(struct pl_catalog *catalog, uint32_t table_id)
{
    struct pl_code *code = find_code(catalog, table_id);

    if (code != NULL)
        code->has_current_terms = true;
    return 0;
}

static int remember_garbage(struct pl_catalog *catalog, uint32_t id, enum pl_key_kind kind)
{
    struct pl_garbage *garbage = realloc(catalog->garbage, (catalog->garbage_count + 1) * sizeof *garbage);

    if (garbage == NULL)
        return PL_ENOMEM;
    garbage[catalog->garbage_count++] = (struct pl_garbage){ .id = id, .kind = kind };
    catalog->garbage = garbage;
    return 0;
}

void pl_catalog_provision(const struct pl_catalog *catalog, uint32_t group, bool all_enforced,
                          uint64_t now_ns)
{
    if (catalog->limiters != NULL) {
        pl_limiters_provision(catalog->limiters, catalog->tables, group, all_enforced, now_ns);
        return;
    }
    for (uint32_t i = 0; i < catalog->tables->count; i++)
        pl_table_provision(catalog->tables->tables[i], all_enforced, now_ns);
}

uint64_t pl_catalog_code(const struct pl_catalog *catalog, uint32_t table_id)
{
    for (uint32_t i = 0; i < catalog->code_count; i++)
        if (catalog->codes[i].table_id == table_id)
            return catalog->codes[i].hash;
    return 0;
}

/* ---- from the store --------------------------------------------------------------------------------- */

/* A table behind a number, which is its code's hash or the time when its stream was closed. */
static int read_table(struct pl_bytes value, uint64_t *number, struct pl_table **table)
{
    if (value.len < 8)
        return PL_ECORRUPT;
    *number = pl_get_le64(value.data);
    return pl_table_decode(pl_bytes(value.data + 8, value.len - 8), table);
}

static int load_table(struct pl_catalog *catalog, uint32_t id, struct pl_bytes value)
{
    struct pl_table *table;
    uint64_t code_hash;
    int rc = read_table(value, &code_hash, &table);

    if (rc != 0)
        return rc;
    rc = table->id != id ? PL_ECORRUPT : add_code(catalog, table, code_hash);
    if (rc == 0)
        rc = share_allowances(catalog, id, table) != 0 ? PL_ENOMEM : pl_tables_load(catalog->tables, table);
    pl_table_unref(table);
    return rc;
}

static int load_closed(struct pl_catalog *catalog, uint32_t id, struct pl_bytes value)
{
    struct pl_table *table;
    uint64_t closed_ms;
    int rc = read_table(value, &closed_ms, &table);

    if (rc != 0)
        return rc;
    rc = table->stream_id != id ? PL_ECORRUPT
                                : pl_tables_load_closed(catalog->tables, table, (int64_t)closed_ms);
    pl_table_unref(table);
    return rc;
}

/* The record of the lower half comes first. */
static int load_features(struct pl_catalog *catalog, struct pl_bytes value, bool is_upper_half)
{
    pl_feature_set features;

    if (value.len != 4)
        return PL_ECORRUPT;
    features = is_upper_half ? catalog->features | pl_features_join(0, pl_get_le32(value.data))
                             : pl_features_join(pl_get_le32(value.data), 0);
    if ((features & ~pl_features_supported()) != 0)
        return PL_EFORMAT;
    catalog->features = features;
    return 0;
}

static int load_record(struct pl_catalog *catalog, uint32_t id, struct pl_bytes value)
{
    struct pl_bytes rest = pl_bytes(value.data + 1, value.len == 0 ? 0 : value.len - 1);

    switch (value.len == 0 ? 0 : value.data[0]) {
    case RECORD_TABLE:
        return load_table(catalog, id, rest);
    case RECORD_GARBAGE:
        return rest.len != 1 ? PL_ECORRUPT
                             : remember_garbage(catalog, id, (enum pl_key_kind)(uint8_t)rest.data[0]);
    case RECORD_CLOSED:
        return load_closed(catalog, id, rest);
    case RECORD_FEATURES:
        return load_features(catalog, rest, false);
    case RECORD_NEXT_ID:
        if (rest.len != 4)
            return PL_ECORRUPT;
        catalog->next_id = pl_get_le32(rest.data);
        return 0;
    default:
        return PL_ECORRUPT;
    }
}

static int load_modules_hash(struct pl_catalog *catalog, struct pl_bytes value, struct pl_reason *why)
{
    if (value.len < 8)
        return pl_reason_set(why, PL_ECORRUPT, "the catalog's record of the Lua modules cannot be read");
    catalog->modules_hash = pl_get_le64(value.data);
    catalog->modules_bytes = value.len - 8;
    return 0;
}

/* The table was loaded just before, so nobody else has seen it. An older release may have removed the index. */
static int load_build(struct pl_catalog *catalog, uint32_t index_id, struct pl_bytes value,
                      struct pl_reason *why)
{
    struct pl_fields in = { .rest = value };
    struct pl_table *table = pl_tables_find_id(catalog->tables, pl_fields_take_u32(&in));
    uint64_t code_hash = pl_fields_take_u64(&in);

    for (uint32_t i = 0; table != NULL && i < table->index_count; i++) {
        struct pl_index *index = &table->indexes[i];

        if (index->id != index_id)
            continue;
        index->version = pl_fields_take_u32(&in);
        index->rebuild_id = pl_fields_take_u32(&in);
        index->is_rebuilding = pl_fields_take(&in, 1, index->rebuild_id != 0) == 1;
        if (in.failed || in.rest.len > 0 || !pl_index_may_have_build(index))
            return pl_reason_set(why, PL_ECORRUPT, "the catalog's record of index %u cannot be read",
                                 index_id);
        return remember_code(catalog, table, code_hash);
    }
    return 0;
}

static int remember_version(struct pl_catalog *catalog, uint64_t version)
{
    int rc = replace_tables(catalog, 0, NULL);

    if (rc == 0)
        catalog->tables->catalog_version = version;
    return rc;
}

int pl_catalog_load_record(struct pl_catalog *catalog, struct pl_bytes key, struct pl_bytes value,
                           struct pl_reason *why)
{
    int rc;

    if (pl_bytes_equal(key, pl_catalog_modules_key()))
        return load_modules_hash(catalog, value, why);
    if (pl_bytes_equal(key, pl_catalog_version_key()))
        return value.len == 8 ? remember_version(catalog, pl_get_le64(value.data))
                              : pl_reason_set(why, PL_ECORRUPT, "the catalog's version cannot be read");
    if (is_build_key(key))
        return load_build(catalog, pl_get_be32(key.data + KEY_BYTES + 1), value, why);
    if (is_terms_key(key))
        return remember_terms(catalog, pl_get_be32(key.data + KEY_BYTES + 1));
    if (key.len == KEY_BYTES)
        rc = load_record(catalog, pl_get_be32(key.data + 3), value);
    else
        rc = pl_bytes_equal(key, upper_features_key()) ? load_features(catalog, value, true) : 0;
    if (rc == PL_ECORRUPT)
        pl_reason_set(why, rc, "the catalog's record %u cannot be read", pl_get_be32(key.data + 3));
    return rc;
}

int pl_catalog_load(struct pl_catalog *catalog, struct pl_snapshot *snapshot, struct pl_reason *why)
{
    struct pl_bytes key, value;
    uint8_t first[KEY_BYTES];
    int rc = pl_snapshot_seek_in(snapshot, catalog_key(first, 0), PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0 && pl_bytes_has_prefix(key, pl_bytes(first, 3))) {
        rc = pl_catalog_load_record(catalog, key, value, why);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int restore_table_record(struct pl_bytes value, struct pl_catalog_restore *restore, struct pl_buf *out)
{
    struct pl_table *table;
    uint64_t code_hash;
    int rc = read_table(pl_bytes(value.data + 1, value.len - 1), &code_hash, &table);

    if (rc != 0)
        return rc;
    if (table->global != NULL) {
        bool lacks_copy = pl_schema_lacks_copy(table);
        struct pl_incarnation *own =
            (struct pl_incarnation *)pl_global_find(table->global, table->global->own);

        if (own != NULL)
            own->state = PL_GLOBAL_LEAVING; /* see pl_region_was_rolled_back() */
        pl_schema_detach(table, lacks_copy);
        restore->has_global_triggers |= table->trigger_count > 0;
        table->global->is_dropped = false;
        restore->has_global_tables = true;
    }
    if (table->recovery_days != 0 && table->backup.kind == PL_BACKUP_NONE)
        pl_recovery_add_gap(&table->history, restore->gap);
    pl_buf_append_byte(out, RECORD_TABLE);
    pl_fields_put(out, code_hash, 8);
    pl_table_encode_base(table, out);
    pl_table_unref(table);
    return pl_buf_status(out) != 0 ? PL_ENOMEM : 1;
}

/* A record that a trigger has yet to handle is in the stream, or stored as a retry. */
static int restore_unhandled_record(struct pl_bytes key, struct pl_bytes value, struct pl_buf *out)
{
    int rc = pl_stream_restore_record(key, value, out);

    return rc != 0 ? rc : pl_retry_restore_record(key, value, out);
}

int pl_catalog_restore_record(struct pl_bytes key, struct pl_bytes value, struct pl_catalog_restore *restore,
                              struct pl_buf *out)
{
    if (key.len != KEY_BYTES || key.data[2] != PL_KIND_CATALOG || value.len == 0)
        return restore->has_global_triggers ? restore_unhandled_record(key, value, out) : 0;
    return value.data[0] == RECORD_TABLE ? restore_table_record(value, restore, out) : 0;
}

int pl_catalog_read_modules(struct pl_snapshot *snapshot, struct pl_bytes *out)
{
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_catalog_modules_key(), &value);

    if (rc != 0)
        return rc;
    if (value.len < 8 || pl_get_le64(value.data) != pl_pack_hash(pl_bytes(value.data + 8, value.len - 8)))
        return PL_ECORRUPT;
    *out = pl_bytes(value.data + 8, value.len - 8);
    return 0;
}

/* ---- changes ---------------------------------------------------------------------------------------- */

static int put_record(struct pl_buf *change, uint32_t id, struct pl_buf *record)
{
    uint8_t key[KEY_BYTES];
    int rc = pl_buf_status(record);

    if (rc == 0)
        pl_change_put(change, catalog_key(key, id), pl_buf_view(record));
    pl_buf_deinit(record);
    return rc != 0 ? rc : pl_buf_status(change);
}

static void put_build(struct pl_buf *change, const struct pl_table *table, const struct pl_index *index,
                      uint64_t code_hash)
{
    uint8_t key[BUILD_KEY_BYTES];
    size_t begun = pl_change_begin_put(change, build_key(key, index->id));

    pl_fields_put(change, table->id, 4);
    pl_fields_put(change, code_hash, 8);
    pl_fields_put(change, index->version, 4);
    pl_fields_put(change, index->rebuild_id, 4);
    pl_fields_put(change, index->is_rebuilding, 1);
    pl_change_end_put(change, begun);
}

int pl_catalog_set_table(struct pl_catalog *catalog, struct pl_table *table, uint64_t code_hash,
                         struct pl_buf *change)
{
    struct pl_buf record = { 0 };
    bool is_rebuilding = false;
    uint8_t hash[8];
    int rc;

    catalog->features |= pl_table_features(table);
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (pl_index_has_build(&table->indexes[i]))
            put_build(change, table, &table->indexes[i], code_hash);
        is_rebuilding = is_rebuilding || table->indexes[i].is_rebuilding;
    }
    pl_put_le64(hash, is_rebuilding ? ~code_hash : code_hash);
    pl_buf_append_byte(&record, RECORD_TABLE);
    pl_buf_append(&record, hash, sizeof hash);
    pl_table_encode_base(table, &record);
    rc = put_record(change, table->id, &record);
    if (rc == 0)
        rc = remember_code(catalog, table, code_hash);
    return rc != 0 ? rc : replace_tables(catalog, table->id, table);
}

int pl_catalog_set_modules(struct pl_catalog *catalog, struct pl_bytes packed, struct pl_buf *change)
{
    uint64_t hash = pl_pack_hash(packed);
    uint8_t head[8];
    size_t begun;

    catalog->modules_hash = hash;
    catalog->modules_bytes = packed.len;
    pl_put_le64(head, hash);
    begun = pl_change_begin_put(change, pl_catalog_modules_key());
    pl_buf_append(change, head, sizeof head);
    pl_buf_append_bytes(change, packed);
    pl_change_end_put(change, begun);
    return pl_buf_status(change);
}

int pl_catalog_set_current_terms(struct pl_catalog *catalog, uint32_t table_id, struct pl_buf *change)
{
    uint8_t key[BUILD_KEY_BYTES];

    pl_change_put(change, terms_key(key, table_id), pl_bytes("\1", 1));
    return pl_buf_status(change) != 0 ? PL_ENOMEM : remember_terms(catalog, table_id);
}

void pl_catalog_discard_terms(const struct pl_catalog *catalog, uint32_t table_id, struct pl_buf *change)
{
    uint8_t key[BUILD_KEY_BYTES];

    if (pl_catalog_has_current_terms(catalog, table_id))
        pl_change_delete(change, terms_key(key, table_id));
}

int pl_catalog_set_version(struct pl_catalog *catalog, uint64_t version, struct pl_buf *change)
{
    uint8_t value[8];

    pl_put_le64(value, version);
    pl_change_put(change, pl_catalog_version_key(), pl_bytes(value, sizeof value));
    return pl_buf_status(change) != 0 ? PL_ENOMEM : remember_version(catalog, version);
}

int pl_catalog_write_features(const struct pl_catalog *catalog, struct pl_buf *change)
{
    uint8_t key[KEY_BYTES], record[5] = { RECORD_FEATURES }, upper_half[4];

    pl_put_le32(record + 1, pl_features_lower_half(catalog->features));
    pl_put_le32(upper_half, pl_features_upper_half(catalog->features));
    if (catalog->features == 0)
        pl_change_delete(change, catalog_key(key, FEATURES_ID));
    else
        pl_change_put(change, catalog_key(key, FEATURES_ID), pl_bytes(record, sizeof record));
    if (pl_features_upper_half(catalog->features) != 0)
        pl_change_put(change, upper_features_key(), pl_bytes(upper_half, sizeof upper_half));
    return pl_buf_status(change);
}

int pl_catalog_forget_table(struct pl_catalog *catalog, uint32_t id)
{
    for (uint32_t i = 0; i < catalog->code_count; i++)
        if (catalog->codes[i].table_id == id)
            catalog->codes[i--] = catalog->codes[--catalog->code_count];
    return replace_tables(catalog, id, NULL);
}

int pl_catalog_add_garbage(struct pl_catalog *catalog, uint32_t id, enum pl_key_kind kind,
                           struct pl_buf *change)
{
    struct pl_buf record = { 0 };
    int rc;

    pl_buf_append_byte(&record, RECORD_GARBAGE);
    pl_buf_append_byte(&record, (uint8_t)kind);
    rc = put_record(change, id, &record);
    return rc != 0 ? rc : remember_garbage(catalog, id, kind);
}

int pl_catalog_discard_index(struct pl_catalog *catalog, const struct pl_index *index, struct pl_buf *change)
{
    uint8_t key[BUILD_KEY_BYTES];

    if (pl_index_has_build(index))
        pl_change_delete(change, build_key(key, index->id));
    return pl_catalog_add_garbage(catalog, index->id,
                                  index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, change);
}

void pl_catalog_remove_garbage(struct pl_catalog *catalog, uint32_t id, struct pl_buf *change)
{
    uint8_t key[KEY_BYTES];

    pl_change_delete(change, catalog_key(key, id));
    for (uint32_t i = 0; i < catalog->garbage_count; i++) {
        if (catalog->garbage[i].id != id)
            continue;
        catalog->garbage[i] = catalog->garbage[--catalog->garbage_count];
        return;
    }
}

int pl_catalog_close_stream(struct pl_catalog *catalog, struct pl_table *table, int64_t closed_ms,
                            struct pl_buf *change)
{
    struct pl_buf record = { 0 };
    uint8_t at[8];
    int rc;

    pl_put_le64(at, (uint64_t)closed_ms);
    pl_buf_append_byte(&record, RECORD_CLOSED);
    pl_buf_append(&record, at, sizeof at);
    pl_table_encode_base(table, &record);
    rc = put_record(change, table->stream_id, &record);
    return rc != 0 ? rc : adopt_tables(catalog, pl_tables_with_closed(catalog->tables, table, closed_ms));
}

/* The garbage record replaces the stream's record: both have the stream's id as their key. */
int pl_catalog_forget_stream(struct pl_catalog *catalog, uint32_t stream_id, struct pl_buf *change)
{
    int rc = pl_catalog_add_garbage(catalog, stream_id, PL_KIND_STREAM, change);

    return rc != 0 ? rc : adopt_tables(catalog, pl_tables_without_closed(catalog->tables, stream_id));
}

uint32_t pl_catalog_draw_id(struct pl_catalog *catalog, struct pl_buf *change)
{
    uint8_t key[KEY_BYTES], record[5] = { RECORD_NEXT_ID };
    uint32_t id = catalog->next_id++;

    pl_put_le32(record + 1, catalog->next_id);
    pl_change_put(change, catalog_key(key, 0), pl_bytes(record, sizeof record));
    return id;
}

bool pl_catalog_is_changed_by(struct pl_bytes change)
{
    struct pl_effect effect;

    while (pl_change_take(&change, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && effect.key.len > 2 && effect.key.data[2] == PL_KIND_CATALOG &&
            !pl_bytes_equal(effect.key, pl_catalog_bookmark_key()))
            return true;
    return false;
}
