/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/vector_index.h"

#include "model/json/json.h"
#include "protocol/dynamo/params.h"

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

static const char *const distances[PL_DISTANCE_COUNT + 1] = {
    [PL_DISTANCE_COSINE] = "COSINE",
    [PL_DISTANCE_EUCLIDEAN] = "EUCLIDEAN",
    [PL_DISTANCE_DOT_PRODUCT] = "DOT_PRODUCT",
};

static struct pl_bytes attribute_of(const struct pl_dynamo_node *index)
{
    return pl_dynamo_get_text(pl_dynamo_get(index, "VectorAttribute"), "AttributeName");
}

static int64_t dimensions_of(const struct pl_dynamo_node *index)
{
    return pl_dynamo_get(index, "Dimensions")->number;
}

static enum pl_distance distance_of(const struct pl_dynamo_node *index)
{
    return (enum pl_distance)pl_dynamo_word(pl_dynamo_get_text(index, "DistanceFunction"), distances);
}

/* NULL: the SearchSchema is absent or empty. */
static const struct pl_dynamo_node *first_element(const struct pl_dynamo_node *index)
{
    const struct pl_dynamo_node *schema = pl_dynamo_get(index, "SearchSchema");

    return schema != NULL ? schema->first : NULL;
}

static bool is_hash(const struct pl_dynamo_node *element)
{
    return pl_bytes_equal(pl_dynamo_get_text(element, "SearchSchemaElementType"), pl_str("HASH"));
}

/* ---- checks ----------------------------------------------------------------------------------------- */

static int check_count(struct pl_dynamo_request *request, const char *type, uint32_t count,
                       uint32_t count_max)
{
    if (count <= count_max)
        return 0;
    return pl_dynamo_invalid(request,
                             P "Value '%u' at 'SearchSchema' failed to satisfy constraint: Member must have "
                               "%s count less than or equal to %u",
                             count, type, count_max);
}

static int check_schema(struct pl_dynamo_request *request, const struct pl_dynamo_node *index)
{
    const struct pl_dynamo_node *attributes = pl_dynamo_get(request->input, "AttributeDefinitions");
    uint32_t hashes = 0, filters = 0;
    int rc;

    for (const struct pl_dynamo_node *at = first_element(index); at != NULL; at = at->next) {
        struct pl_bytes name = pl_dynamo_get_text(at, "AttributeName");

        if (pl_dynamo_attribute_find(attributes, name) == NULL)
            return pl_dynamo_invalid(request,
                                     P "One element in SearchSchema is not defined in attribute definitions");
        if (pl_dynamo_attribute_find(pl_dynamo_get(index, "SearchSchema"), name) != at)
            return pl_dynamo_invalid(request, P "Duplicate attribute in SearchSchema: %.*s", NAME(name));
        hashes += is_hash(at);
        filters += !is_hash(at);
    }
    rc = check_count(request, "HASH", hashes, 1);
    return rc != 0 ? rc : check_count(request, "INLINE_FILTER", filters, PL_VECTOR_FILTERS_MAX);
}

static int refuse_defined(struct pl_dynamo_request *request, const struct pl_dynamo_node *index)
{
    return pl_dynamo_invalid(request,
                             P "Conflicting attribute definition for '%.*s'. An attribute cannot be defined "
                               "in AttributeDefinitions when used as a VectorAttribute.",
                             NAME(attribute_of(index)));
}

int pl_dynamo_vector_index_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *index)
{
    int rc;

    if (dimensions_of(index) > PL_VECTOR_DIMENSIONS_MAX)
        return pl_dynamo_invalid(request, P "Number of dimensions must be between 1 and %d inclusive.",
                                 PL_VECTOR_DIMENSIONS_MAX);
    if (pl_dynamo_attribute_find(pl_dynamo_get(request->input, "AttributeDefinitions"),
                                 attribute_of(index)) != NULL)
        return refuse_defined(request, index);
    rc = check_schema(request, index);
    return rc != 0 ? rc : pl_dynamo_projection_check(request, index);
}

static int check_table(struct pl_dynamo_request *request, bool is_provisioned, uint32_t index_count)
{
    if (is_provisioned)
        return pl_dynamo_invalid(request, P "Vector indexes are only supported for PAY_PER_REQUEST tables");
    if (index_count > PL_VECTOR_INDEXES_MAX)
        return pl_dynamo_invalid(request, P "VectorIndex count exceeds the per-table limit of %d",
                                 PL_VECTOR_INDEXES_MAX);
    return 0;
}

/* `attribute` and `dimensions` are those of another index. */
static int check_beside(struct pl_dynamo_request *request, const struct pl_dynamo_node *index,
                        struct pl_bytes attribute, int64_t dimensions)
{
    if (!pl_bytes_equal(attribute_of(index), attribute) || dimensions_of(index) == dimensions)
        return 0;
    return pl_dynamo_invalid(request,
                             P "Conflicting attribute definition for '%.*s'. All VectorIndexes on the same "
                               "vector attribute must use the same dimensions.",
                             NAME(attribute));
}

