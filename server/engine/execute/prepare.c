/* SPDX-License-Identifier: MIT */
#include "engine/execute/prepare_internal.h"

#include "engine/execute/index.h"
#include "engine/execute/index_vector.h"
#include "engine/execute/lookup.h"
#include "engine/records/place.h"
#include "engine/records/version.h"
#include "model/exceeded.h"
#include "model/expr/mistakes.h"

#include <stdlib.h>

int pl_prepare_refuse(struct pl_operation *op, const char *sentence)
{
    return pl_operation_refuse(op, PL_EINVALID, "%s", sentence);
}

/* ---- keys ------------------------------------------------------------------------------------------- */

/* DynamoDB's sentence has no blank before 2048. */
#define HASH_KEY_TOO_LONG  P "Size of hashkey has exceeded the maximum size limit of2048 bytes"
#define RANGE_KEY_TOO_LONG P "Aggregated size of all range keys has exceeded the size limit of 1024 bytes"

static int length_failure(bool is_sort, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINVALID, "%s", is_sort ? RANGE_KEY_TOO_LONG : HASH_KEY_TOO_LONG);
}

/* The sentence for a key attribute at fault in an item or a key. */
static int key_failure(enum pl_key_found found, const struct pl_key_attribute *bad, struct pl_item item,
                       bool is_sort, struct pl_reason *why)
{
    struct pl_value value;

    switch (found) {
    case PL_KEY_MISSING:
        return pl_reason_set(why, PL_EINVALID, P "Missing the key %.*s in the item", NAME(bad->name));
    case PL_KEY_WRONG_TYPE:
        PL_ASSERT(pl_item_find(item, bad->name, &value));
        return pl_reason_set(why, PL_EINVALID, P "Type mismatch for key %.*s expected: %s actual: %s",
                             NAME(bad->name), pl_type_name(bad->type), pl_type_name(value.type));
    case PL_KEY_EMPTY:
        return pl_reason_set(
            why, PL_EINVALID,
            "One or more parameter values are not valid. The AttributeValue for a key attribute "
            "cannot contain an empty %s value. Key: %.*s",
            bad->type == PL_TYPE_B ? "binary" : "string", NAME(bad->name));
    default:
        return length_failure(is_sort, why);
    }
}

int pl_prepare_index_key_failure(enum pl_key_found found, const struct pl_index *index,
                                 const struct pl_key_attribute *bad, struct pl_item item,
                                 struct pl_reason *why)
{
    struct pl_value value;

    switch (found) {
    case PL_KEY_WRONG_TYPE:
        PL_ASSERT(pl_item_find(item, bad->name, &value));
        return pl_reason_set(
            why, PL_EINVALID, P "Type mismatch for Index Key %.*s Expected: %s Actual: %s IndexName: %.*s",
            NAME(bad->name), pl_type_name(bad->type), pl_type_name(value.type), NAME(index->name));
    case PL_KEY_EMPTY:
        return pl_reason_set(
            why, PL_EINVALID,
            "One or more parameter values are not valid. A value specified for a secondary index "
            "key is not supported. The AttributeValue for a key attribute cannot contain an empty "
            "%s value. IndexName: %.*s, IndexKey: %.*s",
            bad->type == PL_TYPE_B ? "binary" : "string", NAME(index->name), NAME(bad->name));
    default:
        for (uint32_t i = 0; i < index->keys.sort_count; i++)
            if (&index->keys.sort[i] == bad)
                return length_failure(true, why);
        return length_failure(false, why);
    }
}

static bool is_sort_attribute(const struct pl_key_schema *keys, const struct pl_key_attribute *attribute)
{
    return attribute >= keys->sort && attribute < keys->sort + keys->sort_count;
}

/*
 * The sentence for a key by which an item is looked up. It does not name a missing attribute or one of the
 * wrong type.
 */
int pl_prepare_lookup_failure(enum pl_key_found found, const struct pl_key_schema *keys,
                              const struct pl_key_attribute *bad, struct pl_item item, struct pl_reason *why)
{
    if (found == PL_KEY_MISSING || found == PL_KEY_WRONG_TYPE)
        return pl_reason_set(why, PL_EINVALID, SCHEMA_MISMATCH);
    return key_failure(found, bad, item, is_sort_attribute(keys, bad), why);
}

