/* SPDX-License-Identifier: MIT */
#include "engine/region/view.h"

#include "engine/catalog/schema_region.h"
#include "engine/region/notes.h"
#include "engine/region/settings.h"

enum { PARTITIONS_MAX = 4096 };

/* ---- lists -------------------------------------------------------------------------------------------- */

const struct pl_incarnation *pl_region_next_other(const struct pl_global *global,
                                                  const struct pl_incarnation *previous)
{
    for (size_t i = previous == NULL ? 0 : (size_t)(previous - global->incarnations) + 1;
         i < global->incarnation_count; i++)
        if (!global->incarnations[i].is_removed && global->incarnations[i].id != global->own)
            return &global->incarnations[i];
    return NULL;
}

const struct pl_incarnation *pl_region_find_live(const struct pl_global *global, struct pl_bytes region)
{
    for (uint32_t i = 0; global != NULL && i < global->incarnation_count; i++)
        if (!global->incarnations[i].is_removed && pl_bytes_equal(global->incarnations[i].region, region))
            return &global->incarnations[i];
    return NULL;
}

bool pl_region_is_removed(const struct pl_global *global, uint64_t id)
{
    const struct pl_incarnation *entry = pl_global_find(global, id);

    return entry != NULL && entry->is_removed;
}

bool pl_region_is_same(const struct pl_global *a, const struct pl_global *b)
{
    struct pl_buf x = { 0 }, y = { 0 };
    bool is_same;

    if (a == NULL)
        return false;
    pl_global_encode(a, &x);
    pl_global_encode(b, &y);
    is_same = !x.failed && !y.failed && pl_bytes_equal(pl_buf_view(&x), pl_buf_view(&y));
    pl_buf_deinit(&x);
    pl_buf_deinit(&y);
    return is_same;
}

bool pl_region_is_named(const struct pl_table *table, struct pl_bytes region)
{
    for (uint32_t i = 0; i < table->region_count; i++)
        if (pl_bytes_equal(table->regions[i], region))
            return true;
    return false;
}

bool pl_region_is_expected(const struct pl_table *table, struct pl_bytes region)
{
    return pl_region_find_live(table->global, region) != NULL || pl_region_is_named(table, region);
}

bool pl_region_is_wanted(const struct pl_regions *regions, const struct pl_table *table)
{
    return regions->options.name_count > 0 && pl_region_is_named(table, regions->options.name);
}

bool pl_region_replaces_table(const struct pl_table *table)
{
    return table->origin.source_id != 0 && pl_bytes_equal(table->origin.table_name, table->name);
}

bool pl_region_wants_to_found(const struct pl_regions *regions, const struct pl_table *table)
{
    struct pl_reason why;

    return !pl_region_has_incarnation(table) && pl_region_is_wanted(regions, table) &&
           !pl_region_replaces_table(table) && pl_schema_check_may_be_global(table, &why) == 0;
}

/* A founder's own entry is active from the start, unless it has given way to another region. */
static bool has_given_way(const struct pl_global *global)
{
    return global->own != 0 && global->own == global->founder &&
           pl_global_find(global, global->own)->state == PL_GLOBAL_JOINING;
}

/* Empty: --regions has all regions that have joined the table. */
static struct pl_bytes find_unlinked(const struct pl_regions *regions, const struct pl_global *global)
{
    for (const struct pl_incarnation *other = NULL; (other = pl_region_next_other(global, other)) != NULL;)
        if (pl_regions_index(regions, other->region) == PL_REGION_UNKNOWN)
            return other->region;
    return pl_str("");
}

void pl_region_find_obstacle(const struct pl_regions *regions, const struct pl_table *table,
                             struct pl_reason *why)
{
    const struct pl_global *global = table->global;
    struct pl_bytes unlinked = global != NULL ? find_unlinked(regions, global) : pl_str("");

    why->text[0] = '\0';
    if (global == NULL && table->region_count > 0 && !pl_region_is_named(table, regions->options.name))
        pl_reason_set(why, 0, "its regions do not include %.*s, so writes here are not replicated",
                      PL_SHOWN(regions->options.name));
    else if (global != NULL && global->state == PL_GLOBAL_DETACHED && !global->is_dropped &&
             has_given_way(global))
        pl_reason_set(
            why, 0,
            "it has items of its own, and another region has made it global: export them, run perilune "
            "region rejoin %.*s --discard, and import them",
            PL_SHOWN(table->name));
    else if (global != NULL && global->state == PL_GLOBAL_DETACHED && !global->is_dropped)
        pl_reason_set(why, 0, "%s: perilune region rejoin %.*s --discard replaces its items with the others'",
                      pl_region_is_removed(global, global->own) ? "this region was removed"
                                                                : "it is from a backup or an old directory",
                      PL_SHOWN(table->name));
    else if (unlinked.len > 0 && global->state != PL_GLOBAL_DETACHED)
        pl_reason_set(why, 0, "nothing is replicated with %.*s: restart this server with it in --regions",
                      PL_SHOWN(unlinked));
}

