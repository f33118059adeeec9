/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/replicas.h"

#include "model/json/json.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/key_schema.h"
#include "protocol/dynamo/metadata.h"
#include "protocol/dynamo/settings.h"

#include <cjson/cJSON.h>
#include <stdio.h>

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

static const struct pl_dynamo_shape units = {
    .kind = PL_DYNAMO_LONG, .has_min = true, .min = 1, .max = PL_DYNAMO_UNITS_MAX
};
static const struct pl_dynamo_member provisioned_members[] = { { "ReadCapacityUnits", &units, false } };
static const struct pl_dynamo_shape provisioned =
    PL_DYNAMO_STRUCTURE_OF("ProvisionedThroughputOverride", provisioned_members);
static const struct pl_dynamo_member on_demand_members[] = { { "MaxReadRequestUnits", &pl_dynamo_long,
                                                               false } };
static const struct pl_dynamo_shape on_demand =
    PL_DYNAMO_STRUCTURE_OF("OnDemandThroughputOverride", on_demand_members);

static const struct pl_dynamo_member index_members[] = {
    { "IndexName", &pl_dynamo_index_name, true },
    { "ProvisionedThroughputOverride", &provisioned, false },
    { "OnDemandThroughputOverride", &on_demand, false },
};
static const struct pl_dynamo_shape index_override =
    PL_DYNAMO_STRUCTURE_OF("ReplicaGlobalSecondaryIndex", index_members);
static const struct pl_dynamo_shape index_overrides = {
    .kind = PL_DYNAMO_LIST, .has_min = true, .min = 1, .element = &index_override
};

static const struct pl_dynamo_member action_members[] = {
    { "RegionName", &pl_dynamo_string, true },
    { "KMSMasterKeyId", &pl_dynamo_string, false },
    { "ProvisionedThroughputOverride", &provisioned, false },
    { "OnDemandThroughputOverride", &on_demand, false },
    { "GlobalSecondaryIndexes", &index_overrides, false },
    { "TableClassOverride", &pl_dynamo_string, false },
};
static const struct pl_dynamo_shape create_action =
    PL_DYNAMO_STRUCTURE_OF("CreateReplicationGroupMemberAction", action_members);
static const struct pl_dynamo_shape update_action =
    PL_DYNAMO_STRUCTURE_OF("UpdateReplicationGroupMemberAction", action_members);
static const struct pl_dynamo_member delete_members[] = { { "RegionName", &pl_dynamo_string, true } };
static const struct pl_dynamo_shape delete_action =
    PL_DYNAMO_STRUCTURE_OF("DeleteReplicationGroupMemberAction", delete_members);

static const struct pl_dynamo_member update_members[] = {
    { "Create", &create_action, false },
    { "Update", &update_action, false },
    { "Delete", &delete_action, false },
};
static const struct pl_dynamo_shape update = PL_DYNAMO_STRUCTURE_OF("ReplicationGroupUpdate", update_members);
const struct pl_dynamo_shape pl_dynamo_replica_updates = {
    .kind = PL_DYNAMO_LIST, .has_min = true, .min = 1, .element = &update
};

/* ---- the request ------------------------------------------------------------------------------------ */

static const struct pl_dynamo_node *first_update(const struct pl_dynamo_request *request)
{
    return pl_dynamo_get(request->input, "ReplicaUpdates")->first;
}

/* NULL unless the element has exactly one. */
static const struct pl_dynamo_node *action_of(const struct pl_dynamo_node *element)
{
    const struct pl_dynamo_node *found = NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; element->members != NULL && i < update.member_count; i++)
        if (element->members[i] != NULL) {
            found = element->members[i];
            count++;
        }
    return count == 1 ? found : NULL;
}

static struct pl_bytes region_of(const struct pl_dynamo_node *action)
{
    return pl_dynamo_get_text(action, "RegionName");
}

static bool has_overrides(const struct pl_dynamo_node *action)
{
    for (uint32_t i = 1; i < action->shape->member_count; i++)
        if (action->members[i] != NULL)
            return true;
    return false;
}