/*
 * The sentence for the key of an item to be written. The partition key is reported first, even when it is
 * only missing.
 */
static int item_key_failure(enum pl_key_found found, const struct pl_key_schema *keys,
                            const struct pl_key_attribute *bad, struct pl_item item, struct pl_reason *why)
{
    struct pl_value value;

    if (is_sort_attribute(keys, bad) && !pl_item_find(item, keys->partition[0].name, &value))
        return key_failure(PL_KEY_MISSING, &keys->partition[0], item, false, why);
    return key_failure(found, bad, item, is_sort_attribute(keys, bad), why);
}

/* BatchWriteItem says of an item's key what it says of a key. */
static bool tells_of_attributes(const struct pl_operation *op)
{
    return op->name == PL_OP_PUT && (op->parent == NULL || op->parent->name != PL_OP_BATCH_WRITE);
}

/* The key is encoded where it can become the store key: behind room for what that begins with. */
static int encode_key(struct pl_operation *op, const struct pl_key_schema *keys, struct pl_item item,
                      enum pl_key_found *found, const struct pl_key_attribute **bad)
{
    struct pl_buf *bytes = &op->key_bytes;
    size_t pk_len;

    pl_buf_clear(bytes);
    if (pl_buf_reserve(bytes, PL_KEY_HEAD_BYTES) == NULL)
        return PL_ENOMEM;
    bytes->len = PL_KEY_HEAD_BYTES;
    *found = pl_key_schema_append(keys, item, bytes, &pk_len, bad);
    if (pl_buf_status(bytes) != 0)
        return PL_ENOMEM;
    op->plan.pk = pl_bytes(bytes->data + PL_KEY_HEAD_BYTES, pk_len);
    op->plan.tail = pl_bytes(op->plan.pk.data + pk_len, bytes->len - PL_KEY_HEAD_BYTES - pk_len);
    return 0;
}

/* Where the item with that key stands. */
static int find_place(struct pl_operation *op, const struct pl_table *table, uint32_t partition_count)
{
    struct pl_keyspace space = { .kind = PL_KIND_ITEM, .id = table->id, .partition_count = partition_count };
    int rc = pl_place_make_in(&op->plan.place, &space, op->key_bytes.data, op->plan.pk.len, op->plan.tail.len,
                              &op->arena);

    if (rc == 0)
        op->plan.partition = pl_get_be16(op->plan.place.key.data);
    return rc;
}

int pl_prepare_place(struct pl_operation *op, const struct pl_table *table, struct pl_item keys,
                     uint32_t partition_count)
{
    enum pl_key_found found;
    int rc = encode_key(op, &table->keys, keys, &found, NULL);

    if (rc != 0)
        return rc;
    return found == PL_KEY_WHOLE ? find_place(op, table, partition_count) : PL_ECORRUPT;
}

/* The primary key that stands in the item or key that was given. */
static int encode_primary_key(struct pl_operation *op)
{
    const struct pl_key_attribute *bad = NULL;
    const struct pl_key_schema *keys = &op->plan.table->keys;
    enum pl_key_found found;
    int rc = encode_key(op, keys, op->asked.item, &found, &bad);

    if (rc != 0 || found == PL_KEY_WHOLE)
        return rc;
    return tells_of_attributes(op)
               ? item_key_failure(found, keys, bad, op->asked.item, pl_operation_why(op))
               : pl_prepare_lookup_failure(found, keys, bad, op->asked.item, pl_operation_why(op));
}

/* How many attributes an item has at its top. */
uint32_t pl_prepare_attribute_count(struct pl_item item)
{
    struct pl_bytes in = item.bytes, name;
    struct pl_value value;
    uint32_t count = 0;

    while (pl_attribute_take(&in, &name, &value))
        count++;
    return count;
}

