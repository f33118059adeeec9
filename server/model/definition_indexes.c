/* SPDX-License-Identifier: MIT */
#include "model/definition_reader.h"

#include "model/text/stem.h"

static const char dynamodb_units_max[] = "1000000000000";
static const double UNITS_MAX = 1e12;

/* --- keys --- */

static enum pl_type key_type(char letter)
{
    return letter == 'S' ? PL_TYPE_S : letter == 'N' ? PL_TYPE_N : letter == 'B' ? PL_TYPE_B : 0;
}

/* "Name:T"; the name may hold colons itself. */
static int take_key_attribute(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                              const cJSON *json, struct pl_key_attribute *out)
{
    const char *what = "an attribute and its type, like \"Name:S\" (S, N or B)", *colon;
    struct pl_bytes name;

    if (!cJSON_IsString(json))
        return pl_definition_expected(l, at, what, json);
    colon = strrchr(json->valuestring, ':');
    if (colon == NULL || colon == json->valuestring || strlen(colon) != 2 || key_type(colon[1]) == 0)
        return pl_definition_expected(l, at, what, json);
    name = pl_bytes(json->valuestring, (size_t)(colon - json->valuestring));
    if (name.len > PL_KEY_ATTRIBUTE_NAME_MAX)
        return pl_definition_wrong(l, at, "the name of a key attribute has at most %d bytes, this one %zu",
                                   PL_KEY_ATTRIBUTE_NAME_MAX, name.len);
    if (!pl_bytes_is_utf8(name))
        return pl_definition_wrong(l, at, "the name is not well-formed UTF-8");
    name = pl_arena_copy(&l->table->arena, name);
    if (name.data == NULL)
        return PL_ENOMEM;
    *out = (struct pl_key_attribute){ .name = name, .type = key_type(colon[1]) };
    return 0;
}

/* One attribute, or a list of up to `count_max`. */
static int take_key_attributes(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                               const cJSON *json, int count_max, struct pl_key_attribute *out, uint8_t *count)
{
    int found, rc;

    if (pl_definition_is_function(json))
        return pl_definition_wrong(
            l, at,
            "expected the key's attribute and type even where a function computes it: let `project` "
            "return the attribute");
    if (!cJSON_IsArray(json)) {
        *count = 1;
        return take_key_attribute(l, at, json, &out[0]);
    }
    found = cJSON_GetArraySize(json);
    if (found == 0)
        return pl_definition_wrong(l, at, "expected at least one key attribute, found an empty list");
    if (found > count_max)
        return count_max == 1
                   ? pl_definition_wrong(
                         l, at, "expected one key attribute, found %d: only global indexes have several",
                         found)
                   : pl_definition_wrong(l, at, "expected at most %d key attributes, found %d", count_max,
                                         found);
    for (int i = 0; i < found; i++) {
        struct pl_definition_place here = { .outer = at, .index = i };

        rc = take_key_attribute(l, &here, cJSON_GetArrayItem(json, i), &out[i]);
        if (rc != 0)
            return rc;
    }
    *count = (uint8_t)found;
    return 0;
}

/* The attribute as the table or an index before this one has it. */
static const struct pl_key_attribute *find_known(const struct pl_table *table, struct pl_bytes name)
{
    const struct pl_key_attribute *found = pl_key_schema_find(&table->keys, name);

    for (uint32_t i = 0; found == NULL && i < table->index_count; i++)
        found = pl_index_find_attribute(&table->indexes[i], name);
    return found;
}

static int check_type(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const struct pl_key_attribute *attribute)
{
    const struct pl_key_attribute *known = find_known(l->table, attribute->name);

    if (known == NULL || known->type == attribute->type)
        return 0;
    return pl_definition_wrong(
        l, at, "the attribute \"%.*s\" is of type %s here and %s elsewhere: it can have only one",
        (int)attribute->name.len, attribute->name.data, pl_type_name(attribute->type),
        pl_type_name(known->type));
}