/* Others' opinion of the own state is ignored, because `global->state` has it. */
static struct pl_incarnation advanced(const struct pl_global *global, struct pl_incarnation entry,
                                      const struct pl_incarnation *news)
{
    entry.is_removed = entry.is_removed || news->is_removed;
    if (entry.id != global->own && news->state > entry.state)
        entry.state = news->state;
    return entry;
}

static int merge_list(struct pl_flow *flow, struct pl_global *global, const struct pl_incarnation *news,
                      uint32_t news_count, struct pl_reason *why)
{
    const struct pl_incarnation *old = global->incarnations;
    struct pl_incarnation *list =
        pl_arena_zalloc(&flow->arena, global->incarnation_count + news_count, sizeof *list);
    uint32_t count = 0;

    if (list == NULL)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    for (uint32_t i = 0, k = 0; i < global->incarnation_count || k < news_count;)
        if (k == news_count || (i < global->incarnation_count && old[i].id < news[k].id))
            list[count++] = old[i++];
        else if (i == global->incarnation_count || news[k].id < old[i].id)
            list[count++] = news[k++];
        else
            list[count++] = advanced(global, old[i++], &news[k++]);
    if (count > PL_INCARNATIONS_MAX)
        return pl_reason_set(why, PL_ELIMIT, "regions can join %.*s at most %d times", PL_SHOWN(flow->name),
                             PL_INCARNATIONS_MAX);
    global->incarnations = list;
    global->incarnation_count = count;
    if (pl_region_is_removed(global, global->own))
        global->state = PL_GLOBAL_DETACHED;
    return 0;
}

int pl_region_merge_entry(struct pl_flow *flow, struct pl_global *global, struct pl_incarnation entry,
                          struct pl_reason *why)
{
    return merge_list(flow, global, &entry, 1, why);
}

int pl_region_remove(struct pl_flow *flow, struct pl_global *global, uint64_t id, struct pl_reason *why)
{
    struct pl_incarnation entry = *pl_global_find(global, id);

    entry.is_removed = true;
    return merge_list(flow, global, &entry, 1, why);
}

/* A reply can take longer than leaving and rejoining together. The flow then cannot store what it concludes. */
static bool has_table_changed(const struct pl_flow *flow)
{
    const struct pl_regions_driver *driver = &flow->regions->options.driver;
    struct pl_tables *tables = driver->tables(driver->state);
    const struct pl_table *now = tables != NULL ? pl_tables_find(tables, flow->name) : NULL;
    bool has_changed = now == NULL || now->id != flow->table->id || now->version != flow->table->version;

    pl_tables_unref(tables);
    return has_changed;
}

/* A detached table may be an old copy. All that it can say is that it has left. */
int pl_region_merge(struct pl_flow *flow, struct pl_global *global, const struct pl_region_view *view,
                    struct pl_reason *why)
{
    const struct pl_global *theirs = &view->global;

    if (!pl_region_is_related(global, view) || global->state == PL_GLOBAL_DETACHED ||
        pl_region_is_removed(global, theirs->own))
        return 0;
    /* A region that leaves can hear of its own removal in a reply that overtakes its last step. */
    if (theirs->state != PL_GLOBAL_DETACHED && global->state != PL_GLOBAL_LEAVING &&
        pl_region_is_removed(theirs, global->own) && !has_table_changed(flow))
        pl_log(flow->regions->options.logger, PL_LOG_ERROR, "a global table is detached",
               "%.*s: %.*s says that this region was removed. That was done with --force, or this data "
               "directory is an old copy",
               PL_SHOWN(flow->name), PL_SHOWN(pl_global_own_region(theirs)));
    if (theirs->state != PL_GLOBAL_DETACHED)
        return merge_list(flow, global, theirs->incarnations, theirs->incarnation_count, why);
    if (pl_region_is_removed(theirs, theirs->own))
        return merge_list(flow, global, pl_global_find(theirs, theirs->own), 1, why);
    return 0;
}

