/* SPDX-License-Identifier: MIT */
#include "engine/execute/prepare_internal.h"

#include "engine/execute/lookup.h"
#include "model/matched_words.h"

bool pl_prepare_met_backfill(const struct pl_operation *op, int rc)
{
    return rc == PL_EINVALID &&
           pl_bytes_has_prefix(
               pl_str(pl_reason_text(op->reply.why, rc)),
               pl_str(op->name == PL_OP_SEARCH ? PL_WORDS_BACKFILLING_VECTORS : PL_WORDS_BACKFILLING));
}

bool pl_prepare_call_met_backfill(const struct pl_operation *call, int rc)
{
    const char *message = pl_reason_text(call->reply.why, rc);

    return rc == PL_EINVALID && (strstr(message, PL_WORDS_BACKFILLING) != NULL ||
                                 strstr(message, PL_WORDS_BACKFILLING_VECTORS) != NULL);
}

bool pl_prepare_met_other_tables(const struct pl_operation *op, int rc, const struct pl_tables *tables)
{
    const struct pl_table *table = pl_tables_find(tables, op->asked.table_name);
    const struct pl_index *index =
        table == NULL ? NULL : pl_table_any_index(table, op->asked.walk.index_name);

    for (uint32_t i = 0; i < op->child_count; i++)
        if (!pl_prepare_met_other_tables(&op->children[i], rc, tables))
            return false;
    if (rc == PL_ENOTABLE)
        return table != NULL || op->child_count > 0;
    return rc == PL_EINVALID && index != NULL &&
           (index->state == PL_INDEX_BACKFILLING ||
            pl_bytes_has_prefix(pl_str(pl_reason_text(op->reply.why, rc)), pl_str(PL_NO_SUCH_INDEX)));
}

static int find_index(struct pl_operation *op)
{
    if (op->asked.walk.index_name.len == 0)
        return 0;
    op->plan.index = pl_table_index(op->plan.table, op->asked.walk.index_name);
    if (op->plan.index == NULL && pl_table_any_index(op->plan.table, op->asked.walk.index_name) != NULL)
        return pl_operation_refuse(op, PL_EINVALID, "%.*s is a text index, which only a search can read",
                                   NAME(op->asked.walk.index_name));
    if (op->plan.index == NULL)
        return pl_operation_refuse(op, PL_EINVALID, PL_NO_SUCH_INDEX "%.*s", NAME(op->asked.walk.index_name));
    if (op->plan.index->vector != NULL)
        return pl_prepare_refuse(op, op->name == PL_OP_QUERY
                                         ? "Query operation not supported on this index type."
                                         : "Scan operation not supported on this index type");
    if (op->plan.index->state == PL_INDEX_BACKFILLING)
        return pl_operation_refuse(
            op, PL_EINVALID, PL_WORDS_BACKFILLING "%s secondary index: %.*s%s",
            op->plan.index->global ? "global" : "local", NAME(op->asked.walk.index_name),
            op->plan.index->has_duplicates        ? ". It has stopped at duplicates, which STATS lists"
            : pl_index_is_stopped(op->plan.index) ? ". It has stopped at an item, which STATS lists"
                                                  : "");
    if (op->asked.consistent && op->plan.index->global)
        return pl_prepare_refuse(op, "Consistent reads are not supported on global secondary indexes");
    return 0;
}

static const struct pl_key_schema *schema_read(const struct pl_operation *op)
{
    return op->plan.index != NULL ? &op->plan.index->keys : &op->plan.table->keys;
}

static bool index_holds(const struct pl_operation *op, struct pl_bytes name)
{
    return pl_index_projects(op->plan.index, &op->plan.table->keys, name);
}

static bool named_before(const struct pl_path_list *paths, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++)
        if (pl_bytes_equal(paths->paths[i]->steps[0].name, paths->paths[at]->steps[0].name))
            return true;
    return false;
}