static int check_attributes(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const struct pl_key_schema *keys, const struct pl_key_attribute *attributes,
                            uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        const struct pl_key_attribute *attribute = &attributes[i];

        if (pl_key_schema_find(keys, attribute->name) != attribute)
            return pl_definition_wrong(l, at, "the attribute \"%.*s\" stands in the key twice",
                                       (int)attribute->name.len, attribute->name.data);
        if (check_type(l, at, attribute) != 0)
            return PL_EINVALID;
    }
    return 0;
}

int pl_definition_take_keys(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                            const cJSON *object, int count_max, struct pl_key_schema *keys)
{
    struct pl_definition_place partition = { .outer = outer, .name = "partition_key" };
    struct pl_definition_place sort_key = { .outer = outer, .name = "sort_key" };
    const cJSON *json = pl_json_get(object, "sort_key");
    int rc = 0;

    if (keys->partition_count == 0)
        rc = take_key_attributes(l, &partition, pl_json_get(object, "partition_key"), count_max,
                                 keys->partition, &keys->partition_count);
    if (rc == 0 && json != NULL)
        rc = take_key_attributes(l, &sort_key, json, count_max, keys->sort, &keys->sort_count);
    if (rc == 0)
        rc = check_attributes(l, &partition, keys, keys->partition, keys->partition_count);
    if (rc == 0)
        rc = check_attributes(l, &sort_key, keys, keys->sort, keys->sort_count);
    return rc;
}

int pl_definition_take_throughput(const struct pl_definition_reader *l,
                                  const struct pl_definition_place *outer, const cJSON *object,
                                  struct pl_throughput *out)
{
    static const char *const known[] = { "read", "write", NULL };
    struct pl_definition_place at = { .outer = outer, .name = "throughput" };
    const cJSON *json = pl_json_get(object, "throughput");
    int64_t read_units = 0, write_units = 0;
    int rc;

    if (json == NULL)
        return 0;
    if (!cJSON_IsObject(json))
        return pl_definition_expected(l, &at, "{\"read\":units,\"write\":units}", json);
    rc = pl_definition_check_fields(l, &at, json, known);
    if (rc == 0)
        rc = pl_definition_take_integer(l, &at, json, "read", 1, UNITS_MAX, &read_units);
    if (rc == 0)
        rc = pl_definition_take_integer(l, &at, json, "write", 1, UNITS_MAX, &write_units);
    if (rc != 0)
        return rc;
    if (read_units == 0 || write_units == 0)
        return pl_definition_wrong(l, &at, "expected both read and write units, from 1 to %s",
                                   dynamodb_units_max);
    *out = (struct pl_throughput){ .provisioned = true,
                                   .read_units = (uint64_t)read_units,
                                   .write_units = (uint64_t)write_units };
    return 0;
}

/* --- indexes --- */

static int take_names(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const cJSON *json, struct pl_bytes **names, uint32_t *name_count)
{
    uint32_t count = 0;
    int rc;

    if (json->child == NULL)
        return pl_definition_wrong(l, at, "expected at least one name, found an empty list");
    rc = pl_definition_take_room(l, json, sizeof **names, names);
    if (rc != 0)
        return rc;
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = at, .index = (int)count };

        if (!cJSON_IsString(child))
            return pl_definition_expected(l, &here, "the name of an attribute", child);
        rc = pl_definition_take_text(l, &here, child->valuestring, PL_KEY_ATTRIBUTE_NAME_MAX,
                                     &(*names)[count]);
        if (rc != 0)
            return rc;
        count++;
    }
    *name_count = count;
    return pl_definition_sort(l, at, *names, count, sizeof **names);
}

static int take_projection(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                           const cJSON *object, struct pl_index *index)
{
    struct pl_definition_place at = { .outer = outer, .name = "project" };
    const cJSON *json = pl_json_get(object, "project");

    if (json == NULL || (cJSON_IsString(json) && strcmp(json->valuestring, "all") == 0)) {
        index->projection = PL_PROJECT_ALL;
        return 0;
    }
    if (cJSON_IsString(json) && strcmp(json->valuestring, "keys_only") == 0) {
        index->projection = PL_PROJECT_KEYS_ONLY;
        return 0;
    }
    if (cJSON_IsArray(json)) {
        index->projection = PL_PROJECT_NAMES;
        return take_names(l, &at, json, &index->names, &index->name_count);
    }
    if (pl_definition_is_function(json)) {
        index->projection = PL_PROJECT_FUNCTION;
        return pl_definition_check_function(l, &at, json);
    }
    return pl_definition_expected(l, &at, "\"all\", \"keys_only\", a list of names or a function", json);
}