static const struct pl_dynamo_node *first_index(const struct pl_dynamo_node *action)
{
    return pl_dynamo_has(action, "GlobalSecondaryIndexes")
               ? pl_dynamo_get(action, "GlobalSecondaryIndexes")->first
               : NULL;
}

/* `owner` is a Create, an Update, or one of their indexes. NULL: the number is not given. */
static const struct pl_dynamo_node *units_of(const struct pl_dynamo_node *owner, bool is_provisioned)
{
    const struct pl_dynamo_shape *shape = is_provisioned ? &provisioned : &on_demand;
    const struct pl_dynamo_node *given = pl_dynamo_get(owner, shape->name);

    return given == NULL ? NULL : pl_dynamo_get(given, shape->members[0].name);
}

/* ---- checks ----------------------------------------------------------------------------------------- */

bool pl_dynamo_is_replica(const struct pl_global *global, const struct pl_incarnation *incarnation)
{
    return global->state != PL_GLOBAL_DETACHED && !incarnation->is_removed && incarnation->id != global->own;
}

static bool has_replica(const struct pl_table *table, struct pl_bytes region)
{
    const struct pl_global *global = table->global;

    for (uint32_t i = 0; global != NULL && i < global->incarnation_count; i++)
        if (pl_dynamo_is_replica(global, &global->incarnations[i]) &&
            pl_bytes_equal(global->incarnations[i].region, region))
            return true;
    return false;
}

static int check_region(struct pl_dynamo_request *request, const struct pl_table *table,
                        const struct pl_dynamo_node *action)
{
    struct pl_bytes region = region_of(action);

    if (!pl_region_name_is_valid(region))
        return pl_dynamo_invalid(request, P "RegionName must have 1 to %d of the characters a-zA-Z0-9_.-",
                                 PL_REGION_NAME_MAX);
    if (pl_bytes_equal(region, request->context->region))
        return pl_dynamo_invalid(request, "Cannot add, delete, or update the local region through "
                                          "ReplicaUpdates. Use CreateTable, DeleteTable, or UpdateTable as "
                                          "required.");
    if (action->shape == &create_action && has_replica(table, region))
        return pl_dynamo_invalid(
            request,
            "Failed to create a the new replica of table with name: '%.*s' because one or "
            "more replicas already existed as tables.",
            NAME(table->name));
    if (action->shape != &create_action && !has_replica(table, region))
        return pl_dynamo_invalid(request, "Replica specified in the Replica Update or Replica Delete action "
                                          "of the request was not found.");
    return 0;
}

static int check_units(struct pl_dynamo_request *request, const struct pl_table *table,
                       const struct pl_dynamo_node *owner)
{
    const struct pl_dynamo_node *limit = units_of(owner, false);
    bool is_provisioned = table->throughput.provisioned;

    if (units_of(owner, !is_provisioned) != NULL)
        return pl_dynamo_invalid(request, P "%s cannot be specified when BillingMode is %s",
                                 is_provisioned ? on_demand.name : provisioned.name,
                                 is_provisioned ? "PROVISIONED" : "PAY_PER_REQUEST");
    if (limit != NULL && limit->number != -1 && (limit->number < 1 || limit->number > PL_DYNAMO_UNITS_MAX))
        return pl_dynamo_invalid(request,
                                 P "MaxReadRequestUnits must be from 1 to %lld, or -1 to remove the override",
                                 (long long)PL_DYNAMO_UNITS_MAX);
    return 0;
}

static int check_index(struct pl_dynamo_request *request, const struct pl_table *table,
                       const struct pl_dynamo_node *given)
{
    struct pl_bytes name = pl_dynamo_get_text(given, "IndexName");
    const struct pl_index *index = pl_table_index(table, name);

    if (index == NULL || !index->global)
        return pl_dynamo_invalid(request, P "The table has no global secondary index %.*s", NAME(name));
    for (const struct pl_dynamo_node *later = given->next; later != NULL; later = later->next)
        if (pl_bytes_equal(pl_dynamo_get_text(later, "IndexName"), name))
            return pl_dynamo_invalid(request, P "Duplicate index name: %.*s", NAME(name));
    return check_units(request, table, given);
}