/* Refuse the paths if the index lacks any of their attributes: "<subject> <index> <complaint> [a, b]". */
static int check_held(struct pl_operation *op, struct pl_path_list paths, const char *subject,
                      const char *complaint)
{
    struct pl_buf missing = { 0 };
    int rc;

    /* More names would not fit into the message, and each is compared with all before it. */
    for (uint32_t i = 0; i < paths.count && missing.len < sizeof(struct pl_reason); i++) {
        struct pl_bytes name = paths.paths[i]->steps[0].name;

        if (index_holds(op, name) || named_before(&paths, i))
            continue;
        pl_buf_append(&missing, ", ", missing.len > 0 ? 2 : 0);
        pl_buf_append_bytes(&missing, name);
    }
    rc = pl_buf_status(&missing);
    if (rc == 0 && missing.len > 0)
        rc = pl_operation_refuse(op, PL_EINVALID, P "%s %.*s %s [%.*s]", subject, NAME(op->plan.index->name),
                                 complaint, NAME(missing));
    pl_buf_deinit(&missing);
    return rc;
}

/* A global index can return only what it holds. For a local one, the item is fetched from the table. */
static int check_index_projection(struct pl_operation *op)
{
    struct pl_path_list paths = pl_projection_paths(op->plan.projection);

    for (uint32_t i = 0; i < paths.count; i++) {
        struct pl_path_list first = { .paths = &paths.paths[i], .count = 1 };

        if (index_holds(op, paths.paths[i]->steps[0].name))
            continue;
        if (op->plan.index->global) /* only PartiQL names all that are missing */
            return check_held(op, op->asked.walk.of_statement ? paths : first, "Global secondary index",
                              "does not project");
        op->plan.walk.fetches_item = true;
    }
    return 0;
}

static int check_select(struct pl_operation *op)
{
    if (op->plan.index == NULL)
        return 0;
    if (op->asked.walk.select == PL_SELECT_ALL && op->plan.index->projection != PL_PROJECT_ALL) {
        if (op->plan.index->global)
            return pl_operation_refuse(
                op, PL_EINVALID,
                P "Select type ALL_ATTRIBUTES is not supported for global secondary index %.*s "
                  "because its projection type is not ALL",
                NAME(op->plan.index->name));
        op->plan.walk.fetches_item = true;
    }
    return op->plan.projection != NULL ? check_index_projection(op) : 0;
}

/* Conditions on keys belong into the key condition: a filter is only for the other attributes. */
static int check_filter(struct pl_operation *op)
{
    struct pl_path_list paths = pl_condition_paths(op->plan.filter);

    for (uint32_t i = 0; i < paths.count; i++) {
        struct pl_bytes name = paths.paths[i]->steps[0].name;

        if (pl_key_schema_has(schema_read(op), name))
            return pl_operation_refuse(
                op, PL_EINVALID,
                "%s can only contain non-primary key attributes: Primary key attribute: %.*s",
                op->asked.walk.legacy && op->asked.filter_text.data == NULL ? "QueryFilter"
                                                                            : "Filter Expression",
                NAME(name));
    }
    return 0;
}

/*
 * A filter sees only the index's entries, unless a scan fetches the items for its rows. DynamoDB refuses such a filter only in a
 * query, so its API does the same.
 */
static int check_filter_projected(struct pl_operation *op)
{
    if (op->plan.index == NULL || op->asked.walk.filters_entries)
        return 0;
    if (op->name == PL_OP_SCAN && (op->plan.walk.fetches_item || !pl_prepare_names_causes(op)))
        return 0;
    return check_held(op, pl_condition_paths(op->plan.filter), "Secondary index",
                      "does not project one or more filter attributes:");
}

/* Copy the bytes of a growing buffer into the arena. */
static int keep(struct pl_operation *op, struct pl_buf *buf, struct pl_bytes *out)
{
    int rc = pl_buf_status(buf);

    if (rc == 0) {
        *out = pl_arena_copy(&op->arena, pl_buf_view(buf));
        if (out->data == NULL)
            rc = PL_ENOMEM;
    }
    pl_buf_deinit(buf);
    return rc;
}

