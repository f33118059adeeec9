/* SPDX-License-Identifier: MIT */
#include "node/node_clock.h"

#include "model/global.h"
#include "node/internal.h"

static bool is_compared(const struct pl_node *node)
{
    return node->cluster.clock.wall_ms != NULL;
}

static uint64_t movable_monotonic_ns(void *state)
{
    struct pl_clock view = pl_trusted_clock_view(pl_node_trust(state));

    return pl_clock_monotonic_ns(&view);
}

/* The offset is added last, so the trusted clock sees no step. */
static int64_t movable_wall_ms(void *state)
{
    struct pl_node *node = state;
    struct pl_clock view = pl_trusted_clock_view(&node->trust);

    return pl_clock_wall_ms(&view) + atomic_load(&node->advanced_ms);
}

static int64_t movable_latest_wall_ms(void *state)
{
    struct pl_node *node = state;
    struct pl_clock view = pl_trusted_clock_view(&node->trust);

    return pl_clock_latest_wall_ms(&view) + atomic_load(&node->advanced_ms);
}

void pl_node_init_clock(struct pl_node *node)
{
    struct pl_trusted_clock_options options = {
        .source = is_compared(node) ? node->cluster.clock : node->options.clock,
        .settle_ms = node->options.clock_settle_ms,
        .has_short_runs = !node->options.threads,
        .has_witness = { [PL_WITNESS_NODES] = is_compared(node),
                         [PL_WITNESS_REGIONS] = node->options.settings.regions != NULL },
        .logger = node->options.logger,
        .machine = is_compared(node) ? node->options.clock : (struct pl_clock){ 0 },
    };

    pl_trusted_clock_init(&node->trust, &options);
    node->options.clock = pl_trusted_clock_view(&node->trust);
    if (node->options.has_movable_clock)
        node->options.clock =
            (struct pl_clock){ movable_monotonic_ns, movable_wall_ms, node, movable_latest_wall_ms };
    pl_pending_gaps_init(&node->pending_gaps);
}

int64_t pl_node_wall_ms(const struct pl_node *node)
{
    return pl_clock_wall_ms(&node->options.clock);
}

struct pl_trusted_clock *pl_node_trust(struct pl_node *node)
{
    return &node->trust;
}

/* The regions compare their clocks on one node, but the tables of all nodes have the result. */
enum pl_clock_pause pl_node_explain_clock(struct pl_node *node, char out[PL_CLOCK_EXPLANATION_BYTES])
{
    enum pl_clock_pause pause = pl_trusted_clock_explain(&node->trust, out);
    struct pl_tables *tables = node->options.settings.regions != NULL ? pl_node_tables(node) : NULL;

    for (uint32_t i = 0; tables != NULL && i < tables->count && pause != PL_PAUSES_EXPIRY; i++) {
        const struct pl_table *table = tables->tables[i];

        if (table->expiry_id == 0 || table->global == NULL || !table->global->pauses_expiry)
            continue;
        snprintf(
            out, PL_CLOCK_EXPLANATION_BYTES,
            "expiry in global tables is paused: the clocks of the regions differ. Correct the clock that "
            "is wrong, which REGION LIST shows");
        pause = PL_PAUSES_EXPIRY;
    }
    pl_tables_unref(tables);
    return pause;
}

/* ---- pending gaps ------------------------------------------------------------------------------------- */

struct pl_gap_list pl_node_pending_gaps(struct pl_node *node)
{
    return pl_pending_gaps_list(&node->pending_gaps);
}

void pl_node_hear_gaps(struct pl_node *node, const struct pl_gap_list *gaps)
{
    struct pl_tables *tables;

    if (gaps->count == 0 && pl_node_pending_gaps(node).count == 0)
        return;
    tables = pl_node_tables(node);
    pl_pending_gaps_update(&node->pending_gaps, gaps, tables);
    pl_tables_unref(tables);
}

struct pl_slow_spell pl_node_slow_spell(struct pl_node *node)
{
    return pl_pending_gaps_spell(&node->pending_gaps, pl_node_wall_ms(node));
}

void pl_node_hear_slow_spell(struct pl_node *node, struct pl_slow_spell spell)
{
    pl_pending_gaps_hear_spell(&node->pending_gaps, spell, pl_node_wall_ms(node));
}