/* ---- messages ----------------------------------------------------------------------------------------- */

static void put_keys(struct pl_buf *out, const struct pl_key_schema *keys)
{
    pl_buf_append_format(out, "%.*s:%s", PL_SHOWN(keys->partition[0].name),
                         pl_type_name(keys->partition[0].type));
    if (keys->sort_count > 0)
        pl_buf_append_format(out, " and %.*s:%s", PL_SHOWN(keys->sort[0].name),
                             pl_type_name(keys->sort[0].type));
}

int pl_region_view_check_keys(const struct pl_flow *flow, const struct pl_region_view *view,
                              struct pl_bytes region, struct pl_reason *why)
{
    struct pl_buf keys = { 0 };
    int rc = 0;

    put_keys(&keys, &flow->table->keys);
    if (keys.failed)
        rc = pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    else if (!pl_bytes_equal(pl_buf_view(&keys), view->keys))
        rc = pl_reason_set(why, PL_EINVALID, "%.*s in %.*s has other keys: %.*s, and not %.*s as in %.*s",
                           PL_SHOWN(flow->name), PL_SHOWN(region), PL_SHOWN(view->keys), PL_SHOWN(keys),
                           PL_SHOWN(flow->regions->options.name));
    pl_buf_deinit(&keys);
    return rc;
}

static void write_global(struct pl_buf *out, const struct pl_global *global)
{
    pl_message_put_text(out, "state", pl_str(pl_global_state_name(global->state)));
    pl_message_put_number(out, "incarnation", global->own);
    pl_message_put_number(out, "founder", global->founder);
    pl_message_put_number(out, "token", pl_region_notes_of(global).token);
    pl_message_put_number(out, "settings_us", global->settings_at.time_us);
    pl_message_put_number(out, "settings_by", global->settings_at.incarnation);
    pl_message_open(out, "incarnations", '[');
    for (uint32_t i = 0; i < global->incarnation_count; i++) {
        const struct pl_incarnation *entry = &global->incarnations[i];
        bool is_own = entry->id == global->own && global->state != PL_GLOBAL_DETACHED;

        pl_message_open(out, NULL, '{');
        pl_message_put_number(out, "id", entry->id);
        pl_message_put_text(out, "region", entry->region);
        pl_message_put_number(out, "partitions", entry->partition_count);
        pl_message_put_text(out, "state",
                            pl_str(pl_global_state_name(is_own ? global->state : entry->state)));
        if (entry->is_removed)
            pl_message_put_flag(out, "removed", true);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, ']');
}

uint64_t pl_region_code_hash(const struct pl_flow *flow)
{
    const struct pl_regions_options *options = &flow->regions->options;
    uint64_t stored = flow->table->code_hash;

    return options->own_code_hash != NULL ? options->own_code_hash(options->driver.state, stored) : stored;
}

void pl_region_view_write(struct pl_flow *flow)
{
    const struct pl_table *table = flow->table;
    struct pl_buf keys = { 0 };

    if (table == NULL)
        return;
    put_keys(&keys, &table->keys);
    pl_message_put_text(&flow->out, "keys", pl_buf_view(&keys));
    flow->out.failed |= keys.failed;
    pl_buf_deinit(&keys);
    if (pl_table_is_defined_by_module(table)) {
        pl_message_put_number(&flow->out, "module", pl_region_module_hash(table));
        pl_message_put_number(&flow->out, "code", pl_region_code_hash(flow));
    } else if (table->is_attached) {
        pl_message_put_flag(&flow->out, "attached", true);
        pl_message_put_number(&flow->out, "code", pl_region_code_hash(flow));
    }
    if (pl_region_wants_to_found(flow->regions, table))
        pl_message_put_flag(&flow->out, "founds", true);
    if (pl_region_is_undecided(table))
        pl_message_put_flag(&flow->out, "undecided", true);
    if (table->global != NULL && table->global->own != 0)
        write_global(&flow->out, table->global);
}

void pl_region_view_exchange(struct pl_flow *flow, const char *word, struct pl_bytes region, bool counts)
{
    pl_flow_begin_request(flow, word, region);
    pl_region_view_write(flow);
    if (counts)
        pl_message_put_flag(&flow->out, "count", true);
    pl_flow_send(flow, region);
}

void pl_region_view_overrule(struct pl_flow *flow, struct pl_bytes region)
{
    pl_flow_begin_request(flow, "SYNC", region);
    pl_region_view_write(flow);
    pl_message_put_flag(&flow->out, "count", true);
    pl_message_put_flag(&flow->out, "overrules", true);
    pl_flow_send(flow, region);
}

