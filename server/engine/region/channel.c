/* SPDX-License-Identifier: MIT */
#include "engine/region/channel.h"

#include "engine/region/identity.h"
#include "engine/region/lifecycle.h"
#include "engine/region/news.h"
#include "engine/region/pull.h"
#include "engine/region/view.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    POLL_BYTES_MIN = 8 << 10,
    FETCH_BYTES_MIN = 16 << 10,
    FETCHES_MIN = 4,  /* that share the window, so that the link is busy while one is renewed */
    FETCHES_MAX = 12, /* each costs a read there and a commit here */
    SLACK_BYTES = 12 << 10,
    BACKOFF_STEPS = 5,
    PULL_TIMEOUT = 600, /* in tenths of `hello_ms`, as the next two */
    NEWS_PAUSE = 30,    /* after a failure */
    IDLE_SOURCE_PAUSE = 5,
};

struct page {
    struct pl_bytes rows, mark;
    uint64_t to, clock_floor_us;
    bool is_caught_up;
};

/* A reply whose pages are not all applied. */
struct arrival {
    struct pl_region_call *call;       /* NULL: there is none */
    struct pl_bytes pages, attachment; /* what is left of them */
    uint64_t gc_horizon;               /* as it was before the pull was sent */
    uint64_t arrived_ms;
};

struct channel {
    struct pl_channel_source *source;
    struct pl_arc arc;
    uint16_t partition;
    bool is_led, is_loaded;
    bool is_caught_up; /* as of the last reply */
    bool is_behind;    /* that reply has left rows at the source */
    bool is_idle;
    bool is_polled;    /* by the source's NEWS */
    bool was_idle;     /* since the last reply */
    bool was_cut;      /* since the last reply */
    uint32_t failures; /* in a row */
    uint64_t due_ms;   /* of the next load or pull */

    /* What the partition has stored. */
    uint64_t position, complete, gc_horizon;

    struct pl_region_call *pull;
    uint64_t after;             /* of the next pull, or of the one that is under way */
    uint64_t pull_gc_horizon;   /* of the pull that is under way */
    struct pl_region_mark mark; /* the newest that the source has sent */
    uint64_t asked_bytes;       /* by the pull that is under way */
    uint64_t reserved_bytes;    /* for it in the window; 0: it is no fetch */
    uint64_t withheld_bytes;    /* from the last reply */
    uint64_t excess_bytes;      /* the size of the last reply, if that was far more than was asked for */
    struct arrival arrivals[2];

    struct pl_region_call *operation; /* loads the position, or applies `page` */
    struct page page;

    uint64_t acknowledged; /* the position that the source has stored */
    uint64_t acknowledge_ms;
    uint64_t reached_ms; /* when it last had all of the source's list; 0: not since it is led here */
    uint64_t received, duplicates, conflicts;
};

struct pl_channel_source {
    struct pl_channel_source *next;
    struct pl_regions *regions;
    struct pl_region_watch *watch;
    uint64_t id;
    int region;
    char problem[PL_REGION_PROBLEM_MAX];
    struct pl_region_call *news; /* NULL: none is under way */
    uint64_t poller, news_due_ms;
    bool wants_turn;     /* in the window, perhaps */
    uint64_t last_turn;  /* of those of the link */
    uint32_t last_fetch; /* the index of the channel that had it */
    uint32_t count;
    struct channel channels[];
};

static void advance(struct channel *channel);

static struct pl_bytes region_of(const struct pl_channel_source *source)
{
    return source->regions->options.names[source->region];
}

static struct pl_region_link *link_of(const struct pl_channel_source *source)
{
    return &source->regions->links[source->region];
}

static uint64_t reply_bytes(const struct pl_region_call *call)
{
    return call->memory.len + call->attachment.len;
}

/* ---- failures ----------------------------------------------------------------------------------------- */

static void drop_first_arrival(struct channel *channel)
{
    channel->source->regions->page_bytes -= reply_bytes(channel->arrivals[0].call);
    pl_region_call_free(channel->arrivals[0].call);
    channel->arrivals[0] = channel->arrivals[1];
    channel->arrivals[1].call = NULL;
}