/* All that the ALTER could refuse is checked here, because by then the region has been added. */
static int check_overrides(struct pl_dynamo_request *request, const struct pl_table *table,
                           const struct pl_dynamo_node *action)
{
    enum { KEY_BYTES_MAX = 2048 };
    struct pl_bytes key = pl_dynamo_get_text(action, "KMSMasterKeyId");
    int rc = pl_dynamo_table_class_check(request, pl_dynamo_get_text(action, "TableClassOverride"));

    if (rc == 0 && pl_table_is_defined_by_module(table))
        rc =
            pl_dynamo_invalid(request, "the table %.*s is defined by %.*s, so its replicas have no overrides",
                              NAME(table->name), NAME(table->module));
    if (rc == 0 && key.len > 0 && (key.len > KEY_BYTES_MAX || memchr(key.data, '\0', key.len) != NULL))
        rc = pl_dynamo_invalid(request, P "KMSMasterKeyId is not the name of a key");
    if (rc == 0)
        rc = check_units(request, table, action);
    for (const struct pl_dynamo_node *at = first_index(action); rc == 0 && at != NULL; at = at->next)
        rc = check_index(request, table, at);
    return rc;
}

static int check_action(struct pl_dynamo_request *request, const struct pl_table *table,
                        const struct pl_dynamo_node *element)
{
    const struct pl_dynamo_node *action = action_of(element);
    int rc;

    if (action == NULL)
        return pl_dynamo_invalid(request,
                                 P "A ReplicationGroupUpdate must have exactly one of Create, Update "
                                   "and Delete");
    rc = check_region(request, table, action);
    if (rc != 0)
        return rc;
    for (const struct pl_dynamo_node *at = first_update(request); at != element; at = at->next) {
        if (action->shape != &update_action && action_of(at)->shape != &update_action)
            return pl_dynamo_invalid(request, "Update table operation with more than one create or delete "
                                              "replica actions not allowed");
        if (pl_bytes_equal(region_of(action_of(at)), region_of(action)))
            return pl_dynamo_invalid(request, P "Only one action is allowed for each replica. Region: %.*s",
                                     NAME(region_of(action)));
    }
    if (has_overrides(action))
        return check_overrides(request, table, action);
    if (action->shape == &update_action)
        return pl_dynamo_invalid(
            request, "There are no actions specified in the Replica Update Action of the request.");
    return 0;
}

/* ---- the patch -------------------------------------------------------------------------------------- */

static void write_units(struct pl_buf *out, const struct pl_dynamo_node *owner)
{
    const struct pl_dynamo_node *read = units_of(owner, true), *limit = units_of(owner, false);

    if (read != NULL)
        pl_buf_append_format(out, "\"read\":%lld", (long long)read->number);
    else if (limit != NULL && limit->number > 0)
        pl_buf_append_format(out, "\"on_demand\":{\"read\":%lld}", (long long)limit->number);
    else if (limit != NULL)
        pl_buf_append_bytes(out, pl_str("\"on_demand\":null"));
}

static void write_name(struct pl_buf *out, struct pl_bytes name)
{
    pl_buf_append(out, ",", out->len > 0 && out->data[out->len - 1] != '{');
    pl_json_write_string(out, name);
    pl_buf_append_byte(out, ':');
}

