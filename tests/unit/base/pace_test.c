/* SPDX-License-Identifier: MIT */
#include "base/pace.h"

#include "base/timed_wait.h"
#include "test.h"

#include <sys/param.h>

enum { USUAL_BYTES = 1 << 20, PAUSE_MS = 1000 };

struct link {
    uint64_t bytes_per_ms, latency_ms, record_bytes;
};

struct result {
    uint64_t took_ms, carried_bytes, longest_ms;
};

static uint64_t page_for(const struct link *link, uint64_t asked_bytes)
{
    return (asked_bytes + link->record_bytes - 1) / link->record_bytes * link->record_bytes;
}

/* The answers to repeats queue behind the page, and delay the next one. */
static struct result transfer(const struct link *link, uint64_t total_bytes)
{
    struct pl_pace pace = { USUAL_BYTES };
    struct result result = { 0 };
    uint64_t now_ms = 1, free_ms = 0;

    for (uint64_t done = 0, bytes; done < total_bytes; done += bytes) {
        uint64_t arrives_ms;

        bytes = MIN(page_for(link, pl_pace_page_bytes(&pace)), total_bytes - done);
        arrives_ms = free_ms = MAX(free_ms, now_ms + link->latency_ms) + bytes / link->bytes_per_ms;
        result.carried_bytes += bytes;
        result.longest_ms = MAX(result.longest_ms, bytes / link->bytes_per_ms);
        for (pl_pace_ask(&pace, now_ms * PL_MS_NS); now_ms < arrives_ms; now_ms++) {
            if (pl_pace_awaits(&pace, now_ms * PL_MS_NS, PAUSE_MS))
                continue;
            pl_pace_ask(&pace, now_ms * PL_MS_NS);
            result.carried_bytes += link->record_bytes;
            free_ms += link->record_bytes / link->bytes_per_ms;
        }
        pl_pace_answer(&pace, now_ms * PL_MS_NS, bytes);
    }
    result.took_ms = now_ms;
    return result;
}

static void a_transfer_fills_its_link_and_leaves_room_for_others(void)
{
    static const uint64_t rates[] = { 12, 125, 1250, 12500 }, records[] = { 100, 10000, 400000 };

    for (size_t i = 0; i < 4 * 3; i++) {
        struct link link = { rates[i / 3], 100, records[i % 3] };
        uint64_t bytes = MAX(link.bytes_per_ms * 30000, 100 * link.record_bytes);
        struct result result = transfer(&link, bytes);

        CHECK_MSG(result.carried_bytes <= bytes * 13 / 10, "case %zu", i);
        CHECK_MSG(result.took_ms <= bytes / link.bytes_per_ms * 3 / 2, "case %zu", i);
        CHECK_MSG(result.longest_ms <= 800 + (2 * link.record_bytes + 16384) / link.bytes_per_ms, "case %zu",
                  i);
    }
}

static uint32_t answer_in(struct pl_pace *pace, uint64_t *now_ms, uint64_t ms)
{
    pl_pace_ask(pace, *now_ms * PL_MS_NS);
    *now_ms += ms;
    pl_pace_answer(pace, *now_ms * PL_MS_NS, pl_pace_page_bytes(pace));
    return pl_pace_page_bytes(pace);
}

static void pages_have_their_usual_size_on_a_fast_link_and_with_a_slow_disk(void)
{
    struct pl_pace pace = { USUAL_BYTES };
    uint64_t now_ms = 0;

    for (int i = 0; i < 4; i++)
        answer_in(&pace, &now_ms, 1);
    CHECK(answer_in(&pace, &now_ms, 1) == USUAL_BYTES);
    CHECK(answer_in(&pace, &now_ms, 2000) < USUAL_BYTES / 4);
    for (int i = 0; i < 10; i++)
        answer_in(&pace, &now_ms, 2000);
    CHECK(pl_pace_page_bytes(&pace) >= USUAL_BYTES);
}

static void the_pause_before_a_repeat_doubles_twice(void)
{
    struct pl_pace pace = { USUAL_BYTES };
    uint64_t now_ms = 0;

    for (uint64_t i = 0; i < 5; i++) {
        pl_pace_ask(&pace, now_ms * PL_MS_NS);
        now_ms += PAUSE_MS << MIN(i, 2);
        CHECK(pl_pace_awaits(&pace, (now_ms - 1) * PL_MS_NS, PAUSE_MS));
        CHECK(!pl_pace_awaits(&pace, now_ms * PL_MS_NS, PAUSE_MS));
    }
    pl_pace_restart(&pace);
    CHECK(!pl_pace_is_waiting(&pace));
}

int main(void)
{
    RUN(a_transfer_fills_its_link_and_leaves_room_for_others);
    RUN(pages_have_their_usual_size_on_a_fast_link_and_with_a_slow_disk);
    RUN(the_pause_before_a_repeat_doubles_twice);
    return test_summary();
}
