/* SPDX-License-Identifier: MIT */
#include "model/limiters.h"

#include "base/fields.h"

#include <stdlib.h>

struct pl_limiter {
    uint32_t id;
    struct pl_allowances *allowances; /* a reference */
};

void pl_limiters_init(struct pl_limiters *limiters)
{
    pthread_mutex_init(&limiters->lock, NULL);
}

void pl_limiters_deinit(struct pl_limiters *limiters)
{
    for (uint32_t i = 0; i < limiters->count; i++)
        pl_allowances_unref(limiters->each[i].allowances);
    free(limiters->each);
    pthread_mutex_destroy(&limiters->lock);
}

/* The position of the first limiter whose id is not lower. */
static uint32_t position_of(const struct pl_limiters *limiters, uint32_t id)
{
    uint32_t low = 0, high = limiters->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (limiters->each[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct pl_allowances *find(const struct pl_limiters *limiters, uint32_t id)
{
    uint32_t at = position_of(limiters, id);

    return at < limiters->count && limiters->each[at].id == id ? limiters->each[at].allowances : NULL;
}

/* ---- tables ------------------------------------------------------------------------------------------- */

static bool grow(struct pl_limiters *limiters)
{
    uint32_t capacity = 2 * limiters->capacity + 16;
    struct pl_limiter *each = realloc(limiters->each, capacity * sizeof *each);

    if (each == NULL)
        return false;
    limiters->each = each;
    limiters->capacity = capacity;
    return true;
}

/* NULL: no memory. */
static struct pl_allowances *add(struct pl_limiters *limiters, uint32_t id)
{
    uint32_t at = position_of(limiters, id);
    struct pl_allowances *allowances =
        limiters->count < limiters->capacity || grow(limiters) ? pl_allowances_new() : NULL;

    if (allowances == NULL)
        return NULL;
    allowances->read.is_in_cluster = allowances->write.is_in_cluster = true;
    memmove(limiters->each + at + 1, limiters->each + at, (limiters->count++ - at) * sizeof *limiters->each);
    limiters->each[at] = (struct pl_limiter){ .id = id, .allowances = allowances };
    return allowances;
}

static int share(struct pl_limiters *limiters, uint32_t id, const struct pl_throughput *throughput,
                 struct pl_allowances **to)
{
    struct pl_allowances *allowances;

    if (!throughput->provisioned || *to != NULL)
        return 0;
    allowances = find(limiters, id);
    if (allowances == NULL)
        allowances = add(limiters, id);
    if (allowances == NULL)
        return PL_ENOMEM;
    *to = pl_allowances_ref(allowances);
    return 0;
}

int pl_limiters_share(struct pl_limiters *limiters, struct pl_table *table)
{
    int rc;

    pthread_mutex_lock(&limiters->lock);
    rc = share(limiters, table->id, &table->throughput, &table->allowances);
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++) {
        struct pl_index *index = &table->indexes[i];

        rc = share(limiters, index->id, &index->throughput, &index->allowances);
    }
    pthread_mutex_unlock(&limiters->lock);
    return rc;
}

/* The same group may go back to an older version: it has lost a change that was never committed. */
void pl_limiters_provision(struct pl_limiters *limiters, const struct pl_tables *tables, uint32_t group,
                           bool all_enforced, uint64_t now_ns)
{
    pthread_mutex_lock(&limiters->lock);
    if (tables->catalog_version >= limiters->catalog_version || group == limiters->group) {
        limiters->catalog_version = tables->catalog_version;
        limiters->group = group;
        for (uint32_t i = 0; i < tables->count; i++)
            pl_table_provision(tables->tables[i], all_enforced, now_ns);
    }
    pthread_mutex_unlock(&limiters->lock);
}

/* ---- reports ------------------------------------------------------------------------------------------ */

static void put_report(struct pl_buf *out, const struct pl_allowance_report *report)
{
    pl_fields_put(out, report->units, 8);
    pl_fields_put(out, report->halves, 8);
    pl_fields_put(out, (uint64_t)report->left_ns, 8);
}

static struct pl_allowance_report take_report(struct pl_fields *in)
{
    struct pl_allowance_report report;

    report.units = pl_fields_take_u64(in);
    report.halves = pl_fields_take_u64(in);
    report.left_ns = (int64_t)pl_fields_take_u64(in);
    return report;
}

static void report_limiter(const struct pl_limiter *limiter, uint64_t now_ns, struct pl_buf *out)
{
    struct pl_allowance_report read, write;
    bool has_read = pl_allowance_report(&limiter->allowances->read, now_ns, &read);
    bool has_written = pl_allowance_report(&limiter->allowances->write, now_ns, &write);

    if (!has_read && !has_written)
        return;
    pl_fields_put(out, limiter->id, 4);
    put_report(out, &read);
    put_report(out, &write);
}

void pl_limiters_report(struct pl_limiters *limiters, uint64_t now_ns, struct pl_buf *out)
{
    uint32_t kept = 0;

    pthread_mutex_lock(&limiters->lock);
    for (uint32_t i = 0; i < limiters->count; i++) {
        struct pl_limiter limiter = limiters->each[i];

        report_limiter(&limiter, now_ns, out);
        if (atomic_load(&limiter.allowances->references) > 1)
            limiters->each[kept++] = limiter;
        else
            pl_allowances_unref(limiter.allowances);
    }
    limiters->count = kept;
    pthread_mutex_unlock(&limiters->lock);
}

void pl_limiters_hear(struct pl_limiters *limiters, struct pl_bytes report, uint64_t now_ns)
{
    struct pl_fields in = { .rest = report };

    pthread_mutex_lock(&limiters->lock);
    while (in.rest.len > 0 && !in.failed) {
        struct pl_allowances *allowances = find(limiters, pl_fields_take_u32(&in));
        struct pl_allowance_report read = take_report(&in);
        struct pl_allowance_report write = take_report(&in);

        if (allowances == NULL || in.failed)
            continue;
        pl_allowance_hear(&allowances->read, &read, now_ns);
        pl_allowance_hear(&allowances->write, &write, now_ns);
    }
    pthread_mutex_unlock(&limiters->lock);
}