static int check_exact_key(struct pl_operation *op)
{
    const struct pl_key_schema *keys = &op->plan.table->keys;

    if (pl_prepare_attribute_count(op->asked.item) != (uint32_t)keys->partition_count + keys->sort_count)
        return pl_prepare_refuse(op, SCHEMA_MISMATCH);
    return encode_primary_key(op);
}

/* ---- writes ----------------------------------------------------------------------------------------- */

/* An item with a wrong index key would fail on any state, so it is refused before the write is queued. */
static int check_index_keys(struct pl_operation *op)
{
    struct pl_buf pk = { 0 }, sk = { 0 };
    int rc = 0;

    for (uint32_t i = 0; i < op->plan.table->index_count && rc == 0; i++) {
        const struct pl_index *index = &op->plan.table->indexes[i];
        const struct pl_key_attribute *bad = NULL;
        enum pl_key_found found;

        if (index->projection == PL_PROJECT_FUNCTION)
            continue;
        if (index->vector != NULL) {
            rc = pl_vector_entry_check(index, op->asked.item, pl_operation_why(op));
            continue;
        }
        pl_buf_clear(&pk);
        pl_buf_clear(&sk);
        found = pl_key_schema_encode(&index->keys, op->asked.item, &pk, &sk, &bad);
        if (found != PL_KEY_WHOLE && found != PL_KEY_MISSING)
            rc = pl_prepare_index_key_failure(found, index, bad, op->asked.item, pl_operation_why(op));
        if (found == PL_KEY_TOO_LONG && pl_prepare_names_causes(op))
            pl_index_name_key(op->plan.table, index, bad, op->asked.item, pl_operation_why(op));
    }
    pl_buf_deinit(&pk);
    pl_buf_deinit(&sk);
    return rc;
}

static int prepare_put(struct pl_operation *op)
{
    int rc = encode_primary_key(op);

    /* A before_write may still correct the item. Then the shard checks the result. */
    if (rc != 0 || op->plan.table->index_count == 0 || op->plan.table->has_before_write)
        return rc;
    rc = check_index_keys(op);
    if (rc == 0 && op->asked.item.size_bytes + pl_index_local_bytes_of(op->plan.table, op->asked.item) >
                       PL_ITEM_SIZE_MAX)
        rc = pl_prepare_refuse(op, PL_ITEM_SIZE_EXCEEDED);
    return rc;
}

static bool is_index_key(const struct pl_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection != PL_PROJECT_FUNCTION &&
            pl_key_schema_has(&table->indexes[i].keys, name))
            return true;
    return false;
}

static bool is_empty_key(const struct pl_value *value)
{
    return value != NULL && (value->type == PL_TYPE_S || value->type == PL_TYPE_B) && value->payload.len == 0;
}

bool pl_prepare_empties_index_key(const struct pl_operation *op)
{
    struct pl_path_list targets = pl_update_targets(op->plan.update);

    for (uint32_t i = 0; i < targets.count; i++)
        if (targets.paths[i]->step_count == 1 &&
            is_index_key(op->plan.table, targets.paths[i]->steps[0].name) &&
            is_empty_key(pl_update_constant(op->plan.update, i)))
            return true;
    return false;
}

/*
 * The update sets an index's key attribute to a value that cannot be a key, on any state. Only a before_write
 * may still correct it.
 */
static int check_constant(struct pl_operation *op, struct pl_bytes name, const struct pl_value *value)
{
    for (uint32_t i = 0;
         value != NULL && !op->plan.table->has_before_write && i < op->plan.table->index_count; i++) {
        const struct pl_index *index = &op->plan.table->indexes[i];
        const struct pl_key_attribute *key = pl_key_schema_find(&index->keys, name);

        if (index->projection == PL_PROJECT_FUNCTION || index->vector != NULL || key == NULL ||
            (key->is_optional && value->type == PL_TYPE_NULL))
            continue;
        if (key->type != value->type)
            return pl_operation_refuse(
                op, PL_EINVALID, P "Type mismatch for Index Key %.*s Expected: %s Actual: %s IndexName: %.*s",
                NAME(name), pl_type_name(key->type), pl_type_name(value->type), NAME(index->name));
        if (is_empty_key(value))
            return pl_index_update_failure(PL_KEY_EMPTY, key, pl_operation_why(op));
    }
    return 0;
}

