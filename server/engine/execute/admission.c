/* SPDX-License-Identifier: MIT */
#include "engine/execute/admission.h"

static int throttled_by_table(struct pl_reason *why)
{
    return pl_reason_set(why, PL_ETHROUGHPUT, "%s", pl_error_sentence(PL_ETHROUGHPUT));
}

static int throttled_by_index(struct pl_reason *why)
{
    return pl_reason_set(why, PL_ETHROUGHPUT,
                         "The level of configured provisioned throughput for one or more global secondary "
                         "indexes of the table "
                         "was exceeded. Consider increasing your provisioning level for the "
                         "under-provisioned global secondary "
                         "indexes with the UpdateTable API.");
}

int pl_admission_read(const struct pl_table *table, const struct pl_index *index,
                      const struct pl_clock *clock, struct pl_reason *why)
{
    bool global = index != NULL && index->global;
    struct pl_allowances *allowances = global ? index->allowances : table->allowances;

    if (allowances == NULL || pl_allowance_admits(&allowances->read, pl_clock_monotonic_ns(clock)))
        return 0;
    return global ? throttled_by_index(why) : throttled_by_table(why);
}

int pl_admission_write(const struct pl_table *table, const struct pl_clock *clock, struct pl_reason *why)
{
    if (table->allowances == NULL ||
        pl_allowance_admits(&table->allowances->write, pl_clock_monotonic_ns(clock)))
        return 0;
    return throttled_by_table(why);
}

int pl_admission_indexes(const struct pl_table *table, const struct pl_capacity *touched,
                         const struct pl_clock *clock, struct pl_reason *why)
{
    uint64_t now_ns;

    if (table->allowances == NULL || touched->index_count == 0)
        return 0;
    now_ns = pl_clock_monotonic_ns(clock);
    for (uint32_t i = 0; i < touched->index_count; i++) {
        const struct pl_index *index = pl_table_index(table, touched->indexes[i].name);

        if (index != NULL && index->allowances != NULL &&
            !pl_allowance_admits(&index->allowances->write, now_ns))
            return throttled_by_index(why);
    }
    return 0;
}

bool pl_admission_fills(const struct pl_index *index, const struct pl_clock *clock)
{
    return index->allowances == NULL ||
           pl_allowance_has_any(&index->allowances->write, pl_clock_monotonic_ns(clock));
}

static bool is_enforced(const struct pl_allowances *allowances)
{
    return allowances != NULL && !atomic_load(&allowances->read.described);
}

bool pl_admission_is_enforced(const struct pl_table *table)
{
    bool is_any = is_enforced(table->allowances);

    for (uint32_t i = 0; table->allowances != NULL && i < table->index_count; i++)
        is_any = is_any || is_enforced(table->indexes[i].allowances);
    return is_any;
}

/* ---- charging ----------------------------------------------------------------------------------------- */

struct charge {
    struct pl_allowances *allowances; /* a reference, if the charge is deferred */
    bool writes;
    uint64_t halves;
};

static struct pl_allowance *allowance_of(const struct charge *charge)
{
    return charge->writes ? &charge->allowances->write : &charge->allowances->read;
}

static struct charge *charges_of(const struct pl_deferred_charges *deferred, size_t *count)
{
    *count = deferred->entries.len / sizeof(struct charge);
    return (struct charge *)(void *)deferred->entries.data;
}

/* False: there is no memory. */
static bool defer(struct pl_deferred_charges *deferred, struct charge charge)
{
    size_t count;
    struct charge *all = charges_of(deferred, &count);

    for (size_t i = 0; i < count; i++)
        if (allowance_of(&all[i]) == allowance_of(&charge)) {
            all[i].halves += charge.halves;
            return true;
        }
    pl_buf_append(&deferred->entries, &charge, sizeof charge);
    if (deferred->entries.len == count * sizeof charge)
        return false;
    pl_allowances_ref(charge.allowances);
    return true;
}

static void take(struct charge charge, uint64_t now_ns, struct pl_deferred_charges *deferred)
{
    if (charge.allowances != NULL && charge.halves > 0 && (deferred == NULL || !defer(deferred, charge)))
        pl_allowance_take(allowance_of(&charge), charge.halves, now_ns);
}

void pl_admission_defer(const struct pl_table *table, const struct pl_capacity *used,
                        const struct pl_clock *clock, struct pl_deferred_charges *deferred)
{
    uint64_t of_table = used->table_halves, now_ns;

    if (table->allowances == NULL)
        return;
    now_ns = pl_clock_monotonic_ns(clock);
    for (uint32_t i = 0; i < used->index_count; i++) {
        const struct pl_index *index = pl_table_index(table, used->indexes[i].name);

        if (!used->indexes[i].global)
            of_table += used->indexes[i].halves;
        else if (index != NULL)
            take((struct charge){ index->allowances, used->writes, used->indexes[i].halves }, now_ns,
                 deferred);
    }
    take((struct charge){ table->allowances, used->writes, of_table }, now_ns, deferred);
}

void pl_admission_charge(const struct pl_table *table, const struct pl_capacity *used,
                         const struct pl_clock *clock)
{
    if (table->allowances != NULL)
        pl_admission_defer(table, used, clock, NULL);
}

bool pl_deferred_charges_use_all(const struct pl_deferred_charges *deferred, uint64_t now_ns)
{
    size_t count;
    const struct charge *all = charges_of(deferred, &count);

    for (size_t i = 0; i < count; i++)
        if (!atomic_load(&allowance_of(&all[i])->described) &&
            pl_allowance_left(allowance_of(&all[i]), now_ns) <= (int64_t)all[i].halves)
            return true;
    return false;
}

void pl_deferred_charges_end(struct pl_deferred_charges *deferred, bool charges, const struct pl_clock *clock)
{
    size_t count;
    const struct charge *all = charges_of(deferred, &count);

    for (size_t i = 0; i < count; i++) {
        if (charges)
            take(all[i], pl_clock_monotonic_ns(clock), NULL);
        pl_allowances_unref(all[i].allowances);
    }
    pl_buf_clear(&deferred->entries);
}