static void leave_window(struct channel *channel)
{
    pl_region_window_release(&link_of(channel->source)->window, channel, channel->reserved_bytes);
    channel->reserved_bytes = 0;
}

static void reset(struct channel *channel)
{
    leave_window(channel);
    pl_region_call_free(channel->pull);
    pl_region_call_free(channel->operation);
    channel->pull = channel->operation = NULL;
    while (channel->arrivals[0].call != NULL)
        drop_first_arrival(channel);
    channel->is_loaded = channel->is_caught_up = channel->is_behind = channel->is_idle = channel->is_polled =
        false;
}

/* A purge or an election makes one attempt fail, so only later failures pause for long, and are reported. */
static void fail(struct channel *channel, const char *message)
{
    struct pl_channel_source *source = channel->source;
    uint32_t steps = channel->failures < BACKOFF_STEPS ? channel->failures : BACKOFF_STEPS;
    struct pl_reason why;

    if (++channel->failures > 2 && link_of(source)->is_up) {
        pl_reason_set(&why, 0, "changes from %.*s wait: %s", PL_SHOWN(region_of(source)), message);
        pl_regions_note_problem(source->regions, source->watch->table->name, source->problem, why.text);
    }
    channel->due_ms = pl_regions_after(source->regions, (1U << steps) / 2);
    reset(channel);
}

/* Returns `call` if it is pending. */
static struct pl_region_call *await(struct channel *channel, struct pl_region_call *call,
                                    void (*done)(struct pl_region_call *call))
{
    if (call == NULL || !call->is_pending) {
        fail(channel, call != NULL ? pl_region_call_error(call) : pl_error_sentence(PL_ENOMEM));
        pl_region_call_free(call);
        return NULL;
    }
    call->owner = channel;
    call->done = done;
    return call;
}

static void run(struct channel *channel, struct pl_region_request request,
                void (*done)(struct pl_region_call *call))
{
    const struct pl_channel_source *source = channel->source;

    request.table = source->watch->table->name;
    request.own = source->watch->table->global->own;
    request.partition = channel->partition;
    channel->operation = await(channel, pl_region_call_run(source->regions, &request), done);
}

/* ---- loading ------------------------------------------------------------------------------------------ */

static struct pl_region_channel find_stored(const struct channel *channel, struct pl_bytes rows)
{
    struct pl_fields in = { .rest = rows };
    struct pl_region_channel stored;

    while (pl_region_channel_take(&in, &stored))
        if (stored.other == channel->source->id && stored.arc_index == channel->arc.index)
            return stored;
    return (struct pl_region_channel){ 0 };
}

/* `acknowledged` is from before the load, and was durable here when it was sent. */
static void loaded(struct pl_region_call *call)
{
    struct channel *channel = call->owner;
    const struct pl_table *table = channel->source->watch->table;
    struct pl_region_channel stored = find_stored(channel, call->result.rows);

    if (call->rc != 0 || call->result.table_id != table->id) {
        fail(channel, call->rc != 0 ? pl_region_call_error(call) : "the table was replaced");
        return;
    }
    /* A newer catalog may have removed the source, and then the partition no longer shows its position. */
    if (stored.position < channel->acknowledged && call->result.table_version != table->version) {
        fail(channel, "the table is being changed");
        return;
    }
    if (stored.position < channel->acknowledged) {
        pl_region_detach(call->regions, table, region_of(channel->source), channel->source->id, channel->arc);
        fail(channel, "this region has lost changes that it had acknowledged");
        return;
    }
    channel->position = channel->after = stored.position;
    channel->mark = pl_region_marks_find(call->result.marks, channel->source->id, channel->arc.index).mark;
    channel->complete = stored.complete;
    channel->gc_horizon = call->result.gc_horizon;
    channel->is_loaded = true;
    channel->operation = NULL;
    pl_region_call_free(call);
    advance(channel);
}

/* ---- pulling ------------------------------------------------------------------------------------------ */