static int fit_key_condition(struct pl_operation *op, struct pl_key_condition *out)
{
    const struct pl_asked_walk *asked = &op->asked.walk;

    if (asked->key_conditions == NULL)
        return pl_key_condition_fit(op->plan.walk.key_parts, schema_read(op), out, pl_operation_why(op));
    return pl_legacy_key_condition_make(asked->key_conditions, asked->key_condition_count, schema_read(op),
                                        out, pl_operation_why(op));
}

static int take_key_condition(struct pl_operation *op)
{
    struct pl_plan_walk *walk = &op->plan.walk;
    struct pl_key_condition where = { 0 };
    int rc = fit_key_condition(op, &where);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < schema_read(op)->partition_count; i++)
        pl_key_append_component(&op->key_bytes, where.partition[i]);
    rc = pl_buf_status(&op->key_bytes);
    if (rc != 0)
        return rc;
    op->plan.pk = pl_buf_view(&op->key_bytes);
    if (walk->has_sort_condition)
        return 0; /* a statement brings its range, which two conditions may have made */
    walk->has_sort_condition = where.equal_count > 0 || where.range != PL_RANGE_NONE;
    return pl_key_condition_range(&where, &op->arena, &walk->low, &walk->high);
}

/* The attributes of a page's start: the index's keys and the table's, each once. */
static uint32_t start_attribute_count(const struct pl_operation *op)
{
    const struct pl_key_schema *table = &op->plan.table->keys;
    uint32_t count = (uint32_t)table->partition_count + table->sort_count;

    if (op->plan.index == NULL)
        return count;
    for (uint32_t i = 0; i < op->plan.index->keys.partition_count; i++)
        count += !pl_key_schema_has(table, op->plan.index->keys.partition[i].name);
    for (uint32_t i = 0; i < op->plan.index->keys.sort_count; i++)
        count += !pl_key_schema_has(table, op->plan.index->keys.sort[i].name);
    return count;
}

static bool scans_table(const struct pl_operation *op)
{
    return op->name == PL_OP_SCAN && op->plan.index == NULL;
}

/* The failure of the key at which a page continues. For an index that is the index's key. */
static int start_failure(struct pl_operation *op, enum pl_key_found found, const struct pl_key_attribute *bad)
{
    if (found == PL_KEY_MISSING)
        return pl_prepare_refuse(op, BAD_STARTING_KEY);
    return pl_prepare_lookup_failure(found, schema_read(op), bad, op->asked.walk.start_key,
                                     pl_operation_why(op));
}

/* The failure of the table's key in a page's start, when the query does not use it as its own key. */
static int start_item_failure(struct pl_operation *op, enum pl_key_found found,
                              const struct pl_key_attribute *bad)
{
    struct pl_reason detail = { 0 };

    pl_prepare_lookup_failure(found, &op->plan.table->keys, bad, op->asked.walk.start_key, &detail);
    return pl_operation_refuse(op, PL_EINVALID, BAD_STARTING_KEY ": %s", detail.text);
}

/* An index entry's tail ends with the item's own key: its identity (key.h). */
static int encode_start(struct pl_operation *op, struct pl_buf *pk, struct pl_buf *tail)
{
    const struct pl_key_attribute *bad = NULL;
    struct pl_buf base = { 0 };
    enum pl_key_found found;
    int rc = 0;

    found = pl_key_schema_encode(schema_read(op), op->asked.walk.start_key, pk, tail, &bad);
    if (found != PL_KEY_WHOLE)
        return scans_table(op) ? start_item_failure(op, found, bad) : start_failure(op, found, bad);
    if (op->plan.index == NULL)
        return 0;
    found = pl_key_schema_encode(&op->plan.table->keys, op->asked.walk.start_key, tail, &base, &bad);
    if (found != PL_KEY_WHOLE)
        rc = start_item_failure(op, found, bad);
    pl_buf_append_bytes(tail, pl_buf_view(&base));
    pl_buf_deinit(&base);
    return rc;
}