static enum pl_global_state read_state(struct pl_region_message *message, enum pl_global_state last)
{
    struct pl_bytes name = pl_message_text(message, "state");

    for (enum pl_global_state state = PL_GLOBAL_JOINING; state <= last; state++)
        if (pl_bytes_equal(name, pl_str(pl_global_state_name(state))))
            return state;
    message->is_malformed = true;
    return PL_GLOBAL_JOINING;
}

/* Names are copied, because a merged list outlives the reply that it came with. */
static int read_list(struct pl_flow *flow, struct pl_region_message *message, struct pl_global *global)
{
    struct pl_bytes rest = pl_message_list(message, "incarnations");
    struct pl_incarnation *list;
    struct pl_region_message entry;
    uint32_t count = 0;

    for (struct pl_bytes all = rest; count < PL_INCARNATIONS_MAX && pl_message_take_object(&all, &entry);)
        count++;
    list = pl_arena_zalloc(&flow->arena, count + 1, sizeof *list);
    if (list == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < count && pl_message_take_object(&rest, &entry); i++) {
        list[i].id = pl_message_number(&entry, "id", UINT64_MAX);
        list[i].region = pl_arena_copy(&flow->arena, pl_message_text(&entry, "region"));
        list[i].partition_count = (uint32_t)pl_message_number(&entry, "partitions", PARTITIONS_MAX);
        list[i].state = read_state(&entry, PL_GLOBAL_LEAVING);
        list[i].is_removed = pl_message_flag(&entry, "removed");
        if (list[i].region.data == NULL)
            return PL_ENOMEM;
        pl_message_require(message, !entry.is_malformed && list[i].id > (i == 0 ? 0 : list[i - 1].id) &&
                                        pl_region_name_is_valid(list[i].region) &&
                                        __builtin_popcount(list[i].partition_count) == 1);
    }
    pl_message_require(message, rest.len == 0);
    global->incarnations = list;
    global->incarnation_count = count;
    return 0;
}

int pl_region_view_read(struct pl_flow *flow, struct pl_region_message *message, struct pl_bytes region,
                        struct pl_region_view *out, struct pl_reason *why)
{
    struct pl_global *global = &out->global;

    *out = (struct pl_region_view){
        .exists = pl_message_has(message, "keys"),
        .has_module = pl_message_has(message, "module"),
        .is_attached = pl_message_has(message, "attached"),
        .wants_to_found = pl_message_has(message, "founds"),
        .is_undecided = pl_message_has(message, "undecided"),
        .keys = pl_message_text(message, "keys"),
        .definition_hash = pl_message_number(message, "module", UINT64_MAX),
        .code_hash = pl_message_number(message, "code", UINT64_MAX),
        .settings = pl_message_text(message, "settings"),
        .stamps = pl_message_binary(message, "stamps"),
        .obstacle = pl_message_text(message, "obstacle"),
        .token = pl_message_number(message, "token", UINT64_MAX),
        .your_token = pl_message_number(message, "your_token", UINT64_MAX),
        .items = pl_message_number(message, "items", UINT64_MAX),
        .global.own = pl_message_number(message, "incarnation", UINT64_MAX),
    };
    if (global->own != 0) {
        global->state = read_state(message, PL_GLOBAL_DETACHED);
        global->founder = pl_message_number(message, "founder", UINT64_MAX);
        global->settings_at.time_us = pl_message_number(message, "settings_us", PL_TIME_US_MAX - 1);
        global->settings_at.incarnation = pl_message_number(message, "settings_by", UINT64_MAX);
        if (read_list(flow, message, global) != 0)
            return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
        pl_message_require(message, out->exists && pl_global_find(global, global->founder) != NULL &&
                                        pl_bytes_equal(pl_global_own_region(global), region));
    }
    if (message->is_malformed)
        return pl_reason_set(why, PL_EINVALID, "what %.*s says about %.*s is malformed", PL_SHOWN(region),
                             PL_SHOWN(flow->name));
    return 0;
}

int pl_region_view_of(struct pl_flow *flow, struct pl_bytes region, struct pl_region_view *out,
                      struct pl_reason *why)
{
    struct pl_region_call *call = pl_flow_call_to(flow, region);

    *out = (struct pl_region_view){ 0 };
    if (call->rc != 0)
        return pl_flow_explain(call, region, why);
    return pl_region_view_read(flow, &call->reply, region, out, why);
}