static bool take_page(struct arrival *arrival, struct page *out)
{
    struct pl_bytes rest = arrival->attachment;
    struct pl_region_message page;
    size_t attached;

    if (!pl_message_take_object(&arrival->pages, &page))
        return false;
    attached = pl_message_number(&page, "attached", rest.len);
    *out = (struct page){ .rows = pl_bytes(rest.data, attached),
                          .mark = pl_message_binary(&page, "mark"),
                          .to = pl_message_number(&page, "to", UINT64_MAX - 1),
                          .clock_floor_us = pl_message_number(&page, "clock_floor_us", PL_TIME_US_MAX),
                          .is_caught_up = pl_message_flag(&page, "caught_up") };
    if (attached > 0)
        arrival->attachment = pl_bytes(rest.data + attached, rest.len - attached);
    return !page.is_malformed && pl_message_has(&page, "to") && pl_message_has(&page, "attached");
}

/* The engine checks the rows. `last` has the position that the pull asked for. */
static bool check_pages(struct arrival arrival, struct page *last)
{
    do {
        uint64_t after = last->to;

        if (!take_page(&arrival, last) || last->to < after + (last->rows.len > 0))
            return false;
    } while (arrival.pages.len > 0);
    return arrival.attachment.len == 0;
}

/* The driver would have to stop reading to hold a reply back, and then nothing else would arrive either. */
static bool has_memory_for(const struct pl_region_call *call)
{
    const struct pl_regions *regions = call->regions;

    return regions->page_bytes == 0 ||
           regions->page_bytes + reply_bytes(call) <= regions->options.limits.memory_bytes;
}

/* The horizon may have risen during a long poll without news, and would make the next page fail. */
static void note_silence(struct channel *channel, bool is_caught_up)
{
    if (!is_caught_up)
        channel->due_ms = pl_regions_after(channel->source->regions, IDLE_SOURCE_PAUSE);
    if (channel->arrivals[0].call == NULL) {
        channel->is_loaded = false;
        channel->failures = 0;
    }
}

/* What the reply means for the next pull. A source that is filling its list has no more rows now, and is not caught up either. */
static void note_reply(struct channel *channel, struct pl_region_call *call, const struct page *last)
{
    bool has_moved = last->to != channel->after;

    pl_region_window_note_reply(&link_of(channel->source)->window, channel, reply_bytes(call),
                                pl_regions_now_ms(call->regions));
    leave_window(channel);
    channel->withheld_bytes = pl_message_number(&call->reply, "withheld", PL_REGION_PULL_BYTES_MAX);
    channel->excess_bytes = reply_bytes(call) > 2 * channel->asked_bytes ? reply_bytes(call) : 0;
    channel->is_caught_up = last->is_caught_up;
    channel->is_behind = !last->is_caught_up && (has_moved || channel->withheld_bytes > 0);
    channel->is_idle = last->is_caught_up && !has_moved && pl_message_has(&call->reply, "withheld") &&
                       pl_regions_now_ms(call->regions) >= channel->source->news_due_ms;
    channel->was_idle = false;
    channel->pull = NULL;
}

static void give_turns(struct pl_regions *regions, int region);

static void pulled(struct pl_region_call *call)
{
    struct channel *channel = call->owner;
    struct arrival arrival = { call, pl_message_list(&call->reply, "pages"), pl_buf_view(&call->attachment),
                               channel->pull_gc_horizon, pl_regions_now_ms(call->regions) };
    uint64_t acknowledged = pl_message_number(&call->reply, "acknowledged", UINT64_MAX);
    struct page last = { .to = channel->after };

    if (call->rc == 0 && channel->was_cut) /* this process may be a copy now: see identity.h */
        channel->source->watch->token_version = 0;
    channel->was_cut = call->rc != 0;
    if (call->rc != 0 || call->reply.is_malformed || !check_pages(arrival, &last)) {
        fail(channel, call->rc != 0 ? pl_region_call_error(call) : "a page is malformed");
        return;
    }
    channel->acknowledged = acknowledged;
    if (acknowledged > channel->position || !has_memory_for(call)) {
        fail(channel,
             acknowledged > channel->position ? "the position is out of date" : "too many pages wait");
        return;
    }
    if (channel->is_caught_up && channel->arrivals[0].call == NULL)
        channel->reached_ms = arrival.arrived_ms;
    note_reply(channel, call, &last);
    if (last.to == channel->after && (!last.is_caught_up || channel->complete == last.to + 1)) {
        note_silence(channel, last.is_caught_up || channel->is_behind);
        pl_region_call_free(call);
    } else {
        call->regions->page_bytes += reply_bytes(call);
        channel->arrivals[channel->arrivals[0].call != NULL] = arrival;
        channel->after = last.to;
        if (last.mark.len > 0)
            channel->mark = pl_region_mark_decode(last.mark);
    }
    advance(channel);
    give_turns(channel->source->regions, channel->source->region);
}

