/* SPDX-License-Identifier: MIT */
#include "node/router/table_stats.h"

#include "engine/execute/migration_record.h"
#include "engine/records/claim.h"
#include "model/json/json.h"
#include "model/json/tree.h"

#include <stdio.h>

/* ---- throughput ------------------------------------------------------------------------------------- */

/* What is left is counted in half units. */
static void add_allowance(cJSON *to, const char *name, const struct pl_allowance *allowance, uint64_t now_ns)
{
    cJSON *at = pl_json_add_object(to, name);

    pl_json_add_number(at, "units", atomic_load(&allowance->units));
    pl_json_add_number(at, "left", (double)pl_allowance_left(allowance, now_ns) / 2);
    pl_json_add_number(at, "throttled", atomic_load(&allowance->throttled));
}

static void add_throughput(cJSON *to, const struct pl_allowances *allowances, const struct pl_clock *clock)
{
    uint64_t now_ns = pl_clock_monotonic_ns(clock);
    cJSON *at;

    if (allowances == NULL)
        return;
    at = pl_json_add_object(to, "throughput");
    add_allowance(at, "read", &allowances->read, now_ns);
    add_allowance(at, "write", &allowances->write, now_ns);
}

/* ---- hot keys --------------------------------------------------------------------------------------- */

/* When keys keep replacing each other, they all have a large error and little certain weight: such keys are not hot. */
static bool is_hot(const struct pl_sketch_key *key)
{
    return key->weight - key->error >= key->weight / 2;
}

/* The key's attributes, as an item would have them. */
static int decode(const struct pl_key_schema *keys, struct pl_bytes pk, struct pl_arena *arena,
                  struct pl_buf *bytes, struct pl_item *out)
{
    struct pl_builder b;
    int rc = 0;

    pl_builder_init(&b, bytes, arena);
    pl_builder_begin_item(&b);
    for (uint8_t i = 0; i < keys->partition_count && rc == 0; i++) {
        pl_builder_name(&b, keys->partition[i].name);
        rc = pl_key_decode_component(&pk, keys->partition[i].type, &b, arena);
    }
    if (rc != 0)
        return rc;
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, out, NULL);
}

static void add_whole(cJSON *to, const struct pl_key_schema *keys, struct pl_bytes pk)
{
    struct pl_buf bytes = { 0 }, json = { 0 };
    struct pl_arena arena = { 0 };
    struct pl_item item;

    if (decode(keys, pk, &arena, &bytes, &item) == 0) {
        pl_json_write_item(&json, PL_JSON_PLAIN, item);
        pl_json_add_raw(to, "key", &json);
    } else {
        pl_json_fail(to);
    }
    pl_buf_deinit(&json);
    pl_buf_deinit(&bytes);
    pl_arena_deinit(&arena);
}

/* The readable text of a key that is too long. Its hash identifies it whatever else it holds. */
static void add_beginning(cJSON *to, const struct pl_sketch_key *key)
{
    char text[PL_SKETCH_KEY_MAX + 1], hash[17];
    size_t len = 0;

    while (len < PL_SKETCH_KEY_MAX && key->bytes[len] >= ' ' && key->bytes[len] != 0x7F)
        len++;
    memcpy(text, key->bytes, len);
    while (len > 0 && !pl_bytes_is_utf8(pl_bytes(text, len)))
        len--;
    text[len] = '\0';
    snprintf(hash, sizeof hash, "%016llx", (unsigned long long)key->hash);
    pl_json_add_text(to, "begins", text);
    pl_json_add_text(to, "hash", hash);
}

static void add_key(cJSON *list, const struct pl_key_schema *keys, const struct pl_sketch_key *key,
                    const char *name, double unit)
{
    cJSON *at = pl_json_add_object(list, NULL);

    if (key->len <= PL_SKETCH_KEY_MAX)
        add_whole(at, keys, pl_bytes(key->bytes, key->len));
    else
        add_beginning(at, key);
    pl_json_add_number(at, name, (double)key->weight * unit);
    if (key->error != 0)
        pl_json_add_number(at, "error", (double)key->error * unit);
}

static void add_list(cJSON *to, const struct pl_key_schema *keys, const struct pl_sketch *sketch,
                     const char *name, double unit)
{
    const struct pl_sketch_key *top[PL_TABLE_STATS_KEYS_MAX];
    uint32_t count = pl_sketch_top(sketch, top, PL_TABLE_STATS_KEYS_MAX);
    cJSON *list = pl_json_add_array(to, name);

    for (uint32_t i = 0; i < count; i++)
        if (is_hot(top[i]))
            add_key(list, keys, top[i], name, unit);
}

static void add_hot_keys(cJSON *to, uint32_t id, const struct pl_key_schema *keys,
                         struct pl_hot_keys_set *set)
{
    struct pl_sketch *requests, *capacity;
    cJSON *at;

