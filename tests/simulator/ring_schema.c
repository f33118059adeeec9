/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/shard/features.h"

struct ring_schema_change {
    enum pl_operation_name name;
    const char *table, *definition;
    const char *ttl; /* that the table has afterwards */
    bool has_stream;
    uint32_t index_count;
};

static const struct ring_schema_change changes[] = {
    { PL_OP_CREATE, RING_COUNTERS_TABLE,
      "{\"table\":\"Counters\",\"partition_key\":\"P:N\",\"stream\":\"new_image\"}", "", true },
    { PL_OP_CREATE, RING_ACCOUNTS_TABLE,
      "{\"table\":\"Accounts\",\"partition_key\":\"P:N\",\"sort_key\":\"S:N\",\"stream\":\"keys_only\","
      "\"indexes\":{\"ByG\":{\"partition_key\":\"G:N\",\"project\":\"all\"},\"ByW\":{\"sort_key\":\"W:N\","
      "\"project\":\"all\"}},"
      "\"triggers\":{\"steps\":{\"run\":{\"$function\":true}}}}",
      "", true, 2 },
    { PL_OP_ALTER, RING_ACCOUNTS_TABLE,
      "{\"indexes\":{\"ByH\":{\"partition_key\":\"H:N\",\"project\":\"all\"}}}", "", true, 3 },
    { PL_OP_ALTER, RING_ACCOUNTS_TABLE, "{\"indexes\":{\"ByH\":null}}", "", true, 2 },
    { PL_OP_ALTER, RING_COUNTERS_TABLE, "{\"ttl\":\"E\"}", "E", true },
    { PL_OP_ALTER, RING_COUNTERS_TABLE, "{\"ttl\":\"F\"}", "F", true },
    { PL_OP_ALTER, RING_COUNTERS_TABLE, "{\"ttl\":null}", "", true },
    { PL_OP_ALTER, RING_SCRATCH_TABLE, "{\"stream\":\"keys_only\"}", "E", true, 2 },
    { PL_OP_ALTER, RING_SCRATCH_TABLE, "{\"stream\":false}", "E", false, 2 },
    { PL_OP_DROP, RING_SCRATCH_TABLE, "", NULL, false },
    { PL_OP_CREATE, RING_SCRATCH_TABLE,
      "{\"table\":\"Scratch\",\"partition_key\":\"P:N\",\"sort_key\":\"S:N\",\"ttl\":\"E\","
      "\"stream\":\"keys_only\",\"indexes\":{\"ByV\":{\"sort_key\":\"V:N\",\"project\":\"keys_only\"},"
      "\"ByE\":{\"partition_key\":\"E:N\",\"project\":[\"V\"]}}}",
      "E", true, 2 },
};

enum { ADD_ACCOUNTS = 1, ADD_INDEX, DROP_INDEX, OTHERS, CHANGES = sizeof changes / sizeof changes[0] };

/* With RING_UNIQUE. Unique indexes are not in `index_count`. */
static const struct ring_schema_change unique_changes[] = {
    { PL_OP_ALTER, RING_SCRATCH_TABLE,
      "{\"stream\":false,\"indexes\":{\"ByT\":{\"partition_key\":\"T:N\",\"unique\":true}}}", "E", false, 2 },
    { PL_OP_ALTER, RING_SCRATCH_TABLE, "{\"stream\":false,\"indexes\":{\"ByT\":null}}", "E", false, 2 },
};

/* With RING_SCHEDULE. */
static const struct ring_schema_change schedule_changes[] = {
    { PL_OP_CREATE, RING_FATES_TABLE, "{\"table\":\"Fates\",\"partition_key\":\"Id:N\"}", "" },
    { PL_OP_CREATE, RING_CALLS_TABLE, "{\"table\":\"Calls\",\"partition_key\":\"Owner:N\",\"schedule\":true}",
      "", false, 1 },
};

/* Returns `definition`, which has indexes, with ByU as the first of them, and with its local index ranked. */
static const char *add_unique_index(const char *definition)
{
    static const char field[] = "\"indexes\":{";
    static char text[1024];
    const char *rest = strstr(definition, field) + strlen(field), *local = strstr(rest, "\"sort_key\"");

    snprintf(text, sizeof text,
             "%.*s\"ByU\":{\"partition_key\":\"U:N\",\"unique\":true},%.*s\"ranked\":true,%s",
             (int)(rest - definition), definition, (int)(local - rest), rest, local);
    return text;
}

/*
 * For shared ADDs the accounts have no local index. They are all in ByG. ByH is on an attribute that is added to, so it ends the
 * sharing, perhaps while there are holders.
 */
static const char *definition_of(const struct ring *ring, const struct ring_schema_change *change)
{
    if (ring->has_shared_adds && change == &changes[ADD_ACCOUNTS])
        return "{\"table\":\"Accounts\",\"partition_key\":\"P:N\",\"sort_key\":\"S:N\","
               "\"stream\":\"new_and_old_images\",\"indexes\":{\"ByG\":{\"partition_key\":\"S:N\","
               "\"project\":\"all\"},"
               "\"Sparse\":{\"partition_key\":\"G:N\",\"project\":\"all\"}},"
               "\"triggers\":{\"steps\":{\"run\":{\"$function\":true}}}}";
    if (ring->has_shared_adds && change == &changes[ADD_INDEX])
        return "{\"indexes\":{\"ByH\":{\"partition_key\":\"V:N\",\"project\":\"all\"}}}";
    if (ring->has_claims && change->name == PL_OP_CREATE && change->index_count > 0)
        return add_unique_index(change->definition);
    return change->definition;
}

/* Only a Lua module may define a trigger. There is none here, because the tellers take the trigger's steps. */
/* NOLINTBEGIN(bugprone-reserved-identifier) */
int __wrap_pl_definition_check_function(void);