/* Polls are not in the window, because they may wait. All those of one table together may bring about as much again. */
static uint64_t bytes_to_ask(const struct channel *channel)
{
    const struct pl_region_link *link = link_of(channel->source);
    uint64_t window_bytes = pl_region_window_bytes(&link->window);
    uint64_t bytes =
        channel->is_behind
            ? MAX(window_bytes / MIN(MAX(link->channels_behind, FETCHES_MIN), FETCHES_MAX), FETCH_BYTES_MIN)
            : MAX(window_bytes / channel->source->count, POLL_BYTES_MIN);

    return MIN(MAX(bytes, channel->is_behind ? channel->withheld_bytes : 0), PL_REGION_PULL_BYTES_MAX);
}

static bool must_acknowledge(const struct channel *channel)
{
    return channel->position > channel->acknowledged &&
           pl_region_identity_is_renewed(channel->source->watch) &&
           pl_regions_now_ms(channel->source->regions) >= channel->acknowledge_ms;
}

/* Only the stored position is acknowledged, and not `after`, whose pages may still be lost. */
static void pull(struct channel *channel)
{
    struct pl_channel_source *source = channel->source;
    struct pl_regions *regions = source->regions;
    uint64_t now_ms = pl_regions_now_ms(regions);
    struct pl_buf request = { 0 };
    char mark[PL_REGION_MARK_BYTES];

    channel->asked_bytes = bytes_to_ask(channel);
    if (channel->is_behind) {
        channel->reserved_bytes = MAX(channel->asked_bytes, channel->excess_bytes);
        pl_region_window_reserve(&link_of(source)->window, channel, channel->reserved_bytes, now_ms);
    }
    pl_region_call_begin_request(regions, "PULL", source->watch->table->name, region_of(source), &request);
    pl_message_put_number(&request, "incarnation", source->watch->table->global->own);
    pl_message_put_number(&request, "source", source->id);
    pl_message_put_number(&request, "arc", channel->arc.index);
    pl_message_put_number(&request, "arcs", channel->arc.count);
    pl_message_put_number(&request, "after", channel->after);
    pl_message_put_binary(&request, "mark", pl_region_mark_encode(channel->mark, mark));
    pl_message_put_number(&request, "bytes", channel->asked_bytes);
    pl_message_put_number(&request, "slack", MAX(channel->asked_bytes / 2, SLACK_BYTES));
    pl_message_put_flag(&request, "attach", true);
    pl_message_put_flag(&request, "waits", channel->is_caught_up && !channel->was_idle);
    if (pl_region_identity_is_renewed(source->watch))
        pl_region_identity_put(&request, source->watch->table);
    if (must_acknowledge(channel)) {
        pl_message_put_number(&request, "acknowledges", channel->position);
        channel->acknowledge_ms = now_ms + regions->options.limits.round_ms;
    }
    pl_buf_append_byte(&request, '}');
    channel->pull_gc_horizon = channel->gc_horizon;
    channel->pull =
        await(channel, pl_region_call_send(regions, region_of(source), &request, PULL_TIMEOUT), pulled);
    pl_buf_deinit(&request);
}

/* ---- applying ----------------------------------------------------------------------------------------- */