    if (set == NULL)
        return;
    if (pl_hot_keys_gather(set, id, &requests, &capacity) != 0) {
        pl_json_fail(to);
        return;
    }
    at = pl_json_add_object(to, "hot_keys");
    pl_json_add_number(at, "half_life_s", PL_HOT_HALF_LIFE_S);
    add_list(at, keys, requests, "requests", 1);
    add_list(at, keys, capacity, "capacity", 0.5);
    pl_sketch_free(requests);
    pl_sketch_free(capacity);
}

/* ---- the table -------------------------------------------------------------------------------------- */

static void add_counts(cJSON *to, struct pl_counters *counters, struct pl_span span, uint32_t id)
{
    struct pl_count count = pl_counters_sum(counters, id, span.first, span.last);

    pl_json_add_number(to, "items", count.items);
    pl_json_add_number(to, "size_bytes", count.size_bytes);
}

static void show_item(void *list, const char *key, const char *why)
{
    cJSON *at = pl_json_add_object(list, NULL);

    pl_json_add(at, "key", cJSON_CreateRaw(key));
    pl_json_add_text(at, "error", why);
}

static void add_left_out(cJSON *to, struct pl_left_out *left_out, uint32_t index_id)
{
    uint64_t count = left_out == NULL ? 0 : pl_left_out_list(left_out, index_id, NULL, NULL);
    cJSON *at;

    if (count == 0)
        return;
    at = pl_json_add_object(to, "left_out");
    pl_json_add_number(at, "items", count);
    pl_left_out_list(left_out, index_id, show_item, pl_json_add_array(at, "first"));
}

/* A local index has the table's partition keys and throughput, so it shows neither. */
static void add_index(cJSON *to, const struct pl_index *index, struct pl_counters *counters,
                      struct pl_span span, struct pl_left_out *left_out, struct pl_hot_keys_set *set,
                      const struct pl_clock *clock)
{
    cJSON *at = pl_json_add_named_object(to, index->name);

    add_counts(at, counters, span, index->id);
    pl_json_add_if_true(at, "has_duplicates",
                        index->has_duplicates ||
                            pl_claim_count_shared(counters, index, span.first, span.last) > 0);
    add_left_out(at, left_out, index->id);
    add_throughput(at, index->allowances, clock);
    if (index->global)
        add_hot_keys(at, index->id, &index->keys, set);
}

int pl_table_stats_add_migration(const struct pl_table *table, struct pl_counters *counters,
                                 struct pl_span span, struct pl_snapshot *snapshot, cJSON *to)
{
    uint32_t id = pl_table_migration_id(table);
    struct pl_bytes error;
    cJSON *at;

    if (id == 0)
        return 0;
    at = pl_json_add_object(to, "migration");
    pl_json_add_bytes(at, "name", table->migrations[table->migration_count - 1].name);
    pl_json_add_number(at, "items_done", pl_counters_sum(counters, id, span.first, span.last).items);
    if (snapshot == NULL || pl_snapshot_renew(snapshot) != 0)
        return pl_json_status(to);
    error = pl_migration_find_error(snapshot, id, span.first, span.last);
    if (error.len > 0)
        pl_json_add_bytes(at, "error", error);
    pl_snapshot_reset(snapshot);
    return pl_json_status(to);
}

int pl_table_stats(const struct pl_table *table, struct pl_counters *counters, struct pl_span span,
                   struct pl_left_out *left_out, struct pl_hot_keys_set *hot_keys,
                   const struct pl_clock *clock, cJSON *to)
{
    cJSON *indexes;

    add_counts(to, counters, span, table->id);
    add_throughput(to, table->allowances, clock);
    add_hot_keys(to, table->id, &table->keys, hot_keys);
    if (table->global != NULL)
        pl_json_add_number(to, "tombstones",
                           pl_counters_sum(counters, table->versions_id, span.first, span.last).items);
    if (table->migration_count > 0)
        pl_json_add_number(
            to, "migration_errors",
            pl_table_migration_id(table) == 0
                ? 0
                : pl_counters_sum(counters, pl_table_migration_id(table), span.first, span.last).size_bytes);
    if (table->history.id != 0) {
        struct pl_count count = pl_counters_sum(counters, table->history.id, span.first, span.last);

        pl_json_add_number(to, "history_records", count.items);
        pl_json_add_number(to, "history_bytes", count.size_bytes);
    }
    indexes = table->index_count > 0 ? pl_json_add_object(to, "indexes") : NULL;
    for (uint32_t i = 0; i < table->index_count; i++)
        add_index(indexes, &table->indexes[i], counters, span, left_out, hot_keys, clock);
    return pl_json_status(to);
}