int __wrap_pl_definition_check_function(void)
{
    return 0;
}

/* The same goes for a schedule. */
int __real_pl_table_from_text(struct pl_bytes text, bool functions, struct pl_table **out,
                              struct pl_reason *why);
int __wrap_pl_table_from_text(struct pl_bytes text, bool functions, struct pl_table **out,
                              struct pl_reason *why);

int __wrap_pl_table_from_text(struct pl_bytes text, bool functions, struct pl_table **out,
                              struct pl_reason *why)
{
    return __real_pl_table_from_text(
        text, functions || pl_bytes_equal(text, pl_str(schedule_changes[1].definition)), out, why);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static uint32_t count_indexes(const struct pl_table *table)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->index_count; i++)
        count += !table->indexes[i].has_claims;
    return count;
}

static bool holds(const struct ring_schema_change *change, const struct pl_tables *tables)
{
    const struct pl_table *table = pl_tables_find(tables, pl_str(change->table));

    if (table == NULL || change->name == PL_OP_DROP)
        return table == NULL && change->name == PL_OP_DROP;
    return pl_bytes_equal(table->ttl_attribute, pl_str(change->ttl)) &&
           (table->stream_id != 0) == change->has_stream && count_indexes(table) == change->index_count;
}

void ring_schema_check(struct ring *ring)
{
    for (int p = 0; p < RING_PARTITIONS && ring->schema.is_acknowledged; p++) {
        uint16_t owner = ring->partitions[p].owner;

        if (owner != RING_NOBODY && !holds(ring->schema.change, ring->groups[owner].tables))
            RING_FAIL(ring, "g%u owns partition %d, and lacks a change of %s that was acknowledged", owner, p,
                      ring->schema.change->table);
    }
}

void ring_schema_answered(struct ring *ring, const struct pl_operation *op)
{
    int rc = op->reply.rc;

    if (rc != 0 && rc != PL_ENOTLEADER && rc != PL_EUNSURE && rc != PL_EFULL && rc != PL_ECLOSED &&
        rc != PL_EINUSE && rc != PL_ENOTABLE)
        RING_FAIL(ring, "a schema change gets %s: %s", pl_error_name(rc), pl_reply_sentence(&op->reply));
    ring->schema.node = NULL;
    ring->schema.is_acknowledged = rc == 0;
    ring->schema.is_checked = false;
    ring->schema.due_ms = ring->machines.now_ms + 1 + ring_chance(ring, ring->schema.pause_ms);
    ring->events[RING_SCHEMA_CHANGES] += rc == 0;
    ring->events[RING_SCHEMA_IN_MOVES] += rc == 0 && ring->newest.move_count > 0;
}

/* NULL: none now. */
static const struct ring_schema_change *choose(struct ring *ring, const struct pl_tables *tables)
{
    const struct pl_table *counters = pl_tables_find(tables, pl_str(RING_COUNTERS_TABLE));
    const struct pl_table *accounts = pl_tables_find(tables, pl_str(RING_ACCOUNTS_TABLE));

    if (counters == NULL)
        return changes;
    ring->schema.stream_id = counters->stream_id;
    if (accounts == NULL)
        return &changes[ADD_ACCOUNTS];
    for (size_t i = 0; ring->has_schedule && i < sizeof schedule_changes / sizeof *schedule_changes; i++)
        if (pl_tables_find(tables, pl_str(schedule_changes[i].table)) == NULL)
            return &schedule_changes[i];
    ring->schema.has_accounts = true;
    if (ring->machines.healed || ring->schema.pause_ms == 0)
        return NULL;
    if (pl_tables_find(tables, pl_str(RING_SCRATCH_TABLE)) == NULL)
        return &changes[CHANGES - 1];
    if (ring->has_ballast)
        return NULL;
    if (ring->has_claims && ring_chance(ring, 2) == 0)
        return &unique_changes[pl_table_index(pl_tables_find(tables, pl_str(RING_SCRATCH_TABLE)),
                                              pl_str("ByT")) != NULL];
    if (ring_chance(ring, 3) == 0)
        return &changes[count_indexes(accounts) == changes[ADD_INDEX].index_count ? DROP_INDEX : ADD_INDEX];
    return &changes[OTHERS + ring_chance(ring, CHANGES - 1 - OTHERS)];
}

void ring_schema_pass_ms(struct ring *ring)
{
    struct ring_schema *schema = &ring->schema;
    const struct pl_tables *tables = ring->groups[PL_META_GROUP].tables;
    const struct ring_schema_change *change;
    struct ring_node *node;

    if (!schema->is_checked)
        ring_schema_check(ring); /* the answer came before the turn that has made it true was looked at */
    schema->is_checked = true;
    if (schema->node != NULL || tables == NULL ||
        (schema->has_accounts && ring->machines.now_ms < schema->due_ms))
        return;
    change = choose(ring, tables);
    node = ring_any_node(ring);
    if (change == NULL || !machine_runs(node->machine) ||
        pl_role_lead_term(&ring_port_of(node, PL_META_GROUP)->role) == 0)
        return;
    if (ring_has_new_tables(ring) && (pl_shard_features(node->machine->meta.shard) & PL_FEATURE_NEWEST) == 0)
        return;
    schema->change = change;
    schema->node = node;
    schema->is_acknowledged = false;
    if (ring->newest.group_count > 1 && ring->calm_ms != 0 && ring_chance(ring, 8) == 0) {
        ring->flood_until_ms =
            ring->machines.now_ms + ring_chance(ring, 500); /* the others hear of it late */
        ring->flooded = RING_NOBODY;
    }
    ring_server_change_schema(node, change->name, change->table, definition_of(ring, change));
}
