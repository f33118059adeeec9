/* SPDX-License-Identifier: MIT */
#include "load/mix_wire.h"

#include "test.h"

enum { ROWS = 20000, CHATS = ROWS / MIX_CHAT_MESSAGES };

static struct mix started(const char *text, uint32_t hot_percent)
{
    struct mix mix = { .rows = ROWS, .hot_percent = hot_percent };

    if (!mix_parse(&mix, text) || !mix_start(&mix, 1))
        abort();
    return mix;
}

static void bad_mixes_are_refused(void)
{
    static const char *const texts[] = { "",
                                         "get",
                                         "get=",
                                         "get=0",
                                         "get=-1",
                                         "get=1,",
                                         "get=1x",
                                         "ge=1",
                                         "get=1,get=1",
                                         "get=1,append=1",
                                         "get=1,load-items=1",
                                         "load-items=1,get=1" };
    struct mix mix = { .rows = ROWS + 1 };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        CHECK_MSG(!mix_parse(&(struct mix){ 0 }, texts[i]), "%s", texts[i]);
    CHECK(mix_parse(&mix, "append=1,newest=1") && !mix_start(&mix, 1));
    mix.rows = 1000;
    CHECK(!mix_start(&mix, 1));
}

static void a_load_makes_each_item_once_in_a_scattered_order(void)
{
    static bool is_made[ROWS];
    struct mix mix = started("load-items=1", 0);
    struct mix_request r;
    unsigned ascending = 0;

    CHECK(mix_load_requests(&mix) * MIX_BATCH_ROWS == ROWS);
    for (uint64_t serial = 0; serial < mix_load_requests(&mix); serial++) {
        mix_draw(&mix, serial, &r);
        for (uint32_t i = 0; i < r.count; i++) {
            CHECK(r.rows[i].key < ROWS && !is_made[r.rows[i].key]);
            is_made[r.rows[i].key] = true;
        }
        ascending += r.rows[0].key < r.rows[1].key;
    }
    CHECK_MSG(ascending > 320 && ascending < 480, "%u", ascending);
}

static void a_load_gives_each_chat_as_many_messages(void)
{
    unsigned counts[CHATS] = { 0 };
    struct mix mix = started("load-messages=1", 0);
    struct mix_request r;

    for (uint64_t serial = 0; serial < mix_load_requests(&mix); serial++) {
        mix_draw(&mix, serial, &r);
        for (uint32_t i = 0; i < r.count; i++) {
            CHECK(r.rows[i].key < CHATS && r.rows[i].number == serial * MIX_BATCH_ROWS + i);
            counts[r.rows[i].key]++;
        }
    }
    for (unsigned chat = 0; chat < CHATS; chat++)
        CHECK(counts[chat] == MIX_CHAT_MESSAGES);
}

static void kinds_have_their_weights_and_scans_stay_in_a_partition(void)
{
    struct mix mix = started("scan=95,insert=5", 0);
    struct mix_request r;
    unsigned inserts = 0;

    CHECK(mix_load_requests(&mix) == 0);
    for (uint64_t serial = 0; serial < 20000; serial++) {
        mix_draw(&mix, serial, &r);
        inserts += r.kind == MIX_INSERT;
        CHECK((r.rows[0].key >= ROWS) == (r.kind == MIX_INSERT));
        CHECK(r.rows[0].key % MIX_PARTITION_ITEMS + r.count <= MIX_PARTITION_ITEMS);
    }
    CHECK_MSG(inserts > 900 && inserts < 1100, "%u", inserts);
}

static void all_runs_have_the_same_hot_keys(void)
{
    static bool is_hot[ROWS];
    struct mix hot = started("get=1", 100), mostly_hot = started("put=1", 99);
    struct mix_request r;
    unsigned hot_count = 0, cold_count = 0;

    for (uint64_t serial = 0; serial < 20000; serial++) {
        mix_draw(&hot, serial, &r);
        hot_count += !is_hot[r.rows[0].key];
        is_hot[r.rows[0].key] = true;
    }
    CHECK(hot_count == MIX_HOT_KEYS && mix_start(&mostly_hot, 2));
    for (uint64_t serial = 0; serial < 100000; serial++) {
        mix_draw(&mostly_hot, serial, &r);
        cold_count += !is_hot[r.rows[0].key];
    }
    CHECK_MSG(cold_count > 880 && cold_count < 1100, "%u", cold_count);
}

static void requests_are_as_the_protocols_write_them(void)
{
    static const char line[] = "QUERY Items WHERE P = 1 AND I >= 1025 LIMIT 7\n";
    static const char postgres[] = "B\0\0\0\x2c\0scan\0\0\1\0\1\0\2"
                                   "\0\0\0\x08\0\0\0\0\0\0\4\1"
                                   "\0\0\0\x08\0\0\0\0\0\0\0\7"
                                   "\0\1\0\1E\0\0\0\x09\0\0\0\0\0S\0\0\0\4";
    static char out[MIX_REQUEST_MAX];
    struct mix_request scan = { MIX_SCAN, 7, { { .key = 1025 } } };

    CHECK(mix_write(&scan, PROTOCOL_LINE, NULL, out) == sizeof line - 1);
    CHECK(memcmp(out, line, sizeof line - 1) == 0);
    CHECK(mix_write(&scan, PROTOCOL_POSTGRES, NULL, out) == sizeof postgres - 1);
    CHECK(memcmp(out, postgres, sizeof postgres - 1) == 0);
}

static void the_longest_request_fits(void)
{
    static struct mix_text text;
    static char out[2 * MIX_REQUEST_MAX];
    struct mix_request batch = { .kind = MIX_LOAD_ITEMS, .count = MIX_BATCH_ROWS };

    memset(batch.rows, 0xff, sizeof batch.rows);
    CHECK(mix_write(&batch, PROTOCOL_LINE, &text, out) < MIX_REQUEST_MAX);
    CHECK(mix_write(&batch, PROTOCOL_POSTGRES, &text, out) < MIX_REQUEST_MAX);
}

static void missing_rows_are_noticed(void)
{
    const struct mix_request get = { .kind = MIX_GET, .count = 1 }, scan = { .kind = MIX_SCAN, .count = 7 },
                             batch = { .kind = MIX_LOAD_ITEMS };

    CHECK(mix_reply_is_complete(&get, PROTOCOL_LINE, 0, false) &&
          !mix_reply_is_complete(&get, PROTOCOL_LINE, 0, true));
    CHECK(mix_reply_is_complete(&get, PROTOCOL_POSTGRES, 1, false) &&
          !mix_reply_is_complete(&get, PROTOCOL_POSTGRES, 0, false));
    CHECK(mix_reply_is_complete(&scan, PROTOCOL_LINE, 7, false) &&
          !mix_reply_is_complete(&scan, PROTOCOL_LINE, 6, false));
    CHECK(mix_reply_is_complete(&batch, PROTOCOL_LINE, 0, true) &&
          !mix_reply_is_complete(&batch, PROTOCOL_LINE, 0, false));
}

int main(void)
{
    RUN(bad_mixes_are_refused);
    RUN(a_load_makes_each_item_once_in_a_scattered_order);
    RUN(a_load_gives_each_chat_as_many_messages);
    RUN(kinds_have_their_weights_and_scans_stay_in_a_partition);
    RUN(all_runs_have_the_same_hot_keys);
    RUN(requests_are_as_the_protocols_write_them);
    RUN(the_longest_request_fits);
    RUN(missing_rows_are_noticed);
    return test_summary();
}