/* A key attribute is a scalar, so no path can lead into it. */
static int check_key_path(struct pl_operation *op, const struct pl_path *path)
{
    struct pl_bytes name = path->steps[0].name;
    bool is_key = pl_key_schema_has(&op->plan.table->keys, name);

    if (path->step_count == 1 || (!is_key && !is_index_key(op->plan.table, name)))
        return 0;
    return pl_operation_refuse(
        op, PL_EINVALID,
        "Key attributes must be scalars; list random access '[]' and map lookup '.' are "
        "not allowed: %s: %.*s",
        is_key ? "Key" : "IndexKey", NAME(name));
}

int pl_prepare_check_key_paths(struct pl_operation *op, struct pl_path_list paths)
{
    int rc = 0;

    for (uint32_t i = 0; i < paths.count && rc == 0; i++)
        rc = check_key_path(op, paths.paths[i]);
    return rc;
}

static int check_update_targets(struct pl_operation *op)
{
    struct pl_path_list targets = pl_update_targets(op->plan.update);

    for (uint32_t i = 0; i < targets.count; i++) {
        const struct pl_path *path = targets.paths[i];
        struct pl_bytes name = path->steps[0].name;
        int rc = check_key_path(op, path);

        if (rc != 0)
            return rc;
        if (pl_key_schema_has(&op->plan.table->keys, name))
            return pl_operation_refuse(op, PL_EINVALID,
                                       P "Cannot update attribute %.*s. This attribute is part of the key",
                                       NAME(name));
        if (path->step_count == 1 && check_constant(op, name, pl_update_constant(op->plan.update, i)) != 0)
            return PL_EINVALID;
    }
    return 0;
}

/* Of an UPDATE's expression, whatever becomes of the values: the item that is stored is measured by itself. */
static int check_carried_size(struct pl_operation *op)
{
    if (op->parent == NULL && op->asked.update_text.data != NULL &&
        pl_update_carried_bytes(op->plan.update) > PL_ITEM_SIZE_MAX)
        return pl_prepare_refuse(op, PL_UPDATED_SIZE_EXCEEDED);
    return 0;
}

static int prepare_update(struct pl_operation *op)
{
    int rc = check_exact_key(op);

    if (rc == 0 && op->plan.update != NULL)
        rc = check_update_targets(op);
    return rc != 0 || op->plan.update == NULL ? rc : check_carried_size(op);
}

static int prepare_get(struct pl_operation *op)
{
    int rc = check_exact_key(op);

    return rc != 0 || op->plan.projection == NULL
               ? rc
               : pl_prepare_check_key_paths(op, pl_projection_paths(op->plan.projection));
}

bool pl_prepare_expects_item(const struct pl_operation *op)
{
    return pl_bytes_equal(op->asked.condition_name, pl_str("="));
}

static int check_expected_item(struct pl_operation *op)
{
    if (op->asked.condition_args != NULL && op->asked.condition_args->type == PL_TYPE_M)
        return 0;
    return pl_prepare_refuse(op, "the condition @= takes the item that is expected");
}

static int check_condition_name(struct pl_operation *op)
{
    if (op->asked.condition_name.len == 0)
        return 0;
    if (pl_prepare_expects_item(op))
        return check_expected_item(op);
    for (uint32_t i = 0; i < op->plan.table->condition_count; i++)
        if (pl_bytes_equal(op->plan.table->conditions[i], op->asked.condition_name))
            return 0;
    return pl_operation_refuse(op, PL_EINVALID, "the table %.*s has no condition named @%.*s",
                               NAME(op->plan.table->name), NAME(op->asked.condition_name));
}

/* ---- the whole operation ---------------------------------------------------------------------------- */

bool pl_prepare_names_causes(const struct pl_operation *op)
{
    return op->asked.params.literals || (op->parent != NULL && op->parent->asked.params.literals);
}