static int take_version(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                        const cJSON *object, struct pl_index *index)
{
    struct pl_definition_place at = { .outer = outer, .name = "version" };
    int64_t version = 0;
    int rc = pl_definition_take_integer(l, outer, object, "version", 1, UINT32_MAX, &version);

    if (rc == 0 && version != 0 && index->projection != PL_PROJECT_FUNCTION)
        return pl_definition_wrong(l, &at, "only an index whose `project` is a function has a version");
    index->version = (uint32_t)version;
    return rc;
}

static int take_inputs(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                       const cJSON *object, struct pl_index *index)
{
    struct pl_definition_place at = { .outer = outer, .name = "from" };
    const cJSON *json = pl_json_get(object, "from");

    if (json == NULL)
        return 0;
    if (index->projection != PL_PROJECT_FUNCTION)
        return pl_definition_wrong(l, &at, "this is only for an index whose `project` is a function");
    if (!cJSON_IsArray(json))
        return pl_definition_expected(l, &at, "a list of the attributes that `project` reads", json);
    if (cJSON_GetArraySize(json) > PL_NON_KEY_ATTRIBUTES_MAX)
        return pl_definition_wrong(l, &at, "expected at most %d names", PL_NON_KEY_ATTRIBUTES_MAX);
    return take_names(l, &at, json, &index->inputs, &index->input_count);
}

static int take_ranked(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                       const cJSON *object, struct pl_index *index)
{
    struct pl_definition_place at = { .outer = outer, .name = "ranked" };
    int rc = pl_definition_take_bool(l, &at, pl_json_get(object, "ranked"), &index->is_ranked);

    if (rc != 0 || !index->is_ranked)
        return rc;
    if (index->global)
        return pl_definition_wrong(l, &at, "only a local index can be ranked: leave out its partition_key");
    if (index->projection == PL_PROJECT_FUNCTION)
        return pl_definition_wrong(l, &at, "an index with a `project` function cannot be ranked");
    if (index->keys.sort[0].type != PL_TYPE_N)
        return pl_definition_wrong(l, &at,
                                   "a ranked index needs a number as its sort key, such as \"Points:N\"");
    return 0;
}

static int take_unique(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                       const cJSON *object, struct pl_index *index)
{
    struct pl_definition_place at = { .outer = outer, .name = "unique" };
    const cJSON *json = pl_json_get(object, "unique");
    int rc = pl_definition_take_bool(l, &at, json, &index->is_unique);

    if (rc != 0 || !index->is_unique || !index->global)
        return rc;
    index->is_unique = false;
    index->has_claims = true;
    if (index->projection == PL_PROJECT_FUNCTION && pl_json_get(object, "version") == NULL)
        return pl_definition_wrong(
            l, &at,
            "a unique global index with a function needs a `version`, such as 1: raise it "
            "whenever the function's results change");
    return 0;
}

/* A local index shares the table's partition key and throughput, and sorts its partition anew. */
static int take_local_keys(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                           const cJSON *json, struct pl_index *index)
{
    struct pl_definition_place sort_key = { .outer = at, .name = "sort_key" };
    struct pl_definition_place throughput = { .outer = at, .name = "throughput" };

    if (pl_json_get(json, "sort_key") == NULL)
        return pl_definition_wrong(
            l, &sort_key,
            "expected a sort key, because an index without partition_key is local; a global "
            "one has its own partition_key");
    if (l->table->keys.sort_count == 0)
        return pl_definition_wrong(
            l, at,
            "a local index needs a table with a sort key; with its own partition_key it would be global");
    if (pl_json_get(json, "throughput") != NULL)
        return pl_definition_wrong(l, &throughput, "a local index shares the throughput of its table");
    index->keys = l->table->keys;
    index->keys.sort_count = 0;
    return pl_definition_take_keys(l, at, json, 1, &index->keys);
}

