/* SPDX-License-Identifier: MIT */
#include "engine/execute/prepare_internal.h"

#include "model/matched_words.h"
#include "model/text/request.h"
#include "model/vector/condition.h"
#include "model/vector/floats.h"
#include "model/vector/hits.h"

/* It may have any length here. */
static bool is_list_of_floats(const struct pl_value *value)
{
    enum { STEP = 256 };
    struct pl_bytes rest;
    float floats[STEP];

    if (value == NULL || value->type != PL_TYPE_L)
        return false;
    for (rest = value->payload; rest.len > 0;)
        if (pl_floats_from_list(rest, STEP, floats, &rest) == 0)
            return false;
    return true;
}

int pl_prepare_search_request(struct pl_operation *op)
{
    int rc;

    if (op->asked.walk.index_name.len == 0)
        return pl_operation_refuse(op, PL_EINVALID, "a search needs a %s index: name it as table/index",
                                   op->asked.text != NULL ? "text" : "vector");
    if (op->asked.walk.limit > PL_HITS_MAX)
        return pl_operation_refuse(
            op, PL_EINVALID,
            "Provided %s value '%u' is out of valid range. The value must be between 1 and %d inclusive",
            pl_prepare_names_causes(op) ? "limit" : "TopK", op->asked.walk.limit, PL_HITS_MAX);
    if (op->asked.text == NULL && !is_list_of_floats(op->asked.vector))
        return pl_prepare_refuse(op, "Search vector contains invalid values. All values in the search vector "
                                     "must be a 32-bit floating-point number attribute");
    rc = pl_operation_parse(op);
    return rc != 0 || op->plan.filter == NULL
               ? rc
               : pl_search_condition_check(op->plan.filter, pl_operation_why(op));
}

/* The messages of a vector index are DynamoDB's, whose terms the user of a text index has never seen. */
static int check_text_condition(struct pl_operation *op)
{
    const struct pl_index *index = op->plan.index;
    struct pl_path_list paths =
        op->plan.filter == NULL ? (struct pl_path_list){ 0 } : pl_condition_paths(op->plan.filter);
    struct pl_bytes key = index->keys.partition[0].name;
    struct pl_value tenant;

    if (index->keys.partition_count > 0 &&
        pl_search_condition_tenant(op->plan.filter, key, &tenant, NULL) != 0)
        return pl_operation_refuse(op, PL_EINVALID,
                                   "index %.*s has the partition key %.*s, so a search needs the condition "
                                   "%.*s = value, once and outside of OR and NOT",
                                   NAME(index->name), NAME(key), NAME(key));
    for (uint32_t i = 0; i < paths.count; i++) {
        struct pl_bytes name = paths.paths[i]->steps[0].name;

        if (pl_index_find_attribute(index, name) == NULL)
            return pl_operation_refuse(
                op, PL_EINVALID, "a search cannot test %.*s: add it to the filters of index %.*s",
                NAME(pl_bytes_shortened(name, PL_KEY_ATTRIBUTE_NAME_MAX)), NAME(index->name));
    }
    return 0;
}

static int find_index(struct pl_operation *op)
{
    struct pl_bytes name = pl_bytes_shortened(op->asked.walk.index_name, PL_TABLE_NAME_MAX);
    const struct pl_index *index = op->plan.index =
        pl_table_any_index(op->plan.table, op->asked.walk.index_name);
    const char *cause = op->asked.text != NULL ? " (it is not a text index)" : " (it is not a vector index)";

    if (index == NULL || (op->asked.text != NULL ? index->text == NULL : index->vector == NULL))
        return pl_operation_refuse(op, PL_EINVALID, PL_NO_SUCH_INDEX "%.*s%s", NAME(name),
                                   index != NULL && pl_prepare_names_causes(op) ? cause : "");
    if (index->text != NULL)
        return check_text_condition(op);
    if (index->state == PL_INDEX_BACKFILLING)
        return pl_operation_refuse(op, PL_EINVALID, PL_WORDS_BACKFILLING_VECTORS "%.*s", NAME(name));
    if (pl_value_count(*op->asked.vector) != index->vector->dimensions)
        return pl_operation_refuse(
            op, PL_EINVALID, "Input search vector dimension %u does not match vector index dimension %u",
            pl_value_count(*op->asked.vector), index->vector->dimensions);
    return 0;
}

static int take_tenant(struct pl_operation *op)
{
    const struct pl_key_schema *keys = &op->plan.index->keys;
    struct pl_value tenant = { 0 };
    int rc = keys->partition_count == 0 ? 0
                                        : pl_search_condition_tenant(op->plan.filter, keys->partition[0].name,
                                                                     &tenant, pl_operation_why(op));

    if (rc == PL_EINVALID && pl_prepare_names_causes(op)) {
        struct pl_reason said;

        pl_reason_set(&said, rc, "%s", pl_reason_text(op->reply.why, rc));
        return pl_operation_refuse(op, rc, "%s (index %.*s has the partition key %.*s)", said.text,
                                   NAME(op->plan.index->name), NAME(keys->partition[0].name));
    }
    if (rc == 0)
        rc = pl_search_condition_fit(op->plan.filter, op->plan.index, pl_operation_why(op));
    if (rc != 0)
        return rc;
    pl_buf_clear(&op->key_bytes);
    if (keys->partition_count > 0)
        pl_key_append_component(&op->key_bytes, tenant);
    op->plan.tenant = keys->partition_count > 0 ? pl_buf_view(&op->key_bytes) : pl_str("");
    return pl_buf_status(&op->key_bytes);
}

bool pl_prepare_search_returns(const struct pl_operation *op, struct pl_bytes name)
{
    const struct pl_index *index = op->plan.index;

    return !pl_bytes_equal(name, index->vector->attribute) &&
           pl_index_projects(index, &op->plan.table->keys, name);
}

static int check_projection(struct pl_operation *op)
{
    struct pl_path_list paths = pl_projection_paths(op->plan.projection);

    for (uint32_t i = 0; i < paths.count && op->asked.text == NULL; i++) {
        struct pl_bytes name = paths.paths[i]->steps[0].name;

        if (!pl_prepare_search_returns(op, name) && !pl_bytes_equal(name, op->plan.index->vector->attribute))
            return pl_operation_refuse(op, PL_EINVALID, P "Vector index %.*s does not project [%.*s]",
                                       NAME(op->plan.index->name),
                                       NAME(pl_bytes_shortened(name, PL_KEY_ATTRIBUTE_NAME_MAX)));
    }
    return pl_prepare_check_key_paths(op, paths);
}

int pl_prepare_search(struct pl_operation *op)
{
    int rc = find_index(op);

    if (rc == 0)
        rc = take_tenant(op);
    if (rc == 0 && op->asked.text != NULL)
        rc = pl_text_request_prepare(op);
    return rc != 0 || op->plan.projection == NULL ? rc : check_projection(op);
}

bool pl_prepare_search_partition(const struct pl_operation *op, uint32_t partition_count, uint16_t *out)
{
    if (!pl_key_schema_has(&op->plan.index->keys, op->plan.table->keys.partition[0].name))
        return false;
    *out = pl_key_partition(pl_key_hash(op->plan.tenant), partition_count);
    return true;
}
