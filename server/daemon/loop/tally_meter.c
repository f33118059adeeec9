/* SPDX-License-Identifier: MIT */
#include "daemon/loop/tally_meter.h"

#include "daemon/loop/loop.h"
#include "node/stats.h"

#include <ctype.h>

/* With this many names of one kind, a name that the loop cannot look up gets no entry, and idle ones lose theirs. */
enum { UNKNOWN_NAMES_MAX = 16384 };

enum existence { EXISTS, GONE, UNKNOWN };

void pl_tally_meter_init(struct pl_tally_meter *meter)
{
    for (int kind = 0; kind < PL_TALLY_KIND_TOTAL; kind++)
        pl_tally_init(&meter->of[kind]);
}

void pl_tally_meter_deinit(struct pl_tally_meter *meter)
{
    for (int kind = 0; kind < PL_TALLY_KIND_TOTAL; kind++)
        pl_tally_deinit(&meter->of[kind]);
}

/* --- what exists --- */

bool pl_tally_is_name(struct pl_bytes text)
{
    if (text.len == 0 || text.len > PL_TABLE_NAME_MAX)
        return false;
    for (size_t i = 0; i < text.len; i++)
        if (!isalnum((unsigned char)text.data[i]) && text.data[i] != '_' && text.data[i] != '.' &&
            text.data[i] != '-')
            return pl_bytes_equal(text, pl_str(PL_EVAL_PROCEDURE));
    return true;
}

/* A cache does not know all tables. A server for tests has further databases, which all loops share. */
static enum existence look_up_table(struct pl_loop *loop, struct pl_bytes name)
{
    const struct pl_tables *tables = loop->options.node == NULL ? NULL : pl_loop_tables(loop);

    if (tables != NULL && pl_tables_find(tables, name) != NULL)
        return EXISTS;
    if (tables == NULL || loop->options.local != NULL)
        return UNKNOWN;
    if (loop->is_spread)
        return tables->catalog_version != 0 ? GONE : UNKNOWN;
    return loop->role == NULL || pl_role_knows_tables(loop->role) ? GONE : UNKNOWN;
}

static enum existence look_up_procedure(struct pl_loop *loop, struct pl_bytes name)
{
    int rc;

    if (pl_bytes_equal(name, pl_str(PL_EVAL_PROCEDURE)))
        return EXISTS;
    rc = loop->options.node == NULL ? PL_ECLOSED : pl_node_find_procedure(loop->options.node, name);
    if (rc == 0)
        return EXISTS;
    return rc == PL_ENOTFOUND ? GONE : UNKNOWN;
}

static enum existence look_up(struct pl_loop *loop, enum pl_tally_kind kind, struct pl_bytes name)
{
    const struct pl_access_keys *keys = &loop->options.settings.access_keys;

    if (kind == PL_TALLY_KEY)
        return keys->count > 0 && pl_access_key_find(keys, name) != NULL ? EXISTS : GONE;
    return kind == PL_TALLY_TABLE ? look_up_table(loop, name) : look_up_procedure(loop, name);
}

bool pl_tally_is_gone(struct pl_loop *loop, enum pl_tally_kind kind, struct pl_bytes name)
{
    return look_up(loop, kind, name) == GONE;
}

/* --- finding entries --- */

struct pl_tally_entry *pl_tally_meter_existing(struct pl_tally_meter *meter, enum pl_tally_kind kind,
                                               struct pl_bytes name)
{
    struct pl_tally_entry *entry = pl_tally_find(&meter->of[kind], name);

    return entry != NULL ? entry : pl_tally_add(&meter->of[kind], name);
}

/* A proof outweighs the lookup, because a follower may not yet have a table that the leader has just created. */
static bool deserves_entry(const struct pl_tally *tally, struct pl_loop *loop, enum pl_tally_kind kind,
                           struct pl_bytes name, bool is_proven)
{
    return pl_tally_is_name(name) &&
           ((is_proven && tally->entries.count < UNKNOWN_NAMES_MAX) || look_up(loop, kind, name) == EXISTS);
}

struct pl_tally_entry *pl_tally_meter_named(struct pl_tally_meter *meter, struct pl_loop *loop,
                                            enum pl_tally_kind kind, struct pl_bytes name, bool is_proven)
{
    struct pl_tally *tally = &meter->of[kind];
    struct pl_tally_entry *entry = meter->last_named;

    if (kind == PL_TALLY_TABLE && entry != NULL && pl_bytes_equal(pl_tally_name(entry), name))
        return entry;
    entry = pl_tally_find(tally, name);
    if (entry == NULL && deserves_entry(tally, loop, kind, name, is_proven))
        entry = pl_tally_add(tally, name);
    if (kind == PL_TALLY_TABLE)
        meter->last_named = entry;
    return entry;
}

/* --- forgetting --- */

struct pruning {
    const struct pl_tally_meter *meter;
    struct pl_loop *loop;
    enum pl_tally_kind kind;
    bool is_full;
};

static bool is_obsolete(void *state, const struct pl_tally_entry *entry)
{
    const struct pruning *pruning = state;
    enum existence existence = look_up(pruning->loop, pruning->kind, pl_tally_name(entry));

    return existence == GONE ||
           (existence == UNKNOWN && pruning->is_full &&
            entry->request_number <= pruning->meter->pruned_request_number[pruning->kind]);
}

void pl_tally_meter_prune(struct pl_tally_meter *meter, struct pl_loop *loop, enum pl_tally_kind kind)
{
    struct pruning pruning = { meter, loop, kind, meter->of[kind].entries.count >= UNKNOWN_NAMES_MAX };

    memset(meter->recent_tables, 0, sizeof meter->recent_tables);
    memset(meter->recent_keys, 0, sizeof meter->recent_keys);
    meter->last_named = NULL;
    pl_tally_remove_if(&meter->of[kind], is_obsolete, &pruning);
    meter->pruned_request_number[kind] = meter->request_number;
}

struct pl_bytes pl_tally_remote_table(struct pl_loop *loop, uint32_t remote_read_id)
{
    const struct pl_tables *tables = remote_read_id == 0 ? NULL : pl_loop_tables(loop);
    const struct pl_table *table = tables == NULL ? NULL : pl_tables_find_owner(tables, remote_read_id);

    return table == NULL ? pl_str("") : table->name;
}