/* ---- DIR/clock ---------------------------------------------------------------------------------------- */

/* A program has no tick of its own, and may be killed at any time. */
static void write_at_once(struct pl_pending_gaps *pending)
{
    pl_node_write_clock_file(pl_container_of(pending, struct pl_node, pending_gaps));
}

static bool keeps_last_run(const struct pl_node *node)
{
    return node->options.threads && node->options.clock_settle_ms != 0;
}

/* Only a server inherits doubt, because a program that embeds the engine could never end it. The gaps hold for backups and programs too. */
void pl_node_read_clock_file(struct pl_node *node)
{
    bool has_witness = is_compared(node) || node->options.settings.regions != NULL;
    bool inherits = node->options.threads && (node->options.clock_settle_ms != 0 || has_witness);
    struct pl_clock_file file = pl_clock_file_read(&node->disk, pl_datadir_path(node->dir));

    pl_pending_gaps_update(&node->pending_gaps, &file.gaps, NULL);
    if (inherits || file.spell.until_ms != 0 || file.leaps.count > 0 || !node->options.threads)
        node->clock_file = file;
    if (inherits)
        pl_trusted_clock_inherit(&node->trust, file.suspicion);
    pl_trusted_clock_add_leaps(&node->trust, &file.leaps);
    if (keeps_last_run(node))
        node->last_run = pl_last_run_load(&node->disk, pl_datadir_path(node->dir), &node->trust);
    if (file.spell.until_ms != 0)
        pl_pending_gaps_inherit_spell(&node->pending_gaps, file.spell, pl_node_wall_ms(node));
    if (!node->options.threads)
        node->pending_gaps.added = write_at_once;
}

static bool suspects_times(const struct pl_clock_file *file)
{
    return file->spell.until_ms != 0 || file->gaps.count > 0 || file->leaps.count > 0;
}

/* After a failure the next tick tries again. A program leaves a server's doubt as it is. */
void pl_node_write_clock_file(struct pl_node *node)
{
    struct pl_clock_file next = { .gaps = pl_node_pending_gaps(node),
                                  .spell = pl_node_slow_spell(node),
                                  .leaps = pl_trusted_clock_leaps(&node->trust) };

    if (node->options.threads)
        next.suspicion = pl_trusted_clock_suspicion(&node->trust);
    else if (!node->options.read_only && (suspects_times(&next) || suspects_times(&node->clock_file)))
        next.suspicion = pl_clock_file_read(&node->disk, pl_datadir_path(node->dir)).suspicion;
    else
        return;
    (void)pl_clock_file_update(&node->disk, pl_datadir_path(node->dir), &next, &node->clock_file);
}

void pl_node_write_last_run(struct pl_node *node, bool is_closing)
{
    if (keeps_last_run(node))
        pl_last_run_update(&node->last_run, &node->disk, pl_datadir_path(node->dir), &node->trust,
                           is_closing);
}

/* An item does not show from which clock its expiry time was computed, so only an operator can correct it. */
static void warn_of_expiry(struct pl_node *node)
{
    int64_t step_s = (pl_trusted_clock_step_ms(&node->trust) + 500) / 1000;
    struct pl_tables *tables = step_s > 0 && !node->has_warned_of_expiry ? pl_node_tables(node) : NULL;

    for (uint32_t i = 0; tables != NULL && i < tables->count; i++)
        if (tables->tables[i]->ttl_attribute.len > 0)
            pl_log(node->options.logger, PL_LOG_WARN, "items may expire early",
                   "table %.*s: if the new time is right, expiry times computed before the step are %lld s "
                   "too early. To keep such items, remove the table's ttl before the clock is trusted",
                   (int)tables->tables[i]->name.len, tables->tables[i]->name.data, (long long)step_s);
    node->has_warned_of_expiry = step_s > 0;
    pl_tables_unref(tables);
}

void pl_node_tick_clock(struct pl_node *node)
{
    pl_node_hear_gaps(node, &(struct pl_gap_list){ 0 });
    pl_node_write_clock_file(node);
    pl_node_write_last_run(node, false);
    warn_of_expiry(node);
}