static int take_global_keys(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const cJSON *json, struct pl_index *index)
{
    struct pl_definition_place throughput = { .outer = at, .name = "throughput" };
    int rc;

    index->global = true;
    rc = pl_definition_take_keys(l, at, json, PL_KEY_COMPONENTS_MAX, &index->keys);
    if (rc == 0)
        rc = pl_definition_take_throughput(l, at, json, &index->throughput);
    if (rc != 0)
        return rc;
    if (index->throughput.provisioned && !l->table->throughput.provisioned)
        return pl_definition_wrong(l, &throughput,
                                   "the table has no throughput, so it is on demand, and so are its indexes");
    if (!index->throughput.provisioned && l->table->throughput.provisioned)
        return pl_definition_wrong(
            l, &throughput, "expected {\"read\":units,\"write\":units}, because the table has throughput");
    return 0;
}

/* --- vector indexes --- */

static int take_vector_shape(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                             const cJSON *object, struct pl_vector_index *vector)
{
    struct pl_definition_place attribute = { .outer = outer, .name = "vector" };
    struct pl_definition_place dimensions = { .outer = outer, .name = "dimensions" };
    const cJSON *json = pl_json_get(object, "vector");
    int64_t count = 0;
    int rc;

    if (!cJSON_IsString(json))
        return pl_definition_expected(l, &attribute, "the name of the attribute that holds the vector", json);
    rc = pl_definition_take_text(l, &attribute, json->valuestring, PL_KEY_ATTRIBUTE_NAME_MAX,
                                 &vector->attribute);
    if (rc == 0)
        rc = pl_definition_take_integer(l, outer, object, "dimensions", 1, PL_VECTOR_DIMENSIONS_MAX, &count);
    if (rc == 0 && count == 0)
        return pl_definition_expected(l, &dimensions, "the number of elements in each vector", NULL);
    vector->dimensions = (uint32_t)count;
    return rc;
}

static int take_distance(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                         const cJSON *object, struct pl_vector_index *vector)
{
    struct pl_definition_place at = { .outer = outer, .name = "distance" };
    const cJSON *json = pl_json_get(object, "distance");

    if (json == NULL)
        return 0;
    for (; cJSON_IsString(json) && vector->distance < PL_DISTANCE_COUNT; vector->distance++)
        if (strcmp(json->valuestring, pl_distance_name(vector->distance)) == 0)
            return 0;
    return pl_definition_expected(l, &at, "\"cosine\", \"euclidean\" or \"dot_product\"", json);
}

/* `filters` and `count` belong to `index`. */
static int take_filters(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                        const cJSON *object, const struct pl_index *index, struct pl_key_attribute *filters,
                        uint8_t *count)
{
    struct pl_definition_place at = { .outer = outer, .name = "filters" };
    const cJSON *json = pl_json_get(object, "filters");

    if (json == NULL || (pl_definition_is_object(json) && json->child == NULL))
        return 0;
    if (!cJSON_IsArray(json))
        return pl_definition_expected(l, &at, "a list of attributes with their types, like [\"Year:N\"]",
                                      json);
    if (cJSON_GetArraySize(json) > PL_VECTOR_FILTERS_MAX)
        return pl_definition_wrong(l, &at, "expected at most %d attributes, found %d", PL_VECTOR_FILTERS_MAX,
                                   cJSON_GetArraySize(json));
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .index = *count };
        struct pl_key_attribute *filter = &filters[*count];
        int rc = take_key_attribute(l, &here, child, filter);

        if (rc == 0)
            rc = check_type(l, &here, filter);
        if (rc != 0)
            return rc;
        if (pl_index_find_attribute(index, filter->name) != NULL)
            return pl_definition_wrong(l, &here, "the index names the attribute \"%.*s\" twice",
                                       (int)filter->name.len, filter->name.data);
        ++*count;
    }
    return 0;
}