static void applied(struct pl_region_call *call)
{
    struct channel *channel = call->owner;

    if (call->rc != 0) {
        fail(channel, pl_region_call_error(call));
        advance(channel);
        return;
    }
    channel->position = channel->page.to;
    channel->gc_horizon = call->result.gc_horizon;
    channel->received += call->result.received;
    channel->duplicates += call->result.duplicates;
    channel->conflicts += call->result.conflicts;
    channel->failures = 0;
    if (channel->page.is_caught_up) {
        channel->complete = channel->page.to + 1;
        channel->reached_ms = channel->arrivals[0].arrived_ms;
    }
    if (channel->arrivals[0].pages.len == 0)
        drop_first_arrival(channel);
    channel->operation = NULL;
    pl_region_call_free(call);
    advance(channel);
}

static void apply(struct channel *channel)
{
    struct page *page = &channel->page;

    (void)take_page(&channel->arrivals[0], page);
    run(channel,
        (struct pl_region_request){
            PL_REGION_APPLY, .other = channel->source->id, .arc = channel->arc, .after = channel->position,
            .rows = page->rows, .mark = page->mark, .to = page->to, .clock_floor_us = page->clock_floor_us,
            .is_caught_up = page->is_caught_up, .gc_horizon = channel->arrivals[0].gc_horizon },
        applied);
}

/* ---- what to do next ---------------------------------------------------------------------------------- */

static bool may_ask(const struct channel *channel)
{
    const struct pl_regions *regions = channel->source->regions;

    return !regions->is_stopped && !channel->is_idle && pl_regions_now_ms(regions) >= channel->due_ms &&
           link_of(channel->source)->is_up;
}

/* While pages fail, no pull runs ahead of them: each would stay open at the source. */
static bool may_pull(const struct channel *channel)
{
    return channel->is_loaded && channel->pull == NULL &&
           channel->arrivals[channel->failures == 0].call == NULL && may_ask(channel);
}

/* NULL: none of its channels waits for a turn. */
static struct channel *next_to_fetch(struct pl_channel_source *source)
{
    for (uint32_t i = 1; i <= source->count; i++) {
        struct channel *channel = &source->channels[(source->last_fetch + i) % source->count];

        if (channel->is_behind && may_pull(channel))
            return channel;
    }
    return NULL;
}

/* The one that has waited longest. */
static struct pl_channel_source *next_in_turn(const struct pl_regions *regions, int region)
{
    struct pl_channel_source *next = NULL;

    for (const struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next)
        for (struct pl_channel_source *source = watch->sources; source != NULL; source = source->next)
            if (source->region == region && source->wants_turn &&
                (next == NULL || source->last_turn < next->last_turn))
                next = source;
    return next;
}

/* Tables take turns, and so do the channels of each. */
static void give_turns(struct pl_regions *regions, int region)
{
    struct pl_region_link *link = &regions->links[region];
    struct pl_channel_source *source;

    while (link->wants_turns && pl_region_window_has_room(&link->window)) {
        struct channel *channel;

        source = next_in_turn(regions, region);
        link->wants_turns = source != NULL;
        if (source == NULL)
            return;
        channel = next_to_fetch(source);
        source->wants_turn = channel != NULL;
        if (channel == NULL)
            continue;
        source->last_turn = ++link->turns;
        source->last_fetch = channel->arc.index;
        pull(channel);
    }
}

/* The horizon may have risen meanwhile, as during a long poll. */
static void wake(struct channel *channel)
{
    if (channel->is_idle && channel->arrivals[0].call == NULL)
        channel->is_loaded = false;
    channel->was_idle = channel->was_idle || channel->is_idle;
    channel->is_idle = channel->is_polled = false;
}

static void advance(struct channel *channel)
{
    struct pl_channel_source *source = channel->source;

    if (source->regions->is_stopped)
        return;
    if (channel->is_idle && (must_acknowledge(channel) || !link_of(source)->is_up))
        wake(channel);
    if (channel->operation == NULL && channel->arrivals[0].call != NULL)
        apply(channel);
    else if (channel->operation == NULL && !channel->is_loaded && may_ask(channel))
        run(channel, (struct pl_region_request){ PL_REGION_STATUS }, loaded);
    if (!may_pull(channel))
        return;
    if (!channel->is_behind) {
        pull(channel);
        return;
    }
    source->wants_turn = link_of(source)->wants_turns = true;
    give_turns(source->regions, source->region);
}

/* ---- idle channels ------------------------------------------------------------------------------------ */

