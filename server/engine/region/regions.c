/* SPDX-License-Identifier: MIT */
#include "engine/region/internal.h"

#include "base/text.h"
#include "engine/region/channel.h"
#include "engine/region/confirm.h"
#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"
#include "engine/region/quiet.h"

#include <stdlib.h>

enum {
    HELLO_MS = 1000,
    ROUND_MS = 30000,
    PAGE_ROWS = 2048,
    MEMORY_BYTES = 64 << 20,
    HELLO_PERIOD = 10, /* in tenths of `hello_ms`, as the next two */
    HELLO_RETRY = 2,
    HELLO_TIMEOUT = 50,
};

int pl_regions_new(const struct pl_regions_options *options, struct pl_regions **out)
{
    struct pl_regions *regions = calloc(1, sizeof *regions + options->name_count * sizeof regions->links[0]);
    struct pl_regions_limits *limits;

    if (regions == NULL)
        return PL_ENOMEM;
    regions->options = *options;
    limits = &regions->options.limits;
    limits->hello_ms = limits->hello_ms >= 10 ? limits->hello_ms : HELLO_MS;
    limits->round_ms = limits->round_ms != 0 ? limits->round_ms : ROUND_MS;
    limits->page_rows = limits->page_rows != 0 ? limits->page_rows : PAGE_ROWS;
    limits->memory_bytes = limits->memory_bytes != 0 ? limits->memory_bytes : MEMORY_BYTES;
    for (uint32_t i = 0; i < options->name_count; i++)
        regions->links[i] =
            (struct pl_region_link){ .regions = regions, .heard_ms = pl_regions_now_ms(regions) };
    *out = regions;
    return 0;
}

/* ---- names and problems ------------------------------------------------------------------------------- */

int pl_regions_index(const struct pl_regions *regions, struct pl_bytes name)
{
    if (pl_bytes_equal(name, regions->options.name))
        return PL_REGION_SELF;
    for (uint32_t i = 0; i < regions->options.name_count; i++)
        if (pl_bytes_equal(name, regions->options.names[i]))
            return (int)i;
    return PL_REGION_UNKNOWN;
}

int pl_regions_refuse_name(const struct pl_regions *regions, struct pl_bytes name, struct pl_reason *why)
{
    const struct pl_bytes *closest = NULL;
    uint32_t least = 3;

    for (uint32_t i = 0; i < regions->options.name_count; i++)
        if (pl_text_distance(name, regions->options.names[i]) < least) {
            closest = &regions->options.names[i];
            least = pl_text_distance(name, *closest);
        }
    name = pl_bytes_shortened(name, PL_REGION_NAME_MAX);
    if (closest == NULL)
        return pl_reason_set(why, PL_EINVALID, "there is no region %.*s in --regions", PL_SHOWN(name));
    return pl_reason_set(why, PL_EINVALID, "there is no region %.*s in --regions: did you mean %.*s?",
                         PL_SHOWN(name), PL_SHOWN(*closest));
}

/* True if that changes it. */
static bool set_problem(char *problem, const char *text)
{
    struct pl_bytes shortened = pl_bytes_shortened(pl_str(text), PL_REGION_PROBLEM_MAX - 1);

    if (pl_bytes_equal(shortened, pl_str(problem)))
        return false;
    memcpy(problem, shortened.data, shortened.len);
    problem[shortened.len] = '\0';
    return true;
}

void pl_regions_note_problem(const struct pl_regions *regions, struct pl_bytes table, char *problem,
                             const char *text)
{
    if (set_problem(problem, text) && problem[0] != '\0')
        pl_log(regions->options.logger, PL_LOG_WARN, "a global table waits", "%.*s: %s", PL_SHOWN(table),
               problem);
}

/* ---- links -------------------------------------------------------------------------------------------- */

/* A region that differs counts until it is heard again. Only the link that has just answered can confirm the present time. */
static void report_clocks(const struct pl_region_link *link, int64_t own_ms)
{
    const struct pl_regions *regions = link->regions;
    int support = 0;

    for (uint32_t i = 0; i < regions->options.name_count; i++)
        support += regions->links[i].clocks_differ ? -1 : regions->links[i].is_up;
    if (support < 0)
        pl_trusted_clock_compare(regions->options.trust, PL_WITNESS_REGIONS, PL_COMPARISON_DIFFERS, 0);
    else if (!link->clocks_differ)
        pl_trusted_clock_compare(regions->options.trust, PL_WITNESS_REGIONS, PL_COMPARISON_AGREES, own_ms);
}