static bool is_about_start(const struct pl_operation *op)
{
    return pl_bytes_has_prefix(pl_str(pl_reason_text(op->reply.why, PL_EINVALID)), pl_str(BAD_STARTING_KEY));
}

/* DynamoDB's messages for these errors name neither the table nor its key. */
static bool is_about_keys(const struct pl_operation *op)
{
    const char *message = pl_reason_text(op->reply.why, PL_EINVALID);

    return op->name == PL_OP_QUERY || is_about_start(op) || strstr(message, SCHEMA_MISMATCH) != NULL ||
           strcmp(message, HASH_KEY_TOO_LONG) == 0 || strcmp(message, RANGE_KEY_TOO_LONG) == 0;
}

/* Those that `except`, which may be NULL, lacks. */
static void list_keys(struct pl_buf *text, const char *before, const struct pl_key_schema *keys,
                      const struct pl_key_schema *except)
{
    for (uint32_t i = 0; i < (uint32_t)keys->partition_count + keys->sort_count; i++) {
        const struct pl_key_attribute *key =
            i < keys->partition_count ? &keys->partition[i] : &keys->sort[i - keys->partition_count];

        if (except != NULL && pl_key_schema_has(except, key->name))
            continue;
        pl_buf_append_format(text, "%s%.*s:%s", before, NAME(key->name), pl_type_name(key->type));
        before = ", ";
    }
}

static int name_keys(struct pl_operation *op)
{
    const struct pl_index *index = op->plan.index;
    const struct pl_key_schema *keys = index != NULL ? &index->keys : &op->plan.table->keys;
    struct pl_reason start;
    struct pl_buf text = { 0 };

    pl_reason_set(&start, 0, "%s", pl_reason_text(op->reply.why, PL_EINVALID));
    pl_buf_append_format(&text, "%.*s", NAME(op->plan.table->name));
    if (index != NULL)
        pl_buf_append_format(&text, ", index %.*s", NAME(index->name));
    list_keys(&text, " has the key ", keys, NULL);
    if (index != NULL && is_about_start(op))
        list_keys(&text, ", and a starting key also needs the item's ", &op->plan.table->keys, keys);
    if (pl_buf_status(&text) == 0)
        pl_operation_refuse(op, PL_EINVALID, "%s (table %.*s)", start.text, (int)text.len, text.data);
    pl_buf_deinit(&text);
    return PL_EINVALID;
}

static int find_table(struct pl_operation *op, const struct pl_tables *tables)
{
    struct pl_table *table = pl_tables_find(tables, op->asked.table_name);

    if (table == NULL && pl_prepare_names_causes(op))
        return pl_operation_refuse(op, PL_ENOTABLE, "%s (table %.*s)", pl_error_sentence(PL_ENOTABLE),
                                   NAME(pl_bytes_shortened(op->asked.table_name, PL_TABLE_NAME_MAX)));
    if (table == NULL)
        return PL_ENOTABLE;
    if (table->origin.fill_id != 0)
        return pl_operation_refuse(op, PL_ENOTABLE,
                                   "Requested resource not found: the table %.*s is still being restored",
                                   NAME(table->name));
    op->plan.table = pl_table_ref(table);
    /* The shard decides about writes, with the newest state. */
    if (table->global == NULL || table->global->state >= PL_GLOBAL_ACTIVE)
        return 0;
    return pl_version_admit(table, false, pl_operation_why(op));
}

static int prepare_by_name(struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_PUT:
        return prepare_put(op);
    case PL_OP_UPDATE:
        return prepare_update(op);
    case PL_OP_GET:
        return prepare_get(op);
    case PL_OP_DELETE:
    case PL_OP_CONDITION_CHECK:
        return check_exact_key(op);
    case PL_OP_SEARCH:
        return pl_prepare_search(op);
    default:
        return pl_prepare_walk(op);
    }
}

int pl_prepare_table(struct pl_operation *op, const struct pl_tables *tables)
{
    const struct pl_condition *condition = op->plan.condition != NULL ? op->plan.condition : op->plan.filter;
    int rc = find_table(op, tables);

    if (rc == 0 && condition != NULL)
        rc = pl_condition_check_bare_names(condition, op->plan.table, pl_operation_why(op));
    return rc != 0 ? rc : check_condition_name(op);
}