static void poll_idle_channels(struct pl_channel_source *source);

/* After a failure the source may be an old copy, or this process may be one. Only pulls find that out. */
static void news_arrived(struct pl_region_call *call)
{
    struct pl_channel_source *source = call->owner;
    struct pl_bytes arcs = pl_message_list(&call->reply, "arcs");
    bool has_failed = call->rc != 0 || call->reply.is_malformed;

    source->news = NULL;
    if (has_failed)
        source->news_due_ms = pl_regions_after(source->regions, NEWS_PAUSE);
    for (struct channel *channel = source->channels; channel < source->channels + source->count; channel++) {
        channel->was_cut = channel->was_cut || (has_failed && channel->is_idle);
        channel->is_polled = false;
        if (has_failed)
            wake(channel);
    }
    for (uint64_t arc; !has_failed && pl_message_take_number(&arcs, &arc);)
        if (arc < source->count && source->channels[arc].is_idle) {
            wake(&source->channels[arc]);
            advance(&source->channels[arc]);
        }
    pl_region_call_free(call);
    if (!has_failed)
        poll_idle_channels(source);
}

static bool lacks_poll(const struct pl_channel_source *source)
{
    for (uint32_t i = 0; i < source->count; i++)
        if (source->channels[i].is_idle && !source->channels[i].is_polled)
            return true;
    return false;
}

/* A poll that lacks a channel is replaced. One that has a channel too many does no harm. */
static void poll_idle_channels(struct pl_channel_source *source)
{
    struct pl_regions *regions = source->regions;
    struct pl_buf request = { 0 };

    if (regions->is_stopped || !lacks_poll(source))
        return;
    pl_region_call_begin_request(regions, "NEWS", source->watch->table->name, region_of(source), &request);
    pl_message_put_number(&request, "incarnation", source->watch->table->global->own);
    pl_message_put_number(&request, "source", source->id);
    pl_message_put_number(&request, "arcs", source->count);
    pl_message_put_number(&request, "poller", source->poller);
    pl_message_open(&request, "after", '[');
    for (const struct channel *channel = source->channels; channel < source->channels + source->count;
         channel++)
        pl_message_put_number(&request, NULL, channel->is_idle ? channel->after + 1 : 0);
    pl_buf_append_bytes(&request, pl_str("]}"));
    pl_region_call_free(source->news);
    source->news =
        pl_region_call_send(regions, region_of(source), &request, PL_REGION_NEWS_POLL + PULL_TIMEOUT);
    pl_buf_deinit(&request);
    for (struct channel *channel = source->channels; channel < source->channels + source->count; channel++)
        channel->is_polled = channel->is_idle && source->news != NULL;
    if (source->news == NULL)
        return;
    source->news->owner = source;
    source->news->done = news_arrived;
    if (!source->news->is_pending)
        news_arrived(source->news);
}

/* ---- all channels ------------------------------------------------------------------------------------- */

static void add_source(struct pl_regions *regions, struct pl_region_watch *watch,
                       const struct pl_incarnation *other)
{
    uint32_t partitions = regions->options.partition_count;
    uint32_t count = pl_regions_arc_count(regions, other);
    int region = pl_regions_index(regions, other->region);
    struct pl_channel_source *source =
        region >= 0 ? calloc(1, sizeof *source + count * sizeof source->channels[0]) : NULL;

    if (source == NULL)
        return;
    *source = (struct pl_channel_source){ watch->sources, regions, watch, other->id, region, .count = count };
    source->poller = pl_random_next(&regions->options.random);
    for (uint32_t i = 0; i < count; i++) {
        struct pl_arc arc = { i, count };

        source->channels[i] =
            (struct channel){ .source = source, .arc = arc, .partition = pl_arc_partition(arc, partitions) };
    }
    watch->sources = source;
}

static struct pl_channel_source *find_source(const struct pl_region_watch *watch, uint64_t id)
{
    struct pl_channel_source *source = watch->sources;

    while (source != NULL && source->id != id)
        source = source->next;
    return source;
}