/* An operator overrules the regions that cannot be asked again. */
static void heed_clock_confirmation(struct pl_regions *regions)
{
    unsigned confirmations = pl_trusted_clock_confirmations(regions->options.trust);

    for (uint32_t i = 0; confirmations != regions->clock_confirmations && i < regions->options.name_count;
         i++)
        if (!regions->links[i].is_up) {
            regions->links[i].clocks_differ = false;
            regions->links[i].is_clock_known = true;
        }
    regions->clock_confirmations = confirmations;
}

/* The other clock was read at some time during the round trip, so half of that is allowed for. */
static void compare_clocks(struct pl_region_link *link, struct pl_bytes name, int64_t clock_ms,
                           int64_t trip_ms)
{
    const struct pl_regions_options *options = &link->regions->options;
    int64_t own_ms = pl_clock_wall_ms(&options->clock);
    bool differed = link->clocks_differ;

    link->clock_ahead_ms = clock_ms + trip_ms / 2 - own_ms;
    link->clocks_differ = llabs(link->clock_ahead_ms) > PL_CLOCK_STEP_MS + trip_ms / 2;
    link->is_clock_known = true;
    pl_trusted_clock_note_lead(options->trust, -link->clock_ahead_ms);
    report_clocks(link, own_ms);
    if (link->clocks_differ && !differed)
        pl_log(options->logger, PL_LOG_WARN, "the clocks differ",
               "the clock of %.*s is %lld s %s this one, so items of the tables that it shares do not expire",
               PL_SHOWN(name), llabs(link->clock_ahead_ms) / 1000,
               link->clock_ahead_ms > 0 ? "ahead of" : "behind");
}

static void greeted(struct pl_region_call *call)
{
    struct pl_region_link *link = call->owner;
    const struct pl_regions_options *options = &link->regions->options;
    struct pl_bytes name = options->names[call->region];
    int64_t clock_ms = (int64_t)pl_message_number(&call->reply, "clock_ms", PL_TIME_US_MAX / 1000);
    uint64_t now_ms = pl_regions_now_ms(link->regions);
    bool was_up = link->is_up;

    link->is_up = call->rc == 0;
    pl_region_quiet_hear(call);
    if (link->is_up) {
        if (!was_up)
            pl_log(options->logger, PL_LOG_INFO, "a region is linked", "%.*s", PL_SHOWN(name));
        link->problem[0] = '\0';
        link->heard_ms = now_ms;
        link->was_heard = true;
        compare_clocks(link, name, clock_ms, (int64_t)(now_ms - call->begun_ms));
    } else {
        if (set_problem(link->problem, pl_region_call_error(call)) && !link->regions->is_stopped)
            pl_log(options->logger, PL_LOG_WARN, "a region is missing", "%.*s: %s", PL_SHOWN(name),
                   link->problem);
        link->due_ms = pl_regions_after(link->regions, HELLO_RETRY);
    }
    link->hello = NULL;
    pl_region_call_free(call);
}

static void greet(struct pl_region_link *link, struct pl_bytes name)
{
    struct pl_buf request = { 0 };

    if (link->hello != NULL || pl_regions_now_ms(link->regions) < link->due_ms)
        return;
    link->due_ms = pl_regions_after(link->regions, HELLO_PERIOD);
    pl_region_call_begin_request(link->regions, "HELLO", pl_str(""), name, &request);
    pl_message_put_text(&request, "release", pl_str(PL_VERSION));
    pl_buf_append_byte(&request, '}');
    link->hello = pl_region_call_send(link->regions, name, &request, HELLO_TIMEOUT);
    pl_buf_deinit(&request);
    if (link->hello == NULL)
        return;
    link->hello->owner = link;
    link->hello->done = greeted;
    if (!link->hello->is_pending)
        greeted(link->hello);
}

/* ---- tables ------------------------------------------------------------------------------------------- */

/* A local table and an undecided one differ, too. */
static bool is_same_life(const struct pl_table *a, const struct pl_table *b)
{
    return a->id == b->id &&
           (a->global == NULL ? b->global == NULL : b->global != NULL && a->global->own == b->global->own);
}

struct pl_region_watch *pl_regions_watch_of(const struct pl_regions *regions, const struct pl_table *table)
{
    struct pl_region_watch *watch = regions->watches;

    while (watch != NULL && (watch->table == NULL || !is_same_life(watch->table, table)))
        watch = watch->next;
    return watch;
}

