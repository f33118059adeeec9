/* SPDX-License-Identifier: MIT */
#include "model/partiql/plan.h"
#include "model/partiql/syntax.h"

#include <stdlib.h>

/* ORDER BY, and the order in which the key reads of a SELECT are made. */

static int refuse(const struct pl_partiql_planner *planner, const char *sentence)
{
    return pl_reason_set(planner->why, PL_EINVALID, "%s", sentence);
}

static int check_term(const struct pl_partiql_planner *planner, const struct pl_partiql_term *term)
{
    struct pl_bytes text = term->kind == PL_TERM_PATH ? pl_str("PATH") : term->text;

    if (term->kind != PL_TERM_NAME) {
        pl_reason_set(planner->why, PL_EINVALID,
                      "Argument to ORDER BY must be of type VariableReference. Type: %.*s",
                      PL_PARTIQL_SHOWN(text));
        return pl_partiql_append_position(planner->why, planner->statement->source.text, term->token);
    }
    if (!pl_key_schema_has(planner->keys, text))
        return pl_reason_set(planner->why, PL_EINVALID,
                             "Attribute %.*s in ORDER BY clause must be part of the primary key",
                             PL_PARTIQL_SHOWN(text));
    return 0;
}

int pl_partiql_check_order(const struct pl_partiql_planner *planner)
{
    const struct pl_partiql_term *term = planner->statement->order;
    int rc = 0;

    if (term != NULL && planner->statement->where == NULL)
        return refuse(planner, "Must have WHERE clause in the statement when using ORDER BY clause.");
    for (; term != NULL && rc == 0; term = term->next)
        rc = check_term(planner, term);
    return rc;
}

/* The first term of ORDER BY on that attribute; NULL: none. */
static const struct pl_partiql_term *term_on(const struct pl_partiql_planner *planner,
                                             const struct pl_key_attribute *key)
{
    const struct pl_partiql_term *term = planner->statement->order;

    while (term != NULL && pl_key_schema_find(planner->keys, term->text) != key)
        term = term->next;
    return term;
}

/* ---- several reads ---------------------------------------------------------------------------------- */

struct order {
    const struct pl_partiql_term *by_partition; /* NULL: partitions ascend */
    bool rows_descend;
    bool defers_impossible;                                /* reads with an impossible filter come last */
    struct pl_value partitions[PL_PARTIQL_PARTITIONS_MAX]; /* as it lists them */
    uint32_t partition_count;
};

static struct pl_value partition_of(const struct pl_partiql_read *read)
{
    return read->conditions[0].values[0];
}

/* `partition_count` when the read's partition is not listed yet. */
static uint32_t rank_of(const struct order *order, const struct pl_partiql_read *read)
{
    uint32_t rank = 0;

    while (rank < order->partition_count && !pl_value_equal(order->partitions[rank], partition_of(read)))
        rank++;
    return rank;
}

static int list_partitions(struct order *order, struct pl_partiql_walk *walk, struct pl_reason *why)
{
    for (uint32_t i = 0; i < walk->read_count; i++) {
        uint32_t rank = walk->reads[i].partition_rank = rank_of(order, &walk->reads[i]);

        if (rank == PL_PARTIQL_PARTITIONS_MAX)
            return pl_reason_set(why, PL_EINVALID,
                                 "The partition key may have at most %d values in one statement",
                                 PL_PARTIQL_PARTITIONS_MAX);
        if (rank == order->partition_count)
            order->partitions[order->partition_count++] = partition_of(&walk->reads[i]);
    }
    return 0;
}

static int compare(const void *left, const void *right, void *context)
{
    const struct pl_partiql_read *a = left, *b = right;
    const struct order *order = context;

    if (order->defers_impossible && a->has_impossible_filter != b->has_impossible_filter)
        return a->has_impossible_filter ? 1 : -1;
    if (a->partition_rank == b->partition_rank)
        return order->rows_descend ? pl_bytes_compare(b->low, a->low) : pl_bytes_compare(a->low, b->low);
    return order->by_partition != NULL && order->by_partition->descending
               ? pl_value_compare(partition_of(b), partition_of(a))
               : pl_value_compare(partition_of(a), partition_of(b));
}

static bool begins_before_end(const struct pl_partiql_read *a, const struct pl_partiql_read *b)
{
    return b->high.len == 0 || pl_bytes_compare(a->low, b->high) < 0;
}

/* The reads are sorted, so it is enough to compare neighbours. An empty range such as 5 < sk < 1 is passed over. */
static bool overlap(const struct pl_partiql_walk *walk)
{
    const struct pl_partiql_read *before = NULL;

    for (const struct pl_partiql_read *at = walk->reads; at < walk->reads + walk->read_count; at++) {
        if (!begins_before_end(at, at))
            continue;
        if (before != NULL && before->partition_rank == at->partition_rank && begins_before_end(at, before) &&
            begins_before_end(before, at))
            return true;
        before = at;
    }
    return false;
}

static int sort_reads(const struct pl_partiql_planner *planner, struct pl_partiql_walk *walk)
{
    struct order order = { .by_partition = term_on(planner, planner->keys->partition),
                           .rows_descend = walk->descending };
    int rc = list_partitions(&order, walk, planner->why);

    if (rc != 0)
        return rc;
    qsort_r(walk->reads, walk->read_count, sizeof *walk->reads, compare, &order);
    if (overlap(walk))
        return refuse(planner, "Overlapping conditions with range keys are not supported in where clause");
    if (planner->statement->order != NULL && order.by_partition == NULL && order.partition_count > 1)
        return refuse(planner, "Must have hash key in ORDER BY clause when more than one hash key condition "
                               "specified in WHERE clause.");
    for (uint32_t i = 0; i < walk->read_count; i++)
        order.defers_impossible |= walk->reads[i].has_impossible_filter;
    if (order.defers_impossible)
        qsort_r(walk->reads, walk->read_count, sizeof *walk->reads, compare, &order);
    return 0;
}

int pl_partiql_order_reads(const struct pl_partiql_planner *planner, struct pl_partiql_walk *walk)
{
    const struct pl_partiql_term *by_sort_key = term_on(planner, planner->keys->sort);
    bool ordered = planner->statement->order != NULL;

    if (ordered && walk->read_count == 0)
        return refuse(planner, "Must have at least one non-optional hash key condition in WHERE clause when "
                               "using ORDER BY clause.");
    /* Under an ORDER BY without the sort key, DynamoDB gives the rows of a partition descending. */
    walk->descending = by_sort_key != NULL ? by_sort_key->descending : ordered;
    return walk->read_count > 1 ? sort_reads(planner, walk) : 0;
}