static int take_vector_index(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                             const cJSON *json, struct pl_index *index)
{
    struct pl_definition_place project = { .outer = at, .name = "project" };
    struct pl_vector_index *vector = pl_arena_zalloc(&l->table->arena, 1, sizeof *vector);
    int rc;

    if (vector == NULL)
        return PL_ENOMEM;
    if (l->table->throughput.provisioned)
        return pl_definition_wrong(l, at,
                                   "a table with a vector index is on demand, so it cannot have throughput");
    if (pl_definition_is_function(pl_json_get(json, "project")))
        return pl_definition_wrong(
            l, &project, "a vector index cannot have a function: compute attributes in before_write");
    index->vector = vector;
    rc = take_vector_shape(l, at, json, vector);
    if (rc == 0)
        rc = take_distance(l, at, json, vector);
    if (rc == 0 && pl_json_get(json, "partition_key") != NULL)
        rc = pl_definition_take_keys(l, at, json, 1, &index->keys);
    if (rc == 0)
        rc = take_filters(l, at, json, index, vector->filters, &vector->filter_count);
    return rc != 0 ? rc : take_projection(l, at, json, index);
}

/* No item could satisfy two indexes that disagree about an attribute. */
static int check_vector_attribute(const struct pl_definition_reader *l,
                                  const struct pl_definition_place *outer,
                                  const struct pl_vector_index *vector)
{
    const struct pl_bytes name = vector->attribute;

    if (pl_table_find_key(l->table, name) != NULL)
        return pl_definition_wrong(l, outer,
                                   "the attribute \"%.*s\" cannot be both a vector and a key or filter",
                                   (int)name.len, name.data);
    for (uint32_t i = 0; i < l->table->index_count; i++) {
        const struct pl_vector_index *other = l->table->indexes[i].vector;

        if (other != NULL && other->dimensions != vector->dimensions &&
            pl_bytes_equal(other->attribute, name))
            return pl_definition_wrong(l, outer,
                                       "the vector \"%.*s\" has %u dimensions in one index and %u in another",
                                       (int)name.len, name.data, vector->dimensions, other->dimensions);
    }
    return 0;
}

/* --- text indexes --- */

/* Such as "Body:S" or "Title, Body". The index would silently find nothing. */
static bool is_more_than_a_name(const char *text)
{
    const char *colon = strrchr(text, ':');

    return strchr(text, ',') != NULL || (colon != NULL && pl_type_from_name(pl_str(colon + 1)) != 0);
}

/* `json` is a name in a list, or a weight under its name in `object`. */
static int take_text_field(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                           const cJSON *object, const cJSON *json, struct pl_text_fields *fields)
{
    struct pl_definition_place here = { .outer = at, .index = fields->count };
    struct pl_text_field *field = &fields->list[fields->count++];
    int64_t weight = 1;
    int rc = 0;

    if (cJSON_IsObject(object))
        rc = pl_definition_take_integer(l, at, object, json->string, 1, PL_TEXT_WEIGHT_MAX, &weight);
    else if (!cJSON_IsString(json))
        rc = pl_definition_expected(l, &here, "the name of an attribute", json);
    else if (is_more_than_a_name(json->valuestring))
        rc = pl_definition_expected(l, &here, "one name without a type (or a weight, if that is its name)",
                                    json);
    field->weight = (uint32_t)weight;
    return rc != 0 ? rc
                   : pl_definition_take_text(l, at, cJSON_IsObject(object) ? json->string : json->valuestring,
                                             PL_KEY_ATTRIBUTE_NAME_MAX, &field->name);
}

static int take_text_fields(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                            const cJSON *json, struct pl_text_fields *fields)
{
    struct pl_definition_place at = { .outer = outer, .name = "text" };
    int rc = 0;

    if ((!cJSON_IsArray(json) && !cJSON_IsObject(json)) || json->child == NULL ||
        pl_definition_is_function(json))
        return pl_definition_expected(
            l, &at, "a list of attributes, or their weights, like {\"Title\":3,\"Body\":1}", json);
    if (cJSON_GetArraySize(json) > PL_TEXT_FIELDS_MAX)
        return pl_definition_wrong(l, &at, "expected at most %d attributes, found %d", PL_TEXT_FIELDS_MAX,
                                   cJSON_GetArraySize(json));
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next)
        rc = take_text_field(l, &at, json, child, fields);
    return rc != 0 ? rc : pl_definition_sort(l, &at, fields->list, fields->count, sizeof *fields->list);
}