bool pl_regions_concern(const struct pl_regions *regions, const struct pl_table *table)
{
    return table->global != NULL || (table->region_count > 0 && regions->options.name_count > 0);
}

static void log_state(const struct pl_regions *regions, const struct pl_table *table)
{
    if (table->global != NULL)
        pl_log(regions->options.logger,
               table->global->state == PL_GLOBAL_DETACHED ? PL_LOG_WARN : PL_LOG_INFO,
               "the state of a global table", "%.*s is %s", PL_SHOWN(table->name),
               pl_global_state_name(table->global->state));
}

/* `table` is NULL if the watch ends. After a change all duties are due, so that the other regions hear of it at once. */
static void set_table(struct pl_regions *regions, struct pl_region_watch *watch, struct pl_table *table)
{
    if (table != NULL && (watch->table == NULL || watch->table->version != table->version)) {
        struct pl_reason obstacle;

        watch->advance.due_ms = 0;
        for (uint32_t i = 0; i < regions->options.name_count; i++)
            watch->peers[i].sync.due_ms = 0;
        if (watch->table == NULL ||
            (table->global != NULL && table->global->state != watch->table->global->state))
            log_state(regions, table);
        pl_region_find_obstacle(regions, table, &obstacle);
        pl_regions_note_problem(regions, table->name, watch->obstacle, obstacle.text);
    }
    if (table != NULL)
        pl_table_ref(table);
    pl_table_unref(watch->table);
    watch->table = table;
    pl_region_channels_follow(regions, watch);
}

static bool add_watch(struct pl_regions *regions, struct pl_table *table)
{
    struct pl_region_watch *watch =
        calloc(1, sizeof *watch + regions->options.name_count * sizeof watch->peers[0]);

    if (watch == NULL)
        return false;
    watch->next = regions->watches;
    watch->since_ms = pl_regions_now_ms(regions);
    regions->watches = watch;
    set_table(regions, watch, table);
    return true;
}

void pl_regions_refresh(struct pl_regions *regions)
{
    struct pl_tables *tables = regions->options.driver.tables(regions->options.driver.state);
    bool is_complete = true;

    if (tables == NULL || tables == regions->tables) {
        pl_tables_unref(tables);
        return;
    }
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next) {
        struct pl_table *table = watch->table != NULL ? pl_tables_find_id(tables, watch->table->id) : NULL;

        set_table(regions, watch,
                  table != NULL && is_same_life(watch->table, table) && pl_regions_concern(regions, table)
                      ? table
                      : NULL);
    }
    for (uint32_t i = 0; i < tables->count; i++)
        if (pl_regions_concern(regions, tables->tables[i]) &&
            pl_regions_watch_of(regions, tables->tables[i]) == NULL)
            is_complete = add_watch(regions, tables->tables[i]) && is_complete;
    pl_tables_unref(is_complete ? regions->tables : tables);
    if (is_complete)
        regions->tables = tables;
}

static void free_ended_watches(struct pl_regions *regions)
{
    for (struct pl_region_watch **at = &regions->watches, *watch; (watch = *at) != NULL;)
        if (watch->table == NULL && watch->flows == 0) {
            *at = watch->next;
            free(watch);
        } else {
            at = &watch->next;
        }
}

bool pl_regions_tick(struct pl_regions *regions)
{
    const struct pl_regions_options *options = &regions->options;

    pl_flow_tick(regions);
    if (regions->is_stopped)
        return false;
    pl_regions_refresh(regions);
    free_ended_watches(regions);
    heed_clock_confirmation(regions);
    for (uint32_t i = 0; i < options->name_count; i++)
        greet(&regions->links[i], options->names[i]);
    if (regions->watches != NULL && options->driver.leads_meta(options->driver.state))
        for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next)
            if (watch->table != NULL)
                pl_region_lifecycle_tick(regions, watch);
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next)
        if (watch->table != NULL)
            pl_region_identity_tick(regions, watch);
    pl_region_channels_tick(regions);
    pl_region_confirm_tick(regions);
    return options->name_count > 0 || regions->watches != NULL || regions->flows != NULL;
}

void pl_regions_stop(struct pl_regions *regions)
{
    regions->is_stopped = true;
    pl_flow_tick(regions);
}

void pl_regions_free(struct pl_regions *regions)
{
    if (regions == NULL)
        return;
    PL_ASSERT(regions->flows == NULL);
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next)
        set_table(regions, watch, NULL);
    free_ended_watches(regions);
    pl_tables_unref(regions->tables);
    free(regions);
}
