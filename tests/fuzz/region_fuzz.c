/* SPDX-License-Identifier: MIT */
/*
 * Two regions share a table, write, verify and part, while one of their messages is altered. The input says which message (one
 * byte), from where (two bytes) and how many bytes (one; 255: all), and the rest replaces these. So it gets past the checks of
 * names and incarnations. Every request must be answered, and both stores must stay consistent.
 */
#include "engine/region/regions.h"
#include "node/node.h"
#include "protocol/line/line.h"
#include "storage/disk/disk_memory.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { HEAD_BYTES = 4, TICKS = 48, TICK_MS = 250, STEPS_IN_TICK = 24, EVENTS_MAX = 1024 };

static const struct pl_bytes names[] = { { "us", 2 }, { "eu", 2 } };

struct region {
    struct pl_disk_memory *disk;
    struct pl_node *node;
    struct pl_attachment *attachment;
    struct pl_regions *machine;
};

/* What a machine has asked for. It must not be called back at once. */
struct event {
    enum { RUN, SERVE, REPLY } kind;
    struct region *at;
    struct pl_operation *op;
    struct pl_region_call *call;
    bool is_from_node;
    int rc;
    struct pl_buf text;
};

static struct {
    struct region regions[2];
    struct event events[EVENTS_MAX];
    uint32_t taken, added, messages, unanswered;
    uint64_t now_ms, random;
    struct pl_bytes input;
} world;

static uint64_t monotonic_ns(void *state)
{
    (void)state;
    return world.now_ms * 1000000;
}

static int64_t wall_ms(void *state)
{
    (void)state;
    return (int64_t)world.now_ms;
}

static uint64_t next_random(void *state)
{
    (void)state;
    return world.random = world.random * 6364136223846793005 + 1442695040888963407;
}

/* --- the driver --- */

static void add(struct event event, struct pl_bytes text)
{
    PL_ASSERT(world.added - world.taken < EVENTS_MAX);
    pl_buf_append_bytes(&event.text, text);
    world.events[world.added++ % EVENTS_MAX] = event;
}

static struct pl_tables *tables_of(void *state)
{
    return pl_node_tables(((struct region *)state)->node);
}

static bool leads_meta(void *state)
{
    (void)state;
    return true;
}

static bool leads(void *state, uint16_t partition)
{
    (void)partition;
    return leads_meta(state);
}

static void run(void *state, struct pl_operation *op)
{
    add((struct event){ .kind = RUN, .at = state, .op = op }, pl_str(""));
}

static void send_request(void *state, uint32_t region, struct pl_bytes request, uint32_t timeout_ms,
                         struct pl_region_call *call)
{
    (void)region;
    (void)timeout_ms;
    add((struct event){ .kind = SERVE, .at = &world.regions[state == world.regions], .call = call }, request);
}

static void ask_nodes(void *state, struct pl_bytes request, struct pl_region_call *call)
{
    add((struct event){ .kind = SERVE, .at = state, .call = call, .is_from_node = true }, request);
}

/* An operator's request has no call. */
static void answer(void *state, void *client, int rc, struct pl_bytes text)
{
    world.unanswered--;
    if (client != &world)
        add((struct event){ .kind = REPLY, .at = state, .call = client, .rc = rc }, text);
}

/* --- events --- */

static void alter(struct pl_buf *text)
{
    const uint8_t *head = (const uint8_t *)world.input.data;
    size_t from = pl_get_le16(head + 1) % (text->len + 1);
    size_t end = head[3] == UINT8_MAX || from + head[3] > text->len ? text->len : from + head[3];
    struct pl_buf altered = { 0 };

    pl_buf_append(&altered, text->data, from);
    pl_buf_append(&altered, head + HEAD_BYTES, world.input.len - HEAD_BYTES);
    if (end < text->len)
        pl_buf_append(&altered, text->data + end, text->len - end);
    pl_buf_deinit(text);
    *text = altered;
}

static void execute(struct region *region, struct pl_operation *op)
{
    struct pl_router *router = pl_attachment_router(region->attachment);

    if (pl_router_run(router, op))
        op->done(op);
    pl_attachment_flush(region->attachment);
    pl_router_release_snapshot(router);
}

static void step(void)
{
    struct event event = world.events[world.taken++ % EVENTS_MAX];
    struct pl_bytes text;

    if (event.kind != RUN && !event.is_from_node && world.messages++ == (uint8_t)world.input.data[0])
        alter(&event.text);
    text = event.text.len > 0 ? pl_buf_view(&event.text) : pl_str("");
    world.unanswered += event.kind == SERVE;
    if (event.kind == RUN)
        execute(event.at, event.op);
    else if (event.kind == SERVE)
        pl_regions_serve(event.at->machine, text, event.is_from_node, event.call);
    else
        pl_regions_replied(event.call, event.rc, text);
    pl_buf_deinit(&event.text);
}