static int take_language(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                         const cJSON *json, uint8_t *language)
{
    struct pl_definition_place at = { .outer = outer, .name = "language" };
    struct pl_buf names = { 0 };
    int rc;

    *language = cJSON_IsString(json) ? pl_language_find(pl_str(json->valuestring)) : PL_LANGUAGE_NONE;
    if (json == NULL || *language != PL_LANGUAGE_NONE)
        return 0;
    for (int i = 1; i <= PL_LANGUAGE_COUNT; i++)
        pl_buf_append_format(&names, "%s %s", i == 1 ? "one of" : "", pl_language_name((uint8_t)i));
    pl_buf_append_byte(&names, '\0');
    rc = pl_buf_status(&names) != 0 ? PL_ENOMEM : pl_definition_expected(l, &at, names.data, json);
    pl_buf_deinit(&names);
    return rc;
}

static int take_text_index(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                           const cJSON *json)
{
    static const char *const known[] = { "text", "language", "partition_key", "filters", NULL };
    struct pl_table *table = l->table;
    struct pl_text_index *text = pl_arena_zalloc(&table->arena, 1, sizeof *text);
    struct pl_index *index;
    int rc;

    if (table->text_index_count == PL_TEXT_INDEXES_MAX)
        return pl_definition_wrong(l, at->outer, "a table has at most %d text indexes", PL_TEXT_INDEXES_MAX);
    if (table->text_indexes == NULL)
        table->text_indexes = pl_arena_zalloc(&table->arena, PL_TEXT_INDEXES_MAX, sizeof *index);
    if (text == NULL || table->text_indexes == NULL)
        return PL_ENOMEM;
    index = &table->text_indexes[table->text_index_count++];
    index->text = text;
    rc = pl_definition_check_fields(l, at, json, known);
    if (rc == 0)
        rc = pl_definition_take_table_name(l, at, json->string, &index->name);
    if (rc == 0)
        rc = take_text_fields(l, at, pl_json_get(json, "text"), &text->fields);
    if (rc == 0)
        rc = take_language(l, at, pl_json_get(json, "language"), &text->fields.language);
    if (rc == 0 && pl_json_get(json, "partition_key") != NULL)
        rc = pl_definition_take_keys(l, at, json, 1, &index->keys);
    return rc != 0 ? rc : take_filters(l, at, json, index, text->filters, &text->filter_count);
}

/* An index that lacks only "text" is told so, and not that "language" is unknown. */
static bool is_text_index(const cJSON *json)
{
    return cJSON_IsObject(json) &&
           (pl_json_get(json, "text") != NULL || pl_json_get(json, "language") != NULL);
}

/* They come last, so that the order of a definition does not decide which types are compared. */
static int take_text_indexes(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                             const cJSON *json)
{
    struct pl_table *table = l->table;
    int rc = 0;

    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next) {
        struct pl_definition_place here = { .outer = at, .name = child->string };

        if (!is_text_index(child))
            continue;
        rc = pl_table_index(table, pl_str(child->string)) != NULL
                 ? pl_definition_wrong(l, &here, "two indexes have this name")
                 : take_text_index(l, &here, child);
    }
    if (rc != 0 || table->text_index_count == 0)
        return rc;
    return pl_definition_sort(l, at, table->text_indexes, table->text_index_count, sizeof *table->indexes);
}

/* --- all indexes --- */