int pl_prepare_keys(struct pl_operation *op, uint32_t partition_count)
{
    bool is_lookup = pl_operation_is_lookup(op);
    int rc = is_lookup ? pl_lookup_prepare(op, partition_count) : prepare_by_name(op);

    if (rc == PL_EINVALID && pl_prepare_names_causes(op) && is_about_keys(op))
        return name_keys(op);
    /* A walk finds its place as it starts. */
    return rc != 0 || is_lookup || op->name == PL_OP_QUERY || op->name == PL_OP_SCAN ||
                   op->name == PL_OP_SEARCH
               ? rc
               : find_place(op, op->plan.table, partition_count);
}

int pl_prepare(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count)
{
    int rc = pl_prepare_request(op);

    if (rc == 0)
        rc = pl_prepare_table(op, tables);
    if (rc == 0)
        rc = pl_prepare_keys(op, partition_count);
    op->reply.rc = rc;
    return rc;
}

/* ---- several operations ----------------------------------------------------------------------------- */

int pl_prepare_adopt(struct pl_operation *op, struct pl_operation *child, int rc)
{
    op->reply.why = child->reply.why; /* the child's memory lives as long as ours */
    child->reply.why = NULL;
    return rc;
}

/* The children's capacity is added up when they are done. Then it is too late to run out of memory. */
static int make_room_for_capacity(struct pl_operation *op)
{
    struct pl_capacity *sum = &op->reply.capacity;

    if (op->asked.report != PL_CAPACITY_INDEXES)
        return 0;
    sum->indexes = pl_arena_alloc(&op->arena, PL_CAPACITY_INDEXES_MAX * sizeof *sum->indexes);
    return sum->indexes == NULL ? PL_ENOMEM : 0;
}

int pl_prepare_children(struct pl_operation *op, const struct pl_tables *tables)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        int rc;

        /* A child may go to another group without its parent. */
        op->children[i].asked.params.literals |= op->asked.params.literals;
        rc = pl_prepare_request(&op->children[i]);
        if (rc != 0)
            return pl_prepare_adopt(op, &op->children[i], rc);
    }
    for (uint32_t i = 0; i < op->child_count; i++) {
        int rc = pl_prepare_table(&op->children[i], tables);

        if (rc != 0)
            return pl_prepare_adopt(op, &op->children[i], rc);
    }
    return make_room_for_capacity(op);
}

static int compare_keys(const void *left, const void *right)
{
    const struct pl_operation *a = *(const struct pl_operation *const *)left;
    const struct pl_operation *b = *(const struct pl_operation *const *)right;
    int order = a->plan.table->id < b->plan.table->id ? -1 : a->plan.table->id > b->plan.table->id;

    if (order == 0)
        order = pl_bytes_compare(a->plan.pk, b->plan.pk);
    return order != 0 ? order : pl_bytes_compare(a->plan.tail, b->plan.tail);
}

int pl_prepare_distinct(struct pl_operation *op, const char *sentence)
{
    struct pl_operation **sorted;

    if (op->child_count == 0)
        return 0;
    sorted = pl_arena_alloc(&op->arena, op->child_count * sizeof *sorted);
    if (sorted == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < op->child_count; i++)
        sorted[i] = &op->children[i];
    qsort(sorted, op->child_count, sizeof *sorted, compare_keys);
    for (uint32_t i = 1; i < op->child_count; i++)
        if (compare_keys(&sorted[i - 1], &sorted[i]) == 0)
            return pl_prepare_refuse(op, sentence);
    return 0;
}

int pl_prepare_batch(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count)
{
    int rc = pl_prepare_children(op, tables);

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++) {
        rc = pl_prepare_keys(&op->children[i], partition_count);
        if (rc != 0)
            pl_prepare_adopt(op, &op->children[i], rc);
    }
    return rc != 0 ? rc : pl_prepare_distinct(op, "Provided list of item keys contains duplicates");
}