static void write_overrides(struct pl_buf *out, const struct pl_dynamo_node *action)
{
    pl_buf_append_byte(out, '{');
    write_units(out, action);
    if (pl_dynamo_has(action, "TableClassOverride")) {
        write_name(out, pl_str("table_class"));
        pl_json_write_string(out, pl_dynamo_get_text(action, "TableClassOverride"));
    }
    if (pl_dynamo_has(action, "KMSMasterKeyId")) {
        write_name(out, pl_str("sse"));
        pl_buf_append_bytes(out, pl_str("{\"key\":"));
        pl_json_write_string(out, pl_dynamo_get_text(action, "KMSMasterKeyId"));
        pl_buf_append_byte(out, '}');
    }
    if (first_index(action) != NULL) {
        write_name(out, pl_str("indexes"));
        pl_buf_append_byte(out, '{');
    }
    for (const struct pl_dynamo_node *at = first_index(action); at != NULL; at = at->next) {
        write_name(out, pl_dynamo_get_text(at, "IndexName"));
        pl_buf_append_byte(out, '{');
        write_units(out, at);
        pl_buf_append(out, "}}", at->next == NULL ? 2 : 1);
    }
    pl_buf_append_byte(out, '}');
}

static void write_replicas(struct pl_dynamo_request *request, const cJSON *metadata, struct pl_buf *out)
{
    bool has_begun = false;

    for (const struct pl_dynamo_node *at = first_update(request); at != NULL; at = at->next) {
        const struct pl_dynamo_node *action = action_of(at);

        if (!has_overrides(action) && pl_dynamo_metadata_replica(metadata, region_of(action)) == NULL)
            continue;
        if (!has_begun) {
            write_name(out, pl_str("dynamodb"));
            pl_buf_append_bytes(out, pl_str("{\"replicas\":{"));
        }
        has_begun = true;
        write_name(out, region_of(action));
        if (has_overrides(action))
            write_overrides(out, action);
        else
            pl_buf_append_bytes(out, pl_str("null"));
    }
    pl_buf_append(out, "}}", has_begun ? 2 : 0);
}

/* ---- the steps -------------------------------------------------------------------------------------- */

/* The Create or the Delete; NULL: there are only Updates. */
static const struct pl_dynamo_node *find_command(const struct pl_dynamo_request *request)
{
    for (const struct pl_dynamo_node *at = first_update(request); at != NULL; at = at->next)
        if (action_of(at)->shape != &update_action)
            return action_of(at);
    return NULL;
}

static int begin_command(struct pl_dynamo_request *request, const struct pl_table *table,
                         const struct pl_dynamo_node *action)
{
    char line[sizeof "REGION REMOVE   STREAM" + PL_TABLE_NAME_MAX + PL_REGION_NAME_MAX];

    snprintf(line, sizeof line, "REGION %s %.*s %.*s%s", action->shape == &create_action ? "ADD" : "REMOVE",
             NAME(table->name), NAME(region_of(action)),
             action->shape == &create_action ? " STREAM" : " DROP");
    pl_dynamo_operation(request, PL_OP_REGION_ALTER);
    request->command = pl_arena_copy(&request->arena, pl_str(line));
    return request->command.data == NULL ? PL_ENOMEM : PL_DYNAMO_GO_ON;
}

static int begin_patch(struct pl_dynamo_request *request, const struct pl_table *table)
{
    cJSON *metadata = pl_dynamo_metadata_read(table);
    struct pl_buf *out = &request->bytes;
    struct pl_bytes name;

    if (metadata == NULL)
        return PL_ENOMEM;
    pl_buf_append_byte(out, '{');
    write_replicas(request, metadata, out);
    pl_buf_append_byte(out, '}');
    cJSON_Delete(metadata);
    if (!pl_table_is_defined_by_module(table) && (pl_buf_status(out) != 0 || out->len > sizeof "{}" - 1))
        return pl_dynamo_alter(request, table);
    name = pl_arena_copy(&request->arena, table->name);
    return name.data == NULL ? PL_ENOMEM : pl_dynamo_describe(request, name);
}

int pl_dynamo_replicas_begin(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct pl_dynamo_node *command;
    int rc = 0;

    for (const struct pl_dynamo_node *at = first_update(request); rc == 0 && at != NULL; at = at->next)
        rc = check_action(request, table, at);
    if (rc != 0)
        return rc;
    command = find_command(request);
    return command != NULL ? begin_command(request, table, command) : begin_patch(request, table);
}

int pl_dynamo_replicas_continue(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    int rc = pl_dynamo_find_table(request, &table);

    return rc != 0 ? rc : begin_patch(request, table);
}