static int take_index(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const cJSON *json, struct pl_index *index)
{
    static const char *const known[] = { "partition_key", "sort_key", "project", "throughput", "version",
                                         "unique",        "ranked",   "from",    NULL };
    static const char *const known_of_vectors[] = { "vector",  "dimensions", "distance", "partition_key",
                                                    "filters", "project",    NULL };
    /* An index that lacks only "vector" is told so, and not that its other fields are unknown. */
    bool is_vector = pl_json_get(json, "vector") != NULL || pl_json_get(json, "dimensions") != NULL;
    int rc;

    if (!cJSON_IsObject(json))
        return pl_definition_expected(l, at, "an object with the index's keys", json);
    rc = pl_definition_check_fields(l, at, json, is_vector ? known_of_vectors : known);
    if (rc == 0)
        rc = pl_definition_take_table_name(l, at, json->string, &index->name);
    if (rc != 0)
        return rc;
    index->state = PL_INDEX_ACTIVE;
    if (is_vector)
        return take_vector_index(l, at, json, index);
    rc = pl_json_get(json, "partition_key") != NULL ? take_global_keys(l, at, json, index)
                                                    : take_local_keys(l, at, json, index);
    if (rc == 0)
        rc = take_projection(l, at, json, index);
    if (rc == 0)
        rc = take_inputs(l, at, json, index);
    if (rc == 0)
        rc = take_unique(l, at, json, index);
    if (rc == 0)
        rc = take_ranked(l, at, json, index);
    return rc != 0 ? rc : take_version(l, at, json, index);
}

static int check_index_limits(const struct pl_definition_reader *l, const struct pl_definition_place *at)
{
    uint32_t locals = 0, globals = 0, vectors = 0, names = 0;

    for (uint32_t i = 0; i < l->table->index_count; i++) {
        const struct pl_index *index = &l->table->indexes[i];

        locals += pl_index_is_local(index);
        vectors += index->vector != NULL;
        globals += index->global;
        names += index->name_count;
    }
    if (locals > PL_LOCAL_INDEXES_MAX)
        return pl_definition_wrong(l, at, "a table has at most %d local indexes, this one %u",
                                   PL_LOCAL_INDEXES_MAX, locals);
    if (globals > PL_GLOBAL_INDEXES_MAX)
        return pl_definition_wrong(l, at, "a table has at most %d global indexes, this one %u",
                                   PL_GLOBAL_INDEXES_MAX, globals);
    if (vectors > PL_VECTOR_INDEXES_MAX)
        return pl_definition_wrong(l, at, "a table has at most %d vector indexes, this one %u",
                                   PL_VECTOR_INDEXES_MAX, vectors);
    if (names > PL_NON_KEY_ATTRIBUTES_MAX)
        return pl_definition_wrong(l, at, "all indexes together project at most %d names, these %u",
                                   PL_NON_KEY_ATTRIBUTES_MAX, names);
    return 0;
}

int pl_definition_take_indexes(const struct pl_definition_reader *l, const cJSON *json)
{
    struct pl_definition_place at = { .name = "indexes" };
    struct pl_table *table = l->table;
    size_t count;
    int rc;

    if (json == NULL)
        return 0;
    if (!pl_definition_is_object(json))
        return pl_definition_expected(l, &at, "an object with an index under each name", json);
    /* An index is large, and the loop ends with the first one that is too many. */
    count = (size_t)cJSON_GetArraySize(json);
    table->indexes = pl_arena_zalloc(&table->arena, count <= PL_INDEXES_MAX ? count : PL_INDEXES_MAX + 1,
                                     sizeof *table->indexes);
    if (table->indexes == NULL)
        return PL_ENOMEM;
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_definition_place here = { .outer = &at, .name = child->string };

        if (is_text_index(child))
            continue;
        rc = take_index(l, &here, child, &table->indexes[table->index_count]);
        if (rc != 0)
            return rc;
        table->index_count++;
        rc = check_index_limits(l, &at);
        if (rc != 0)
            return rc;
    }
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].vector != NULL && check_vector_attribute(l, &at, table->indexes[i].vector) != 0)
            return PL_EINVALID;
    rc = pl_definition_sort(l, &at, table->indexes, table->index_count, sizeof *table->indexes);
    return rc != 0 ? rc : take_text_indexes(l, &at, json);
}