int pl_dynamo_vector_indexes_check(struct pl_dynamo_request *request, bool is_provisioned)
{
    const struct pl_dynamo_node *indexes = pl_dynamo_get(request->input, "VectorIndexes");
    int rc;

    if (indexes == NULL || indexes->count == 0)
        return 0;
    rc = check_table(request, is_provisioned, indexes->count);
    for (const struct pl_dynamo_node *at = indexes->first; at != NULL && rc == 0; at = at->next) {
        rc = pl_dynamo_vector_index_check(request, at);
        for (const struct pl_dynamo_node *before = indexes->first; before != at && rc == 0;
             before = before->next)
            rc = check_beside(request, at, attribute_of(before), dimensions_of(before));
    }
    return rc;
}

int pl_dynamo_vector_index_check_against(struct pl_dynamo_request *request, const struct pl_table *table,
                                         bool is_provisioned, const struct pl_dynamo_node *index)
{
    uint32_t count = 1;
    int rc = pl_table_find_key(table, attribute_of(index)) != NULL ? refuse_defined(request, index) : 0;

    for (uint32_t i = 0; i < table->index_count && rc == 0; i++) {
        const struct pl_vector_index *other = table->indexes[i].vector;

        count += other != NULL;
        if (other != NULL)
            rc = check_beside(request, index, other->attribute, other->dimensions);
    }
    return rc != 0 ? rc : check_table(request, is_provisioned, count);
}

bool pl_dynamo_vector_index_matches(const struct pl_dynamo_node *index, const struct pl_index *existing)
{
    const struct pl_vector_index *vector = existing->vector;
    uint32_t count = 0;

    for (const struct pl_dynamo_node *at = first_element(index); at != NULL; at = at->next, count++) {
        struct pl_bytes name = pl_dynamo_get_text(at, "AttributeName");

        if (pl_index_find_attribute(existing, name) == NULL ||
            is_hash(at) != pl_key_schema_has(&existing->keys, name) ||
            pl_dynamo_attribute_find(pl_dynamo_get(index, "SearchSchema"), name) != at)
            return false;
    }
    return count == (uint32_t)existing->keys.partition_count + vector->filter_count &&
           pl_bytes_equal(attribute_of(index), vector->attribute) &&
           dimensions_of(index) == vector->dimensions && distance_of(index) == vector->distance;
}

/* ---- writing ---------------------------------------------------------------------------------------- */

/* Nothing is written if the schema has no element of that type. */
static void write_elements(struct pl_buf *out, const struct pl_dynamo_node *attributes,
                           const struct pl_dynamo_node *index, bool hash)
{
    bool first = true;

    for (const struct pl_dynamo_node *at = first_element(index); at != NULL; at = at->next) {
        if (is_hash(at) != hash)
            continue;
        pl_buf_append_bytes(out, pl_str(!first ? "," : hash ? ",\"partition_key\":[" : ",\"filters\":["));
        pl_dynamo_attribute_write(out, attributes, pl_dynamo_get_text(at, "AttributeName"));
        first = false;
    }
    pl_buf_append(out, "]", !first);
}

void pl_dynamo_vector_index_write(struct pl_buf *out, const struct pl_dynamo_node *attributes,
                                  const struct pl_dynamo_node *index)
{
    pl_json_write_string(out, pl_dynamo_get_text(index, "IndexName"));
    pl_buf_append_bytes(out, pl_str(":{\"vector\":"));
    pl_json_write_string(out, attribute_of(index));
    pl_buf_append_format(out, ",\"dimensions\":%lld,\"distance\":\"%s\",", (long long)dimensions_of(index),
                         pl_distance_name(distance_of(index)));
    pl_dynamo_projection_write(out, pl_dynamo_get(index, "Projection"));
    write_elements(out, attributes, index, true);
    write_elements(out, attributes, index, false);
    pl_buf_append_byte(out, '}');
}

void pl_dynamo_vector_index_describe(struct pl_json_writer *w, const struct pl_index *index)
{
    const struct pl_vector_index *vector = index->vector;
    uint32_t hashes = index->keys.partition_count, count = hashes + vector->filter_count;

    pl_json_begin_object(w, "VectorAttribute");
    pl_json_put_bytes(w, "AttributeName", vector->attribute);
    pl_json_end_object(w);
    pl_json_put_uint(w, "Dimensions", vector->dimensions);
    pl_json_put_text(w, "DistanceFunction", distances[vector->distance]);
    if (count == 0)
        return;
    pl_json_begin_array(w, "SearchSchema");
    for (uint32_t i = 0; i < count; i++) {
        pl_json_begin_object(w, NULL);
        pl_json_put_bytes(w, "AttributeName",
                          i < hashes ? index->keys.partition[i].name : vector->filters[i - hashes].name);
        pl_json_put_text(w, "SearchSchemaElementType", i < hashes ? "HASH" : "INLINE_FILTER");
        pl_json_end_object(w);
    }
    pl_json_end_array(w);
}