static bool pulls_from(const struct pl_region_watch *watch, uint64_t id)
{
    const struct pl_global *global = watch->table != NULL ? watch->table->global : NULL;
    const struct pl_incarnation *other = global != NULL ? pl_global_find(global, id) : NULL;

    return other != NULL && !other->is_removed && other->id != global->own &&
           other->state != PL_GLOBAL_JOINING && global->state != PL_GLOBAL_JOINING &&
           global->state != PL_GLOBAL_DETACHED;
}

void pl_region_channels_follow(struct pl_regions *regions, struct pl_region_watch *watch)
{
    const struct pl_global *global = watch->table != NULL ? watch->table->global : NULL;

    for (struct pl_channel_source **at = &watch->sources, *source; (source = *at) != NULL;) {
        if (pulls_from(watch, source->id)) {
            at = &source->next;
            continue;
        }
        *at = source->next;
        for (uint32_t i = 0; i < source->count; i++)
            reset(&source->channels[i]);
        pl_region_call_free(source->news);
        free(source);
    }
    for (uint32_t i = 0; global != NULL && i < global->incarnation_count; i++)
        if (pulls_from(watch, global->incarnations[i].id) &&
            find_source(watch, global->incarnations[i].id) == NULL)
            add_source(regions, watch, &global->incarnations[i]);
}

/* The channel has asked for news on a live link, and has applied all that came before. */
static bool is_waiting(const struct channel *channel)
{
    return channel->is_caught_up && channel->arrivals[0].call == NULL && link_of(channel->source)->is_up;
}

static void follow_leaders(struct pl_channel_source *source)
{
    const struct pl_regions_driver *driver = &source->regions->options.driver;
    struct pl_region_link *link = link_of(source);
    bool is_failing = false;

    for (struct channel *channel = source->channels; channel < source->channels + source->count; channel++) {
        bool is_led = driver->leads(driver->state, channel->partition);

        if (is_led != channel->is_led) {
            reset(channel);
            channel->failures = 0;
            channel->due_ms = channel->reached_ms = 0;
        }
        if (is_waiting(channel) && channel->reached_ms < link->heard_ms)
            channel->reached_ms = link->heard_ms;
        channel->is_led = is_led;
        channel->was_cut = is_led && (channel->was_cut || !link->is_up);
        link->channels_behind += channel->is_behind;
        is_failing = is_failing || channel->failures > 0;
    }
    if (!is_failing)
        source->problem[0] = '\0';
}

void pl_region_channels_tick(struct pl_regions *regions)
{
    for (uint32_t i = 0; i < regions->options.name_count; i++)
        regions->links[i].channels_behind = 0;
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next) {
        pl_region_channels_follow(regions, watch);
        for (struct pl_channel_source *source = watch->sources; source != NULL; source = source->next)
            follow_leaders(source);
    }
    for (struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next)
        for (struct pl_channel_source *source = watch->sources; source != NULL; source = source->next) {
            for (uint32_t i = 0; i < source->count; i++)
                if (source->channels[i].is_led)
                    advance(&source->channels[i]);
            poll_idle_channels(source);
        }
}

struct pl_region_channel_totals pl_region_channels_sum(const struct pl_region_watch *watch,
                                                       uint64_t incarnation)
{
    const struct pl_channel_source *source = find_source(watch, incarnation);
    struct pl_region_channel_totals totals = { .is_lag_unknown = source == NULL };
    uint32_t arcs;
    uint64_t now_ms;

    if (source == NULL)
        return totals;
    arcs = source->count / source->regions->options.partition_count;
    now_ms = pl_regions_now_ms(source->regions);
    for (uint32_t i = 0; i < source->count; i++) {
        const struct channel *channel = &source->channels[i];

        totals.led += channel->is_led && i % arcs == 0;
        totals.received += channel->received;
        totals.duplicates += channel->duplicates;
        totals.conflicts += channel->conflicts;
        if (!channel->is_led || is_waiting(channel))
            continue;
        if (channel->reached_ms == 0)
            totals.is_lag_unknown = true;
        else if (now_ms - channel->reached_ms > totals.lag_ms)
            totals.lag_ms = now_ms - channel->reached_ms;
    }
    totals.problem = source->problem[0] != '\0' ? source->problem : NULL;
    return totals;
}
