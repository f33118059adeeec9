/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/consumed.h"

#include "model/json/json.h"

/* Units are doubles: 3 halves are 1.5. */
static void write_units(struct pl_buf *out, const char *name, uint64_t halves)
{
    pl_buf_append_format(out, "\"%s\":%llu.%c", name, (unsigned long long)(halves / 2),
                         halves % 2 == 0 ? '0' : '5');
}

/* A transaction repeats the units as `besides`, which is NULL otherwise. */
static void write_both_units(struct pl_buf *out, uint64_t halves, const char *besides)
{
    write_units(out, "CapacityUnits", halves);
    if (besides == NULL)
        return;
    pl_buf_append_byte(out, ',');
    write_units(out, besides, halves);
}

enum index_kind { GLOBAL, LOCAL, VECTOR };

static void write_indexes(struct pl_buf *out, const struct pl_capacity *capacity, enum index_kind kind,
                          const char *besides)
{
    static const char *const members[] = { [GLOBAL] = ",\"GlobalSecondaryIndexes\":{",
                                           [LOCAL] = ",\"LocalSecondaryIndexes\":{",
                                           [VECTOR] = ",\"VectorIndexes\":{" };
    bool first = true;

    for (uint32_t i = 0; i < capacity->index_count; i++) {
        const struct pl_index_capacity *index = &capacity->indexes[i];

        if (kind != (index->vector_bytes > 0 ? VECTOR : index->global ? GLOBAL : LOCAL))
            continue;
        pl_buf_append_bytes(out, pl_str(first ? members[kind] : ","));
        pl_json_write_string(out, index->name);
        pl_buf_append_bytes(out, pl_str(":{"));
        if (kind == VECTOR)
            pl_buf_append_format(out, "\"VectorWriteRequestBytes\":%u.0", index->vector_bytes);
        else
            write_both_units(out, index->halves, besides);
        pl_buf_append_byte(out, '}');
        first = false;
    }
    if (!first)
        pl_buf_append_byte(out, '}');
}

static void write_consumed(struct pl_buf *out, struct pl_bytes table, const struct pl_capacity *capacity,
                           enum pl_capacity_report report, const char *besides)
{
    pl_buf_append_bytes(out, pl_str("{\"TableName\":"));
    pl_json_write_string(out, table);
    pl_buf_append_byte(out, ',');
    write_both_units(out, pl_capacity_total(capacity), besides);
    if (report == PL_CAPACITY_INDEXES) {
        pl_buf_append_bytes(out, pl_str(",\"Table\":{"));
        write_both_units(out, capacity->table_halves, besides);
        pl_buf_append_byte(out, '}');
        for (enum index_kind kind = GLOBAL; kind <= VECTOR; kind++)
            write_indexes(out, capacity, kind, besides);
    }
    pl_buf_append_byte(out, '}');
}

void pl_dynamo_consumed_write(struct pl_buf *out, struct pl_bytes table, const struct pl_capacity *capacity,
                              enum pl_capacity_report report)
{
    write_consumed(out, table, capacity, report, NULL);
}

void pl_dynamo_consumed_write_transaction(struct pl_buf *out, struct pl_bytes table,
                                          const struct pl_capacity *capacity, enum pl_capacity_report report)
{
    write_consumed(out, table, capacity, report,
                   capacity->writes ? "WriteCapacityUnits" : "ReadCapacityUnits");
}

bool pl_dynamo_has_collections(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_is_local(&table->indexes[i]))
            return true;
    return false;
}

/* The size of the collection, as a range of gigabytes. */
void pl_dynamo_metrics_write(struct pl_buf *out, const struct pl_operation *op)
{
    unsigned long long gigabytes = op->reply.has_collection ? op->reply.collection_bytes >> 30 : 0;
    struct pl_bytes name = op->plan.table->keys.partition[0].name;
    struct pl_value value;

    pl_buf_append_bytes(out, pl_str("{\"ItemCollectionKey\":{"));
    if (pl_item_find(op->asked.item, name, &value)) {
        pl_json_write_string(out, name);
        pl_buf_append_byte(out, ':');
        pl_json_write_value(out, PL_JSON_TYPED, value);
    }
    pl_buf_append_format(out, "},\"SizeEstimateRangeGB\":[%llu.0,%llu.0]}", gigabytes, gigabytes + 1);
}

static bool has_written(const struct pl_operation *op, struct pl_bytes table)
{
    return op->name != PL_OP_CONDITION_CHECK && op->reply.rc == 0 &&
           pl_bytes_equal(op->asked.table_name, table);
}

/* The last write to a collection knows its size. */
static bool is_last_of_collection(const struct pl_operation *op, const struct pl_operation *end)
{
    struct pl_bytes name = op->plan.table->keys.partition[0].name;
    struct pl_value own, other;

    for (const struct pl_operation *at = op + 1; at < end; at++)
        if (has_written(at, op->asked.table_name) && pl_item_find(op->asked.item, name, &own) &&
            pl_item_find(at->asked.item, name, &other) && pl_value_equal(own, other))
            return false;
    return true;
}

void pl_dynamo_collections_write(struct pl_buf *out, struct pl_bytes table, const struct pl_operation *writes,
                                 uint32_t count)
{
    bool any = false;

    pl_json_write_string(out, table);
    pl_buf_append_bytes(out, pl_str(":["));
    for (const struct pl_operation *at = writes; at < writes + count; at++) {
        if (!has_written(at, writes->asked.table_name) || !is_last_of_collection(at, writes + count))
            continue;
        pl_buf_append(out, ",", any);
        pl_dynamo_metrics_write(out, at);
        any = true;
    }
    pl_buf_append_byte(out, ']');
}