/* --- clients --- */

static void ignore(struct pl_operation *op)
{
    (void)op;
}

static void request(struct region *region, const char *text)
{
    struct pl_operation op;
    struct pl_line line;

    pl_operation_init(&op, PL_OP_GET);
    PL_ASSERT(pl_line_read(pl_str(text), &line, NULL) == 0 && pl_line_parse(&line, &op, NULL) == 0);
    op.done = ignore;
    if (line.verb == &pl_verbs[PL_VERB_REGION]) {
        world.unanswered++;
        pl_regions_serve(region->machine, pl_bytes_trim(line.rest), false, &world);
    } else {
        execute(region, &op);
    }
    pl_operation_deinit(&op);
}

static void checked(void *state, int rc, struct pl_bytes report)
{
    (void)state;
    (void)report;
    PL_ASSERT(rc == 0);
}

static void open_region(struct region *region, uint32_t index)
{
    struct pl_node_options node = { .settings = { .partitions = 1 + index, .sync.mode = PL_SYNC_NEVER },
                                    .journal_segment_bytes = 1 << 20,
                                    .reader_count = 2,
                                    .clock = { monotonic_ns, wall_ms },
                                    .random = { next_random } };
    struct pl_regions_options machine = {
        .name = names[index],
        .names = &names[1 - index],
        .name_count = 1,
        .partition_count = 1 + index,
        .clock = node.clock,
        .random = node.random,
        .limits.round_ms = 4 * TICK_MS,
        .driver = { tables_of, leads, leads_meta, run, send_request, ask_nodes, answer, region },
    };
    struct pl_disk disk;

    PL_ASSERT(pl_disk_memory_new(&region->disk, NULL) == 0);
    disk = pl_disk_memory_functions(region->disk);
    node.disk = &disk;
    node.settings.path = pl_disk_memory_path(region->disk);
    PL_ASSERT(pl_node_open(&node, &region->node, NULL) == 0);
    pl_disk_memory_hide(region->disk);
    PL_ASSERT(pl_node_attach(region->node, NULL, NULL, &region->attachment) == 0);
    PL_ASSERT(pl_regions_new(&machine, &region->machine) == 0);
}

static void close_region(struct region *region)
{
    pl_regions_free(region->machine);
    PL_ASSERT(pl_node_check(region->attachment, checked, NULL) == 0);
    pl_attachment_close(region->attachment);
    pl_node_close(region->node);
    pl_disk_memory_free(region->disk);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const requests[TICKS][2] = {
        [0][0] =
            "CREATE Things {\"partition_key\":\"P:S\",\"indexes\":{\"ByG\":{\"partition_key\":\"G:N\"}}}",
        [1][0] = "PUT Things {\"P\":\"old\",\"G\":1}",
        [2][0] = "REGION ADD Things eu",
        [20] = { "PUT Things {\"P\":\"both\",\"G\":2}", "PUT Things {\"P\":\"both\",\"L\":[{}]}" },
        [21][1] = "DEL Things {\"P\":\"old\"}",
        [22][0] = "ALTER Things {\"ttl\":\"Until\"}",
        [26] = { "REGION VERIFY Things", "REGION LIST" },
        [34][1] = "REGION REMOVE Things eu",
    };

    if (size < HEAD_BYTES)
        return 0;
    world.input = pl_bytes(data, size);
    world.now_ms = UINT64_C(1700000000000);
    world.random = world.messages = 0;
    for (uint32_t i = 0; i < 2; i++)
        open_region(&world.regions[i], i);
    for (uint32_t tick = 0; tick < TICKS; tick++, world.now_ms += TICK_MS) {
        for (uint32_t i = 0; i < 2; i++) {
            if (requests[tick][i] != NULL)
                request(&world.regions[i], requests[tick][i]);
            pl_attachment_tick(world.regions[i].attachment);
            pl_regions_tick(world.regions[i].machine);
        }
        for (uint32_t i = 0; i < STEPS_IN_TICK && world.taken != world.added; i++)
            step();
    }
    for (uint32_t i = 0; i < 2; i++)
        pl_regions_stop(world.regions[i].machine);
    while (world.taken != world.added)
        step();
    PL_ASSERT(world.unanswered == 0);
    for (uint32_t i = 0; i < 2; i++)
        close_region(&world.regions[i]);
    return 0;
}