/* Where a partition is one item, there is no second page: the start itself is named. */
static int item_start_failure(struct pl_operation *op)
{
    struct pl_bytes name = op->plan.table->keys.partition[0].name;
    struct pl_buf shown = { 0 };
    struct pl_value value;
    int rc;

    PL_ASSERT(pl_item_find(op->asked.walk.start_key, name, &value));
    pl_value_show(&shown, value);
    rc = pl_buf_status(&shown);
    if (rc == 0)
        rc = pl_operation_refuse(
            op, PL_EINVALID, "The provided exclusive start key is invalid: ExclusiveStartKey: {%.*s=%.*s}",
            NAME(name), NAME(shown));
    pl_buf_deinit(&shown);
    return rc;
}

/* The sentence about one row is DynamoDB's, however many rows there are. */
static int check_start_in_range(struct pl_operation *op)
{
    const struct pl_plan_walk *walk = &op->plan.walk;
    bool in_range = pl_bytes_compare(walk->start_tail, walk->low) >= 0 &&
                    (walk->high.len == 0 || pl_bytes_compare(walk->start_tail, walk->high) < 0);

    if (op->plan.index == NULL && op->plan.table->keys.sort_count == 0)
        return item_start_failure(op);
    if (!in_range && walk->has_sort_condition)
        return pl_prepare_refuse(op, "The provided starting key does not match the range key predicate");
    if (!pl_bytes_equal(walk->start_pk, op->plan.pk))
        return pl_prepare_refuse(
            op, walk->has_sort_condition
                    ? "The query can return at most one row and cannot be restarted"
                    : "The provided starting key is outside query boundaries based on provided conditions");
    return 0;
}

static int check_start_segment(struct pl_operation *op)
{
    const struct pl_asked_walk *asked = &op->asked.walk;
    unsigned __int128 hash = pl_key_hash(op->plan.walk.start_pk);

    if (!asked->has_segment || (uint32_t)(hash * asked->segment_count >> 64) == asked->segment)
        return 0;
    return pl_operation_refuse(op, PL_EINVALID,
                               BAD_STARTING_KEY
                               ": Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct "
                               "Segment. TotalSegments: %u Segment: %u",
                               asked->segment_count, asked->segment);
}

static int prepare_start(struct pl_operation *op)
{
    struct pl_buf pk = { 0 }, tail = { 0 };
    int rc;

    if (!op->asked.walk.has_start_key)
        return 0;
    if (pl_prepare_attribute_count(op->asked.walk.start_key) != start_attribute_count(op))
        return pl_prepare_refuse(op,
                                 scans_table(op) ? BAD_STARTING_KEY ": " SCHEMA_MISMATCH : BAD_STARTING_KEY);
    rc = encode_start(op, &pk, &tail);
    if (rc != 0) {
        pl_buf_deinit(&pk);
        pl_buf_deinit(&tail);
        return rc;
    }
    rc = keep(op, &pk, &op->plan.walk.start_pk);
    if (rc == 0)
        rc = keep(op, &tail, &op->plan.walk.start_tail);
    else
        pl_buf_deinit(&tail);
    if (rc != 0)
        return rc;
    return op->name == PL_OP_QUERY ? check_start_in_range(op) : check_start_segment(op);
}

int pl_prepare_walk(struct pl_operation *op)
{
    int rc = find_index(op);

    if (rc == 0 && op->asked.walk.claims != PL_CLAIMS_UNUSED)
        rc = pl_lookup_check_index(op);
    if (rc == 0)
        rc = op->name == PL_OP_QUERY ? take_key_condition(op) : check_select(op);
    if (rc == 0 && op->plan.projection != NULL)
        rc = pl_prepare_check_key_paths(op, pl_projection_paths(op->plan.projection));
    if (rc == 0 && op->name == PL_OP_QUERY && op->plan.filter != NULL && !op->asked.walk.of_statement)
        rc = check_filter(op);
    if (rc == 0 && op->plan.filter != NULL)
        rc = pl_prepare_check_key_paths(op, pl_condition_paths(op->plan.filter));
    if (rc == 0 && op->plan.filter != NULL)
        rc = check_filter_projected(op);
    if (rc == 0)
        rc = prepare_start(op);
    /* A query is told of its start before it is told what its index does not hold. */
    return rc != 0 || op->name != PL_OP_QUERY ? rc : check_select(op);
}
